# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The merge log of a stream: what past merges returned, where its messages cannot show that.

A queue deletes the returned jobs, and no consumer shows which messages it skipped. The log of a stream in backup sets
is `<account>/merges/<hash>.json`. Any other backup has `merges.json` in its own directory. A log names no stream
and has no message data, so an encrypted repository can store it in plain text.

A copy may lack the permission to read the log at its destination, and a merge can write there at the same time. So a
copy never replaces a log. It adds the part `<hash>-<digest of its own log>.json`, and a log is the union of its parts.
"""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import functools
import hashlib
import itertools
import json
import os
import re
import typing as t

from ..._base import shapes as s
from ..._base.files import FileError
from ..._base.paths import KEY_ID
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import State
from ..._store.place import ignoring
from .. import formats
from ..errors import BackupError, InvalidBackupError
from ..manifest import Manifest
from ..records import DirectoryRecords, Records
from .directory import DATA_V1, DATA_V2, MERGES
from .sets import LATEST, is_set_name

if t.TYPE_CHECKING:
    from ..._nats.api import JetStream

DIRECTORY = "merges"
NAME = re.compile(r"([0-9a-f]{32})(-[0-9a-f]{32})?\.json")
_KEPT = 100
# An outage of the store is raised, because the log can be the only evidence of a partial restore.
_unless_refused = ignoring("store_denied", "store_archived", "backup_invalid")
_SERVER_ID = re.compile(f"N{KEY_ID}")
_RANGES = ("returned", "redelivered")
_RECORD = s.record(
    {
        **dict.fromkeys(("target", "backup", *_RANGES), s.text),
        **dict.fromkeys(("at", "previous", "last_seq", "complete_until"), s.count),
        **dict.fromkeys(("recreated", "plain"), s.flag),
    },
    only=True,
)
# Earlier releases reject other fields in a record, so later ones are in parallel lists.
_STREAM = ("created", "started")
_OPTIONAL = ("obsolete", "set", "rewound", "point")
_LOG = s.record(
    {"merges": s.listed(_RECORD)},
    {
        "streams": s.listed(s.record(dict.fromkeys(_STREAM, s.count), only=True)),
        "obsolete": s.listed(s.count),
        "set": s.listed(s.text),
        "rewound": s.listed(s.flag),
        "point": s.listed(s.count),
    },
)


@dataclasses.dataclass(frozen=True)
class MergeRecord:
    """One merge. Times are nanoseconds since 1970 on the server's clock, and ranges are sequences of the backup."""

    #: See `target_of`.
    target: str
    #: When the merged stream was complete.
    at: int
    #: The creation time of the stream that it replaced; with `plain`, of the restored one.
    previous: int
    #: Of the merged stream.
    last_seq: int
    #: See `backup_id`. Empty for a merge that was rolled back.
    backup: str = ""
    #: The live stream did not continue the backup, so its consumers had never seen the backup's messages.
    recreated: bool = False
    returned: Ranges = dataclasses.field(default_factory=Ranges)
    redelivered: Ranges = dataclasses.field(default_factory=Ranges)
    #: All messages of the backup up to this time returned; 0 if options or limits left some out.
    complete_until: int = 0
    #: It was a plain restore that the stream cannot show. Later merges ignore the record.
    plain: bool = False
    #: The creation time that the resulting stream reported, and when the run began. Release 1.2.0 wrote neither.
    created: int = dataclasses.field(default=0, compare=False)
    started: int = dataclasses.field(default=0, compare=False)
    #: As in `Restore`.
    obsolete: int = dataclasses.field(default=0, compare=False)
    #: The backup set that it read, if any. `rewound`: it read an earlier recovery point than that set's own.
    set: str = dataclasses.field(default="", compare=False)
    rewound: bool = dataclasses.field(default=False, compare=False)
    #: The time of the last incremental backup that it applied; 0 for none, and in records of earlier releases.
    point: int = dataclasses.field(default=0, compare=False)

    def produced(self, created: int) -> bool:
        """Whether the stream with this creation time is its result, and not a namesake in another cluster.

        A stream can keep an old creation time. Other replicas, and a restarted server, report one within the run.
        """
        return created == self.created or self.started <= created <= self.at


