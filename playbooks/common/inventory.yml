---
# Ansible shows a play the variables of the inventory only if another play has run before it.
- name: Read the inventory
  # With --limit, localhost may be left out. Otherwise other hosts stay untouched: their variables may be in a closed vault.
  hosts: "{{ 'localhost:all' if ansible_limit is defined else 'localhost' }}"
  gather_facts: false
