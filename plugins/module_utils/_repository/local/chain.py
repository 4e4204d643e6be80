# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens a backup with increments, and describes what was made of it."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._base.files import UnreadableError
from ..._base.times import format_ns, parse_ns
from ..._nats.model import Json, StreamState
from ..._nats.unfinished import application_config
from ..._snapshot.errors import FormatError
from ..._snapshot.report import ERROR, WARNING
from ..checks.backup import Backup
from ..checks.files import read_backup_json
from ..checks.records import checks_all_records, is_proven_intact, last_check
from ..checks.suspect import Suspicion
from ..manifest import ConsumerRecord, Manifest, SourceRecord, tails_of, up_to
from .directory import BASE_JSON, TAILS

if t.TYPE_CHECKING:
    from ..._snapshot.increments.chain import ChainSnapshot
    from ..._snapshot.reader import Snapshot
    from ..._snapshot.rewrite.cut import Rewritten
    from ..._snapshot.rewrite.selection import Selection

Stop = t.Callable[[], bool]


def chained(backup: Backup) -> bool:
    """Whether a backup has increments."""
    return backup.manifest is not None and backup.manifest.chain is not None


def open_messages(backup: Backup, data: str, until_ns: int | None = None, stop: Stop | None = None) -> Snapshot:
    """As `open_backup`, also for a backup without increments."""

    if chained(backup):
        return open_backup(backup, data, until_ns, stop)
    return open_base(backup, data, stop)


def open_base(backup: Backup, data: str, stop: Stop | None = None) -> Snapshot:
    """Open the snapshot of a backup without its increments. It returns no corrupt message."""
    from ..._snapshot.reader import open_snapshot  # noqa: PLC0415  as in open_backup

    snapshot = open_snapshot(data, stop, backup.known_bytes)
    if not snapshot.knows_deleted and backup.suspicion:
        snapshot = dataclasses.replace(snapshot, state=backup.state)  # it still shows where the stream begins and ends
    return dataclasses.replace(snapshot, checks=snapshot.format == "V1" and not _checksums_proven(backup))


def _checksums_proven(backup: Backup) -> bool:
    """Whether a full check has found no record with a wrong checksum, so that nobody has to compute them again."""
    if backup.level == "full" and backup.report is not None:
        return checks_all_records(backup, backup.report.engine) and not backup.report.damaged
    with contextlib.suppress(UnreadableError):
        return is_proven_intact(backup, last_check(backup))
    return False


def omissions(backup: Backup, snapshot: Snapshot) -> Suspicion | None:
    """The messages that a backup has turned out to lack. Call it after `snapshot` was read to its end."""
    omitted, manifest, total = snapshot.omitted, backup.manifest, snapshot.state.messages or backup.state.messages
    # A V2 snapshot also lacks the messages that were deleted while it ran.
    proven = snapshot.format == "V1" or (manifest is not None and (manifest.exact or manifest.kept_all))
    if not (omitted.count and proven):
        return None
    kind = "damaged" if snapshot.format == "V1" else "missing"
    return dataclasses.replace(Suspicion.about(kind, omitted.sequences, total), count=omitted.count)


def open_backup(backup: Backup, data: str, until_ns: int | None = None, stop: Stop | None = None) -> ChainSnapshot:
    """Open a backup with increments as one archive. `data`: the path of its data file.

    Raises FormatError and OSError.
    """
    from ..._snapshot.increments.chain import open_chain  # noqa: PLC0415  few runs need it, and it loads slowly

    manifest = t.cast("Manifest", backup.manifest)
    chain = manifest.chain or {}
    tails = [os.path.join(backup.path, name) for name in tails_of(manifest)]
    snapshot = open_chain(
        data, chain["after"], tails, until_ns, stop, backup.known_bytes, (chain["moments"], chain["last_at"])
    )
    snapshot = dataclasses.replace(snapshot, checks=snapshot.format == "V1" and not _checksums_proven(backup))
    if snapshot.before is None:
        snapshot = _before_increments(backup, snapshot, chain)
    return snapshot if until_ns is None else snapshot.at(until_ns, stop)


def _before_increments(backup: Backup, snapshot: ChainSnapshot, chain: Json) -> ChainSnapshot:
    """The archive with the configuration and the consumers of the full backup. The manifest has the newest ones."""
    base, problems = read_backup_json(backup.path)
    if problems:
        raise FormatError(problems[0].id, problems[0].message, BASE_JSON)
    return dataclasses.replace(snapshot, config=base["config"], records=_base_consumers(snapshot, chain))


def _base_consumers(snapshot: Snapshot, chain: Json) -> tuple[Json, ...]:
    records = (vars(ConsumerRecord.archived(one.name, one.config, summed(one.state))) for one in snapshot.consumers)
    return (*records, *chain.get("consumers", ()))


def summed(state: Json) -> Json:
    """The state of an archived consumer, with counts in place of its lists."""
    return {
        "delivered": state["delivered"],
        "ack_floor": state["ack_floor"],
        "num_ack_pending": len(state.get("pending") or {}),
        "num_redelivered": len(state.get("redelivered") or {}),
    }


