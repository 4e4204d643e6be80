#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write figures about backups for Prometheus."""

DOCUMENTATION = r"""
module: jetstream_backup_metrics
short_description: Export Prometheus metrics for JetStream backups
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes backup metrics to a file for the Prometheus node exporter's textfile collector. For each account, they
    include the times of the last backup, full verification and drill, as well as backup counts, sizes and problems.
  - The module reads file names, sizes, manifests, and verification and drill records, but no message data. It
    requires no NATS server.
  - The runbooks call this module when they finish if the C(jetstream_metrics) variable is set. See
    docs/automation.md#metrics for the metrics, alert rules, a dashboard and a Nagios check.
options:
  path:
    description: Directory or URL of a repository, or of one account in it. Required unless O(report) is set.
    type: path
  dest:
    description:
      - Path to the metrics file. The name must end in C(.prom), and the parent directory must exist.
      - The file is replaced atomically and is world-readable. It contains account names. Stream names appear only
        in continuous backup and mirror metrics.
      - Existing metrics for other accounts and repositories are preserved. An account that no longer has backups
        keeps its last timestamps, which become stale. Delete the file to remove them.
    type: path
    required: true
  interval:
    description: Scheduled time between backups, in seconds. The alert rules use this value.
    type: float
    default: 86400.0
  report:
    description:
      - Path to a runbook's JSON report. The module exports the run's time, duration and outcome.
      - For the C(backup) runbook, it also exports these for the copy and prune steps at each destination. For the
        C(site_status) runbook, it also exports each stream's verified replication lag.
    type: path
requirements:
  - prometheus-client
extends_documentation_fragment:
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.attributes.full
attributes:
  check_mode:
    details:
      - The module reads the same data as in a normal run, but writes nothing.
  idempotent:
    details:
      - The file is written only if a metric has changed.
seealso:
  - module: natsops.jetstream.jetstream_backup_report
"""

EXAMPLES = r"""
- name: Export backup metrics for the node exporter
  natsops.jetstream.jetstream_backup_metrics:
    path: /var/backups/nats
    dest: /var/lib/prometheus/node-exporter/natsops.prom
"""

RETURN = r"""
dest:
  description: Path to the metrics file.
  type: str
  returned: success
accounts:
  description: Accounts whose backups were inspected.
  type: list
  elements: str
  returned: success
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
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
