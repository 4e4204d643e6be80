---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_plan
  short_description: Plan a runbook run
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Validates the variables, inspects the cluster and backups, and determines the required steps. It changes nothing.
  options:
    verb:
      description: Name of the runbook role.
      type: str
      required: true
    given:
      description: The role variables, keyed by name. Unset variables are V(null).
      type: dict
      required: true
    options:
      description: The role's option definitions from C(meta/argument_specs.yml).
      type: dict
      required: true
    hooks:
      description: The variable C(jetstream_hooks).
      type: raw
    kubernetes:
      description: The variable C(jetstream_kubernetes).
      type: raw
      version_added: 1.1.0
    credentials_dir:
      description: The variable C(jetstream_credentials_dir).
      type: path
      version_added: 1.3.0
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - The plan is also created in check mode.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Create the plan
    natsops.jetstream.runbook_plan:
      verb: verify
      given:
        verify_repository: /var/backups/nats
      options:
        verify_repository:
          type: path

RETURN:
  decision:
    description: The plan. If the runbook must not proceed, C(refusal) contains the reason.
    returned: always
    type: dict
  facts:
    description: The gathered facts, without credentials.
    returned: always
    type: dict
  act:
    description: Whether the role's tasks should run.
    returned: always
    type: bool
  steps:
    description: The task files that execute the plan, interleaved with hook points.
    returned: always
    type: list
    elements: str
  hooks:
    description: Hooks that use task files, keyed by step name. Empty in check mode.
    returned: always
    type: dict
  paths:
    description: The run's directories and files, keyed by variable name without the role prefix.
    returned: always
    type: dict
  problems:
    description: Errors reported by modules. Any entry causes the run to fail at the end.
    returned: always
    type: list
    elements: str
  known:
    description: Run context passed to hooks as environment variables.
    returned: always
    type: dict
  started_at:
    description: Start time of the run, in RFC 3339 format.
    returned: always
    type: str
  run:
    description: Run ID.
    returned: always
    type: str
