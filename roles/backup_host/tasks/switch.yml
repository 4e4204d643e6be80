---
- name: Test the staged files with a backup, and install them
  ansible.builtin.command:
    argv: ["{{ __backup_host_plan.venv }}/bin/python", -BEsm, ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.switch]
    chdir: "{{ __backup_host_plan.release }}"
    # The space keeps ansible-core before 2.19 from parsing the JSON.
    stdin: " {{ __backup_host_request | to_json }}"
  environment:
    PATH: "{{ __backup_host_search_path }}"
  vars:
    __backup_host_request:
      paths: "{{ __backup_host_paths }}"
      venv: "{{ __backup_host_plan.venv }}"
      files: >-
        {{ (__backup_host_server_files if backup_host_server_url and __backup_host_server_source is changed else [])
           + __backup_host_plan.given | list + __backup_host_plan.files | map(attribute='duplicate') | select | list
           + __backup_host_plan.configuration | list + __backup_host_templates | map(attribute='path') | list }}
      units: "{{ [__backup_host_unit_path] | product(__backup_host_plan.units | map(attribute='name')) | map('path_join') | list }}"
      keys: >-
        {{ __backup_host_plan.given | reject('in', __backup_host_credentials) | list
           + __backup_host_plan.files | selectattr('is_key') | map(attribute='duplicate') | list }}
      patience: "{{ __backup_host_patience }}"
      service: "{{ __backup_host_unit_path }}/{{ __backup_host_service }}"
      # Check mode finds most mistakes without writing to the repository, the reports or the metrics.
      trials: >-
        {{ ([] if __backup_host_plan.has_hooks else [__backup_host_trial + ['--check']]) + [__backup_host_trial]
           if __backup_host_service in __backup_host_installed_units else [] }}
  register: __backup_host_switch
  changed_when: __backup_host_switch.rc == 0 and (__backup_host_switch.stdout | from_json).changed is truthy
  when: not ansible_check_mode
