---
- name: Mirror streams to a standby site
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_setup
    common_done:
      done: "{{ __site_setup_done }}"
