# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The index of a set: its set file, the files of each stream, and where those are that have no object of their own.

Format 1 is one JSON document. Format 2 is gzip: a line with the set file, then a line for each stream, followed by its
inline files. Digests that repeat are close together there, so they are stored about once. A point that changes
`Index.shared` lists all streams, because their locations refer to it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import io
import json
import operator
import typing as t
import zlib

from ..._base import shapes as s
from ..._nats.model import Json
from ..._snapshot.ranges import Ranges
from ..._store.place import StoreError
from ..._store.store import DOCUMENT
from .. import formats
from ..errors import InvalidBackupError, NewerBackupError
from ..local.directory import MANIFEST
from ..local.set_file import Member, SetFile, content_of, parse
from ..manifest import FileDigest
from .coding import GZIP, compressed, decompressed
from .frames import MEMBER_BYTES
from .packs import FOLDER, Packed, positions

# Stands for the time of the set's last check, so that an idle stream does not change from point to point.
_CHECKED = "1970-01-01T00:00:00Z"
_INDEX = s.record({"set_file": s.text, "streams": s.mapped(s.listed(formats.FILE))}, only=True)
_FIRST = s.record(
    {"set_file": s.text, "removed": s.listed(s.text)}, {"shared": s.listed(formats.SHA256), "shared_crc": s.count}
)
RANGES = s.listed(s.listed(s.count))
_PACKED = s.record(
    {"source": s.matching(f"[0-9a-f]{{64}}|{FOLDER}|", "a pack"), "member": s.text, "numbers": RANGES},
    {"shared": s.matching("[0-9a-f]+", "a bit mask"), "stored": s.count},
    only=True,
)
_STREAM = s.record(
    {"of": s.text, "files": s.listed(formats.FILE), "packed": s.mapped(_PACKED), "inline": s.listed(s.text)}
)
_encode = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode

Files = tuple[FileDigest, ...]


@dataclasses.dataclass(frozen=True)
class Index:
    """`set_file`: its text. `inline`, `packed`: by the digests of the files. `shared`: the digests of packs."""

    set_file: str
    streams: t.Mapping[str, Files]
    inline: t.Mapping[str, bytes] = dataclasses.field(default_factory=dict)
    packed: t.Mapping[str, Packed] = dataclasses.field(default_factory=dict)
    shared: tuple[str, ...] = ()

    def shared_packs(self, where: Packed) -> list[str]:
        """The digests of the packs of a file that are not numbered."""
        if where.is_framed or where.numbers:
            return [self.shared[at] for at in positions(where.shared)]
        return [where.source]

    def all_shared_packs(self) -> list[str]:
        """The same for all its files."""
        old = (one.source for one in self.packed.values() if not (one.is_framed or one.numbers))
        return list(dict.fromkeys((*self.shared, *old)))

    def without_unused_packs(self) -> Index:
        """The index without the shared packs that hold none of its files."""
        used = positions(functools.reduce(operator.or_, (one.shared for one in self.packed.values()), 0))
        if len(used) == len(self.shared):
            return self
        unused = sorted(set(range(len(self.shared))).difference(used), reverse=True)

        @functools.cache
        def renumbered(mask: int) -> int:
            for at in unused:
                mask = mask >> (at + 1) << at | mask & ((1 << at) - 1)
            return mask

        packed = {digest: one._replace(shared=renumbered(one.shared)) for digest, one in self.packed.items()}
        return dataclasses.replace(self, packed=packed, shared=tuple(self.shared[at] for at in used))

    def numbered_packs(self) -> dict[str, Ranges]:
        """The numbered packs that its files need, by their folders."""
        found: dict[str, list[tuple[int, int]]] = {}
        for folder, (first, last) in sorted(
            {(one.source, pair) for one in self.packed.values() for pair in one.numbers}
        ):
            pairs = found.setdefault(folder, [])
            start, end = pairs.pop() if pairs and first <= pairs[-1][1] + 1 else (first, last)
            pairs.append((start, max(end, last)))
        return {folder: Ranges(pairs) for folder, pairs in found.items()}


def _listed(files: Files) -> list[Json]:
    return [{"name": file.name, "sha256": file.sha256, "size": file.size} for file in files]


def index_bytes(index: Index) -> bytes:
    """An index in format 1."""
    streams = {name: _listed(files) for name, files in index.streams.items()}
    return json.dumps({"set_file": index.set_file, "streams": streams}, sort_keys=True).encode()


def _with_time(members: t.Mapping[str, Member], old: str, new: str) -> dict[str, Member]:
    return {
        name: dataclasses.replace(one, current_at=new) if one.current_at == old else one
        for name, one in members.items()
    }


