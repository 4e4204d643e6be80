---
- name: Replace server disks one at a time
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ replace_disks_system }}"
  vars:
    common_verb: replace_disks
    common_done:
      runner: "{{ __common_steps }}"
