---
- name: Save data that exists only on the survivors
  ansible.builtin.import_tasks: save.yml

- name: Remove the dead servers
  ansible.builtin.import_tasks: remove.yml
