---
__backup_host_paths: "{{ __backup_host_checked.paths }}"
__backup_host_search_path: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Not become_user: without setfacl, Ansible cannot hand a module to an unprivileged user.
__backup_host_as_user: [env, -i, "PATH={{ __backup_host_search_path }}", runuser, -u, "{{ backup_host_user }}", --]
# Check mode does not create the user.
__backup_host_has_user: "{{ __backup_host_id.rc == 0 or not ansible_check_mode }}"
__backup_host_owner: "{{ backup_host_user if __backup_host_has_user else 'root' }}"
__backup_host_group: "{{ __backup_host_account.group | default(0) }}"
__backup_host_python_packages: {Debian: python3-venv, RedHat: python3.12, Suse: python311}
__backup_host_with_proxy: "{{ __backup_host_staging ~ 'with-proxy' if __backup_host_checked.with_proxy else '' }}"
__backup_host_pip_install: >-
  {{ __backup_host_with_proxy }} {{ __backup_host_plan.venv }}/bin/python -Im pip install --disable-pip-version-check --no-input --no-cache-dir
  --requirement {{ __backup_host_staging ~ (__backup_host_paths.config ~ '/requirements.txt') | hash('sha256') }}

# Seconds to wait for another run of this role, or for a running backup.
__backup_host_patience: 3600

# A staged file is named by the SHA-256 of its destination. Check mode compares with the destination instead.
__backup_host_staging: "{{ __backup_host_paths.staging }}/"
__backup_host_templates:
  - {path: "{{ __backup_host_paths.config }}/ansible.cfg", mode: "0644"}
  - {path: "{{ __backup_host_paths.stopped }}", mode: "0755"}
  - {path: "{{ __backup_host_paths.launcher }}", mode: "0755"}
__backup_host_server_files: ["{{ __backup_host_paths.server }}/nats-server", "{{ __backup_host_paths.server }}/source"]
# The operator sees a failed trial, and the installed jobs still work, so it notifies nobody.
__backup_host_trial:
  - ansible-playbook
  - "{{ __backup_host_plan.release }}/ansible_collections/natsops/jetstream/roles/backup_host/files/trial.yml"
  - --extra-vars=jetstream_notifications=
__backup_host_switched: "{{ __backup_host_switch.stdout | default('{}') | from_json }}"
__backup_host_error: "{{ __backup_host_output | select('match', 'fatal: ') | list | last | default(__backup_host_output[-15:] | join(' ')) }}"

# The role removes only the paths in this record, and the units with this header. Keys and the files in
# jetstream_credentials_dir are never in it.
__backup_host_record: "{{ __backup_host_checked.config_path }}/created.json"
__backup_host_header: >-
  # {{ 'Managed' if __backup_host_checked.instance == 'default' else 'Instance ' ~ __backup_host_checked.instance ~ ', managed' }}
  by the Ansible role natsops.jetstream.backup_host.
__backup_host_created: "{{ __backup_host_recorded.content | b64decode | from_json if 'content' in __backup_host_recorded else [] }}"
__backup_host_existing: "{{ __backup_host_stats.results | selectattr('stat.exists') | map(attribute='item') | list }}"
# Any other file of backup_host_files may be the key to the backups.
__backup_host_credentials: >-
  {{ __backup_host_checked.files | rejectattr('is_key') | map(attribute='path') | select('in', __backup_host_checked.given) | list }}
__backup_host_managed: >-
  {{ (__backup_host_created + __backup_host_paths.values() | list + __backup_host_credentials | difference(__backup_host_existing))
     | difference(__backup_host_checked.files | selectattr('is_key') | map(attribute='path') | list)
     | reject('match', (__backup_host_checked.credentials_dir or '-') | regex_escape ~ '/') | sort }}
__backup_host_in_use: >-
  {{ __backup_host_paths.values() | list + __backup_host_checked.given | list + __backup_host_checked.files | map(attribute='path') | list
     + __backup_host_compared.shared | list }}
# It has a digest of the configuration with which a backup has succeeded.
__backup_host_stamp: "{{ __backup_host_paths.config }}/.backed-up"

__backup_host_unit_path: /etc/systemd/system
__backup_host_booted: "{{ __backup_host_systemd.stat.exists }}"
__backup_host_installed_units: "{{ __backup_host_unit_files.files | map(attribute='path') | map('basename') | list }}"
__backup_host_command: "{{ __backup_host_paths.launcher }} {{ __backup_host_paths.venv }}/bin/ansible-playbook"
__backup_host_service: "{{ __backup_host_checked.prefix }}-backup.service"
__backup_host_timers: "{{ __backup_host_plan.units | selectattr('kind', 'eq', 'timer') | map(attribute='name') | list }}"
__backup_host_followers: "{{ __backup_host_plan.units | selectattr('runbook', 'eq', 'archive') | map(attribute='name') | list }}"
