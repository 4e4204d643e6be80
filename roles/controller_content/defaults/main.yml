---
controller_content_organization: Default
controller_content_image: ""
controller_content_project_url: ""
controller_content_project_branch: main
controller_content_notify_url: ""
controller_content_credentials:
  account: NATS account
  system: NATS system account
  repository: NATS backup repository
controller_content_inputs: {}
controller_content_operators_team: NATS operators
controller_content_approvers_team: NATS approvers
controller_content_recovery_team: NATS recovery
