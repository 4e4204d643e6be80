---
backup_host_state: present
backup_host_instance: default
backup_host_replace: false
backup_host_backup_schedule: "*-*-* 02:00"
backup_host_assess_schedule: "*-*-* *:30"
backup_host_verify_schedule: Sat *-*-* 04:00
backup_host_drill_schedule: Sun *-*-* 04:00
backup_host_continuous: []
backup_host_server_url: ""
backup_host_server_checksum: ""
backup_host_files: {}
backup_host_environment: {}
backup_host_requirements: []
backup_host_python: ""
backup_host_user: natsops
backup_host_groups: []
backup_host_path: /opt/natsops
backup_host_config_path: /etc/natsops-backup
backup_host_home: /var/lib/natsops
