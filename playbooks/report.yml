---
# Guide: docs/verify.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Write a page about the backups
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Write the page
      natsops.jetstream.jetstream_backup_report:
        path: "{{ jetstream_repository | default('/var/backups/nats') }}"
        store: "{{ jetstream_store | default(omit, true) }}"
        identity_file: "{{ jetstream_identity_file | default(omit, true) }}"
        identity_command: "{{ jetstream_identity_command | default(omit, true) }}"
        dest: "{{ report_page | default((jetstream_reports | default('/var/log/natsops')) ~ '/backups.html') }}"
        title: "{{ report_title | default('JetStream backups') }}"
        max_age: "{{ report_max_age | default(omit) }}"
      register: report_written
