# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The manifest of a backup: which stream it holds, where that came from, and the digests of its files."""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import json
import os
import typing as t

from .._base.files import DATA, MANIFEST_FILE, UnreadableError, read_bytes, read_pieces
from .._base.shapes import check, one_of, record, too_new
from .._base.times import SECOND, with_both_names, with_long_names
from .._base.values import moment
from .._nats.fence import fenced_config, noted_positions
from .._nats.model import SILENT_ORIGIN, ConsumerInfo, Json, StreamInfo, StreamState
from .._nats.unfinished import application_config, application_consumer, fence_of
from .._snapshot.increments.link import LinkedHash
from . import formats
from .checks.suspect import Suspicion
from .errors import InvalidBackupError, NewerBackupError
from .local.directory import BACKUP_JSON, BASE_JSON, MANIFEST, TAILS

FORMAT = 1
#: The version of a chain with deltas or links. Releases before 1.3.0 would take those for damage.
_EXTENDED = 2
#: A manifest lists at most so many ranges of deleted sequences.
MOST_DELETED = 1_000
_NUMBERED = record({"manifest": one_of(FORMAT, _EXTENDED)})
# Where a manifest that was loaded or dumped keeps the SHA-256 of its file.
_READ_FROM = "_read_from"
_BLOCK = 256 * 1024
_CANONICAL = json.JSONEncoder(sort_keys=True, separators=(",", ":"), check_circular=False)
_plain = json.JSONEncoder(check_circular=False).encode
_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"


def canonical(content: t.Any) -> bytes:
    """JSON in a fixed form, so that equal values have equal digests."""
    return _CANONICAL.encode(content).encode()


def readable(content: t.Mapping[str, t.Any]) -> bytes:
    """JSON with one line for each key. Indenting everything would be slow for accounts with many streams."""
    lines = [f" {_plain(key)}: {_plain(value)}" for key, value in content.items()]
    return ("{\n" + ",\n".join(lines) + "\n}\n").encode()


@dataclasses.dataclass(frozen=True)
class FileDigest:
    """A file of the backup: its size in bytes and SHA-256 in hexadecimal.

    `crc32c`: only of a snapshot file, and only if the host that wrote it had google-crc32c. So it is not compared.
    """

    name: str
    size: int
    sha256: str
    crc32c: int | None = dataclasses.field(default=None, compare=False)

    def dump(self) -> Json:
        """The entry as a manifest has it."""
        return {key: value for key, value in vars(self).items() if value is not None}


@dataclasses.dataclass(frozen=True)
class ConsumerRecord:
    """A consumer as it was when its stream was backed up.

    `in_archive` is false if the server left it out of the snapshot: then a restore creates it from this record.
    `given_up`: the messages that have used up their deliveries; `None` unless the backup had to ask for them.
    """

    name: str
    config: Json
    delivered: Json
    ack_floor: Json
    num_ack_pending: int
    num_redelivered: int
    created: str
    in_archive: bool
    num_pending: int = 0
    given_up: t.Sequence[int] | None = None

    @property
    def position(self) -> Json:
        """The consumer needs no delivery of a message up to here.

        The floor can lag behind it: after a given-up message, and before 2.14 until the first acknowledgement.
        """
        ahead = self.delivered["stream_seq"] > self.ack_floor["stream_seq"]
        return self.delivered if ahead and not self.num_ack_pending else self.ack_floor

    def dump(self) -> Json:
        """The record as files have it."""
        return {key: value for key, value in vars(self).items() if value is not None}

    @classmethod
    def load(cls, content: Json) -> ConsumerRecord:
        """Read what `dump` wrote."""
        return cls(**content)

    @classmethod
    def archived(cls, name: str, config: Json, state: Json) -> ConsumerRecord:
        """The record of a consumer as the archive has it."""
        return cls(
            name=name,
            config=config,
            delivered=sequences(state.get("delivered") or {}),
            ack_floor=sequences(state.get("ack_floor") or {}),
            num_ack_pending=int(state.get("num_ack_pending") or 0),
            num_redelivered=int(state.get("num_redelivered") or 0),
            created="",
            in_archive=True,
        )

    @classmethod
    def of(cls, info: ConsumerInfo, *, in_archive: bool) -> ConsumerRecord:
        return cls(
            name=info.name,
            config=application_consumer(info.config),
            delivered=sequences(info.delivered),
            ack_floor=sequences(info.ack_floor),
            num_ack_pending=info.num_ack_pending,
            num_redelivered=info.num_redelivered,
            created=info.created,
            in_archive=in_archive,
            num_pending=info.num_pending,
        )


