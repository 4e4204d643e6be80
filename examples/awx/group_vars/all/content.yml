---
controller_content_organization: Operations
controller_content_image: registry.example.net/jetstream-ee:1
controller_content_project_url: https://git.example.net/ops/jetstream.git
controller_content_notify_url: https://chat.example.net/hooks/nats
controller_content_inputs:
  account:
    account: APP
    servers: nats://n1.example.net:4222
    username: app
    password: "{{ vault_app_password }}"
  system:
    servers: nats://n1.example.net:4222
    username: sys
    password: "{{ vault_sys_password }}"
  repository:
    repository: s3://backups/site-a
    reports: /tmp/natsops/reports
    endpoint: https://s3.example.net
    access_key: "{{ vault_s3_access_key }}"
    secret_key: "{{ vault_s3_secret_key }}"
    recipients: age1-public-key-of-the-recovery-key
    metadata_recipients: age1-public-key-of-the-job-key
    identity: "{{ vault_job_key }}"
  # Only the verify, drill, restore and repair jobs receive this key.
  recovery:
    identity: "{{ vault_recovery_key }}"
  # Omit this credential if the Git repository is public.
  project:
    username: awx
    password: "{{ vault_git_token }}"
