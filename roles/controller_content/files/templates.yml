---
# Made by `make generate` from the roles' argument_specs and tests/tools/awx/content.py.
controller_templates:
  - name: NATS assess
    description: Quorum, risks, and the age of the backups
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/assess.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS assess
      description: Quorum, risks, and the age of the backups
      spec:
        - question_name: Simulate loss
          question_description: Servers whose loss to simulate, by name or as tag:<tag>. Each entry is a loss of its own. To lose several
            servers at once, write them in one entry, separated by commas. One per line.
          variable: assess_simulate_loss_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The run then
            reports no finding if such a stream is missing, was recreated, or is shorter than in the newest backups or the last picture.
            The next picture forgets its old state. One per line.
          variable: assess_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Max age
          question_description: 'Seconds after which the backup of a stream is too old. The default is 26 hours, which fits a backup
            every night. Unanswered: the inventory''s value, or 93600.'
          variable: assess_max_age
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Max unverified
          question_description: 'Seconds after which the last full check of an account''s backups is too long ago. The default is 8
            days, which fits the runbook verify every week. 0 means no limit. Unanswered: the inventory''s value, or 691200.'
          variable: assess_max_unverified
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Fail on
          question_description: 'Whether the run fails if there is a critical finding, or a warning or worse. This is for schedulers.
            Unanswered: the inventory''s value, or none.'
          variable: assess_fail_on
          required: false
          type: multiplechoice
          choices:
            - none
            - warning
            - critical
        - question_name: Sample interval
          question_description: 'Seconds between two looks while something is in doubt. Unanswered: the inventory''s value, or 12.'
          variable: assess_sample_interval
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS backup
    description: Back up what changed
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/backup.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        backup_lock: kv
    survey_enabled: true
    survey_spec:
      name: NATS backup
      description: Back up what changed
      spec:
        - question_name: Streams
          question_description: 'Names of the streams, or globs, in every account. One per line. Unanswered: the inventory''s value,
            or *.'
          variable: backup_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: backup_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Verify
          question_description: 'How to check new backups, as in natsops.jetstream.jetstream_account_backup. Unanswered: the inventory''s
            value, or quick.'
          variable: backup_verify
          required: false
          type: multiplechoice
          choices:
            - quick
            - full
        - question_name: Parallel
          question_description: 'How many streams of an account to transfer at once. From 4 on, very small ones come on top. Unanswered:
            the inventory''s value, or 4.'
          variable: backup_parallel
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Mode
          question_description: 'What to transfer of streams that have changed, as in natsops.jetstream.jetstream_account_backup. as_before
            takes full backups, unless the account''s newest set has increments. Then it is auto. auto transfers only new messages where
            that is cheaper. Then each moment since the last full backup can be restored, but the nats command line needs a merge first.
            Unanswered: the inventory''s value, or as_before.'
          variable: backup_mode
          required: false
          type: multiplechoice
          choices:
            - as_before
            - full
            - incremental
            - auto
        - question_name: Consistent
          question_description: 'Whether the streams of an account have to fit together, so that a restore loses no work between them.
            Unanswered: the inventory''s value, or false.'
          variable: backup_consistent_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Chain max
          question_description: 'The maximum number of increments behind a full backup. Then the run merges them from its own files,
            so that it never has to transfer a stream completely again. It also merges them if they are larger than the backup. Or their
            maximum size, with a unit, such as 2GiB. Sets from before the merge still have the moments in between. 0 never merges. In
            an object store, a new full backup takes the place of the merge, at the latest after 32 incremental backups. Unanswered:
            the inventory''s value, or 100.'
          variable: backup_chain_max_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Shard hosts
          question_description: Names of all hosts that share the streams of the accounts. Each host has some of the streams in its
            own backup_repository. The places in backup_copies get one set with all streams. Give the full list also where a run sees
            only some of the hosts, as in the slices of a job of AWX. One per line.
          variable: backup_shard_hosts_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Emptied
          question_description: Names or ids of accounts whose streams were all deleted on purpose. The run refuses other accounts that
            have no streams any more, because an account looks empty in the same way after its cluster has lost everything. One per
            line.
          variable: backup_emptied_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The name of
            the stream can be a glob. The repository remembers this. So one run with the name is enough. Streams that applications delete
            regularly can stay in the list. One per line.
          variable: backup_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Critical warnings
          question_description: Kinds of warnings that count as errors, or all, as in natsops.jetstream.jetstream_account_backup. One
            per line.
          variable: backup_critical_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Accept warnings
          question_description: Kinds of warnings that do not count as errors, with backup_critical_warnings=all. One per line.
          variable: backup_accept_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Lock wait
          question_description: 'Seconds to wait for the lock of another run, with backup_lock=kv. Unanswered: the inventory''s value,
            or 0.'
          variable: backup_lock_wait
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS archive
    description: Archive the new messages of an account every few seconds, for an hour
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/archive.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 4500
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        archive_lock: kv
    survey_enabled: true
    survey_spec:
      name: NATS archive
      description: Archive the new messages of an account every few seconds, for an hour
      spec:
        - question_name: Account
          question_description: Name of the account to follow. Needed if there are several. Each account needs a run of its own.
          variable: archive_account_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Streams
          question_description: 'Names of the streams, or globs. One per line. Unanswered: the inventory''s value, or *.'
          variable: archive_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: archive_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Interval
          question_description: 'Seconds from one increment to the next, from 5 to 3600. A loss costs about that much. Unanswered: the
            inventory''s value, or 10.'
          variable: archive_interval
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Duration
          question_description: 'Seconds after which the run writes the last increment and ends. 0 means that only a signal ends it.
            Choose it so that the run ends before the next one starts. Unanswered: the inventory''s value, or 3540.'
          variable: archive_duration
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Chain max
          question_description: 'The maximum number of increments behind a full backup. Then a new full backup ends the chain. 0 means
            10000. Or their maximum size, with a unit, such as 2GiB. Unanswered: the inventory''s value, or 0.'
          variable: archive_chain_max_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Lock wait
          question_description: 'Seconds to wait for the end of another run. Unanswered: the inventory''s value, or 60.'
          variable: archive_lock_wait
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS safety backup
    description: Back up what a restore is about to replace, beside the repository
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/backup.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      backup_repository: !unsafe "{{ jetstream_repository }}-safety"
      backup_copies: !unsafe "{{ jetstream_copies | selectattr('dest', 'eq', jetstream_repository) | map('combine', {'dest': jetstream_repository\
        \ ~ '-safety', 'take_over': '2999-01-01T00:00:00Z'}) | list }}"
      backup_emptied: !unsafe "{{ jetstream_accounts | map(attribute='name') | list }}"
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        backup_lock: kv
  - name: NATS verify
    description: Read the newest backups in full
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/verify.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS verify
      description: Read the newest backups in full
      spec:
        - question_name: Level
          question_description: 'How to check the backups, as in natsops.jetstream.jetstream_backup_info. Unanswered: the inventory''s
            value, or full.'
          variable: verify_level
          required: false
          type: multiplechoice
          choices:
            - quick
            - full
        - question_name: Max duration
          question_description: 'Seconds for each account after which no further full check begins. Backups that were checked longest
            ago come first. 0 means no limit. Unanswered: the inventory''s value, or 0.'
          variable: verify_max_duration
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: verify_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS restore
    description: Restore streams
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/restore.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS restore
      description: Restore streams
      spec:
        - question_name: Account
          question_description: Restore only this account.
          variable: restore_account_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Into
          question_description: Restore the streams of restore_account into this other account from restore_accounts.
          variable: restore_into_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Set
          question_description: Name of the set to restore, or latest. By default the newest.
          variable: restore_set_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Before
          question_description: A moment with its zone, as in 2026-11-22T10:15:00Z. Each stream comes from its last backup before then.
            Use it instead of restore_set. Increments add their messages up to that moment.
          variable: restore_before_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Streams
          question_description: 'Names of the streams, or globs. One per line. Unanswered: the inventory''s value, or *.'
          variable: restore_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: restore_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Stream name
          question_description: Another name for the restored stream. Then restore_streams must be one stream of one account. A bucket
            that is restored as KV_<bucket> or OBJ_<bucket> can be used beside the original.
          variable: restore_stream_name_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: On conflict
          question_description: 'What to do if a stream exists and differs from its backup. fail refuses, skip leaves the stream alone.
            replace deletes the stream first, and needs restore_replace_confirm. replace_empty does the same only for streams that never
            had a message, and needs no confirmation. merge returns the messages that the stream lacks, and keeps the live ones. It
            needs a confirmation only for a work queue or an interest stream, where finished jobs may come again. Unanswered: the inventory''s
            value, or fail.'
          variable: restore_on_conflict
          required: false
          type: multiplechoice
          choices:
            - fail
            - skip
            - replace
            - replace_empty
            - merge
        - question_name: Replace confirm
          question_description: Names of the streams that the run may delete and replace, or in which a merge may bring finished jobs
            back. Write each as account > stream. The account can be a name or an id. If a stream needs this and is not named, the run
            ends after the plan. One per line.
          variable: restore_replace_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Safety backup
          question_description: 'Whether to back up a stream before it is replaced. If the restore fails, the run puts the old stream
            back from this backup. A merge always needs it. Unanswered: the inventory''s value, or true.'
          variable: restore_safety_backup_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Critical warnings
          question_description: Kinds of warnings that count as errors, or all, as in natsops.jetstream.jetstream_account_restore. One
            per line.
          variable: restore_critical_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Accept warnings
          question_description: Kinds of warnings that do not count as errors, with restore_critical_warnings=all. One per line.
          variable: restore_accept_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: restore_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS restore plan
    description: 'Restore streams: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/restore.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS restore plan
      description: 'Restore streams: only the plan, nothing is changed'
      spec:
        - question_name: Account
          question_description: Restore only this account.
          variable: restore_account_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Into
          question_description: Restore the streams of restore_account into this other account from restore_accounts.
          variable: restore_into_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Set
          question_description: Name of the set to restore, or latest. By default the newest.
          variable: restore_set_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Before
          question_description: A moment with its zone, as in 2026-11-22T10:15:00Z. Each stream comes from its last backup before then.
            Use it instead of restore_set. Increments add their messages up to that moment.
          variable: restore_before_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Streams
          question_description: 'Names of the streams, or globs. One per line. Unanswered: the inventory''s value, or *.'
          variable: restore_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: restore_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Stream name
          question_description: Another name for the restored stream. Then restore_streams must be one stream of one account. A bucket
            that is restored as KV_<bucket> or OBJ_<bucket> can be used beside the original.
          variable: restore_stream_name_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: On conflict
          question_description: 'What to do if a stream exists and differs from its backup. fail refuses, skip leaves the stream alone.
            replace deletes the stream first, and needs restore_replace_confirm. replace_empty does the same only for streams that never
            had a message, and needs no confirmation. merge returns the messages that the stream lacks, and keeps the live ones. It
            needs a confirmation only for a work queue or an interest stream, where finished jobs may come again. Unanswered: the inventory''s
            value, or fail.'
          variable: restore_on_conflict
          required: false
          type: multiplechoice
          choices:
            - fail
            - skip
            - replace
            - replace_empty
            - merge
        - question_name: Replace confirm
          question_description: Names of the streams that the run may delete and replace, or in which a merge may bring finished jobs
            back. Write each as account > stream. The account can be a name or an id. If a stream needs this and is not named, the run
            ends after the plan. One per line.
          variable: restore_replace_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Safety backup
          question_description: 'Whether to back up a stream before it is replaced. If the restore fails, the run puts the old stream
            back from this backup. A merge always needs it. Unanswered: the inventory''s value, or true.'
          variable: restore_safety_backup_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Critical warnings
          question_description: Kinds of warnings that count as errors, or all, as in natsops.jetstream.jetstream_account_restore. One
            per line.
          variable: restore_critical_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Accept warnings
          question_description: Kinds of warnings that do not count as errors, with restore_critical_warnings=all. One per line.
          variable: restore_accept_warnings_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: restore_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS node loss
    description: Heal a cluster that has lost a server
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/node_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_last_picture: !unsafe "{{ natsops_assess.picture if (natsops_assess | default({})).outcome | default('') in ['done',\
          \ 'nothing_to_do'] else '' }}"
    survey_enabled: true
    survey_spec:
      name: NATS node loss
      description: Heal a cluster that has lost a server
      spec:
        - question_name: Server
          question_description: Name of the dead server.
          variable: node_loss_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Disk
          question_description: 'Whether the disk of the dead server may come back. unknown means the same as intact. Unanswered: the
            inventory''s value, or unknown.'
          variable: node_loss_disk
          required: false
          type: multiplechoice
          choices:
            - intact
            - lost
            - unknown
        - question_name: Confirm dead
          question_description: The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
          variable: node_loss_confirm_dead_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Accept no spare
          question_description: 'Whether to remove the server although no other one can take its copies. These streams then have fewer
            copies until you start a server with a new name. Unanswered: the inventory''s value, or true.'
          variable: node_loss_accept_no_spare_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Service
          question_description: 'Name of the service on the dead server''s inventory host. Another value than the default wins over
            the host variable jetstream_service. Unanswered: the inventory''s value, or nats-server.'
          variable: node_loss_service_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait return
          question_description: 'Seconds to wait for the return of a server that alone holds something, if its disk is not lost. Unanswered:
            the inventory''s value, or 600.'
          variable: node_loss_wait_return
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole. Unanswered: the inventory''s value, or 600.'
          variable: node_loss_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: node_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS node loss plan
    description: 'Heal a cluster that has lost a server: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/node_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_last_picture: !unsafe "{{ natsops_assess.picture if (natsops_assess | default({})).outcome | default('') in ['done',\
          \ 'nothing_to_do'] else '' }}"
    survey_enabled: true
    survey_spec:
      name: NATS node loss plan
      description: 'Heal a cluster that has lost a server: only the plan, nothing is changed'
      spec:
        - question_name: Server
          question_description: Name of the dead server.
          variable: node_loss_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Disk
          question_description: 'Whether the disk of the dead server may come back. unknown means the same as intact. Unanswered: the
            inventory''s value, or unknown.'
          variable: node_loss_disk
          required: false
          type: multiplechoice
          choices:
            - intact
            - lost
            - unknown
        - question_name: Confirm dead
          question_description: The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
          variable: node_loss_confirm_dead_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Accept no spare
          question_description: 'Whether to remove the server although no other one can take its copies. These streams then have fewer
            copies until you start a server with a new name. Unanswered: the inventory''s value, or true.'
          variable: node_loss_accept_no_spare_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Service
          question_description: 'Name of the service on the dead server''s inventory host. Another value than the default wins over
            the host variable jetstream_service. Unanswered: the inventory''s value, or nats-server.'
          variable: node_loss_service_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait return
          question_description: 'Seconds to wait for the return of a server that alone holds something, if its disk is not lost. Unanswered:
            the inventory''s value, or 600.'
          variable: node_loss_wait_return
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole. Unanswered: the inventory''s value, or 600.'
          variable: node_loss_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: node_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS quorum loss
    description: Rescue a meta group that has lost its quorum
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/quorum_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS quorum loss
      description: Rescue a meta group that has lost its quorum
      spec:
        - question_name: Dead
          question_description: Names of all dead servers. One per line.
          variable: quorum_loss_dead_text
          required: true
          type: textarea
          min: 1
          max: 16384
        - question_name: Confirm dead
          question_description: The same names again. Set them only if you are sure that these servers are off. Without them, the run
            only shows the plan. One per line.
          variable: quorum_loss_confirm_dead_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Accept stale
          question_description: 'Whether to go on although the survivors are older than quorum_loss_last_picture or the backups. Everything
            that came later is then lost without a warning, also on the disks of the dead servers. Unanswered: the inventory''s value,
            or false.'
          variable: quorum_loss_accept_stale_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Wait leader
          question_description: 'Seconds to wait for a leader after the servers were started. Unanswered: the inventory''s value, or
            120.'
          variable: quorum_loss_wait_leader
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole. Unanswered: the inventory''s value, or 600.'
          variable: quorum_loss_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: quorum_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS quorum loss plan
    description: 'Rescue a meta group that has lost its quorum: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/quorum_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS quorum loss plan
      description: 'Rescue a meta group that has lost its quorum: only the plan, nothing is changed'
      spec:
        - question_name: Dead
          question_description: Names of all dead servers. One per line.
          variable: quorum_loss_dead_text
          required: true
          type: textarea
          min: 1
          max: 16384
        - question_name: Confirm dead
          question_description: The same names again. Set them only if you are sure that these servers are off. Without them, the run
            only shows the plan. One per line.
          variable: quorum_loss_confirm_dead_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Accept stale
          question_description: 'Whether to go on although the survivors are older than quorum_loss_last_picture or the backups. Everything
            that came later is then lost without a warning, also on the disks of the dead servers. Unanswered: the inventory''s value,
            or false.'
          variable: quorum_loss_accept_stale_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Wait leader
          question_description: 'Seconds to wait for a leader after the servers were started. Unanswered: the inventory''s value, or
            120.'
          variable: quorum_loss_wait_leader
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole. Unanswered: the inventory''s value, or 600.'
          variable: quorum_loss_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: quorum_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS cluster loss
    description: Restore accounts into an empty cluster
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/cluster_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS cluster loss
      description: Restore accounts into an empty cluster
      spec:
        - question_name: Confirm
          question_description: Name of the cluster to restore into, or of the server if it is not clustered. Without it, the run only
            shows the plan.
          variable: cluster_loss_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Set
          question_description: Name of the set to take in each account, or latest. By default the newest.
          variable: cluster_loss_set_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Before
          question_description: A moment with its zone, as in 2026-11-22T10:15:00Z. Each stream comes from its last backup before then.
            Use it instead of cluster_loss_set. Increments add their messages up to that moment.
          variable: cluster_loss_before_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Streams
          question_description: 'Names of the streams, or globs, in every account. One per line. Unanswered: the inventory''s value,
            or *.'
          variable: cluster_loss_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: cluster_loss_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: On conflict
          question_description: 'What to do if a stream exists and differs from its backup. fail refuses, skip leaves the stream alone.
            replace_empty replaces streams that never had a message. Applications create such streams when they start. This role never
            replaces other streams. Use the runbook restore for that. merge is for applications that already write into the new cluster.
            Their messages follow those of the backup, with new sequences. Unanswered: the inventory''s value, or fail.'
          variable: cluster_loss_on_conflict
          required: false
          type: multiplechoice
          choices:
            - fail
            - skip
            - replace_empty
            - merge
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: cluster_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: cluster_loss_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS cluster loss plan
    description: 'Restore accounts into an empty cluster: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/cluster_loss.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS cluster loss plan
      description: 'Restore accounts into an empty cluster: only the plan, nothing is changed'
      spec:
        - question_name: Confirm
          question_description: Name of the cluster to restore into, or of the server if it is not clustered. Without it, the run only
            shows the plan.
          variable: cluster_loss_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Set
          question_description: Name of the set to take in each account, or latest. By default the newest.
          variable: cluster_loss_set_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Before
          question_description: A moment with its zone, as in 2026-11-22T10:15:00Z. Each stream comes from its last backup before then.
            Use it instead of cluster_loss_set. Increments add their messages up to that moment.
          variable: cluster_loss_before_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Streams
          question_description: 'Names of the streams, or globs, in every account. One per line. Unanswered: the inventory''s value,
            or *.'
          variable: cluster_loss_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: cluster_loss_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: On conflict
          question_description: 'What to do if a stream exists and differs from its backup. fail refuses, skip leaves the stream alone.
            replace_empty replaces streams that never had a message. Applications create such streams when they start. This role never
            replaces other streams. Use the runbook restore for that. merge is for applications that already write into the new cluster.
            Their messages follow those of the backup, with new sequences. Unanswered: the inventory''s value, or fail.'
          variable: cluster_loss_on_conflict
          required: false
          type: multiplechoice
          choices:
            - fail
            - skip
            - replace_empty
            - merge
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: cluster_loss_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: cluster_loss_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS evacuate
    description: Empty a live server before its maintenance
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/evacuate.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS evacuate
      description: Empty a live server before its maintenance
      spec:
        - question_name: Server
          question_description: Name of the server to empty. Several names, with commas or as a list, are emptied together.
          variable: evacuate_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Confirm
          question_description: The same names again. Without them, the run only shows the plan.
          variable: evacuate_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the server is empty. Unanswered: the inventory''s value, or 600.'
          variable: evacuate_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: evacuate_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS evacuate plan
    description: 'Empty a live server before its maintenance: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/evacuate.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS evacuate plan
      description: 'Empty a live server before its maintenance: only the plan, nothing is changed'
      spec:
        - question_name: Server
          question_description: Name of the server to empty. Several names, with commas or as a list, are emptied together.
          variable: evacuate_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Confirm
          question_description: The same names again. Without them, the run only shows the plan.
          variable: evacuate_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the server is empty. Unanswered: the inventory''s value, or 600.'
          variable: evacuate_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: evacuate_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS replace disks
    description: Give servers new disks, one after the other
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/replace_disks.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS replace disks
      description: Give servers new disks, one after the other
      spec:
        - question_name: Servers
          question_description: Names of the servers. Empty means all members, or all pods of the StatefulSet. One per line.
          variable: replace_disks_servers_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: The names of all these servers again. Without them, the run only shows the plan. One per line.
          variable: replace_disks_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Wait timeout
          question_description: 'Seconds to wait for each move, and for each server to catch up. Unanswered: the inventory''s value,
            or 600.'
          variable: replace_disks_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: replace_disks_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS replace disks plan
    description: 'Give servers new disks, one after the other: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/replace_disks.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS replace disks plan
      description: 'Give servers new disks, one after the other: only the plan, nothing is changed'
      spec:
        - question_name: Servers
          question_description: Names of the servers. Empty means all members, or all pods of the StatefulSet. One per line.
          variable: replace_disks_servers_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: The names of all these servers again. Without them, the run only shows the plan. One per line.
          variable: replace_disks_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Wait timeout
          question_description: 'Seconds to wait for each move, and for each server to catch up. Unanswered: the inventory''s value,
            or 600.'
          variable: replace_disks_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: replace_disks_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS scale down
    description: Take servers out of a cluster for good
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/scale_down.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS scale down
      description: Take servers out of a cluster for good
      spec:
        - question_name: Servers
          question_description: Names of the servers that leave. On Kubernetes these must be the last pods. One per line.
          variable: scale_down_servers_text
          required: true
          type: textarea
          min: 1
          max: 16384
        - question_name: Confirm
          question_description: The names of all these servers again. Without them, the run only shows the plan. One per line.
          variable: scale_down_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Wait timeout
          question_description: 'Seconds to wait for each move and each removal. Unanswered: the inventory''s value, or 600.'
          variable: scale_down_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: scale_down_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS scale down plan
    description: 'Take servers out of a cluster for good: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/scale_down.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS scale down plan
      description: 'Take servers out of a cluster for good: only the plan, nothing is changed'
      spec:
        - question_name: Servers
          question_description: Names of the servers that leave. On Kubernetes these must be the last pods. One per line.
          variable: scale_down_servers_text
          required: true
          type: textarea
          min: 1
          max: 16384
        - question_name: Confirm
          question_description: The names of all these servers again. Without them, the run only shows the plan. One per line.
          variable: scale_down_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Wait timeout
          question_description: 'Seconds to wait for each move and each removal. Unanswered: the inventory''s value, or 600.'
          variable: scale_down_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: scale_down_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS salvage
    description: Restore what only the disk of a dead server holds
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/salvage.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS salvage
      description: Restore what only the disk of a dead server holds
      spec:
        - question_name: Server
          question_description: Name of the dead server.
          variable: salvage_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Store
          question_description: Store directory of the dead server, mounted or copied to the play's host. store_dir in the server's
            configuration names it. The run only reads it. If there is no store, and the server is an inventory host with jetstream_store_dir,
            the run fetches it there.
          variable: salvage_store_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Confirm dead
          question_description: The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
          variable: salvage_confirm_dead_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Server binary
          question_description: The nats-server program on the play's host, of the same release line as the dead server.
          variable: salvage_server_binary_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Cipher
          question_description: 'Cipher of an encrypted store. Unanswered: the inventory''s value, or chachapoly.'
          variable: salvage_cipher
          required: false
          type: multiplechoice
          choices:
            - chachapoly
            - chacha
            - aes
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole after the removal. Unanswered: the inventory''s value,
            or 600.'
          variable: salvage_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: salvage_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS salvage plan
    description: 'Restore what only the disk of a dead server holds: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/salvage.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.system | default('NATS system account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS salvage plan
      description: 'Restore what only the disk of a dead server holds: only the plan, nothing is changed'
      spec:
        - question_name: Server
          question_description: Name of the dead server.
          variable: salvage_server_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Store
          question_description: Store directory of the dead server, mounted or copied to the play's host. store_dir in the server's
            configuration names it. The run only reads it. If there is no store, and the server is an inventory host with jetstream_store_dir,
            the run fetches it there.
          variable: salvage_store_text
          required: true
          type: text
          min: 1
          max: 1024
        - question_name: Confirm dead
          question_description: The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
          variable: salvage_confirm_dead_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Server binary
          question_description: The nats-server program on the play's host, of the same release line as the dead server.
          variable: salvage_server_binary_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Cipher
          question_description: 'Cipher of an encrypted store. Unanswered: the inventory''s value, or chachapoly.'
          variable: salvage_cipher
          required: false
          type: multiplechoice
          choices:
            - chachapoly
            - chacha
            - aes
        - question_name: Wait timeout
          question_description: 'Seconds to wait until the streams are whole after the removal. Unanswered: the inventory''s value,
            or 600.'
          variable: salvage_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Given up
          question_description: Streams that were deleted on purpose, or whose loss you accept, each as ACCOUNT > STREAM. The newest
            backups or the last picture may contain other streams. The run fails if one of these is missing, was recreated, or ends
            at a lower sequence. One per line.
          variable: salvage_given_up_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS state
    description: Make accounts as declared
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/state.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS state
      description: Make accounts as declared
      spec:
        - question_name: Account
          question_description: Name of one account. By default the run looks at all of them.
          variable: state_account_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Against
          question_description: 'What to compare with. live is the account on the servers. backup is its newest backup in state_repository,
            which needs no server. Unanswered: the inventory''s value, or live.'
          variable: state_against
          required: false
          type: multiplechoice
          choices:
            - live
            - backup
        - question_name: Streams
          question_description: 'Names of the streams that count, or globs. One per line. Unanswered: the inventory''s value, or *.'
          variable: state_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams that do not count. One per line.
          variable: state_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Fail on
          question_description: Kinds of differences that make the run fail if they are still there at its end.
          variable: state_fail_on
          required: false
          type: multiselect
          choices:
            - missing
            - extra
            - drifted
        - question_name: Confirm
          question_description: Accounts that may be changed. APP allows to create and to update. If streams or consumers are deleted,
            their number must follow, for example APP 3. The report has the right text. One per line.
          variable: state_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Prune
          question_description: 'Also delete streams and consumers that nobody declared. Unanswered: the inventory''s value, or false.'
          variable: state_prune_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Allow data loss
          question_description: 'Also make changes that delete messages, for example a smaller max_age. That includes changes that take
            the last consumer from messages of an interest or work-queue stream. Unanswered: the inventory''s value, or false.'
          variable: state_allow_data_loss_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Recreate
          question_description: 'backup also makes changes that need a new stream. The stream is backed up, deleted, and restored with
            the new configuration. Unanswered: the inventory''s value, or never.'
          variable: state_recreate
          required: false
          type: multiplechoice
          choices:
            - never
            - backup
        - question_name: Backup path
          question_description: Directory for backups of streams before they are deleted, as in natsops.jetstream.jetstream_account_apply.
            It can also be the address in state_repository.
          variable: state_backup_path_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait timeout
          question_description: 'The longest time to wait until the servers have carried out a change of replicas or placement, in seconds.
            Unanswered: the inventory''s value, or 600.'
          variable: state_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS state plan
    description: 'Make accounts as declared: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/state.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS state plan
      description: 'Make accounts as declared: only the plan, nothing is changed'
      spec:
        - question_name: Account
          question_description: Name of one account. By default the run looks at all of them.
          variable: state_account_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Against
          question_description: 'What to compare with. live is the account on the servers. backup is its newest backup in state_repository,
            which needs no server. Unanswered: the inventory''s value, or live.'
          variable: state_against
          required: false
          type: multiplechoice
          choices:
            - live
            - backup
        - question_name: Streams
          question_description: 'Names of the streams that count, or globs. One per line. Unanswered: the inventory''s value, or *.'
          variable: state_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams that do not count. One per line.
          variable: state_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Fail on
          question_description: Kinds of differences that make the run fail if they are still there at its end.
          variable: state_fail_on
          required: false
          type: multiselect
          choices:
            - missing
            - extra
            - drifted
        - question_name: Confirm
          question_description: Accounts that may be changed. APP allows to create and to update. If streams or consumers are deleted,
            their number must follow, for example APP 3. The report has the right text. One per line.
          variable: state_confirm_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Prune
          question_description: 'Also delete streams and consumers that nobody declared. Unanswered: the inventory''s value, or false.'
          variable: state_prune_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Allow data loss
          question_description: 'Also make changes that delete messages, for example a smaller max_age. That includes changes that take
            the last consumer from messages of an interest or work-queue stream. Unanswered: the inventory''s value, or false.'
          variable: state_allow_data_loss_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Recreate
          question_description: 'backup also makes changes that need a new stream. The stream is backed up, deleted, and restored with
            the new configuration. Unanswered: the inventory''s value, or never.'
          variable: state_recreate
          required: false
          type: multiplechoice
          choices:
            - never
            - backup
        - question_name: Backup path
          question_description: Directory for backups of streams before they are deleted, as in natsops.jetstream.jetstream_account_apply.
            It can also be the address in state_repository.
          variable: state_backup_path_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait timeout
          question_description: 'The longest time to wait until the servers have carried out a change of replicas or placement, in seconds.
            Unanswered: the inventory''s value, or 600.'
          variable: state_wait_timeout
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS drill
    description: Restore the newest backups into a private server and compare them
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/drill.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
    survey_enabled: true
    survey_spec:
      name: NATS drill
      description: Restore the newest backups into a private server and compare them
      spec:
        - question_name: Streams
          question_description: 'Names of the streams, or globs, in every account. One per line. Unanswered: the inventory''s value,
            or *.'
          variable: drill_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: drill_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Set
          question_description: Name of the set to take in each account. Empty means the newest finished one.
          variable: drill_set_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Before
          question_description: A moment, RFC 3339. The run takes the backups that a restore to that moment takes. Empty means the newest.
          variable: drill_before_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Sample
          question_description: How many backups to drill, as 3, or which share, as 10%. Backups that were never drilled come first,
            then those that were drilled longest ago. Empty means all.
          variable: drill_sample_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Moments
          question_description: 'How many earlier moments to drill of each backup with increments. The run chooses them at random. Unanswered:
            the inventory''s value, or 1.'
          variable: drill_moments
          required: false
          type: integer
          min: 0
          max: 2147483647
        - question_name: Temp path
          question_description: Directory for the private server's files. Empty means the system's directory for temporary files.
          variable: drill_temp_path_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Verify
          question_description: 'How to check each backup before the restore. Unanswered: the inventory''s value, or quick.'
          variable: drill_verify
          required: false
          type: multiplechoice
          choices:
            - quick
            - full
        - question_name: Rto
          question_description: 'Seconds that all restores together may take. If they take longer, the run fails. 0 means no limit.
            Unanswered: the inventory''s value, or 0.'
          variable: drill_rto
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Rpo
          question_description: 'Age in seconds that the oldest backup may have. If it is older, the run fails. 0 means no limit. Unanswered:
            the inventory''s value, or 0.'
          variable: drill_rpo
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Page
          question_description: A page about the repository to write afterwards. Its name must end in .html. Empty means none.
          variable: drill_page_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: As of
          question_description: A moment with its zone, as in 2026-12-20T12:00:00Z. The run reads the object store as it was then, for
            example before an attack. Needs an S3 bucket that keeps versions.
          variable: drill_as_of_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS drill clean-up
    description: Remove the leftovers of a killed drill, with a drill of one backup
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/drill.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      drill_sample: '1'
  - name: NATS site setup
    description: Mirror the streams of an account on a second site
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_setup.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS site setup
      description: Mirror the streams of an account on a second site
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_setup_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_setup_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS site sync
    description: Carry the positions of consumers to the standby site
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_sync.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS site sync
      description: Carry the positions of consumers to the standby site
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_sync_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_sync_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
  - name: NATS site status
    description: Prove how far the standby site is behind
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_status.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS site status
      description: Prove how far the standby site is behind
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_status_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_status_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Max lag
          question_description: 'Age in seconds that a missing message may have. If one is older, or if the lag cannot be proven, the
            run fails. 0 means no limit. Unanswered: the inventory''s value, or 0.'
          variable: site_status_max_lag
          required: false
          type: float
          min: 0
          max: 2147483647
        - question_name: Fail on
          question_description: 'Severity of findings at which the run fails. Unanswered: the inventory''s value, or none.'
          variable: site_status_fail_on
          required: false
          type: multiplechoice
          choices:
            - none
            - warning
            - critical
  - name: NATS site failover
    description: Let the standby site take over from a lost site
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_failover.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failover
      description: Let the standby site take over from a lost site
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_failover_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_failover_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the lost site. It confirms that its servers are off and stay off. Without it the run shows its
            plan, which has the name.
          variable: site_failover_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait
          question_description: 'Seconds for which the lost site must be silent. Unanswered: the inventory''s value, or 10.'
          variable: site_failover_wait
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS site failover plan
    description: 'Let the standby site take over from a lost site: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_failover.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failover plan
      description: 'Let the standby site take over from a lost site: only the plan, nothing is changed'
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_failover_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_failover_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the lost site. It confirms that its servers are off and stay off. Without it the run shows its
            plan, which has the name.
          variable: site_failover_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Wait
          question_description: 'Seconds for which the lost site must be silent. Unanswered: the inventory''s value, or 10.'
          variable: site_failover_wait
          required: false
          type: float
          min: 0
          max: 2147483647
  - name: NATS site switch
    description: Switch streams to the standby site without loss
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_switch.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 14400
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_safety_path: !unsafe "{{ '' if '://' in jetstream_repository else jetstream_repository ~ '-old-streams' }}"
    survey_enabled: true
    survey_spec:
      name: NATS site switch
      description: Switch streams to the standby site without loss
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_switch_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_switch_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the site that has the streams now. Without it the run shows its plan, which has the name.
          variable: site_switch_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS site switch plan
    description: 'Switch streams to the standby site without loss: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_switch.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_safety_path: !unsafe "{{ '' if '://' in jetstream_repository else jetstream_repository ~ '-old-streams' }}"
    survey_enabled: true
    survey_spec:
      name: NATS site switch plan
      description: 'Switch streams to the standby site without loss: only the plan, nothing is changed'
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_switch_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_switch_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the site that has the streams now. Without it the run shows its plan, which has the name.
          variable: site_switch_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
  - name: NATS site failback
    description: Bring streams back to their own site
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_failback.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 28800
    labels:
      - NATS
      - NATS destructive
    notification_templates_error:
      - NATS JetStream
    notification_templates_success:
      - NATS JetStream
    extra_vars:
      common_job: approved
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_safety_path: !unsafe "{{ '' if '://' in jetstream_repository else jetstream_repository ~ '-old-streams' }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failback
      description: Bring streams back to their own site
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_failback_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_failback_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the site to which the streams go back. Without it the run shows its plan, which has the name.
          variable: site_failback_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Switch
          question_description: 'Whether to switch back. false only makes the returned site the standby site, so that you can switch
            later. Unanswered: the inventory''s value, or true.'
          variable: site_failback_switch_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Republish to
          question_description: Publish the messages that only the returned site has to this subject. {subject} stands for the old subject
            of each. Empty means that nothing is published.
          variable: site_failback_republish_to_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Catch up timeout
          question_description: 'Longest time in seconds to wait until the returned site has the new messages. Publishers continue meanwhile.
            Unanswered: the inventory''s value, or 3600.'
          variable: site_failback_catch_up_timeout
          required: false
          type: integer
          min: 0
          max: 2147483647
  - name: NATS site failback plan
    description: 'Bring streams back to their own site: only the plan, nothing is changed'
    organization: "{{ controller_content_organization }}"
    job_type: check
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/site_failback.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.account | default('NATS account') }}"
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
      jetstream_accounts: !unsafe "{{ common_credential_accounts }}"
      common_job_defaults:
        jetstream_safety_path: !unsafe "{{ '' if '://' in jetstream_repository else jetstream_repository ~ '-old-streams' }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failback plan
      description: 'Bring streams back to their own site: only the plan, nothing is changed'
      spec:
        - question_name: Streams
          question_description: 'Names of the streams at their origin, or globs. One per line. Unanswered: the inventory''s value, or
            *.'
          variable: site_failback_streams_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Exclude
          question_description: Names or globs of streams to leave out. One per line.
          variable: site_failback_exclude_text
          required: false
          type: textarea
          min: 0
          max: 16384
        - question_name: Confirm
          question_description: Name of the site to which the streams go back. Without it the run shows its plan, which has the name.
          variable: site_failback_confirm_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Switch
          question_description: 'Whether to switch back. false only makes the returned site the standby site, so that you can switch
            later. Unanswered: the inventory''s value, or true.'
          variable: site_failback_switch_text
          required: false
          type: multiplechoice
          choices:
            - 'true'
            - 'false'
        - question_name: Republish to
          question_description: Publish the messages that only the returned site has to this subject. {subject} stands for the old subject
            of each. Empty means that nothing is published.
          variable: site_failback_republish_to_text
          required: false
          type: text
          min: 0
          max: 1024
        - question_name: Catch up timeout
          question_description: 'Longest time in seconds to wait until the returned site has the new messages. Publishers continue meanwhile.
            Unanswered: the inventory''s value, or 3600.'
          variable: site_failback_catch_up_timeout
          required: false
          type: integer
          min: 0
          max: 2147483647
  - name: NATS report
    description: Write the page about the repository
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/report.yml
    execution_environment: NATS JetStream
    credentials:
      - "{{ controller_content_credentials.repository | default('NATS backup repository') }}"
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error:
      - NATS JetStream
    extra_vars:
      common_job: routine
  - name: NATS workflow failed
    description: Fail a workflow that has continued after a failed job
    organization: "{{ controller_content_organization }}"
    job_type: run
    inventory: NATS JetStream
    project: NATS JetStream
    playbook: playbooks/workflow_failed.yml
    execution_environment: NATS JetStream
    credentials: []
    ask_credential_on_launch: true
    ask_variables_on_launch: false
    allow_simultaneous: false
    timeout: 3600
    labels:
      - NATS
    notification_templates_error: []
    extra_vars:
      common_job: routine
