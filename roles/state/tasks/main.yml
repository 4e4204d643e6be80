---
- name: Detect configuration drift and apply the declared state
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: state
    common_done:
      applied: "{{ __state_applied.results }}"
