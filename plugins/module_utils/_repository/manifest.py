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

from .._files.reading import DATA, MANIFEST_FILE, read_bytes, read_pieces
from .._nats.model import ConsumerInfo, Json
from .._shape.schema import check, one_of, record
from .._shape.time_names import with_both_names, with_long_names
from .._shape.versions import too_new
from . import file_formats
from .checks.suspect import Suspicion
from .directory import MANIFEST, TAILS
from .errors import InvalidBackupError, NewerBackupError
from .source_records import SourceRecord

FORMAT = 1
_NUMBERED = record({"manifest": one_of(FORMAT)})
# Where a loaded manifest keeps the SHA-256 of its file.
_READ_FROM = "_read_from"
_BLOCK = 256 * 1024
_CANONICAL = json.JSONEncoder(sort_keys=True, separators=(",", ":"), check_circular=False)


def canonical(content: t.Any) -> bytes:
    """JSON in a fixed form, so that equal values have equal digests."""
    return _CANONICAL.encode(content).encode()


def readable(content: t.Mapping[str, t.Any]) -> bytes:
    """JSON with one line for each key. Indenting everything would be slow for accounts with many streams."""
    lines = (f" {json.dumps(key)}: {json.dumps(value)}" for key, value in content.items())
    return ("{\n" + ",\n".join(lines) + "\n}\n").encode()


@dataclasses.dataclass(frozen=True)
class FileDigest:
    """A file of the backup: its size in bytes and SHA-256 in hexadecimal."""

    name: str
    size: int
    sha256: str


@dataclasses.dataclass(frozen=True)
class ConsumerRecord:
    """A consumer as it was when its stream was backed up.

    C(in_archive) is false if the server left it out of the snapshot: then a restore creates it from this record.
    C(given_up): the messages that have used up their deliveries; C(None) unless the backup had to ask for them.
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
        """Read what L(dump) wrote."""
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
            config=info.config,
            delivered=sequences(info.delivered),
            ack_floor=sequences(info.ack_floor),
            num_ack_pending=info.num_ack_pending,
            num_redelivered=info.num_redelivered,
            created=info.created,
            in_archive=in_archive,
            num_pending=info.num_pending,
        )


def sequences(pair: Json) -> Json:
    """C({"consumer_seq", "stream_seq"}) without the time of the last activity."""
    return {"consumer_seq": int(pair.get("consumer_seq") or 0), "stream_seq": int(pair.get("stream_seq") or 0)}


@dataclasses.dataclass(frozen=True)
class Manifest:
    """Describes one backed-up stream. Times are RFC 3339. C(verified): level of the check during the backup.

    C(exact) is false if the stream changed during the backup, so the archive may have fewer messages than C(state)
    says. C(kept_all) is true if the counts prove that no message went away during the backup. C(suspect): why messages
    may be missing.

    C(chain) is C(None) for a full backup. With increments, it has C(after), the last sequence of the full backup;
    C(since), when that was taken; C(moments), the number of increments; C(last_at), where the last moment begins in the
    last file. It has C(consumers) if the full backup had some that are not in its archive.

    C(merged) identifies what a full backup was merged from; empty if it was not.

    C(deleted): ranges of sequences that the stream no longer had right after a full backup; C(None) if unknown.

    C(sources): how far it had copied its sources. C(chain) has those of the full backup.
    """

    stream: str
    account: str
    format: str
    files: tuple[FileDigest, ...]
    config: Json
    state: Json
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

    def _body(self) -> Json:
        """The content without the digest."""
        body = with_both_names({"manifest": FORMAT, **vars(self)})
        body.pop("digest", None)
        body.pop(_READ_FROM, None)
        body["files"] = [vars(entry) for entry in self.files]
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
        return readable({**self._body(), "digest": self.digest})

    @functools.cached_property
    def digest(self) -> str:
        """Identifies this backup: it changes with any byte of any file."""
        return hashlib.sha256(canonical(self._body())).hexdigest()

    @classmethod
    def load(cls, content: bytes, path: str) -> Manifest:
        """Read what L(dump) wrote. Raises InvalidBackupError if it is damaged or was changed."""
        try:
            body = file_formats.document(content)
            if newer := too_new(body, path, "manifest"):
                raise NewerBackupError(newer)
            check(body, _NUMBERED)
            digest = body.pop("digest", None)
            if hashlib.sha256(canonical(body)).hexdigest() != digest:
                raise InvalidBackupError(
                    f"{path} was changed after it was written. Use another backup.", error="manifest_invalid"
                )
            del body["manifest"]
            # 0.1.0 wrote only the short names. The digest stays the same, because sets refer to it.
            body = with_long_names(body)
            check(body, file_formats.MANIFEST)
            if ("chain" in body) != any(entry["name"] in TAILS for entry in body["files"]):
                raise ValueError("chain is missing for its files, or has none")
            body["files"] = tuple(FileDigest(**entry) for entry in body["files"])
            body["consumers"] = tuple(ConsumerRecord(**entry) for entry in body["consumers"])
            body["sources"] = tuple(SourceRecord(**entry) for entry in body.get("sources", ()))
            body["suspect"] = Suspicion.load(body.get("suspect"))
            manifest = cls(**body)
            vars(manifest).update({"digest": digest, _READ_FROM: hashlib.sha256(content).digest()})
            return manifest
        except ValueError as exc:
            raise InvalidBackupError(
                f"{path} is not a valid manifest: {exc}. Use another backup.", error="manifest_invalid"
            ) from None


def tails_of(manifest: Manifest) -> list[str]:
    """The names of the files with increments, in order."""
    return [file.name for file in manifest.files if file.name in TAILS]


def load_manifest(directory: str, known: Manifest | None = None) -> Manifest | None:
    """The manifest in a directory; C(None) if it has none. Raises InvalidBackupError.

    C(known): what an earlier call returned. If the file still has the same bytes, they are not parsed again.
    """
    path = os.path.join(directory, MANIFEST)
    try:
        content = read_bytes(path, MANIFEST_FILE)
    except FileNotFoundError:
        return None
    except OSError as exc:
        raise InvalidBackupError(f"{path} cannot be read: {exc.strerror}.", error="manifest_invalid") from None
    if known is not None and vars(known).get(_READ_FROM) == hashlib.sha256(content).digest():
        return known
    return Manifest.load(content, path)


def digest_of(path: str) -> FileDigest:
    """Size and SHA-256 of a file."""
    hasher = hashlib.sha256()
    size = 0
    for block in read_pieces(path, DATA, _BLOCK):
        hasher.update(block)
        size += len(block)
    return FileDigest(os.path.basename(path), size, hasher.hexdigest())
