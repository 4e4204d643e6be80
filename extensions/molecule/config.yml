---
# What all scenarios share; a scenario's molecule.yml says what is its own. Run with `make molecule`.
prerun: false
driver:
  name: default
  options:
    managed: false
platforms:
  - name: localhost
provisioner:
  name: ansible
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
            ansible_python_interpreter: "${NATSOPS_PYTHON}"
            # How the servers can be told what to do; see tests/servers/daemon.py.
            state: "${MOLECULE_EPHEMERAL_DIRECTORY}/servers.json"
            daemon: ["${NATSOPS_PYTHON}", "-m", "servers.daemon"]
            jetstream_reports: "${MOLECULE_EPHEMERAL_DIRECTORY}/reports"
            jetstream_repository: "${MOLECULE_EPHEMERAL_DIRECTORY}/repository"
            jetstream_safety_path: "${MOLECULE_EPHEMERAL_DIRECTORY}/safety"
            jetstream_fetch_path: "${MOLECULE_EPHEMERAL_DIRECTORY}/fetched"
            jetstream_last_picture: ""
  playbooks:
    create: ../shared/create.yml
    destroy: ../shared/destroy.yml
scenario:
  test_sequence: [create, prepare, converge, idempotence, verify, destroy]
verifier:
  name: ansible
