---
- name: Back up JetStream accounts
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: backup
    common_done:
      backed: "{{ __backup_backed.results }}"
      recorded: "{{ __backup_recorded.results | default([]) }}"
      old_records: "{{ __backup_old_records.results | default([]) if 'prune' in __common_plan.steps else [] }}"
      copied: "{{ __backup_copied.results | default([]) if 'copy' in __common_plan.steps else [] }}"
      thinned: "{{ __backup_thinned.results | default([]) if 'prune' in __common_plan.steps else [] }}"
      pruned: "{{ __backup_pruned.results | default([]) if 'prune' in __common_plan.steps else [] }}"
