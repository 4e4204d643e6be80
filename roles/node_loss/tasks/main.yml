---
- name: Repair a cluster that has lost a server
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ node_loss_system }}"
  vars:
    common_verb: node_loss
    common_done:
      held: "{{ {'results': __node_loss_held.results | default([])} }}"
      runner: "{{ __common_steps }}"
      removed: "{{ __node_loss_removed }}"
      evacuated: "{{ __node_loss_evacuated }}"
      recovered: "{{ {'results': __node_loss_recovered.results | default([])} }}"
