# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives a key-value or object bucket another name. Pure functions.

Clients derive a bucket's subjects from its name. So the name is also in the subject of each message, in the filters of
consumers, in parts of the configuration, in some headers, and in the metadata of each object.
"""

from __future__ import annotations

import dataclasses
import json
import re
import typing as t

from .._base.notes import Note
from .._nats.model import Json, StreamState
from .._nats.subjects import overlaps
from .._repository.checks.backup import Backup
from .._repository.checks.compare import keeps_position
from .._repository.errors import RestoreError
from .._repository.manifest import source_key
from .._snapshot.batch import Batch
from .._snapshot.rewrite.selection import Selection
from .._snapshot.v2.scanner import as_entries, batch_of

if t.TYPE_CHECKING:
    from .._snapshot.reader import Consumer, Snapshot
    from .._snapshot.rewrite.cut import Rewritten
    from .._snapshot.v2.reader import Message

# By the beginning of a stream's name: the first token of its subjects, and how the subjects of a new bucket end.
_KINDS = {"KV_": ("$KV", (">",)), "OBJ_": ("$O", ("C.>", "M.>"))}
_NAME = re.compile(r"[A-Za-z0-9_-]+")
# Headers in which servers look for a subject of the stream itself.
_WITH_SUBJECT = re.compile(
    rb"(\r\nNats-(?:Schedule-Target|Schedule-Source|Scheduler|Expected-Last-Subject-Sequence-Subject): ?)([^\r]*)"
)
_SOURCE = re.compile(rb"(\r\nNats-Stream-Source: ?)([^ \r]+) (\d+) ([^ \r]+) ([^ \r]+)")
_EDITED_HEADERS = (b"Nats-Schedule", b"Nats-Expected-Last-Subject-Sequence-Subject", b"Nats-Stream-Source")
# A message takes at least so many bytes less in memory than in a file.
_LESS_IN_MEMORY = 14


@dataclasses.dataclass(frozen=True)
class Renaming:
    """From the bucket `old` to `new`. `kind`: the beginning of the stream's name. `sources`: those of the backup."""

    kind: str
    old: str
    new: str
    sources: tuple[Json, ...] = ()

    @property
    def _root(self) -> str:
        return _KINDS[self.kind][0]

    @property
    def subjects(self) -> list[str]:
        """The subjects that clients use for the new bucket."""
        return [f"{self._root}.{self.new}.{end}" for end in _KINDS[self.kind][1]]

    def subject(self, subject: str) -> str:
        """A subject or a filter of the bucket, with the new name."""
        words = subject.split(".", 2)
        if words[1:2] == [self.old] and words[0] in (self._root, "*"):
            return ".".join((words[0], self.new, *words[2:]))
        return subject

    def _anywhere(self, subject: str) -> str:
        """The same for a subject that can have a prefix, such as `changes.$KV.old.>`."""
        return f".{self.subject(subject)}.".replace(f".{self._root}.{self.old}.", f".{self._root}.{self.new}.")[1:-1]

    def config(self, config: Json) -> Json:
        """The configuration of the stream. Its origins keep their names."""
        found = dict(config)
        if config.get("subjects"):
            found["subjects"] = [self._anywhere(one) for one in config["subjects"]]
        for name in ("republish", "subject_transform"):
            if config.get(name):
                found[name] = self._transform(config[name], "src", "dest")
        if config.get("mirror"):
            found["mirror"] = self._origin(config["mirror"])
        if config.get("sources"):
            found["sources"] = [self._origin(one) for one in config["sources"]]
        return found

    def _transform(self, transform: Json, *ends: str) -> Json:
        return {key: self._anywhere(str(value)) if key in ends else value for key, value in transform.items()}

    def _origin(self, origin: Json) -> Json:
        transforms = origin.get("subject_transforms")
        if not transforms:
            # A bucket of the same name in another domain or account needed no transform so far.
            same = f"{self._root}.{self.old}.>" if origin.get("name") == self.kind + self.old else ""
            taken = origin.get("filter_subject") or same
            if self.subject(taken) == taken:
                return origin
            origin = {key: value for key, value in origin.items() if key != "filter_subject"}
            transforms = [{"src": taken}]
        return {**origin, "subject_transforms": [self._destination(one) for one in transforms]}

    def _destination(self, transform: Json) -> Json:
        src = str(transform.get("src") or "")
        if transform.get("dest") or self.subject(src) == src:
            return self._transform(transform, "dest")
        numbers = iter(range(1, len(src)))
        words = (f"{{{{wildcard({next(numbers)})}}}}" if one == "*" else one for one in self.subject(src).split("."))
        return {**transform, "dest": ".".join(words)}

    def source_keys(self) -> dict[str, str]:
        """The new key of each source. Servers find their position in a source by it, and it has the transforms."""
        return {source_key(one): source_key(self._origin(one)) for one in self.sources}

    def consumer_config(self, config: Json) -> Json:
        """The configuration of a consumer."""
        found = dict(config)
        if config.get("filter_subject"):
            found["filter_subject"] = self.subject(config["filter_subject"])
        if config.get("filter_subjects"):
            found["filter_subjects"] = [self.subject(one) for one in config["filter_subjects"]]
        return found

    def consumers(self, consumers: t.Iterable[Consumer]) -> tuple[Consumer, ...]:
        """Those of a snapshot. Watchers stay behind: they would send keys of the new bucket to clients of the old."""
        lasting = (one for one in consumers if keeps_position(one.config))
        return tuple(dataclasses.replace(one, config=self.consumer_config(one.config)) for one in lasting)

    def selection(self, selection: Selection) -> Selection:
        """The selection for renamed messages. So its filters can have either name."""
        subjects, exclude = (tuple(map(self.subject, one)) for one in (selection.subjects, selection.exclude))
        return dataclasses.replace(selection, subjects=subjects, exclude=exclude)

    def as_given(self, filters: t.Container[str], selection: Selection) -> frozenset[str]:
        """These renamed filters as the user wrote them in `selection`."""
        return frozenset(one for one in selection.filters if self.subject(one) in filters)

    def in_old_terms(self, written: Rewritten, selection: Selection) -> Rewritten:
        """What was found in renamed messages, to be held against the backup's manifest and the user's `selection`."""
        old = {new: key for key, new in self.source_keys().items()}
        copied = {old.get(key, key): position for key, position in written.copied.items()}
        return dataclasses.replace(written, copied=copied, unmatched=self.as_given(written.unmatched, selection))

    def snapshot(self, snapshot: Snapshot) -> Snapshot:
        """The snapshot, with its messages and consumers."""
        keys = {old.encode(): new.encode() for old, new in self.source_keys().items()}

        def renamed(message: Message) -> Message:
            subject, header, payload = self.subject(message.subject), message.header, message.payload or b""
            if b"\r\nNats-" in header:
                header = self._header(header, keys)
            if subject.startswith(f"$O.{self.new}.M."):
                payload = self._object(payload)
            return message._replace(subject=subject, header=header, payload_size=len(payload), payload=payload)

        old, new = (f"{self._root}.{name}.".encode() for name in (self.old, self.new))

        def edit(batch: Batch) -> Batch:
            plain = old + b"C." if self.kind == "OBJ_" else old
            # The smallest and the largest subject have a prefix only if all have it.
            usual = min(batch.subjects).startswith(plain) and max(batch.subjects).startswith(plain)
            if usual and not batch.may_have_header(*_EDITED_HEADERS):
                return as_entries(batch, 0, old, new)
            return batch_of(map(renamed, batch.messages()), batch.engine)

        return dataclasses.replace(snapshot, consumers=self.consumers(snapshot.consumers), edit=edit)

    def _header(self, header: bytes, keys: t.Mapping[bytes, bytes]) -> bytes:
        def subject(found: re.Match[bytes]) -> bytes:
            return found[1] + self.subject(found[2].decode("latin-1")).encode("latin-1")

        def source(found: re.Match[bytes]) -> bytes:
            key = b" ".join(found.group(2, 4, 5))
            name, rest = keys.get(key, key).split(b" ", 1)
            return found[1] + b" ".join((name, found[3], rest))

        return _SOURCE.sub(source, _WITH_SUBJECT.sub(subject, header))

    def _object(self, payload: bytes) -> bytes:
        """The metadata of an object. The Go client writes a deletion to the bucket that it names."""
        try:
            meta = json.loads(payload)
            meta["bucket"] = self.new
            link = (meta.get("options") or {}).get("link") or {}
            if link.get("bucket") == self.old:
                link["bucket"] = self.new
            return json.dumps(meta, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace")
        except (ValueError, TypeError, AttributeError, RecursionError):
            return payload  # no client can read it either

    def records(self, backup: Backup) -> Backup:
        """The backup with renamed records of its consumers and sources."""
        keys = self.source_keys()
        consumers = (dataclasses.replace(one, config=self.consumer_config(one.config)) for one in backup.consumers)
        sources = (dataclasses.replace(one, key=keys.get(one.key, one.key)) for one in backup.sources)
        return dataclasses.replace(backup, fitted=tuple(consumers), copied=tuple(sources))


def renaming_of(config: Json, name: str, changes: Json) -> Renaming | None:
    """How the stream with this configuration is renamed to `name`; `None` if its subjects stay.

    `changes`: the fields that the user sets. With other subjects than the new bucket's, it is a plain stream.
    """
    found = _between_buckets(config, name, changes)
    return found if found and not _why_plain(found, changes) else None


def _between_buckets(config: Json, name: str, changes: Json) -> Renaming | None:
    kind = next((one for one in _KINDS if name.startswith(one)), "")
    if not kind or name == config.get("name"):
        return None
    # The subjects say what the bucket is called in its messages. A promoted mirror has those of its origin.
    mirror = config.get("mirror") or {}
    origins = [mirror, *(config.get("sources") or ())]
    subjects = [*(config.get("subjects") or ())]
    subjects += [str(one.get("dest")) for origin in origins for one in origin.get("subject_transforms") or ()]
    tokens = (one.split(".") for one in subjects)
    names = [words[1] for words in tokens if len(words) > 2 and words[0] == _KINDS[kind][0]]
    if not names and not changes.get("mirror", mirror) and str(mirror.get("name")).startswith(kind):
        names = [mirror["name"][len(kind) :]]
    own, new = str(config.get("name"))[len(kind) :], name[len(kind) :]
    old = own if own in names else next(filter(_NAME.fullmatch, names), new)
    return Renaming(kind, old, new, tuple(config.get("sources") or ())) if old != new else None


def _why_plain(renaming: Renaming, changes: Json) -> str:
    if not _NAME.fullmatch(renaming.new):
        return "A bucket name can contain only letters, digits, '_' and '-'. Choose another name"
    given = changes.get("subjects")
    if isinstance(given, list) and given and not any(overlaps(str(one), renaming.subjects[-1]) for one in given):
        return f"config.subjects does not include {renaming.subjects[-1]}. Omit config.subjects"
    return ""


def renamed_config(config: Json, name: str, changes: Json) -> Json:
    """The configuration with the user's `changes`, and with the subjects of the bucket `name` if it becomes one."""
    renaming = renaming_of(config, name, changes)
    if renaming is None:
        return {**config, **changes}
    found = {**renaming.config(config), **changes}
    if config.get("mirror") and not found.get("mirror") and not found.get("subjects"):
        found["subjects"] = renaming.subjects
    return found


def notes_on_name(config: Json, name: str, changes: Json) -> list[Note]:
    """A warning if a bucket gets the name of another bucket, and yet becomes a plain stream."""
    found = _between_buckets(config, name, changes)
    if found is None or not (why := _why_plain(found, changes)):
        return []
    text = f"stream {name}: its messages keep the subjects of {found.old}, so clients cannot use it as a bucket"
    return [Note("configuration_changed", f"{text}. {why}.", cause="not_a_bucket", stream=name)]


def require_fit(backup: Backup, state: StreamState, config: Json) -> None:
    """Refuse if only the new name makes the messages too large for max_bytes. `state`: of the renamed messages.

    Raises RestoreError. The server would delete the oldest keys or chunks.
    """
    size, limit = state.bytes, int(config.get("max_bytes") or 0)
    if config.get("storage") == "memory":
        size -= _LESS_IN_MEMORY * state.messages
    if 0 < limit < size and backup.known_bytes <= limit:
        raise RestoreError(
            f"Cannot restore stream {config['name']}: with the longer bucket name in every subject, the messages "
            f"exceed max_bytes ({limit}). Nothing was restored. Choose a shorter name, or set config.max_bytes to at "
            f"least {size}.",
            error="invalid_config",
        )
