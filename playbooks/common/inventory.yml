---
# A play can use an inventory variable in "hosts" only after another play has run.
- name: Read the inventory
  # --limit may exclude localhost. Without --limit, avoid other hosts, whose variables may be in a locked vault.
  hosts: "{{ 'localhost:all' if ansible_limit is defined else 'localhost' }}"
  gather_facts: false
