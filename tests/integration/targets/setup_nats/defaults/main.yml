---
setup_nats_size: 1
setup_nats_state: "{{ setup_nats_directory.path }}/servers.json"
# A plain client that controls the servers and judges the results; see tests/servers/daemon.py.
setup_nats_daemon:
  - env
  - PYTHONPATH={{ lookup('ansible.builtin.env', 'ANSIBLE_COLLECTIONS_PATH') }}/ansible_collections/natsops/jetstream/tests
  - "{{ ansible_playbook_python }}"
  - -m
  - servers.daemon
setup_nats_do: "{{ (setup_nats_daemon + ['do', setup_nats_state]) | map('quote') | join(' ') }}"
setup_nats_logins: "{{ lookup('ansible.builtin.file', setup_nats_state) | from_json }}"
setup_nats_app: "{{ setup_nats_logins.jetstream_accounts[0] | dict2items | rejectattr('key', '==', 'name') | items2dict }}"
