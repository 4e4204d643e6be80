---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_hooks
  short_description: Run the hooks of a runbook
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Runs the commands that the user wants before or after a part of a runbook. docs/automation.md#hooks describes them.
  options:
    at:
      description: The place, such as V(before_backup).
      type: str
      required: true
    hooks:
      description: The variable C(jetstream_hooks).
      type: raw
      required: true
    known:
      description: What the commands learn of the run, as environment variables.
      type: dict
      required: true
    trouble:
      description: The sentence about a task file that has failed at this place. The action fails with it, and runs no command.
      type: str
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - In check mode it runs no command.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Run the hooks
    natsops.jetstream.runbook_hooks:
      at: before_backup
      hooks: "{{ jetstream_hooks }}"
      known: "{{ plan.known }}"

RETURN:
  msg:
    description: Which hook failed, and why.
    returned: failure
    type: str
  vetoed:
    description: Whether the runbook has done nothing yet.
    returned: always
    type: bool
