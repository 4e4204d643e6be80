---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_act
  short_description: Execute runbook steps on servers and accounts
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Stops, wipes and starts servers according to the plan, and verifies each step before starting the next.
    - With O(part), it calls modules for each account instead. One start of a module serves all accounts.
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
    part:
      description: The part of the runbook to execute, such as V(act) or V(prune).
      type: str
      version_added: 1.4.0
    facts:
      description: With O(part), the facts from M(natsops.jetstream.runbook_plan).
      type: dict
      version_added: 1.4.0
    earlier:
      description: With O(part), the registered results of the earlier parts.
      type: list
      elements: dict
      version_added: 1.4.0
    all_accounts:
      description: With O(part), the variable C(jetstream_accounts).
      type: raw
      version_added: 1.4.0
    credentials_dir:
      description: With O(part), the variable C(jetstream_credentials_dir).
      type: str
      version_added: 1.4.0
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: partial
      details: Only with O(part).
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
    returned: without O(part)
    type: list
    elements: dict
  done:
    description: The results of the modules, for later parts and the report.
    returned: with O(part)
    type: dict
  failed_for:
    description: The accounts for which a module has failed. An empty name stands for a module that serves all accounts.
    returned: with O(part)
    type: list
    elements: str
