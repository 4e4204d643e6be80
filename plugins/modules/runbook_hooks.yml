---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_hooks
  short_description: Run runbook hooks
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Runs user-defined commands before or after a runbook phase. See C(docs/automation.md#hooks).
  options:
    at:
      description: The hook point, such as V(before_backup).
      type: str
      required: true
    hooks:
      description: The variable C(jetstream_hooks).
      type: raw
      required: true
    known:
      description: Run context passed to the commands as environment variables.
      type: dict
      required: true
    trouble:
      description: >-
        Error message from a task file that failed at this hook point. If set, the action fails with this message and
        runs no commands.
      type: str
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - No commands run in check mode.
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
    description: Whether a hook failed at the start of the runbook, which prevents all changes.
    returned: always
    type: bool
