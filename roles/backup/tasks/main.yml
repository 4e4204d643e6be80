---
- name: Back up JetStream accounts
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: backup
    common_done:
      parts:
        - "{{ __backup_backed | default({}) }}"
        - "{{ __backup_copied | default({}) if 'copy' in __common_plan.steps else {} }}"
        - "{{ __backup_pruned | default({}) if 'prune' in __common_plan.steps else {} }}"
