# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lowers the replicas of consumers, because no consumer may have more replicas than its stream."""

from __future__ import annotations

import dataclasses

from ..._nats.account_limits import replicas_of
from ..._nats.model import Json
from ..._repository.checks.inspect import Backup
from ..._repository.manifest import ConsumerRecord
from ..._text.amounts import listing
from ..._text.note import Note

# With these retentions, consumers must have exactly as many replicas as the stream.
_EXACT = ("interest", "workqueue")


def with_fitting_replicas(backup: Backup, config: Json) -> tuple[Backup, list[Note]]:
    """The backup with consumers that a stream with C(config) can have, and a warning that names the changed ones."""
    replicas, exact = replicas_of(config), config.get("retention") in _EXACT
    records, changed = [], []
    for record in backup.consumers:
        own = int(record.config.get("num_replicas") or 0)
        if own > replicas or (exact and own not in (0, replicas)):
            record = _with(record, replicas)
            changed.append(record.name)
        records.append(record)
    if not changed:
        return backup, []
    names = listing(changed, 5)
    note = Note(
        "consumer_changed",
        f"stream {config['name']}: {len(changed)} consumers get {replicas} replicas, like the stream ({names}). Servers"
        " refuse other numbers.",
    )
    return dataclasses.replace(backup, fitted=tuple(records)), [note]


def _with(record: ConsumerRecord, replicas: int) -> ConsumerRecord:
    return dataclasses.replace(record, config={**record.config, "num_replicas": replicas})