def packed_bytes(about: SetFile, index: Index, since: tuple[SetFile, Index] | None = None) -> tuple[bytes, int]:
    """An index in format 2, or its changes `since` the point before. Also returns how many streams that lists."""
    before = since[1] if since else Index("", {})
    known = _with_time(since[0].streams, since[0].checked, _CHECKED) if since else {}
    members = _with_time(about.streams, about.checked, _CHECKED)
    changed = {name: one for name, one in members.items() if known.get(name) != one}
    text = content_of(dataclasses.replace(about, streams=changed)).decode()

    def parts() -> t.Iterator[bytes]:
        shared = {"shared_crc": _checksum(index.shared)} if since else {"shared": index.shared}
        yield _encode({"set_file": text, "removed": sorted(known.keys() - members.keys()), **shared}).encode() + b"\n"
        for name, files in index.streams.items():
            if files == before.streams.get(name):
                continue
            inline = [one for one in files if one.sha256 in index.inline and one.sha256 not in before.inline]
            packed = {
                one.name: _dump_location(where)
                for one in files
                if (where := index.packed.get(one.sha256)) and where is not before.packed.get(one.sha256)
            }
            line = {"of": name, "files": _listed(files), "packed": packed, "inline": [one.name for one in inline]}
            yield b"".join((_encode(line).encode(), b"\n", *(index.inline[one.sha256] for one in inline)))

    return b"".join(compressed(parts())), len(changed)


def _checksum(shared: t.Iterable[str]) -> int:
    return zlib.crc32("".join(shared).encode())


def _dump_location(where: Packed) -> Json:
    framed = {"shared": f"{where.shared:x}", "stored": where.stored} if where.is_framed else {}
    return {"source": where.source, "member": where.member, "numbers": where.numbers.pairs, **framed}


def _load_location(one: Json, shared: t.Sized) -> Packed:
    mask, stored = int(one.get("shared") or "0", 16), one.get("stored") or 0
    if mask >> len(shared) or (stored and len(bytes.fromhex(one["member"])) != MEMBER_BYTES):
        raise ValueError("a file has an invalid location")
    return Packed(one["source"], one["member"], Ranges(one["numbers"]), mask, stored)


def parse_index(content: bytes, where: str) -> Index:
    """The index in an object. Raises StoreError."""
    if content.startswith(GZIP):
        return Replay().index([content], where)
    with _parsing(where):
        body = formats.read(content, _INDEX, formats.MOST_STORED)
        return _with_manifests(
            Index(body["set_file"], {name: _files(files) for name, files in body["streams"].items()})
        )


@contextlib.contextmanager
def _parsing(where: str) -> t.Iterator[None]:
    try:
        yield
    except NewerBackupError:
        raise
    except (ValueError, InvalidBackupError) as exc:
        raise StoreError(f"{where}: the backup set index is damaged: {exc}.", error="backup_invalid") from None


def _with_manifests(index: Index) -> Index:
    for name, files in index.streams.items():
        if not any(file.name == MANIFEST for file in files):
            raise ValueError(f"stream {name} has no manifest")
    return index


def _files(listed: t.Iterable[Json]) -> Files:
    return tuple(FileDigest(**file) for file in listed)


class Replay:
    """Adds up an index in format 2 and its changes. Use it no more after an error."""

    def __init__(self) -> None:
        self._members: dict[str, Member] = {}
        self._streams: dict[str, Files] = {}
        self._inline: dict[str, bytes] = {}
        self._packed: dict[str, Packed] = {}
        self._shared: tuple[str, ...] = ()

    def index(self, contents: t.Iterable[bytes], where: str) -> Index:
        """The index after at least one more part. Raises StoreError."""
        with _parsing(where):
            *_earlier, about = (self._add(content, where) for content in contents)
            members = _with_time(self._members, _CHECKED, about.checked)
            text = content_of(dataclasses.replace(about, streams=members)).decode()
            streams = {name: files for name, files in self._streams.items() if name in members and members[name].digest}
            return _with_manifests(trimmed(Index(text, streams, self._inline, self._packed, self._shared)))

    def _add(self, content: bytes, where: str) -> SetFile:
        lines = io.BytesIO(b"".join(decompressed([content], f"{where}: the backup set index", DOCUMENT)))
        first = formats.read(lines.readline(), _FIRST, formats.MOST_STORED)
        about = parse(first["set_file"].encode(), where)
        if first.get("shared") is not None:
            self._shared = tuple(first["shared"])
        elif (first.get("shared_crc") or 0) != _checksum(self._shared):
            raise ValueError("its list of packs is missing")
        self._members.update(about.streams)
        for name in first["removed"]:
            self._members.pop(name, None)
        for line in lines:
            body = formats.read(line, _STREAM)
            files = self._streams[body["of"]] = _files(body["files"])
            for file in files:
                if file.name in body["inline"]:
                    self._inline[file.sha256] = lines.read(min(file.size, DOCUMENT))
                elif one := body["packed"].get(file.name):
                    self._packed[file.sha256] = _load_location(one, self._shared)
        return about


def trimmed(index: Index) -> Index:
    """The index without the files that none of its streams has."""
    used = {file.sha256 for files in index.streams.values() for file in files}
    inline = {digest: one for digest, one in index.inline.items() if digest in used}
    packed = {digest: one for digest, one in index.packed.items() if digest in used}
    return dataclasses.replace(index, inline=inline, packed=packed)
