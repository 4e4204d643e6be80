---
- name: Switch over to the standby site without data loss
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_switch
    common_done:
      done: "{{ __site_switch_done }}"
