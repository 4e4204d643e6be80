---
- name: Sync consumer positions to the standby site
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_sync
    common_done:
      runs: "{{ [__site_sync_forth, __site_sync_back] | rejectattr('skipped', 'defined') | list }}"
