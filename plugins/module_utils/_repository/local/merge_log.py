# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The merge log of a stream: what past merges returned, where its messages cannot show that.

A queue deletes the returned jobs, and no consumer shows which messages it skipped. The log of a stream in backup sets
is `<account>/merges/<hash>.json`. Any other backup has `merges.json` in its own directory. A log has no names
and no message data, so an encrypted repository can store it in plain text.
"""

from __future__ import annotations

import base64
import dataclasses
import hashlib
import json
import os
import re
import typing as t

from ..._base import shapes as s
from ..._base.files import MANIFEST_FILE, UnreadableError, make_directories, read_optional, replace_file
from ..._nats.model import StreamInfo
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import time_ns
from ..._store.place import StoreError
from .. import formats
from ..errors import BackupError, InvalidBackupError
from ..manifest import Manifest
from ..records import DirectoryRecords, Records
from .directory import DATA_V1, DATA_V2, MERGES
from .sets import LATEST, is_set_name

if t.TYPE_CHECKING:
    from ..._nats.api import JetStream

DIRECTORY = "merges"
_NAME = re.compile(r"[0-9a-f]{32}\.json")
_KEPT = 100
_RANGES = ("returned", "redelivered")
_RECORD = s.record(
    {
        **dict.fromkeys(("target", "backup", *_RANGES), s.text),
        **dict.fromkeys(("at", "previous", "last_seq", "complete_until"), s.count),
        **dict.fromkeys(("recreated", "plain"), s.flag),
    },
    only=True,
)
_LOG = s.record({"merges": s.listed(_RECORD)})


@dataclasses.dataclass(frozen=True)
class MergeRecord:
    """One merge. Times are nanoseconds since 1970 on the server's clock, and ranges are sequences of the backup."""

    #: See `target_of`.
    target: str
    #: When the merged stream was complete.
    at: int
    #: The creation time of the stream that it replaced.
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

    def completes(self, manifest: Manifest) -> bool:
        """Whether the merge returned everything that the stream lacked of this backup."""
        return self.backup == backup_id(manifest) and self.complete_until >= max(time_ns(manifest.state.last_ts), 1)


Merges = t.Sequence[MergeRecord]


def backup_id(manifest: Manifest) -> str:
    """Identifies a full backup. Incremental backups on top of it do not change that."""
    return next((one.sha256 for one in manifest.files if one.name in (DATA_V1, DATA_V2)), manifest.digest)


def place_of(js: JetStream) -> str:
    """Names the JetStream that a record is about. A server without a name gets a new one at each start."""
    info = js.connection.info
    named = info.get("server_name") if info.get("server_name") != info.get("server_id") else None
    return js.domain or str(
        info.get("domain") or info.get("cluster") or named or js.connection.options.safe_servers()[0]
    )


def target_of(js: JetStream, account: str, stream: str) -> str:
    """Identifies a live stream. The same backup can also be merged elsewhere, for example in a rehearsal."""
    return _hash(json.dumps([place_of(js), account, stream]))


def file_name(stream: str) -> str:
    """The name of a stream's log among those of its account."""
    return f"{_hash(stream)}.json"


def _hash(text: str) -> str:
    return hashlib.sha256(os.fsencode(text)).hexdigest()[:32]


def account_log(account: str, stream: str) -> str:
    """The path of a stream's log, given the directory of its account's backup sets."""
    return os.path.join(account, DIRECTORY, file_name(stream))


def log_path(backup: str) -> str:
    """The path of the log, given the directory of a stream's backup."""
    parent, stream = os.path.split(os.path.realpath(backup))
    account, name = os.path.split(parent)
    return account_log(account, stream) if is_set_name(name) or name == LATEST else os.path.join(parent, stream, MERGES)


def load(path: str) -> list[MergeRecord]:
    """The records in a log; none if it is missing. Raises BackupError and UnreadableError."""
    return parse(read_optional(path, MANIFEST_FILE), path)


def load_if_possible(path: str) -> list[MergeRecord]:
    """For backups and checks, which must go on. Without a record they only keep a backup set longer."""
    try:
        return load(path)
    except (BackupError, UnreadableError):
        return []


def parse(content: bytes, path: str) -> list[MergeRecord]:
    """The records in the content of the log `path`. Raises BackupError."""
    try:
        return [
            MergeRecord(**{**one, **{name: Ranges.load(base64.b64decode(one[name])) for name in _RANGES}})
            for one in (formats.read_note(content, _LOG, path)["merges"] if content else ())
        ]
    except ValueError as exc:
        raise InvalidBackupError(
            f"Merge log {path} is damaged: {exc}. Delete it. Without the log, repeating a merge can redeliver "
            "acknowledged messages."
        ) from None


def read(logs: Records, stream: str) -> list[MergeRecord]:
    """The log of a stream in the public records of a repository. Raises BackupError, StoreError, UnreadableError."""
    return parse(logs.read(DIRECTORY, file_name(stream)) or b"", logs.location(DIRECTORY, file_name(stream)))


def read_if_possible(logs: Records, stream: str) -> list[MergeRecord]:
    """As `load_if_possible`."""
    try:
        return read(logs, stream)
    except (BackupError, StoreError, UnreadableError):
        return []


def copy_all(logs: Records, account: str) -> None:
    """Make `log_path` work for the opened sets of a repository, whose `path` is `account`."""
    local = DirectoryRecords(account)
    if logs.location(DIRECTORY, "") != local.location(DIRECTORY, ""):
        for name, content in logs.read_all(DIRECTORY).items():
            if _NAME.fullmatch(name) and content != local.read(DIRECTORY, name):
                local.write(DIRECTORY, name, content)


def extended(before: Merges, records: t.Iterable[MergeRecord]) -> bytes:
    """The content of a log with further records; empty if it has them all."""
    after = sorted({*before, *records}, key=lambda one: one.at)[-_KEPT:]
    merges = [
        {**vars(one), **{name: base64.b64encode(getattr(one, name).dump()).decode() for name in _RANGES}}
        for one in after
    ]
    return b"" if after == before else json.dumps(s.stamped({"merges": merges}), indent=1).encode() + b"\n"


def add(path: str, records: t.Iterable[MergeRecord]) -> bool:
    """Write the records that a log lacks; returns whether there were any. Raises BackupError and OSError."""
    if content := extended(load(path), records):
        make_directories(os.path.dirname(path))
        replace_file(path, content)
    return bool(content)


def lineage(records: t.Iterable[MergeRecord], target: str, created: str) -> list[MergeRecord]:
    """The merges that led to the stream with this creation time, newest first. Recreating a stream ends them."""
    found, born = [], time_ns(created)
    for one in sorted(set(records), key=lambda one: -one.at):
        if one.target == target and born <= one.at:
            found.append(one)
            born = one.previous
    return found


def in_effect(records: t.Iterable[MergeRecord], target: str, info: StreamInfo) -> list[MergeRecord]:
    """`lineage` without the merges that the stream has lost since. An empty disk does not change its creation time."""
    state = info.state
    return [
        one
        for one in lineage(records, target, info.created)
        if state.last_seq >= one.last_seq
        and not (state.messages and state.first_seq <= one.last_seq and time_ns(state.first_ts) > one.at)
    ]
