---
argument_specs:
  main:
    short_description: Put the runbooks into a controller
    description:
      - Creates everything that the files below C(files) describe, with the modules of awx.awx.
      - These are the credential types, the execution environment, the project, the inventory, the job templates, the
        workflows, the schedules, the notification template, and the permissions of the teams.
      - infra.aap_configuration can read the same files.
      - The address of the controller and the login come from the environment or the configuration of awx.awx.
    options:
      controller_content_organization:
        description: Organization that owns everything. It must exist.
        type: str
        default: Default
      controller_content_image:
        description: Image of the execution environment, in your registry. It must be set, because there is no public one.
        type: str
        default: ""
      controller_content_project_url:
        description: Your git repository of this collection. It must be set, because there is no public one.
        type: str
        default: ""
      controller_content_project_branch:
        description: Branch, tag or commit of that repository.
        type: str
        default: main
      controller_content_notify_url:
        description: Address for notifications. The controller posts JSON with C(text) there. Without one, it sends none.
        type: str
        default: ""
      controller_content_credentials:
        description:
          - Names of the default credentials of the job templates, C(account), C(system) and C(repository).
          - They must have the credential types of this role. They must exist, unless O(controller_content_inputs)
            creates them.
        type: dict
        default:
          account: NATS account
          system: NATS system account
          repository: NATS backup repository
      controller_content_inputs:
        description:
          - Creates the credentials, with the same keys. The values are the fields of their types, such as C(servers)
            and C(credentials). Keep them in a vault.
        type: dict
        default: {}
      controller_content_operators_team:
        description: Team that may launch the workflows.
        type: str
        default: NATS operators
      controller_content_approvers_team:
        description: Team that may approve the workflows.
        type: str
        default: NATS approvers
      controller_content_recovery_team:
        description: Team that may approve the rescue of a lost quorum.
        type: str
        default: NATS recovery
