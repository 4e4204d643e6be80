# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files of backups as they travel between repositories. Each is checked against its digest on the way."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import os
import typing as t

from .._base.files import DATA, MANIFEST_FILE, UnreadableError, file_size, open_file, read_bytes, why
from .errors import InvalidBackupError
from .local.directory import MANIFEST
from .manifest import FileDigest, hasher_for, load_manifest

Reader = t.Callable[[], t.Iterator[bytes]]


class Content(t.NamedTuple):
    """A file. `chunks` reads it, and raises an error at its end unless it matches `digest`."""

    digest: FileDigest
    chunks: Reader


#: The files of some backups in a set, by stream.
Contents = t.Mapping[str, t.Sequence[Content]]


def in_memory(raw: bytes, name: str = "") -> Content:
    """A small file."""
    return Content(FileDigest(name, len(raw), hashlib.sha256(raw).hexdigest()), lambda: iter([raw]))


def _chunks(path: str, file: FileDigest) -> t.Iterator[bytes]:
    digest = hasher_for(file.name)
    with _readable(path), open_file(path, DATA) as opened:
        for chunk in iter(lambda: opened.read(1 << 20), b""):
            digest.update(chunk)
            yield chunk
    if digest.hexdigest() != file.sha256:
        raise InvalidBackupError(
            f"{path} is damaged: its SHA-256 checksum does not match the manifest. The backup set was not copied. Run "
            "a new backup, and verify the repository."
        )


@contextlib.contextmanager
def _readable(path: str) -> t.Iterator[None]:
    """Raise InvalidBackupError if a file cannot be read. So it keeps only its own set from being copied."""
    try:
        yield
    except UnreadableError as exc:
        raise InvalidBackupError(f"{exc} The backup set was not copied.", error=exc.error) from None
    except OSError as exc:
        raise InvalidBackupError(
            f"Cannot read {path}: {why(exc)}. The backup set was not copied. Run a new backup, and verify the "
            "repository.",
            error="backup_invalid",
        ) from None


def stream_contents(place: str) -> list[Content]:
    """The files of a stream's backup, and its manifest last. Raises InvalidBackupError."""
    manifest = load_manifest(place)
    if manifest is None:
        raise InvalidBackupError(f"{place} has no manifest. Run a new backup.", error="manifest_invalid")
    found = []
    for file in manifest.files:
        source = os.path.join(place, file.name)
        with _readable(source):
            size = file_size(source, DATA)
        if size != file.size:
            raise InvalidBackupError(
                f"The size of {source} does not match its manifest. Run a new backup.", error="backup_invalid"
            )
        found.append(Content(file, functools.partial(_chunks, source, file)))
    return [*found, in_memory(read_bytes(os.path.join(place, MANIFEST), MANIFEST_FILE), MANIFEST)]