def sequences(pair: Json) -> Json:
    """`{"consumer_seq", "stream_seq"}` without the time of the last activity."""
    return {"consumer_seq": int(pair.get("consumer_seq") or 0), "stream_seq": int(pair.get("stream_seq") or 0)}


@dataclasses.dataclass(frozen=True)
class Manifest:
    """Describes one backed-up stream. Times are RFC 3339. `verified`: level of the check during the backup.

    `exact` is false if the stream changed during the backup, so the archive may have fewer messages than `state`
    says. `kept_all` is true if the counts prove that no message went away during the backup. `suspect`: why messages
    may be missing.

    `chain` is `None` for a full backup. With increments, it has `after`, the last sequence of the full backup;
    `since`, when that was taken; `moments`, the number of increments; `last_at`, where the last moment begins in the
    last file. It has `consumers` if the full backup had some that are not in its archive. `time_ns`, the time of the
    last moment, lets a run without the message data continue the chain; earlier releases did not write it. `deltas`:
    some moments list only the deletions since the previous one. `linked`: see `increments/link.py`.

    `merged` identifies what a full backup was merged from; empty if it was not.

    `deleted`: ranges of sequences that the stream no longer had right after the backup; `None` if unknown.

    `sources`: how far it had copied its sources. `chain` has those of the full backup.
    """

    stream: str
    account: str
    format: str
    files: tuple[FileDigest, ...]
    config: Json
    state: StreamState
    exact: bool
    created: str
    consumers: tuple[ConsumerRecord, ...]
    with_consumers: bool
    server: Json
    started_at: str
    finished_at: str
    verified: str
    max_payload: int
    kept_all: bool = False
    suspect: Suspicion | None = None
    chain: Json | None = None
    merged: str = ""
    deleted: t.Sequence[t.Sequence[int]] | None = None
    sources: tuple[SourceRecord, ...] = ()

    @property
    def since(self) -> str:
        """The earliest time that it can restore. A full backup of an unchanged stream reaches back to the last one."""
        return str(self.chain["since"] if self.chain else self.server.get("unchanged_since") or self.started_at)

    @property
    def recovery_ns(self) -> int:
        """Its last recovery point."""
        return int((self.chain or {}).get("time_ns") or moment(self.started_at, "started_at"))

    @property
    def fence(self) -> str:
        """See `fence_of`. Releases before 1.3.0 stored the fence itself. They ignore new keys only in `server`."""
        return str(self.server.get("fence") or fence_of(self.config, (one.config for one in self.consumers)))

    @property
    def site_config(self) -> Json:
        """The configuration for a repair or a rollback. It keeps a site fence, or both sites would accept messages."""
        config = application_config(self.config)
        positions = noted_positions(self.config) or {one.key: one.seq for one in self.sources if one.seq}
        return fenced_config(config, positions) if self.fence == "site" else config

    def _body(self) -> Json:
        """The content without the digest."""
        body = with_both_names({"manifest": _format(self.chain), **vars(self)})
        body.pop("digest", None)
        body.pop(_READ_FROM, None)
        body["files"] = [entry.dump() for entry in self.files]
        body["consumers"] = [entry.dump() for entry in self.consumers]
        body["sources"] = [vars(entry) for entry in self.sources]
        if not self.sources:
            del body["sources"]
        body["suspect"] = self.suspect.dump() if self.suspect else None
        if self.chain is None:
            del body["chain"]
        if not self.merged:
            del body["merged"]
        if self.deleted is None:
            del body["deleted"]
        return body

    def dump(self) -> bytes:
        """The file's content. It ends with a digest of everything before it."""
        content = readable({**self._body(), "digest": self.digest})
        vars(self)[_READ_FROM] = hashlib.sha256(content).digest()
        return content

    @functools.cached_property
    def digest(self) -> str:
        """Identifies this backup: it changes with any byte of any file."""
        return hashlib.sha256(canonical(self._body())).hexdigest()

    @classmethod
    def load(cls, content: bytes, path: str) -> Manifest:
        """Read what `dump` wrote. Raises InvalidBackupError if it is damaged or was changed."""
        try:
            body = formats.document(content)
            if newer := too_new(body, path, "manifest", _format(body.get("chain"))):
                raise NewerBackupError(newer)
            check(body, _NUMBERED)
            digest = body.pop("digest", None)
            if hashlib.sha256(canonical(body)).hexdigest() != digest:
                raise InvalidBackupError(
                    f"{path} was modified after it was written. Use another backup.", error="manifest_invalid"
                )
            del body["manifest"]
            # 0.1.0 wrote only the short names. The digest stays the same, because sets refer to it.
            body = with_long_names(body)
            check(body, formats.MANIFEST)
            if ("chain" in body) != any(entry["name"] in TAILS for entry in body["files"]):
                raise ValueError("the chain field does not match the listed files")
            body["files"] = tuple(FileDigest(**entry) for entry in body["files"])
            body["consumers"] = tuple(ConsumerRecord(**entry) for entry in body["consumers"])
            body["sources"] = tuple(SourceRecord(**entry) for entry in body.get("sources", ()))
            body["state"] = StreamState(body["state"])
            body["suspect"] = Suspicion.load(body.get("suspect"))
            manifest = cls(**body)
            vars(manifest).update({"digest": digest, _READ_FROM: hashlib.sha256(content).digest()})
            return manifest
        except ValueError as exc:
            raise InvalidBackupError(
                f"{path} is not a valid manifest: {exc}. Use another backup.", error="manifest_invalid"
            ) from None


