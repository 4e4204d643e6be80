---
- name: Validate the variables
  natsops.jetstream.runbook_schedule:
  register: __backup_host_checked

- name: Install or remove the jobs
  become: true
  vars:
    ansible_become_user: root
    ansible_python_interpreter: "{{ __backup_host_checked.interpreter }}"
  block:
    - name: Inspect the host
      ansible.builtin.import_tasks: inspect.yml

    - name: Remove the jobs
      ansible.builtin.include_tasks: absent.yml
      when: __backup_host_checked.state == 'absent'

    - name: Install the jobs
      ansible.builtin.include_tasks: present.yml
      when: __backup_host_checked.state != 'absent'
