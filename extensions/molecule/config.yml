---
# What all scenarios share; a scenario's molecule.yml says what is its own. Run `molecule test` in the root of a checkout.
prerun: false
driver:
  name: default
  options:
    managed: false
platforms:
  - name: localhost
provisioner:
  name: ansible
  env:
    # The step `create` links the checkout there.
    ANSIBLE_COLLECTIONS_PATH: "${MOLECULE_SCENARIO_DIRECTORY}/../../../.cache/collections"
    PYTHONPATH: "${MOLECULE_SCENARIO_DIRECTORY}/../../../tests:${MOLECULE_SCENARIO_DIRECTORY}/../../../tests/servers/kept"
    NATSOPS_SAFETY_PATH: "${MOLECULE_EPHEMERAL_DIRECTORY}/safety"
  config_options:
    defaults:
      stdout_callback: default
      localhost_warning: false
  inventory:
    hosts:
      all:
        hosts:
          localhost:
            ansible_connection: local
            ansible_python_interpreter: "{{ ansible_playbook_python }}"
            # How the servers can be told what to do; see tests/servers/daemon.py.
            state: "${MOLECULE_EPHEMERAL_DIRECTORY}/servers.json"
            daemon: ["{{ ansible_playbook_python }}", "-m", "servers.daemon"]
            jetstream_reports: "${MOLECULE_EPHEMERAL_DIRECTORY}/reports"
            jetstream_repository: "${MOLECULE_EPHEMERAL_DIRECTORY}/repository"
            jetstream_safety_path: "${MOLECULE_EPHEMERAL_DIRECTORY}/safety"
            jetstream_fetch_path: "${MOLECULE_EPHEMERAL_DIRECTORY}/fetched"
            jetstream_save_path: "${MOLECULE_EPHEMERAL_DIRECTORY}/survivors"
            jetstream_last_picture: ""
  playbooks:
    create: ../shared/create.yml
    destroy: ../shared/destroy.yml
scenario:
  test_sequence: [create, prepare, converge, idempotence, verify, destroy]
verifier:
  name: ansible
