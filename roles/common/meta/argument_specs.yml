---
argument_specs:
  main:
    short_description: Shared runbook tasks
    description:
      - Internal to the collection. Other roles import it with C(tasks_from).
    options: {}
  runbook:
    short_description: Plan, execute and report
    description:
      - Common flow of every runbook. Runs the calling role's C(tasks/act.yml), and writes a report even after a failure.
    options:
      common_verb:
        description: Name of the runbook's role.
        type: str
        required: true
      common_done:
        description: Registered results of the role's tasks, used to build the report.
        type: dict
        default: {}
      common_job:
        description: Set by the C(controller_content) job templates. With V(approved), a run fails if it stops after the plan.
        type: str
        choices: ["", routine, approved]
        default: ""
      common_job_defaults:
        description: Job template defaults for variables that the inventory does not set.
        type: dict
        default: {}
      common_recovery_key:
        description: Key file injected by the recovery key credential.
        type: str
        default: ""
  steps:
    short_description: Stop, wipe and start servers according to the plan
    description:
      - The result is in C(__common_steps).
    options: {}
