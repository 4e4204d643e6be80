---
- name: Recover a cluster that has lost quorum
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ quorum_loss_system }}"
  vars:
    common_verb: quorum_loss
    common_done:
      saved: "{{ {'results': __quorum_loss_saved.results | default([])} }}"
      runner: "{{ __common_steps }}"
      held: "{{ {'results': __quorum_loss_held.results | default([])} }}"
      removed: "{{ {'results': __quorum_loss_removed.results | default([])} }}"
      recovered: "{{ {'results': __quorum_loss_recovered.results | default([])} }}"
      rescued: "{{ __quorum_loss_rescued }}"
