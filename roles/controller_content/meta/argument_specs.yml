---
argument_specs:
  main:
    short_description: Install the runbooks in AWX or Automation Controller
    description:
      - Creates the objects defined in the role's C(files) directory, using the awx.awx modules.
      - >-
        These are credential types, an execution environment, a project, an inventory, job templates, workflows,
        schedules, a notification template and team permissions.
      - Later runs reset the credential injectors, the descriptions, playbooks and job types of templates, and the
        role's own survey questions, extra variables, workflow nodes and edges.
      - They set the image, git URL and branch, notification URL, and credential names and fields only if you pass
        them. An empty string clears a field.
      - They add the role's missing objects, labels, notifications and team roles, and a credential or schedule unless
        the template has one.
      - They preserve everything else, including variables, schedules, timeouts, instance groups and your additions.
      - Creating credential types requires a superuser. The C(credential_types) tag selects that step.
      - infra.aap_configuration can read the same files, but overwrites user changes.
      - The controller URL and credentials come from the environment or the awx.awx configuration.
    options:
      controller_content_organization:
        description: Existing organization that owns the objects.
        type: str
        default: Default
      controller_content_image:
        description: Execution environment image in your registry. Required, because there is no public image.
        type: str
        default: ""
      controller_content_project_url:
        description: URL of your Git repository for this collection. Required, because there is no public repository.
        type: str
        default: ""
      controller_content_project_branch:
        description: Git branch, tag or commit. If unset, an existing project keeps its branch.
        type: str
        default: main
      controller_content_notify_url:
        description: >-
          Webhook URL for notifications. The controller posts JSON with a C(text) field. If empty, no notification
          template is created.
        type: str
        default: ""
      controller_content_credentials:
        description:
          - >-
            Credential names. Job templates use C(account), C(system), C(repository) and optionally C(recovery). The
            optional C(project) and C(registry) give access to a private Git repository and a private image.
          - >-
            The credentials must exist, unless O(controller_content_inputs) creates them. A credential listed here
            replaces the attached credential of the same type.
        type: dict
        default:
          account: NATS account
          system: NATS system account
          repository: NATS backup repository
      controller_content_inputs:
        description:
          - >-
            Credentials to create, with the same keys as O(controller_content_credentials). Each value holds the fields
            of the credential type, such as C(servers) and C(credentials). Store them in a vault. Omitted fields keep
            their values.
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
        description: Team that may approve recovery from quorum loss.
        type: str
        default: NATS recovery
