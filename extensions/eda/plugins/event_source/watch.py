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
short_description: Watch a cluster and its backups
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Looks at the cluster again and again, as M(natsops.jetstream.jetstream_cluster_info) does. It sends an event when a
    finding appears, gets worse, or is gone.
  - One event covers all objects with the same finding. A finding that comes and goes in less than O(lasting) seconds
    makes no event.
  - An event has C(finding), a stable word, and C(change), which is C(appeared), C(worse) or C(gone). It also has
    C(severity), C(objects), their number C(count), C(new) (the objects since the last event), C(detail) and
    C(remedy). If it is gone, C(objects) has those that had it.
  - If no server answers, the finding is C(no_answer). If a server refuses the credentials, the source ends with
    an error.
  - The other options are those of M(natsops.jetstream.jetstream_cluster_info). Use credentials of the system account.
options:
  connection:
    description:
      - The connection options as a dictionary, such as the variable C(jetstream_system) of the runbooks. Options of the
        source itself take precedence.
    type: dict
  interval:
    description: Seconds from one look to the next. Each look lists all streams, so use more for thousands of streams.
    type: float
    default: 5
  lasting:
    description: Seconds that a finding must last before it appears, and be absent before it is gone.
    type: float
    default: 4
  severity:
    description: The least severity that makes an event.
    type: str
    choices: [critical, warning, info]
    default: warning
  max_backup_age:
    description:
      - Seconds after which the backup of a stream in O(backups) is too old. The finding is C(backup_old), or
        C(backup_missing) for an account without a finished set.
    type: float
  backups:
    description: Directories of repositories, on the host that runs ansible-rulebook.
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
