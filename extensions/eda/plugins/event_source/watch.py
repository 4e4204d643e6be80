# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Event source: findings about a cluster and its backups, when they change."""

from __future__ import annotations

import asyncio
import importlib
import pathlib
import sys
import typing as t

# ansible-rulebook runs this file by itself. The rest of the collection is beside it.
_ROOT = str(pathlib.Path(__file__).absolute().parents[7])
if _ROOT not in sys.path:
    sys.path.append(_ROOT)

DOCUMENTATION = r"""
name: watch
short_description: Monitor a JetStream cluster and its backups
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Polls the cluster with the checks of M(natsops.jetstream.jetstream_cluster_info). Emits an event when a finding
    appears, gets worse or is resolved.
  - One event covers all objects with the same finding. A finding that lasts less than O(lasting) seconds is ignored.
  - Each event has C(finding), a stable code, and C(change), which is C(appeared), C(worse) or C(gone) (resolved).
  - It also has C(severity), C(objects), C(count) (the number of objects), C(new) (objects added since the last event),
    C(detail) and C(remedy). For a resolved finding, C(objects) lists the objects that were affected.
  - If no server responds, the finding is C(no_answer). The source exits with an error if a server rejects the
    credentials.
  - The remaining options are those of M(natsops.jetstream.jetstream_cluster_info). Use system account credentials.
options:
  connection:
    description:
      - Connection options as a dictionary, such as the runbook variable C(jetstream_system). Options set directly on
        the source take precedence.
    type: dict
  interval:
    description: Polling interval in seconds. Each poll lists all streams, so increase it for thousands of streams.
    type: float
    default: 5
  lasting:
    description: Seconds that a finding must persist before it is reported, or be absent before it counts as resolved.
    type: float
    default: 4
  severity:
    description: Minimum severity that triggers an event.
    type: str
    choices: [critical, warning, info]
    default: warning
  max_backup_age:
    description:
      - Maximum age in seconds of a stream backup in O(backups). An older backup is reported as C(backup_old), and an
        account without a finished backup set as C(backup_missing).
    type: float
  backups:
    description: Repository directories on the host that runs ansible-rulebook.
    type: list
    elements: path
    default: []
extends_documentation_fragment:
  - natsops.jetstream.connection
"""

EXAMPLES = r"""
- natsops.jetstream.watch:
    connection: "{{ jetstream_system }}"
    backups: [/var/backups/nats]
    max_backup_age: 90000
"""


async def main(queue: t.Any, args: dict[str, t.Any]) -> None:
    """Entry point of ansible-rulebook."""
    source = importlib.import_module("ansible_collections.natsops.jetstream.plugins.plugin_utils.watch")
    await source.run(queue, args)


if __name__ == "__main__":

    class Printer:
        """Stands in for the rules, to see the events by hand."""

        async def put(self, event: dict[str, t.Any]) -> None:
            """Print an event."""
            print(event)  # noqa: T201

    asyncio.run(main(Printer(), {"servers": sys.argv[1:]} if sys.argv[1:] else {}))
