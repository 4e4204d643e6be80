---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_report
  short_description: Write a runbook report
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Inspects the cluster or backups again, then writes the report on the backup host, as JSON and Markdown.
  options:
    verb:
      description: Name of the runbook role.
      type: str
      required: true
    given:
      description: The role variables, keyed by name.
      type: dict
      default: {}
    options:
      description: The role's options, from its argument specification.
      type: dict
      default: {}
    plan:
      description: Result of M(natsops.jetstream.runbook_plan).
      type: dict
      required: true
    done:
      description: The results registered by the role's tasks.
      type: dict
      default: {}
    failure:
      description: Error message from a failed task.
      type: str
      default: ""
    directory:
      description: Report directory. It is created if it does not exist.
      type: path
      required: true
    notify:
      description: Options for M(natsops.jetstream.jetstream_notify). If empty, no notification is sent.
      type: dict
      default: {}
    metrics:
      description:
        - Options for M(natsops.jetstream.jetstream_backup_metrics). If empty, no repository metrics are written.
      type: dict
      default: {}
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
        - No report is written in check mode.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Write the report
    natsops.jetstream.runbook_report:
      verb: verify
      plan: "{{ plan }}"
      directory: /var/log/natsops

RETURN:
  msg:
    description: Summary of the run.
    returned: always
    type: str
  outcome:
    description: One of V(nothing_to_do), V(planned), V(done), V(refused), V(failed).
    returned: always
    type: str
  report:
    description: Path to the report file. Empty in check mode.
    returned: always
    type: str
  known:
    description: Run context passed to hooks as environment variables.
    returned: always
    type: dict
  host_unreachable:
    description: Whether the backup host was unreachable.
    returned: always
    type: bool
  lines:
    description: The lines to print in the terminal.
    returned: always
    type: list
    elements: str
  content:
    description: The report content. See C(docs/automation.md#reports).
    returned: always
    type: dict
