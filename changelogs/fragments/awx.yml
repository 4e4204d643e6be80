---
minor_changes:
  - controller_content - the credentials ``recovery``, ``project`` and ``registry`` hold the recovery key and the logins for a private git repository and image.
  - controller_content - check mode works before the first run, and lists the changes.
  - runbooks - the output of an AWX job has the complete plan and results.
bugfixes:
  - controller_content - a rerun keeps the user's inventory variables, schedules, credentials and other settings, and reports no change apart from secrets.
  - controller_content - an unanswered survey question leaves the inventory's value in force.
  - controller_content - a workflow fails if one of its jobs fails, and an approved job fails if it lacks its confirmation.
  - controller_content - operators and approvers can read all jobs of their workflows.
  - controller_content - an organization administrator can run the role once a superuser has run it with ``--tags credential_types``.
  - controller_content - an upgrade no longer fails at a credential type that is in use.
  - controller_content - a wrong credential field is reported with its reason.
  - controller_content - ``jetstream_copies`` in the inventory no longer drops the recipients of a repository in an object store.
