---
- name: Verify the latest backups
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: verify
    common_done:
      parts: ["{{ __verify_seen | default({}) }}"]
