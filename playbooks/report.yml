---
# Guide: docs/verify.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Generate an HTML backup report
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Find the current user's default directories
      natsops.jetstream.runbook_write:
        defaults:
          backups: /var/backups/nats{{ report_suffix }}
          reports: /var/log/natsops{{ report_suffix }}
      vars:
        report_suffix: "{{ '-' ~ backup_host_instance if backup_host_instance | default('default', true) != 'default' else '' }}"
      register: report_usable
      when: jetstream_repository is not defined or (jetstream_reports is not defined and report_page is not defined)

    - name: Write the HTML report
      natsops.jetstream.jetstream_backup_report:
        path: "{{ jetstream_repository | default(report_usable.defaults.backups) }}"
        store: >-
          {{ jetstream_store | default({})
             or jetstream_copies | default([]) | natsops.jetstream.runbook_store(jetstream_repository | default('')) or omit }}
        identity_file: "{{ jetstream_identity_file | default(omit, true) }}"
        identity_command: "{{ jetstream_identity_command | default(omit, true) }}"
        dest: >-
          {{ report_page if report_page is defined
             else (jetstream_reports | default(report_usable.defaults.reports)) ~ '/backups.html' }}
        title: "{{ report_title | default('JetStream backups') }}"
        max_age: "{{ report_max_age | default(omit) }}"
      register: report_written