Merges = t.Sequence[MergeRecord]


def backup_id(manifest: Manifest) -> str:
    """Identifies a full backup. Incremental backups on top of it do not change that."""
    return next((one.sha256 for one in manifest.files if one.name in (DATA_V1, DATA_V2)), manifest.digest)


def point_of(manifest: Manifest | None) -> int:
    """`MergeRecord.point` for a whole backup."""
    return manifest.recovery_ns if manifest and manifest.chain else 0


def place_of(js: JetStream) -> str:
    """Names the JetStream that a record is about. A server without a name gets a new one at each start."""
    info = js.connection.info
    named = info.get("server_name") if info.get("server_name") != info.get("server_id") else None
    return js.domain or str(
        info.get("domain") or info.get("cluster") or named or js.connection.options.safe_servers()[0]
    )


def target_of(js: JetStream, account: str, stream: str) -> str:
    """Identifies a live stream. The same backup can also be merged elsewhere, for example in a rehearsal."""
    return _target(place_of(js), account, stream)


def _target(place: str, account: str, stream: str) -> str:
    return _hash(json.dumps([place, account, stream]))


def _hash(text: str) -> str:
    return hashlib.sha256(os.fsencode(text)).hexdigest()[:32]


class MergeLog(t.NamedTuple):
    """The log of one stream. Methods raise BackupError, StoreError and OSError."""

    records: Records
    folder: str
    name: str
    #: The index that knows its parts. A log outside of a repository has none.
    logs: MergeLogs | None = None

    def read(self) -> list[MergeRecord]:
        """The merges, the oldest first; none if the log is missing."""
        parts = {self.name, *(self.logs.parts.get(self.name, ()) if self.logs else ())}
        return sorted({one for part in sorted(parts) for one in self._part(part)}, key=lambda one: one.at)

    def _part(self, name: str) -> list[MergeRecord]:
        return parse(self.records.read(self.folder, name) or b"", self.records.location(self.folder, name))

    def read_if_possible(self) -> list[MergeRecord]:
        """For backups and checks, which must go on. They then judge by the stream's messages alone."""
        with _unless_refused, contextlib.suppress(BackupError, FileError):
            return self.read()
        return []

    def read_if_listed(self) -> list[MergeRecord]:
        """`read_if_possible`, without a request for a log that the repository's listing does not have."""
        with _unless_refused, contextlib.suppress(BackupError, FileError):
            return self.read() if self.logs is None or self.name in self.logs.parts else []
        return []

    def add(self, merges: Merges) -> None:
        """Write the merges that the log lacks."""
        if merges and (content := extended(self.read(), merges)):
            self.records.write(self.folder, self.name, content)

    def copy_to(self, target: MergeLogs, *, check: bool) -> bool:
        """Give `target` the merges that it lacks. Returns whether it lacked any."""
        content = extended([], self.read())
        name = self.name.replace(".", f"-{_hash(content.decode())}.")
        if not content or name in target.parts.get(self.name, ()):
            return False
        with ignoring("store_denied"), contextlib.suppress(InvalidBackupError):
            # Parts are never removed, so each would otherwise store all earlier merges again.
            content = extended([], set(parse(content, name)).difference(target.named(self.name).read()))
        if content and not check:
            target.records.write(self.folder, name, content)
        return bool(content)


class MergeLogs:
    """The logs in the public records of a repository. They are listed once, because each stream can have one."""

    def __init__(self, records: Records) -> None:
        self.records = records

    @functools.cached_property
    def parts(self) -> dict[str, list[str]]:
        """The names of the records, by the names of their logs."""
        parts: dict[str, list[str]] = {}
        for found in filter(None, map(NAME.fullmatch, self.records.names(DIRECTORY))):
            parts.setdefault(f"{found[1]}.json", []).append(found[0])
        return parts

    def named(self, name: str) -> MergeLog:
        return MergeLog(self.records, DIRECTORY, name, self)

    def of(self, stream: str) -> MergeLog:
        return self.named(f"{_hash(stream)}.json")

    def merges(self, stream: str) -> list[MergeRecord]:
        return self.of(stream).read_if_listed()


