---
# Ansible shows a play the variables of the inventory only if another play has run before it.
- name: Read the inventory
  hosts: localhost:all
  gather_facts: false
