---
- name: Salvage single-replica streams from a dead server's disk
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ salvage_system }}"
  vars:
    common_verb: salvage
    common_done:
      runner: "{{ __common_steps }}"
      saved: "{{ __salvage_saved }}"
      held: "{{ {'results': __salvage_held.results | default([])} }}"
      removed: "{{ __salvage_removed }}"
      recovered: "{{ {'results': __salvage_recovered.results | default([])} }}"
