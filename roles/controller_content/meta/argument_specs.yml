---
argument_specs:
  main:
    short_description: Put the runbooks into a controller
    description:
      - Creates everything that the files below C(files) describe, with the modules of awx.awx.
      - These are the credential types, the execution environment, the project, the inventory, the job templates, the
        workflows, the schedules, the notification template, and the permissions of the teams.
      - A later run keeps what users have changed, and sets only what the role owns or what you pass.
      - Only a superuser can create the credential types. The tag C(credential_types) selects that step.
      - infra.aap_configuration can read the same files, but overwrites what users have changed.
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
        description: Branch, tag or commit of that repository. If you do not set it, an existing project keeps its branch.
        type: str
        default: main
      controller_content_notify_url:
        description: Address for notifications. The controller posts JSON with C(text) there. Without one, no notification template is created.
        type: str
        default: ""
      controller_content_credentials:
        description:
          - Names of credentials. C(account), C(system), C(repository) and the optional C(recovery) are for the job templates.
            The optional C(project) and C(registry) are for a private git repository and a private image.
          - They must exist, unless O(controller_content_inputs) creates them. One that you name replaces the attached
            credential of its type.
        type: dict
        default:
          account: NATS account
          system: NATS system account
          repository: NATS backup repository
      controller_content_inputs:
        description:
          - Creates the credentials, with the same keys. The values are the fields of their types, such as C(servers)
            and C(credentials). Keep them in a vault. A field that you leave out keeps its value.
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
