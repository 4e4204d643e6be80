---
- name: Install nats-server
  vars:
    __backup_host_source: "{{ (backup_host_server_url ~ backup_host_server_checksum) | hash('sha256') }}"
    __backup_host_download: "{{ __backup_host_paths.server }}/download"
    __backup_host_suffix: "{{ backup_host_server_url | urlsplit('path') | regex_findall('[.](?:tar[.][a-z0-9]+|tgz|zip)$') | join }}"
  block:
    - name: Check whether this nats-server is installed
      ansible.builtin.shell: cd {{ __backup_host_paths.server }} && test -x nats-server && cat source
      register: __backup_host_server_source
      check_mode: false
      changed_when: __backup_host_server_source.stdout != __backup_host_source
      failed_when: false

    - name: Download and unpack nats-server
      when: __backup_host_server_source.stdout != __backup_host_source and not ansible_check_mode
      block:
        - name: Create the directories for the download
          ansible.builtin.file:
            path: "{{ item.path }}"
            state: directory
            mode: "{{ item.mode }}"
          loop:
            - {path: "{{ __backup_host_download }}", mode: "0755"}
            # With pipelining, get_url would create this and print a warning.
            - {path: ~/.ansible/tmp, mode: "0700"}
          loop_control:
            label: "{{ item.path }}"

        # Python runs this file at its start, whichever interpreter the inventory or an extra variable selects.
        - name: Stage the proxy settings for Python
          ansible.builtin.copy:
            content: |
              import os, subprocess
              variables = subprocess.check_output([{{ __backup_host_with_proxy | to_json }}, "env", "-0"]).split(b"\0")
              os.environb.clear()
              os.environb.update(one.split(b"=", 1) for one in variables if one)
            dest: "{{ __backup_host_download }}/sitecustomize.py"
            mode: "0600"
          when: __backup_host_with_proxy is truthy

        - name: Download nats-server and verify its checksum
          ansible.builtin.get_url:
            url: "{{ backup_host_server_url }}"
            checksum: "{{ backup_host_server_checksum }}"
            dest: "{{ __backup_host_download }}/nats-server{{ __backup_host_suffix }}"
            mode: "0600"
          environment: "{{ {'PYTHONPATH': __backup_host_download} if __backup_host_with_proxy else {} }}"
          register: __backup_host_downloaded
          # The URL may have a login or a token.
          no_log: true
          failed_when: false

        - name: Fail if the download failed
          ansible.builtin.fail:
            msg: >-
              The download failed. Check backup_host_server_url and backup_host_server_checksum.
              {{ [__backup_host_downloaded.msg, __backup_host_downloaded.response | default('')] | join(' ') | regex_replace('[^ ]*[@?][^ ]*', 'HIDDEN') }}
              {{ __backup_host_checked.download_hint }}
          when: __backup_host_downloaded.msg is not match('OK |file already exists')

        - name: Unpack the archive
          ansible.builtin.unarchive:
            src: "{{ __backup_host_download }}/nats-server{{ __backup_host_suffix }}"
            remote_src: true
            dest: "{{ __backup_host_download }}"
            owner: root
            mode: "0700"
          when: __backup_host_suffix is truthy

        - name: Require exactly one nats-server binary in the download
          ansible.builtin.find:
            paths: "{{ __backup_host_download }}"
            patterns: nats-server
            recurse: true
          register: __backup_host_programs
          failed_when: __backup_host_programs.matched != 1

        - name: Validate and stage the nats-server binary
          ansible.builtin.copy:
            src: "{{ __backup_host_programs.files.0.path }}"
            remote_src: true
            dest: "{{ __backup_host_staging ~ __backup_host_server_files.0 | hash('sha256') }}"
            mode: "0755"
            validate: "%s --version"

        - name: Record the download source
          ansible.builtin.copy:
            content: "{{ __backup_host_source }}"
            dest: "{{ __backup_host_staging ~ __backup_host_server_files.1 | hash('sha256') }}"
            mode: "0600"

      always:
        - name: Remove the download
          ansible.builtin.file:
            path: "{{ __backup_host_download }}"
            state: absent
