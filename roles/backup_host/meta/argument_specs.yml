---
argument_specs:
  main:
    short_description: Set up a Linux host for scheduled backups
    description:
      - Installs a service user, a virtual environment, this collection, the credentials and systemd timers. Then it
        takes a first backup with the command of the timer. It becomes root.
      - The jobs get the shared variables and their own ones, such as C(backup_keep), from the inventory.
    options:
      backup_host_state:
        description: V(absent) removes what the role has installed. Backups, reports, encryption keys and their owner stay.
        type: str
        choices: [present, absent]
        default: present
      backup_host_backup_schedule:
        description: When C(backup) runs, as a calendar expression of systemd. An empty schedule removes its timer.
        type: str
        default: "*-*-* 02:00"
      backup_host_assess_schedule:
        description: When C(assess) runs. It needs C(jetstream_system).
        type: str
        default: "*-*-* *:30"
      backup_host_verify_schedule:
        description: When C(verify) runs. C(assess) and the alert rules expect that every week.
        type: str
        default: Sat *-*-* 04:00
      backup_host_drill_schedule:
        description: When C(drill) runs. It needs a nats-server.
        type: str
        default: Sun *-*-* 04:00
      backup_host_continuous:
        description: Names of the accounts that also get a continuous backup.
        type: list
        elements: str
        default: []
      backup_host_server_url:
        description:
          - Where the host downloads the nats-server for drills, as a release archive or the program itself.
          - If it is empty, drills use C(jetstream_server_binary), or else the C(nats-server) of the host.
        type: str
        default: ""
      backup_host_server_checksum:
        description: Checksum of that download, as C(sha256:<digest>). Required with O(backup_host_server_url).
        type: str
        default: ""
      backup_host_files:
        description: Text files to write for the service user with mode 0600, such as credentials. A dictionary of paths and contents.
        type: raw
        default: {}
      backup_host_environment:
        description: Environment variables of the jobs, such as C(NATS_URL) or C(AWS_PROFILE). They are stored with mode 0600.
        type: raw
        default: {}
      backup_host_requirements:
        description: A list of more lines for pip's requirements file, such as V(numba), V(--no-index) or V(--find-links /srv/wheels).
        type: raw
        default: []
      backup_host_python:
        description:
          - The Python of the virtual environment, 3.10 or newer.
          - If it is empty, the role uses one of the system, and installs a package if there is none with C(venv).
        type: str
        default: ""
      backup_host_user:
        description: The user that runs the jobs and owns the backups. An existing user keeps its home and shell.
        type: str
        default: natsops
      backup_host_groups:
        description: Existing groups that this user joins, for example to write into the directory of the node exporter.
        type: list
        elements: str
        default: []
      backup_host_path:
        description: Directory of the programs.
        type: str
        default: /opt/natsops
      backup_host_config_path:
        description: Directory of the configuration.
        type: str
        default: /etc/natsops-backup
      backup_host_home:
        description: Working directory of the jobs, and the home of a new user.
        type: str
        default: /var/lib/natsops
