---
# Guide: docs/upgrading.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Restore the JetStream streams of an account (alias of natsops.jetstream.restore)
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ natsops_connection | default({}) }}"
  tasks:
    - name: Restore missing streams
      natsops.jetstream.jetstream_account_restore:
        path: "{{ natsops_path }}"
        streams: "{{ natsops_streams | default(omit) }}"
        exclude: "{{ natsops_exclude | default(omit) }}"
        on_conflict: "{{ natsops_on_conflict | default(omit) }}"
        redeliver: "{{ natsops_redeliver | default(omit) }}"
        allow_data_loss: "{{ natsops_allow_data_loss | default(omit) }}"
        replicas: "{{ natsops_replicas | default(omit) }}"
        placement: "{{ natsops_placement | default(omit) }}"
