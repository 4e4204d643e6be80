---
# The service must be stopped and disabled on the hosts in `fenced`, and running and enabled on all others.
- name: Ask systemd on each host
  ansible.builtin.systemd_service:
    name: nats-server
  delegate_to: "{{ item }}"
  loop: "{{ groups.nats_servers }}"
  register: unit
  failed_when: >-
    [unit.status.ActiveState, unit.status.UnitFileState]
    != (item in fenced) | ternary(['inactive', 'disabled'], ['active', 'enabled'])
