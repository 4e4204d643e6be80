# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Extracts one object from the backup of an object store."""

from __future__ import annotations

import base64
import binascii
import dataclasses
import hashlib
import typing as t

from ..._base import shapes as s
from ..._base.text import count, listing, moment
from ..._base.times import format_ns
from ..._nats.model import Json
from ..._repository.errors import InvalidBackupError, RestoreError
from ..._snapshot.batch import Batch
from ..._snapshot.data import MOST_METADATA
from .source import Source

_LINK = s.record({"bucket": s.text}, {"name": s.text})
_INFO = s.record(
    {},
    {"nuid": s.text, "size": s.count, "digest": s.text, "deleted": s.flag, "options": s.record({}, {"link": _LINK})},
)
_NAMED = 10


class StoredObject:
    """The newest version of an object in a backup. It follows a link within the bucket. Raises BackupError."""

    def __init__(self, source: Source, name: str) -> None:
        self._source, self._name = source, name
        self._info, self._time, bucket = self._find(name)
        if link := (self._info.get("options") or {}).get("link"):
            if not link.get("name") or link["bucket"] != bucket:
                target = f"object {link['name']!r} in " if link.get("name") else ""
                raise self._absent(f"is a link to {target}bucket {link['bucket']}. Read the backup of that bucket.")
            self._info, self._time, bucket = self._find(link["name"])

    def _read(self, subject: str) -> t.Iterator[Batch]:
        return self._source.batches(dataclasses.replace(self._source.selection, subjects=(subject,)))

    def _find(self, name: str) -> tuple[Json, str, str]:
        """Its metadata, their time, and the bucket in their subject: a mirror has the subjects of its origin."""
        # Clients differ in the padding.
        wanted = base64.urlsafe_b64encode(name.encode("utf-8", "surrogateescape")).rstrip(b"=")
        found, others = None, dict[bytes, None]()
        for batch in self._read("$O.*.M.*"):
            for subject, time_ns, payload in zip(batch.subjects, batch.times, batch.contents()[1]):
                _root, bucket, _kind, encoded = subject.rstrip(b"=").split(b".")
                if encoded == wanted:
                    found = payload, format_ns(time_ns), bucket.decode(errors="replace")
                elif len(others) <= _NAMED:
                    others[encoded] = None
        if found is None:
            names = listing([_decoded(one).decode(errors="replace") for one in others][:_NAMED], _NAMED) or "none"
            more = " and more" if len(others) > _NAMED else ""
            raise self._absent(f"does not exist. Check the name, or use another backup. Objects: {names}{more}.", name)
        try:
            info = s.parse_json(found[0], MOST_METADATA)
            s.check(info, _INFO)
        except ValueError as exc:
            raise self._damaged(f"its metadata is invalid ({exc})") from None
        if info.get("deleted"):
            raise self._absent(f"was deleted at {moment(found[1])}. Set before to an earlier time.", name)
        return info, found[1], found[2]

    def content(self, seen: t.Callable[[Batch], Batch]) -> t.Iterator[bytes]:
        """Raises InvalidBackupError after the last piece, unless it has its size and digest. `seen` gets the chunks."""
        digest, size = hashlib.sha256(), 0
        for batch in self._read(f"$O.*.C.{self._info.get('nuid')}"):
            digest.update(piece := b"".join(seen(batch).contents()[1]))
            size += len(piece)
            yield piece
        if size != (expected := self._info.get("size") or 0):
            raise self._damaged(f"its chunks have {count(size, 'byte')} instead of {expected:,}")
        algorithm, _equals, encoded = str(self._info.get("digest") or "").partition("=")
        if algorithm.upper() != "SHA-256" or _decoded(encoded.encode()) != digest.digest():
            raise self._damaged(f"its content does not match its digest ({self._info.get('digest') or 'none'})")

    def values(self) -> Json:
        """The result `object`."""
        size, digest = self._info.get("size") or 0, self._info.get("digest")
        return {"name": self._name, "size": size, "digest": digest, "time": self._time}

    def _absent(self, reason: str, name: str = "") -> RestoreError:
        text = f"Object {name or self._name!r} in backup {self._source.backup.address} {reason}"
        return RestoreError(text, error="nothing_selected")

    def _damaged(self, reason: str) -> InvalidBackupError:
        return InvalidBackupError(
            f"Object {self._name!r} in backup {self._source.backup.address} is damaged: {reason}. Use another backup."
        )


def _decoded(encoded: bytes) -> bytes:
    """Either alphabet of base64, with or without padding. Anything else stays as it is."""
    try:
        return base64.urlsafe_b64decode(encoded + b"==")
    except binascii.Error:
        return encoded
