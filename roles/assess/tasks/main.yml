---
- name: Assess a cluster and its backups
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ assess_system }}"
  vars:
    common_verb: assess
