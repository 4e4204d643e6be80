# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Where safety backups are: the backups of live streams that a restore is about to replace.

`<root>/<account>/<stream>/replaced-<time>/` is an ordinary backup of a stream. `replaced-<time>.json` beside it says
how far the replacement came. This collection never overwrites or removes a safety backup.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import hashlib
import json
import os
import re
import time
import typing as t

from ..._base import files, paths
from ..._base import notes as warnings
from ..._base.directories import lacking_room
from ..._base.files import SIDE_FILE, UnreadableError, make_directories, read_optional
from ..._base.homes import require_private, state_directory
from ..._base.lookup import entries, exists, is_dir, names_in
from ..._base.shapes import stamped
from ..._base.times import format_ns
from ..._nats.model import Json
from ..errors import LockedError, PathError
from ..formats import require_known
from .directory import check_directory_path, clear_interrupted, interrupted_below, looks_like_backup, os_errors
from .sets import holds_sets, listed_sets, newest

PREFIX = "replaced-"
_SYSTEM = "/var/lib/natsops/safety"
_PUBLIC = ("endpoint", "region", "path_style", "ca_cert", "profile", "credentials")
#: How far a replacement came.
TAKEN, DELETING, REPLACED, PUT_BACK, KEPT = "taken", "deleting", "replaced", "put back", "kept"
#: The stream was deleted for good. No later run has to restore it.
DELETED = "deleted"
#: How far a merge came: the stream may be deleted, and all data of the merged one was sent.
MERGING, ARRIVED = "merging", "arrived"


def default_root() -> str:
    """The default directory of safety backups. It survives a restart, and is outside of all repositories."""
    return _SYSTEM if os.geteuid() == 0 else state_directory("safety")


def check_root(root: str, backup: str, option: str = "safety_path") -> None:
    """Refuse a directory inside a repository, where safety backups would look like parts of it. Raises PathError."""
    check_directory_path(root)
    real, held = os.path.realpath(root), os.path.realpath(backup)
    above, inside = real, ""
    while not inside:
        if above == held or _shows(looks_like_backup, above) or _shows(holds_sets, above):
            inside = above
        elif above == os.path.dirname(above):
            break
        above = os.path.dirname(above)
    beside = os.path.dirname(real)
    if not inside and _shows(lambda path: any(_shows(_is_account, entry.path) for entry in entries(path)), beside):
        inside = beside
    if inside:
        raise PathError(
            f"{option} {root} is inside repository {inside}, where safety backups would be mistaken for regular "
            "backups. Specify a directory outside any repository.",
            error="path_invalid",
        )


def _is_account(path: str) -> bool:
    """Whether a directory has sets, and the name of their account. Only that makes its parent a repository.

    With a name that a person chose, such as `~/nats-backup`, the parent is just where that person keeps things.
    """
    last = newest(listed_sets(path)) if holds_sets(path) else None
    if last is None or last.about is None:
        return False
    return last.about.of(paths.account_of(os.path.basename(path), (last.about.account, last.about.account_name)))


def is_safety_backup(path: str) -> bool:
    """Whether a directory has the name of a safety backup."""
    return re.fullmatch(rf"{PREFIX}\d{{8}}T\d{{6}}Z(-\d+)?", os.path.basename(path)) is not None


def _shows(test: t.Callable[[str], bool], path: str) -> bool:
    """Directories above the root and beside it may belong to anybody. They are no repository of this user then."""
    with contextlib.suppress(UnreadableError):
        return test(path)
    return False


def path_part(name: str, otherwise: str) -> str:
    """A name from a server as a directory name; a hash if it cannot be one."""
    if name and not paths.wrong_in_name(name, ours=True) and len(os.fsencode(name)) < 200:
        return name
    return f"{otherwise}-{hashlib.sha256(name.encode()).hexdigest()[:16]}"


@dataclasses.dataclass(frozen=True)
class Note:
    """The file beside the safety backup `path`: how far the replacement came, and what the old stream held."""

    path: str
    phase: str
    created: str
    cluster: str
    lost: Json
    #: When this phase began; empty in the notes of earlier releases.
    at: str = ""


