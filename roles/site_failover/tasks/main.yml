---
- name: Fail over to the standby site
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: runbook
    rolespec_validate: false
  vars:
    common_verb: site_failover
    common_done:
      done: "{{ __site_failover_done }}"
