---
- name: Run a restore drill
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: drill
    common_done:
      done: "{{ __drill_done if 'streams' in __drill_done else {} }}"
