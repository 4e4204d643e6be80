---
argument_specs:
  main:
    short_description: Tasks that the runbooks share
    description:
      - Private to the collection. The roles use it with tasks_from.
    options: {}
  runbook:
    short_description: Make the plan, carry it out, and report
    description:
      - Every runbook is this, with the tasks of its role in C(tasks/act.yml). It reports also after a failure.
    options:
      common_verb:
        description: Name of the role.
        type: str
        required: true
      common_done:
        description: What the tasks of the role have registered. The report is made from it.
        type: dict
        default: {}
      common_job:
        description: Set by the job templates of controller_content. With V(approved), a run that only plans fails.
        type: str
        choices: ["", routine, approved]
        default: ""
      common_job_defaults:
        description: Variables that a job template sets unless the inventory does.
        type: dict
        default: {}
      common_recovery_key:
        description: File that the credential with the recovery key injects.
        type: str
        default: ""
  steps:
    short_description: Stop, wipe and start servers, as the plan says
    description:
      - The result is in C(__common_steps).
    options: {}
  restore:
    short_description: Restore accounts, or one stream under another name, as the plan says
    description:
      - The results are in C(__common_restored_accounts) and C(__common_restored_stream).
    options:
      common_system:
        description: Connection options with credentials of the system account; empty without them.
        type: dict
        required: true
      common_accounts:
        description: Accounts, each with C(name) and connection options.
        type: list
        elements: dict
        required: true
      common_place:
        description: How to read a repository in an object store, with C(store), C(identity_file) and C(identity_command).
        type: dict
        required: true
