---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_report
  short_description: Write the report of a runbook
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Looks at the cluster or the backups once more. Writes the report on the host, as JSON and as a page.
  options:
    verb:
      description: Name of the role.
      type: str
      required: true
    given:
      description: The role's variables by name.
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
      description: What the tasks of the role have registered.
      type: dict
      default: {}
    failure:
      description: Message of a task that failed.
      type: str
      default: ""
    directory:
      description: Directory of the reports. It is created if it does not exist.
      type: path
      required: true
    notify:
      description: Where to send the report, as options of M(natsops.jetstream.jetstream_notify). Empty sends nothing.
      type: dict
      default: {}
    metrics:
      description:
        - Where to write figures about the repository, as options of M(natsops.jetstream.jetstream_backup_metrics). Empty
          writes none.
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
        - In check mode it writes no report.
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
    description: The sentence that says what happened.
    returned: always
    type: str
  outcome:
    description: One of V(nothing_to_do), V(planned), V(done), V(refused), V(failed).
    returned: always
    type: str
  report:
    description: The file of the report. Empty in check mode.
    returned: always
    type: str
  known:
    description: What hooks learn of the run, as environment variables.
    returned: always
    type: dict
  host_unreachable:
    description: Whether the host did not answer.
    returned: always
    type: bool
  lines:
    description: The lines for the terminal.
    returned: always
    type: list
    elements: str
  content:
    description: The report itself. docs/automation.md#reports describes it.
    returned: always
    type: dict