def _format(chain: object) -> int:
    return _EXTENDED if isinstance(chain, dict) and (chain.get("deltas") or chain.get("linked")) else FORMAT


def tails_of(manifest: Manifest) -> list[str]:
    """The names of the files with increments, in order."""
    return [file.name for file in manifest.files if file.name in TAILS]


def in_chain(file: FileDigest) -> FileDigest:
    """The file under the name that it has in a backup with increments."""
    return dataclasses.replace(file, name=BASE_JSON) if file.name == BACKUP_JSON else file


def load_manifest(directory: str, known: Manifest | None = None, address: str = "") -> Manifest | None:
    """The manifest in a directory; `None` if it has none. Raises InvalidBackupError and UnreadableError.

    `known`: what an earlier call returned. If the file still has the same bytes, they are not parsed again.
    `address`: what messages call a downloaded backup.
    """
    path = os.path.join(directory, MANIFEST)
    try:
        content = read_bytes(path, MANIFEST_FILE)
    except FileNotFoundError:
        return None
    except UnreadableError:
        raise
    except OSError as exc:
        raise InvalidBackupError(f"{path} cannot be read: {exc.strerror}.", error="manifest_invalid") from None
    if known is not None and vars(known).get(_READ_FROM) == hashlib.sha256(content).digest():
        return known
    return Manifest.load(content, f"{address}/{MANIFEST}" if address else path)


def hasher_for(name: str) -> LinkedHash | hashlib._Hash:
    """What computes `FileDigest.sha256` for the file of this name."""
    return LinkedHash() if name in TAILS else hashlib.sha256()


