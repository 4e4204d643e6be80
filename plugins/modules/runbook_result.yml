---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_result
  short_description: Show the result of a runbook
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Prints the important lines of the report. Each stands alone, so that a command can be pasted. Fails if the run failed.
  options:
    report:
      description: Result of M(natsops.jetstream.runbook_report).
      type: dict
      required: true
    hooks:
      description: The variable C(jetstream_hooks). The hooks after the runbook run before the result is printed.
      type: raw
    troubles:
      description: A sentence for each task file that has failed in this run.
      type: list
      elements: str
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - It prints the same in check mode.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Report
    natsops.jetstream.runbook_result:
      report: "{{ report }}"

RETURN:
  msg:
    description: The sentence that says what happened.
    returned: always
    type: str
