# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the files of a backup with its manifest and with each other."""

from __future__ import annotations

import dataclasses
import functools
import os
import threading
import typing as t

from ..._base.files import BACKUP_FILE, UnreadableError, read_bytes, read_error, why
from ..._base.lookup import exists, is_regular, status
from ..._nats.model import Json
from ..._snapshot.check.consistency import check_directory_consistency
from ..._snapshot.report import WARNING, Problem, SnapshotReport
from .. import formats
from ..local.directory import BACKUP_JSON, BASE_JSON, DATA_V1, DATA_V2, TAILS
from ..manifest import FileDigest, Manifest, digest_of

UNREADABLE = "unreadable"
T = t.TypeVar("T")


class Reads:
    """What a run has found in files that several backups share. So it reads each of them once. Thread-safe.

    `single`: it serves one backup, so no file needs to be identified.
    """

    def __init__(self, *, single: bool = False) -> None:
        self._single = single
        self._found: dict[t.Hashable, t.Any] = {}
        self._reading: dict[t.Hashable, threading.Lock] = {}

    def once(self, key: t.Hashable, read: t.Callable[[], T]) -> T:
        """The result of the first call with this key that did not raise."""
        with self._reading.setdefault(key, threading.Lock()):
            if key not in self._found:
                self._found[key] = read()
            return t.cast("T", self._found[key])

    def of_file(self, path: str, purpose: t.Hashable, read: t.Callable[[], T]) -> T:
        """The same for a local file. Sets share it through hard links."""
        found = None if self._single else status(path)
        if found is None or found.st_nlink < 2:
            return read()
        return self.once((found.st_dev, found.st_ino, found.st_size, found.st_mtime_ns, purpose), read)


def wrong_digest(name: str) -> Problem:
    """The problem of a file with another SHA-256 than the manifest has."""
    return Problem("digest_differs", name, "its SHA-256 checksum does not match the manifest")


def wrong_file(path: str, exc: OSError) -> Problem:
    """The problem of a file of a wrong type or size. Raises UnreadableError for errors that are no sign of damage."""
    error = read_error(exc, path)
    if isinstance(error, UnreadableError):
        raise error
    return Problem(UNREADABLE, os.path.basename(path), why(exc))


def read_backup_json(path: str) -> tuple[Json, list[Problem]]:
    """The content of backup.json, empty if it cannot be used, and what is wrong with it."""
    base = os.path.join(path, BASE_JSON)
    file_path = base if exists(base) else os.path.join(path, BACKUP_JSON)
    try:
        return parse_backup_json(read_bytes(file_path, BACKUP_FILE))
    except FileNotFoundError:
        return {}, [Problem("backup_json_missing", BACKUP_JSON, "backup.json is missing")]
    except OSError as exc:
        return {}, [wrong_file(file_path, exc)]


def parse_backup_json(raw: bytes) -> tuple[Json, list[Problem]]:
    """The same as `read_backup_json`, from the bytes of the file."""
    try:
        return formats.read(raw, formats.BACKUP_JSON), []
    except ValueError as exc:
        return {}, [Problem("backup_json_invalid", BACKUP_JSON, str(exc) if raw else "the file is empty")]


def find_data(path: str, address: str = "") -> tuple[str, list[Problem]]:
    """The path of the data file, empty if there is not exactly one, and what is wrong."""
    found = [name for name in (DATA_V2, DATA_V1) if exists(os.path.join(path, name))]
    if not found:
        return "", [Problem("data_missing", address or path, f"neither {DATA_V2} nor {DATA_V1} exists")]
    if len(found) > 1:
        return "", [Problem("data_ambiguous", address or path, f"both {DATA_V2} and {DATA_V1} exist")]
    return os.path.join(path, found[0]), []


def consistency_problems(recorded: int, report: SnapshotReport, content: Json) -> list[Problem]:
    """Where backup.json and the archive disagree. A consumer that only the manifest has is a warning, not an error.

    `recorded`: the number of consumers in the manifest.
    """
    kept = recorded >= int((content.get("state") or {}).get("consumer_count") or 0)
    return [
        dataclasses.replace(problem, severity=WARNING) if problem.id == "consumers_missing" and kept else problem
        for problem in check_directory_consistency(report, content)
    ]


def manifest_problems(
    path: str, manifest: Manifest, data: str, size: int, report: SnapshotReport | None, reads: Reads, *, hashed: bool
) -> t.Iterator[Problem]:
    """Where the files of a directory differ from the manifest. `hashed`: also hash the data file.

    A `report` without a SHA-256 is compared by its CRC-32C. If that differs, the SHA-256 decides.
    """
    for expected in manifest.files:
        file_path = os.path.join(path, expected.name)
        if not is_regular(file_path):
            if expected.name == BACKUP_JSON or data:  # a missing data file is already reported
                yield Problem("digest_differs", expected.name, "the file is missing, but the manifest lists it")
            continue
        actual_size = size if file_path == data else os.lstat(file_path).st_size
        if actual_size != expected.size:
            text = f"the file size is {actual_size} bytes, but the manifest records {expected.size}"
            yield Problem("digest_differs", expected.name, text)
            continue
        if file_path == data and report is not None and report.sha256:
            sha256 = report.sha256
        elif file_path == data and report is not None and crc_matches(report, expected):
            continue
        elif (file_path == data or expected.name in TAILS) and not hashed and report is None:
            sha256 = expected.sha256
        else:
            try:
                sha256 = reads.of_file(file_path, "digest", functools.partial(digest_of, file_path)).sha256
            except OSError as exc:
                yield wrong_file(file_path, exc)
                continue
        if sha256 != expected.sha256:
            yield wrong_digest(expected.name)


def crc_matches(report: SnapshotReport, expected: FileDigest) -> bool:
    """Whether both have a CRC-32C, and it is the same."""
    return report.crc32c is not None and report.crc32c == expected.crc32c