def in_account(path: str) -> MergeLogs:
    """The logs beside the sets in a directory."""
    return MergeLogs(DirectoryRecords(path))


def in_directory(path: str) -> MergeLog:
    """The log of a backup that is in no set."""
    return MergeLog(DirectoryRecords(os.path.dirname(path)), os.path.basename(path), MERGES)


def of_backup(path: str, logs_in: t.Callable[[str], MergeLogs] = in_account) -> MergeLog:
    """The log for the directory of any local backup. `logs_in`: a cached `in_account`, for many backups."""
    parent, stream = os.path.split(os.path.realpath(path))
    account, name = os.path.split(parent)
    in_set = is_set_name(name) or name == LATEST
    return logs_in(account).of(stream) if in_set else in_directory(os.path.join(parent, stream))


def parse(content: bytes, path: str) -> list[MergeRecord]:
    """The records in the content of the log `path`. Raises BackupError."""
    try:
        log = formats.read_note(content, _LOG, path) if content else {"merges": []}
        streams: t.Iterator[dict[str, t.Any]] = itertools.chain(log.get("streams", ()), itertools.repeat({}))
        return [
            MergeRecord(
                **{**one, **stream, **{name: Ranges.load(base64.b64decode(one[name])) for name in _RANGES}},
                **{name: log[name][at] for name in _OPTIONAL if at < len(log.get(name, ()))},
            )
            for at, (one, stream) in enumerate(zip(log["merges"], streams))
        ]
    except ValueError as exc:
        raise InvalidBackupError(
            f"Merge log {path} is damaged: {exc}. Delete it. Without the log, repeating a merge can redeliver "
            "acknowledged messages."
        ) from None


def extended(before: Merges, records: t.Iterable[MergeRecord]) -> bytes:
    """The content of a log with further records; empty if it has them all."""
    after = sorted({*before, *records}, key=lambda one: one.at)[-_KEPT:]
    merges = [
        {**vars(one), **{name: base64.b64encode(getattr(one, name).dump()).decode() for name in _RANGES}}
        for one in after
    ]
    log: dict[str, object] = {"merges": merges}
    log["streams"] = [{name: one.pop(name) for name in _STREAM} for one in merges]
    for name in _OPTIONAL:
        if any(values := [one.pop(name) for one in merges]):
            log[name] = values
    return b"" if after == before else json.dumps(s.stamped(log), indent=1).encode() + b"\n"


def lineage(records: t.Iterable[MergeRecord], target: str, created: int) -> list[MergeRecord]:
    """The merges that led to the stream with this creation time, newest first. Recreating a stream ends them."""
    found = []
    for one in sorted(set(records), key=lambda one: -one.at):
        if one.target == target and one.produced(created):
            found.append(one)
            created = one.previous
    return found


def in_effect(records: t.Iterable[MergeRecord], target: str, state: State) -> list[MergeRecord]:
    """`lineage` without the merges that the stream has lost since. An empty disk does not change its creation time."""
    return [
        one
        for one in lineage(records, target, state.created)
        if state.last_seq >= one.last_seq
        and not (state.messages and state.first_seq <= one.last_seq and state.first_ts > one.at)
    ]


def restored_sets(records: t.Iterable[MergeRecord], names: t.Sequence[str]) -> set[str]:
    """Those of the sets `names`, the oldest first, whose messages these merges and restores have returned."""
    found: set[str] = set()
    for one in (one for one in records if one.set in names):
        at = names.index(one.set)
        found.update(names[max(0, at - one.rewound) : at + 1])
    return found


def place_in(backup: Manifest) -> str:
    """`place_of` for the stream of a backup."""
    return str(backup.server.get("domain") or backup.server.get("cluster") or backup.server.get("server_name"))


def without_login(records: Merges, place: str, account: str, state: State) -> list[MergeRecord]:
    """`in_effect` for a run without a connection to the account. `place_in` does not always identify the target.

    A complete merge in a rehearsal must not count, so only a server without a name is recognized by time alone.
    """
    own = _target(place, account, state.stream)
    return [
        one
        for target in {one.target for one in records}
        for one in in_effect(records, target, state)
        if target == own or (one.previous <= state.created and (_SERVER_ID.fullmatch(place) or not one.complete_until))
    ]