def digest_of(path: str, *, with_crc: bool = False) -> FileDigest:
    """Size and SHA-256 of a file. `with_crc`: also its CRC-32C, if that is fast here."""
    hasher = hasher_for(os.path.basename(path))
    size, crc = 0, None
    if with_crc:
        from .._snapshot.codec import crc32c  # noqa: PLC0415  many runs read only manifests

        crc = 0 if crc32c.FAST else None
    for block in read_pieces(path, DATA, _BLOCK):
        hasher.update(block)
        size += len(block)
        if crc is not None:
            crc = crc32c.extend(crc, block)
    return FileDigest(os.path.basename(path), size, hasher.hexdigest(), crc)


# ------------------------------------------------------------
# How far a stream had copied each of its sources, as a backup records it.
#
# Servers read that from the last copied message. A stream can lose this message, so the archive alone does not say it.


def name_hash(text: str) -> str:
    """The server's short hash of a text: 8 digits of base 62."""
    return "".join(_DIGITS[byte % 62] for byte in hashlib.sha256(text.encode()).digest()[:8])


def source_key(source: Json) -> str:
    """How a server names a source in the header of its messages: stream, filters and destinations."""
    name = str(source.get("name", ""))
    external = source.get("external") or {}
    if external:
        name += ":" + name_hash(str(external.get("api", "")))
    consumer = source.get("consumer") or {}
    if consumer:
        name += ":C=" + name_hash(str(consumer.get("name", "")))
    transforms = source.get("subject_transforms") or []
    if transforms:
        filters = "\f".join(entry.get("src") or ">" for entry in transforms)
        destinations = "\f".join(entry.get("dest") or ">" for entry in transforms)
    else:
        filters, destinations = source.get("filter_subject") or ">", ">"
    return f"{name} {filters} {destinations}"


@dataclasses.dataclass(frozen=True)
class SourceRecord:
    """When the stream ended at the sequence `at`, it had copied the source `key` up to `seq`.

    `seq` is 0 if the server did not say; only 2.15 does. `behind`: the stream had not copied all that its origin had,
    or did not reach it.
    """

    key: str
    seq: int
    at: int
    behind: bool = False


def reported_sources(info: StreamInfo) -> dict[str, Json]:
    """What the server says of each source, by its key.

    It does not name the consumer of a source. So sources that differ only by their consumers are left out.
    """
    keys: dict[str, list[str]] = {}
    for one in info.config.get("sources") or []:
        keys.setdefault(source_key({**one, "consumer": None}), []).append(source_key(one))
    found = ((keys.get(source_key(one), []), one) for one in info.sources)
    return {own[0]: one for own, one in found if len(own) == 1}


def fenced_sources(config: Json, last: int) -> tuple[SourceRecord, ...]:
    """The records of the sources that a site fence has removed from a stream which ends at `last`."""
    return tuple(SourceRecord(key, seq, last) for key, seq in noted_positions(config).items())


def source_records(info: StreamInfo, *, with_identity: bool) -> tuple[SourceRecord, ...]:
    """The records of a live stream. `with_identity`: its server reports positions."""
    starts = {source_key(one): int(one.get("opt_start_seq") or 1) for one in info.config.get("sources") or []}
    records = [] if starts else list(fenced_sources(info.config, info.last_seq))
    for key, source in reported_sources(info).items():
        # Until the first message arrives, the server reports no position, and goes by the configuration.
        seq = int(source.get("seq") or 0) or (starts[key] - 1 if with_identity else 0)
        heard = 0 <= int(source.get("active") or 0) < SILENT_ORIGIN * SECOND and not source.get("error")
        records.append(SourceRecord(key, seq, info.last_seq, bool(source.get("lag")) or not heard))
    return tuple(sorted(records, key=lambda record: record.key))


def up_to(
    records: t.Iterable[SourceRecord], seen: t.Mapping[str, tuple[int, int]], last: int
) -> tuple[SourceRecord, ...]:
    """The records of a stream that ends at `last`.

    `seen`: for each source, the position in its last message and the sequence of that message.
    """
    found = {record.key: record for record in records if record.at <= last}
    for key, (seq, at) in seen.items():
        known = found.get(key)
        if known is None or not known.seq or known.at < at:
            found[key] = SourceRecord(key, seq, at, known is not None and known.behind)
    return tuple(found[key] for key in sorted(found))
