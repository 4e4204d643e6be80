---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_plan
  short_description: Make the plan of a runbook
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Checks the variables, looks at the cluster and the backups, and decides what to do. It changes nothing.
  options:
    verb:
      description: Name of the role.
      type: str
      required: true
    given:
      description: The role's variables by name. Those without a value are null.
      type: dict
      required: true
    options:
      description: The role's options, as in C(meta/argument_specs.yml).
      type: dict
      required: true
    hooks:
      description: The variable C(jetstream_hooks).
      type: raw
    kubernetes:
      description: The variable C(jetstream_kubernetes).
      type: raw
      version_added: 1.1.0
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - It also makes a plan in check mode.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Make the plan
    natsops.jetstream.runbook_plan:
      verb: verify
      given:
        verify_repository: /var/backups/nats
      options:
        verify_repository:
          type: path

RETURN:
  decision:
    description: The plan. If the runbook must not go on, C(refusal) says why.
    returned: always
    type: dict
  facts:
    description: What was seen, without credentials.
    returned: always
    type: dict
  act:
    description: Whether the tasks of the role run now.
    returned: always
    type: bool
  steps:
    description: Files with the tasks that carry out the plan, and between them the places where hooks run.
    returned: always
    type: list
    elements: str
  hooks:
    description: The hooks with task files, by the names of their steps. Empty in check mode.
    returned: always
    type: dict
  paths:
    description: The directories and files of the run, by the names of their variables without the role's prefix.
    returned: always
    type: dict
  problems:
    description: Why modules could not do their work. Each makes the run fail at its end.
    returned: always
    type: list
    elements: str
  known:
    description: What hooks learn of the run, as environment variables.
    returned: always
    type: dict
  started_at:
    description: When the run began, RFC 3339.
    returned: always
    type: str
  run:
    description: An id of this run.
    returned: always
    type: str
