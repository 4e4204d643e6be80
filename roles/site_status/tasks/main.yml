---
- name: Measure the standby site's replication lag
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_status
