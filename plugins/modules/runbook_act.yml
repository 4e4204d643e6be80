---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_act
  short_description: Carry out the steps of a runbook that stops and starts servers
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Stops, wipes and starts servers as the plan says, and proves each step before it takes the next one.
  options:
    verb:
      description: Name of the role.
      type: str
      required: true
    given:
      description: The role's variables by name.
      type: dict
      required: true
    options:
      description: The role's options, as in C(meta/argument_specs.yml).
      type: dict
      required: true
    kubernetes:
      description: The variable C(jetstream_kubernetes).
      type: raw
    decision:
      description: The plan, as M(natsops.jetstream.runbook_plan) returns it.
      type: dict
      required: true
    paths:
      description: The resolved path variables, from M(natsops.jetstream.runbook_plan).
      type: dict
      default: {}
      version_added: 1.2.0
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: none
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Carry out the plan
    natsops.jetstream.runbook_act:
      verb: replace_disks
      given: "{{ given }}"
      options: "{{ options }}"
      decision: "{{ plan.decision }}"

RETURN:
  steps:
    description: What was done, as entries of a report's results.
    returned: always
    type: list
    elements: dict
