---
argument_specs:
  main:
    short_description: Set up a Linux host for scheduled backups
    description:
      - >-
        Installs a service user, a virtual environment, this collection, credentials and systemd timers. Then takes a
        first backup with the timer's command. The role runs as root through C(become).
      - A changed configuration replaces the installed one only after a backup has succeeded with it.
      - The jobs get shared variables and runbook variables, such as C(backup_keep), from the inventory.
    options:
      backup_host_state:
        description: >-
          V(absent) removes what the role installed, but keeps backups, reports, encryption keys and the user that owns
          them.
        type: str
        choices: [present, absent]
        default: present
      backup_host_instance:
        description:
          - Name of this installation. Each cluster on a backup host needs its own. Use letters, digits, C(_) and C(-).
          - >-
            Any other name than V(default) gives units such as C(natsops-NAME-backup.timer), and appends C(-NAME) to the
            default directories, including the repository and the reports. Set it in the inventory, so that manual runs
            use the same directories.
        type: str
        default: default
        version_added: 1.3.0
      backup_host_replace:
        description: Allow this run to switch the instance to another cluster and repository. The first cluster's backups end.
        type: bool
        default: false
        version_added: 1.3.0
      backup_host_backup_schedule:
        description: Schedule for C(backup), as a systemd calendar expression. An empty schedule removes the timer.
        type: str
        default: "*-*-* 02:00"
      backup_host_assess_schedule:
        description: Schedule for C(assess). Requires C(jetstream_system).
        type: str
        default: "*-*-* *:30"
      backup_host_verify_schedule:
        description: Schedule for C(verify). C(assess) and the alert rules expect a weekly run.
        type: str
        default: Sat *-*-* 04:00
      backup_host_drill_schedule:
        description: Schedule for C(drill). Requires a nats-server binary.
        type: str
        default: Sun *-*-* 04:00
      backup_host_continuous:
        description: Names of accounts to back up continuously, in addition to the scheduled backups.
        type: list
        elements: str
        default: []
      backup_host_server_url:
        description:
          - Download URL of the nats-server for drills, either a release archive or a binary.
          - If empty, drills use C(jetstream_server_binary), or else the host's C(nats-server).
        type: str
        default: ""
      backup_host_server_checksum:
        description: Checksum of the download, as C(sha256:<digest>). Required with O(backup_host_server_url).
        type: str
        default: ""
      backup_host_files:
        description: Text files to write for the service user with mode 0600, such as credentials. Maps each path to its content.
        type: raw
        default: {}
      backup_host_environment:
        description: >-
          Environment variables for the jobs, such as C(NATS_URL) or C(AWS_PROFILE). They are stored in a file with mode
          0600. C(https_proxy), C(http_proxy) and C(no_proxy) also apply to pip and to the download of nats-server.
        type: raw
        default: {}
      backup_host_requirements:
        description: >-
          List of additional lines for the pip requirements file, such as V(--no-index) or V(--find-links /srv/wheels).
          The role also installs C(cramjam), C(google-re2) and C(numba) if pip finds their wheels. List them here to require them.
        type: raw
        default: []
      backup_host_python:
        description:
          - Python interpreter for the virtual environment, version 3.10 or later.
          - If empty, the role uses a system Python, and installs a package if none provides C(venv).
        type: str
        default: ""
      backup_host_user:
        description: The user that runs the jobs and owns the backups. An existing user keeps its home and shell.
        type: str
        default: natsops
      backup_host_groups:
        description: Existing groups to add the service user to, for example for write access to the node exporter's directory.
        type: list
        elements: str
        default: []
      backup_host_path:
        description: Installation directory.
        type: str
        default: /opt/natsops
      backup_host_config_path:
        description: Configuration directory.
        type: str
        default: /etc/natsops-backup
      backup_host_home:
        description: Working directory for the jobs. Also the home directory if the role creates the user.
        type: str
        default: /var/lib/natsops
