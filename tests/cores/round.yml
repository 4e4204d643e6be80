---
# What tests/tools/cores.py plays on every ansible-core: a little of everything that Ansible itself handles.
- name: Back up, check, restore, look, and plan a removal
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ app }}"
  tasks:
    - name: Say what a backup would do
      natsops.jetstream.jetstream_account_backup:
        path: "{{ place }}"
      check_mode: true
      register: planned

    - name: Back up the account
      natsops.jetstream.jetstream_account_backup:
        path: "{{ place }}"
      register: first

    - name: Back it up again
      natsops.jetstream.jetstream_account_backup:
        path: "{{ place }}"
      register: second

    - name: Back up one stream
      natsops.jetstream.jetstream_stream_backup:
        stream: "{{ first.streams[-1].stream }}"
        path: "{{ place }}-orders"
      register: single

    - name: Back it up again in the background, where Ansible has started and finished of its own
      natsops.jetstream.jetstream_stream_backup:
        stream: ORDERS
        path: "{{ place }}-async"
      async: 300
      poll: 1
      register: background

    - name: Check the backup
      natsops.jetstream.jetstream_backup_info:
        path: "{{ place }}"
        verify: full
      register: checked

    - name: Restore it into another account, twice
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ other }}"
      block:
        - name: Restore it
          natsops.jetstream.jetstream_account_restore:
            path: "{{ place }}"
          register: restored

        - name: Restore it again
          natsops.jetstream.jetstream_account_restore:
            path: "{{ place }}"
          register: unchanged

    - name: Export the account
      natsops.jetstream.jetstream_account_export:
        path: "{{ place }}.yml"

    - name: Load the export as variables
      ansible.builtin.include_vars:
        file: "{{ place }}.yml"
        name: exported

    - name: Apply it, which changes nothing unless Ansible has evaluated a text
      natsops.jetstream.jetstream_account_apply:
        declared: "{{ exported }}"
      register: applied

    - name: Restore what cannot be restored, as a refusal
      natsops.jetstream.jetstream_stream_restore:
        path: "{{ place }}-nothing"
      register: refused
      failed_when: refused is not failed

    - name: Look at the cluster, and plan to remove a server
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ jetstream_system | combine({'accounts': jetstream_accounts}) }}"
      block:
        - name: Look at the cluster
          natsops.jetstream.jetstream_cluster_info:
          register: looked

        # The meta leader would have to step down first.
        - name: Plan the removal of a server
          natsops.jetstream.jetstream_peer_remove:
            peer: "{{ looked.servers | map(attribute='name') | difference([looked.meta.leader]) | last }}"
            allow_online: true
          check_mode: true
          register: removal

    - name: All of it went as it has to, and no time was lost on the way
      ansible.builtin.assert:
        quiet: true
        that:
          - planned is changed and first is changed and second is not changed and single is changed
          - first.streams | map(attribute='started_at') | reject('match', '20\\d\\d-') | list == []
          - single.started_at is match('20\\d\\d-') and single.finished_at is match('20\\d\\d-')
          - first.streams[0].started == first.streams[0].started_at and checked.backups[0].finished is match('20\\d\\d-')
          - ansible_version.full is version('2.21', '>=') or [single.started, single.finished] == [single.started_at, single.finished_at]
          - background is finished and background.finished_at is match('20\\d\\d-')
          - checked.backups | rejectattr('valid') | list == []
          - restored is changed and restored.summary.created == 3 and unchanged is not changed
          - single.stream | length == 9 and single.stream == first.streams[-1].stream
          - applied is not changed and applied.summary.unchanged == 4
          - refused.error == 'path_not_found'
          - looked.servers | length == 4 and removal is changed
          - groups.natsops_servers | sort == looked.servers | map(attribute='name') | sort
          - groups.natsops_meta_leader == [looked.meta.leader]

- name: A runbook that acts
  ansible.builtin.import_playbook: natsops.jetstream.backup

- name: A runbook that looks
  ansible.builtin.import_playbook: natsops.jetstream.assess
