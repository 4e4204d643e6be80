---
# Made by `make generate` from the roles' argument_specs and tests/tools/awx/content.py.
controller_workflows:
  - name: NATS nightly
    description: Assess, back up, verify and report; every step runs, even if the one before failed
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: assess
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          always_nodes:
            - identifier: backup
          failure_nodes:
            - identifier: failed
      - identifier: backup
        unified_job_template:
          name: NATS backup
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          always_nodes:
            - identifier: verify
          failure_nodes:
            - identifier: failed
      - identifier: verify
        unified_job_template:
          name: NATS verify
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          always_nodes:
            - identifier: report
          failure_nodes:
            - identifier: failed
      - identifier: report
        unified_job_template:
          name: NATS report
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
      - identifier: failed
        unified_job_template:
          name: NATS workflow failed
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
  - name: NATS restore with approval
    description: Plan a restore, ask, back up what it replaces, restore, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS restore plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS restore: carry out the plan?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: safety_backup
      - identifier: safety_backup
        unified_job_template:
          name: NATS safety backup
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: restore
      - identifier: restore
        unified_job_template:
          name: NATS restore
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS restore with approval
      description: Plan a restore, ask, back up what it replaces, restore, and look at the result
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
  - name: NATS lost server
    description: Assess, check the quorum, ask, heal the cluster, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: assess
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        extra_data:
          assess_fail_on: none
        related:
          always_nodes:
            - identifier: plan
          failure_nodes:
            - identifier: failed
      - identifier: plan
        unified_job_template:
          name: NATS node loss plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS lost server: is it off, and may it be removed?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: node_loss
      - identifier: node_loss
        unified_job_template:
          name: NATS node loss
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
      - identifier: failed
        unified_job_template:
          name: NATS workflow failed
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS lost server
      description: Assess, check the quorum, ask, heal the cluster, and look at the result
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
  - name: NATS lost quorum
    description: Collect the evidence, ask another team, rescue the meta group, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS quorum loss plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS lost quorum: are these servers dead for good?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: quorum_loss
      - identifier: quorum_loss
        unified_job_template:
          name: NATS quorum loss
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS lost quorum
      description: Collect the evidence, ask another team, rescue the meta group, and look at the result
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
  - name: NATS cluster loss with approval
    description: Plan, ask, restore whole accounts into an empty cluster, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS cluster loss plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS cluster loss: restore into this cluster?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: cluster_loss
      - identifier: cluster_loss
        unified_job_template:
          name: NATS cluster loss
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS cluster loss with approval
      description: Plan, ask, restore whole accounts into an empty cluster, and look at the result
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
  - name: NATS evacuation with approval
    description: Plan, ask, empty a live server, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS evacuate plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS evacuation: may this server be emptied?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: evacuate
      - identifier: evacuate
        unified_job_template:
          name: NATS evacuate
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS evacuation with approval
      description: Plan, ask, empty a live server, and look at the result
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
  - name: NATS new disks with approval
    description: Plan, ask, give servers new disks, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS replace disks plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS new disks: may the disks of these servers be deleted?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: replace_disks
      - identifier: replace_disks
        unified_job_template:
          name: NATS replace disks
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS new disks with approval
      description: Plan, ask, give servers new disks, and look at the result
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
  - name: NATS scale-down with approval
    description: Plan, ask, take servers out of the cluster, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS scale down plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS scale-down: may these servers leave for good?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: scale_down
      - identifier: scale_down
        unified_job_template:
          name: NATS scale down
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS scale-down with approval
      description: Plan, ask, take servers out of the cluster, and look at the result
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
  - name: NATS salvage with approval
    description: Plan, ask, restore what only the disk of a dead server holds, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS salvage plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS salvage: is the server off, and its disk to be read?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: salvage
      - identifier: salvage
        unified_job_template:
          name: NATS salvage
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS salvage with approval
      description: Plan, ask, restore what only the disk of a dead server holds, and look at the result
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
  - name: NATS site failover with approval
    description: Plan, ask, let the standby site take over from a lost site, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS site failover plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS site failover: are all servers of the lost site off, and do they stay off?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: site_failover
      - identifier: site_failover
        unified_job_template:
          name: NATS site failover
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS site status
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failover with approval
      description: Plan, ask, let the standby site take over from a lost site, and look at the result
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
  - name: NATS site switch with approval
    description: Plan, ask, switch to the standby site, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS site switch plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS site switch: may publishers wait for some seconds?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: site_switch
      - identifier: site_switch
        unified_job_template:
          name: NATS site switch
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS site status
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS site switch with approval
      description: Plan, ask, switch to the standby site, and look at the result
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
  - name: NATS site failback with approval
    description: List what only the returned site has, ask, switch back, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS site failback plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS site failback: carry out the plan?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: site_failback
      - identifier: site_failback
        unified_job_template:
          name: NATS site failback
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS site status
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS site failback with approval
      description: List what only the returned site has, ask, switch back, and look at the result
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
  - name: NATS state with approval
    description: Plan, ask, make accounts as declared, and look at the result
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: plan
        unified_job_template:
          name: NATS state plan
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: approval
      - identifier: approval
        unified_job_template:
          name: 'NATS state: make the accounts as declared?'
          description: No answer within the time means no.
          timeout: 3600
          type: workflow_approval
        related:
          success_nodes:
            - identifier: state
      - identifier: state
        unified_job_template:
          name: NATS state
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: verify
      - identifier: verify
        unified_job_template:
          name: NATS assess
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
    survey_enabled: true
    survey_spec:
      name: NATS state with approval
      description: Plan, ask, make accounts as declared, and look at the result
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
  - name: NATS weekly drill
    description: Restore the newest backups into a private server, remove the leftovers if it was killed, and report
    organization: "{{ controller_content_organization }}"
    ask_variables_on_launch: false
    allow_simultaneous: false
    labels:
      - NATS
    notification_templates_approvals:
      - NATS JetStream
    workflow_nodes:
      - identifier: drill
        unified_job_template:
          name: NATS drill
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          success_nodes:
            - identifier: report
          failure_nodes:
            - identifier: clean_up
            - identifier: failed
      - identifier: clean_up
        unified_job_template:
          name: NATS drill clean-up
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
        related:
          always_nodes:
            - identifier: report
          failure_nodes:
            - identifier: failed
      - identifier: report
        unified_job_template:
          name: NATS report
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
      - identifier: failed
        unified_job_template:
          name: NATS workflow failed
          type: job_template
          organization:
            name: "{{ controller_content_organization }}"
