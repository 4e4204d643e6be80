---
- name: Remove servers from a cluster permanently
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ scale_down_system }}"
  vars:
    common_verb: scale_down
    common_done:
      runner: "{{ __common_steps }}"
