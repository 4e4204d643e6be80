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
      parts: ["{{ __cluster_loss_restored | default({}) }}"]
      pushed: "{{ __cluster_loss_pushed | default({}) }}"