class SafetyDirectory:
    """The safety backups of one stream of one account. Methods block.

    For an object store, `directory` is temporary. So callers `save` what they write, and `fetch` what they read.
    """

    def __init__(self, root: str, account: str, stream: str) -> None:
        self.root = root
        #: About what a repository refused to store.
        self.warnings: list[warnings.Note] = []
        self.directory = os.path.join(root, path_part(account, "account"), path_part(stream, "stream"))
        #: Where this host keeps safety backups between runs.
        self.on_host = self.directory

    def load(self) -> None:
        """Read again what other runs have written. Raises BackupError."""

    def save(self, path: str) -> None:
        """Make a new or changed safety backup durable. Raises BackupError."""

    def fetch(self, path: str) -> None:
        """Have all files of a safety backup until `release`. Raises BackupError."""

    def release(self) -> None:
        """Free the temporary disk space."""

    def address(self, path: str) -> str:
        """What later runs call a safety backup, or a file beside it."""
        return path

    def write(self, name: str, content: bytes) -> None:
        """Durably write a small file, by its path or its name in `directory`. It is never encrypted."""
        path = os.path.join(self.directory, name)
        with os_errors(path):
            files.replace_file(path, content)

    def check(self, backup: str, need: int) -> None:
        """Raise PathError if a restore of `backup` cannot put a safety backup of `need` bytes here."""
        check_root(self.root, backup)
        check_room(self, need)

    def prepare(self) -> None:
        """Create the directory, and remove what killed runs left in it."""
        with os_errors(self.directory):
            make_directories(self.directory)
            require_private(self.directory)
            for name in interrupted_below(self.directory):
                # A run that is still at work holds its lock.
                with contextlib.suppress(LockedError):
                    clear_interrupted(os.path.join(self.directory, name))

    def new(self) -> str:
        """An unused path for a new safety backup."""
        moment = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        number = 1
        while True:
            path = os.path.join(self.directory, f"{PREFIX}{moment}{f'-{number}' if number > 1 else ''}")
            if not exists(path) and not exists(f"{path}.json"):
                return path
            number += 1

    def paths(self) -> list[str]:
        """The existing safety backups, the oldest first. Raises FileError."""
        require_private(self.directory)
        whole = [os.path.join(self.directory, name) for name in names_in(self.directory) if name.startswith(PREFIX)]
        return [path for path in whole if not path.endswith(".json") and is_dir(path)]

    def note(self, path: str, phase: str, created: str, cluster: str, lost: Json) -> None:
        """Write down how far the replacement came. Raises PathError."""
        content = stamped(
            {"phase": phase, "created": created, "cluster": cluster, "lost": lost, "at": format_ns(time.time_ns())}
        )
        self.write(f"{path}.json", json.dumps(content, indent=1).encode() + b"\n")

    def unfinished(self, cluster: str) -> Note | None:
        """The newest replacement in this cluster, if it was neither finished nor undone. Raises NewerVersionError."""
        for path in reversed(self.paths()):
            note = self._read(path)
            if note is not None and note.cluster == cluster:
                return note if note.phase == DELETING else None
        return None

    def notes(self, *phases: str) -> list[Note]:
        """The notes in one of these phases, the newest first. Raises NewerVersionError."""
        notes = map(self._read, reversed(self.paths()))
        return [note for note in notes if note is not None and note.phase in phases]

    def merges(self) -> list[Note]:
        """The merges that were neither finished nor undone."""
        return self.notes(MERGING, ARRIVED)

    def end(self, note: Note, phase: str) -> None:
        """Write down how a replacement or a merge ended. Raises PathError."""
        self.note(note.path, phase, note.created, note.cluster, note.lost)

    @staticmethod
    def _read(path: str) -> Note | None:
        try:
            content = json.loads(read_optional(f"{path}.json", SIDE_FILE))
            require_known(content, f"{path}.json")
            lost = content["lost"] if isinstance(content["lost"], dict) else {}
            return Note(
                path,
                str(content["phase"]),
                str(content["created"]),
                str(content["cluster"]),
                lost,
                str(content.get("at") or ""),
            )
        except (ValueError, TypeError, KeyError, RecursionError):
            return None


def check_room(place: SafetyDirectory, need: int) -> None:
    """Refuse if the disk has less than `need` free bytes. Raises PathError."""
    lacking = lacking_room(place.directory, need)
    if lacking:
        raise PathError(f"{lacking} Free up space, or set safety_path.", error="no_space")


def restore_command(
    path: str, options: t.Any, *, on_conflict: str, storage: str | None = None, opens: Json | None = None
) -> str:
    """The command that restores a safety backup, without secrets. `opens`: the options for an object store."""
    shown = ("credentials", "nkey_seed", "ca_cert", "client_cert", "client_key", "domain", "api_prefix", "user")
    args: Json = {"path": path, "servers": options.safe_servers()}
    args.update({name: getattr(options, name) for name in shown if getattr(options, name)})
    if not options.validate_certs:
        args["validate_certs"] = False
    if options.tls_first:
        args["tls_first"] = options.tls_first
    if options.inbox_prefix != "_INBOX":
        args["inbox_prefix"] = options.inbox_prefix
    if on_conflict:
        args["on_conflict"] = on_conflict
    if storage:
        args["storage"] = storage
    secrets = ["the password or token"] if options.password or options.token or options.user_jwt else []
    if opens:
        login = {name: value for name, value in (opens["store"] or {}).items() if value}
        public = {name: login[name] for name in _PUBLIC if name in login}
        args.update({name: one for name, one in (("store", public), ("identity_file", opens["identity_file"])) if one})
        secrets += ["the object store credentials"] if login != public else []
        secrets += ["identity_command"] if opens["identity_command"] else []
    text = json.dumps(args).replace("'", "'\\''")
    secret = f" (add {', and '.join(secrets)})" if secrets else ""
    return f"ansible localhost -m natsops.jetstream.jetstream_stream_restore -a '{text}'{secret}"
