---
- name: Evacuate a running server
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ evacuate_system }}"
  vars:
    common_verb: evacuate
    common_done:
      stepped: "{{ __evacuate_stepped }}"
      evacuated: "{{ __evacuate_evacuated }}"
      stepped_streams: "{{ {'results': __evacuate_stepped_streams.results | default([])} }}"
