---
# Guide: docs/upgrading.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Back up the JetStream streams of an account (alias of natsops.jetstream.backup)
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ natsops_connection | default({}) }}"
  tasks:
    - name: Back up the streams that changed since the last run
      natsops.jetstream.jetstream_account_backup:
        path: "{{ natsops_path }}"
        streams: "{{ natsops_streams | default(omit) }}"
        exclude: "{{ natsops_exclude | default(omit) }}"
        prune: "{{ natsops_prune | default(omit) }}"
