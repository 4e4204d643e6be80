---
- name: Show the recovery window and the timeline
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ history_system }}"
  vars:
    common_verb: history
