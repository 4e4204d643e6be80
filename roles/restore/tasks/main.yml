---
- name: Restore streams from the repository
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: restore
    common_done:
      parts: ["{{ __restore_restored | default({}) }}"]
