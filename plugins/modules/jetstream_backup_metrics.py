#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write figures about backups for Prometheus."""

DOCUMENTATION = r"""
module: jetstream_backup_metrics
short_description: Write figures about JetStream backups for Prometheus
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes a file for the textfile collector of the Prometheus node exporter. For each account it has the times of the
    last backup, full check and drill, the number and size of backups, and what is wrong with them.
  - It reads names, sizes, manifests, and the notes of earlier checks and drills, but no data. It needs no server.
  - "The runbooks call it at their end if the variable C(jetstream_metrics) is set. docs/automation.md#metrics describes the
    metrics, and has alert rules, a dashboard and a check for Nagios."
options:
  path:
    description: Directory or store address of a repository, or of one account in it. Without it, O(report) is required.
    type: path
  dest:
    description:
      - The file to write. Its name ends in C(.prom), and its directory must exist.
      - The module replaces the file in one step. Everybody may read it. It has names of accounts. Only the figures
        of archives and mirrors have names of streams.
      - What the file says about other accounts and repositories stays. If an account has no backups any more, its last
        times stay too, and get old. To forget them, delete the file.
    type: path
    required: true
  interval:
    description: Planned seconds between two backups. The alert rules use it.
    type: float
    default: 86400.0
  report:
    description: JSON file with the report of a runbook. The module adds when it ran, how long, and whether it succeeded.
      Of the runbook C(backup), it adds the same for the copy and the prune at each place.
      Of the runbook C(site_status), it also adds the proven lag of each stream.
    type: path
requirements:
  - prometheus-client
extends_documentation_fragment:
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module examines everything and writes nothing.
  diff_mode:
    support: full
  idempotent:
    support: full
    details:
      - The file is written only if a figure has changed.
seealso:
  - module: natsops.jetstream.jetstream_backup_report
"""

EXAMPLES = r"""
- name: Write figures about the backups of the night
  natsops.jetstream.jetstream_backup_metrics:
    path: /var/backups/nats
    dest: /var/lib/prometheus/node-exporter/natsops.prom
"""

RETURN = r"""
dest:
  description: The file.
  type: str
  returned: success
accounts:
  description: The accounts whose backups the module has examined.
  type: list
  elements: str
  returned: success
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_metrics import (
    BACKUP_METRICS,
    backup_metrics,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_METRICS, backup_metrics, connects=False)


if __name__ == "__main__":
    main()