def without_later_damage(backup: Backup, until_ns: int | None, stop: Stop | None = None) -> Backup:
    """The backup, where damage of later increments is only a warning. The moment `until_ns` does not need them."""
    tails = tails_of(backup.manifest) if backup.manifest and chained(backup) else []
    damaged = {one.place for one in backup.problems if one.severity == ERROR}
    if until_ns is None or not damaged or not damaged.issubset(tails):
        return backup
    manifest = t.cast("Manifest", backup.manifest)
    excused = dataclasses.replace(
        backup, problems=tuple(dataclasses.replace(one, severity=WARNING) for one in backup.problems)
    )
    try:
        snapshot = open_backup(backup, backup.data, until_ns, stop)
    except UnreadableError:
        raise
    except (FormatError, OSError):
        return _full_backup(excused, stop) if until_ns == parse_ns(manifest.since) else backup
    # The last file has its own checksums up to the moment. The files before it are needed completely.
    if snapshot.ends_ns < until_ns or damaged.intersection(tails[: len(snapshot.tails) - 1]):
        return backup
    return excused


def _full_backup(backup: Backup, stop: Stop | None) -> Backup:
    """A chain without its increments."""
    from ..._snapshot.reader import open_snapshot  # noqa: PLC0415  few runs need it, and it loads slowly

    manifest, base = t.cast("Manifest", backup.manifest), read_backup_json(backup.path)[0]
    chain, state = manifest.chain or {}, StreamState(base["state"])
    records = _base_consumers(open_snapshot(backup.data, stop, state.bytes), chain)
    full = dataclasses.replace(
        manifest,
        files=tuple(one for one in manifest.files if one.name not in TAILS),
        config=base["config"],
        state=state,
        exact=False,
        consumers=tuple(map(ConsumerRecord.load, records)),
        started_at=chain["since"],
        finished_at=chain["since"],
        chain=None,
        deleted=None,
        sources=tuple(SourceRecord(**one) for one in chain.get("sources", ())),
    )
    vars(full)["digest"] = manifest.digest  # it still identifies the files in the directory
    return dataclasses.replace(backup, config=application_config(base["config"]), state=state, manifest=full)


def lies_between(snapshot: ChainSnapshot, manifest: Manifest) -> Json:
    """The moments `from` and `to` that a state lies between. `exact`: it is one of them, and both are equal.

    `newest`: it is that of the last increment.
    """
    chain = manifest.chain or {}
    since = format_ns(snapshot.before.time_ns) if snapshot.before else chain["since"]
    return {
        "from": since,
        "to": since if snapshot.exact else format_ns(snapshot.ends_ns),
        "exact": snapshot.exact,
        "newest": snapshot.exact and snapshot.moments == chain["moments"],
    }


def selection_in(snapshot: Snapshot, selection: Selection) -> Selection:
    """The selection for `rewrite`. The messages of a known moment need no cut at its time."""
    exact = getattr(snapshot, "moments", 0) and t.cast("ChainSnapshot", snapshot).exact
    return dataclasses.replace(selection, until_ns=None) if exact else selection


def manifest_of(manifest: Manifest, snapshot: Snapshot, rewritten: Rewritten) -> Manifest:
    """The manifest of an archive that was rewritten. It has no files yet."""
    archived = {one.name: one.state for one in rewritten.consumers}
    # With increments, the consumers may be those of an earlier moment.
    earlier = getattr(snapshot, "records", None)
    records = manifest.consumers if earlier is None else [ConsumerRecord(**one) for one in earlier]
    last = rewritten.state.last_seq
    return dataclasses.replace(
        manifest,
        format=rewritten.format,
        files=(),
        state=rewritten.state,
        exact=True,
        consumers=tuple(
            _cut(one, last, archived.get(one.name)) for one in records if one.name not in rewritten.left_out
        ),
        # A V1 archive has the pending acknowledgements that V2 archives of clusters lack.
        server={} if snapshot.format == "V1" else manifest.server,
        chain=None,
        deleted=None if manifest.chain else manifest.deleted,
        sources=up_to(_sources_of(manifest, snapshot), rewritten.copied, last),
    )


def _sources_of(manifest: Manifest, snapshot: Snapshot) -> t.Sequence[SourceRecord]:
    """The positions of the sources at the moment of the archive."""
    if manifest.chain is None:
        return manifest.sources
    before = getattr(snapshot, "before", None)
    return [SourceRecord(**one) for one in (before.sources if before else manifest.chain.get("sources", ()))]


def _cut(record: ConsumerRecord, last: int, archived: Json | None) -> ConsumerRecord:
    delivered, floor = (
        {**pair, "stream_seq": min(int(pair["stream_seq"]), last)} for pair in (record.delivered, record.ack_floor)
    )
    count = len((archived or {}).get("pending") or {}) if archived is not None else record.num_ack_pending
    if archived is not None and archived["delivered"]["stream_seq"] < delivered["stream_seq"]:
        count = record.num_ack_pending  # the archive does not say which they are, and delivers them again
    return dataclasses.replace(
        record, delivered=delivered, ack_floor=floor, num_ack_pending=count, in_archive=archived is not None
    )
