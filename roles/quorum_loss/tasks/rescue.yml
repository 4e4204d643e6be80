---
- name: Save what only the survivors hold
  ansible.builtin.import_tasks: save.yml

- name: Remove the dead servers
  ansible.builtin.import_tasks: remove.yml
