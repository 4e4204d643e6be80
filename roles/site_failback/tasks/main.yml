---
- name: Fail back to the primary site
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_failback
    common_done:
      rejoined: "{{ __site_failback_rejoined | default({}) }}"
      switched: "{{ __site_failback_switched | default({}) }}"
