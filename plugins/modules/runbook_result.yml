---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_result
  short_description: Display a runbook result
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Prints the key lines of the report individually, so that commands can be copied. Fails if the run failed.
  options:
    report:
      description: Result of M(natsops.jetstream.runbook_report).
      type: dict
      required: true
    hooks:
      description: The variable C(jetstream_hooks). Post-run hooks execute before the result is printed.
      type: raw
    troubles:
      description: An error message for each task file that failed in this run.
      type: list
      elements: str
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - The result is also printed in check mode.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Display the result
    natsops.jetstream.runbook_result:
      report: "{{ report }}"

RETURN:
  msg:
    description: Summary of the run.
    returned: always
    type: str
