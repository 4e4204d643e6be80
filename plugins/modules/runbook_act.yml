---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_act
  short_description: Execute the runbook steps that stop and start servers
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Stops, wipes and starts servers according to the plan, and verifies each step before starting the next.
  options:
    verb:
      description: Name of the runbook role.
      type: str
      required: true
    given:
      description: The role variables, keyed by name.
      type: dict
      required: true
    options:
      description: The role's option definitions from C(meta/argument_specs.yml).
      type: dict
      required: true
    kubernetes:
      description: The variable C(jetstream_kubernetes).
      type: raw
    decision:
      description: The plan returned by M(natsops.jetstream.runbook_plan).
      type: dict
      required: true
    paths:
      description: The resolved path variables, from M(natsops.jetstream.runbook_plan).
      type: dict
      default: {}
      version_added: 1.2.0
    identities:
      description: On an untested ansible-core, the results of the task that identifies each server's host and user.
      type: list
      elements: dict
      default: []
      version_added: 1.3.0
    discovered:
      description: The accounts that the plan has found in C(jetstream_credentials_dir).
      type: dict
      version_added: 1.3.0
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
  - name: Execute the plan
    natsops.jetstream.runbook_act:
      verb: replace_disks
      given: "{{ given }}"
      options: "{{ options }}"
      decision: "{{ plan.decision }}"

RETURN:
  steps:
    description: The executed steps, as result entries for the report.
    returned: always
    type: list
    elements: dict
