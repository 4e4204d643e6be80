---
- name: Back up an account continuously
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: archive
    common_done:
      followed: "{{ __archive_followed }}"
