---
- name: Restore entire accounts into an empty cluster
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ cluster_loss_system }}"
  vars:
    common_verb: cluster_loss
    common_done:
      restored: "{{ __common_restored_accounts.results | default([]) }}"
      pushed: "{{ __cluster_loss_pushed | default({}) }}"
