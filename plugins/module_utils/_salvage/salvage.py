# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up streams from the disk of a server that will not start again. A private server runs on a copy of its store."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import typing as t

from .._backup.account import AccountBackup, AccountOptions
from .._files.names import directory_of
from .._files.progress import meter
from .._files.room import lacking_room, temporary_place
from .._files.trees import copy_tree, remove_path
from .._nats.connecting.options import make_options
from .._nats.session import Session
from .._repository.directory import Workplace, os_errors
from .._repository.disk import make_directories
from .._repository.errors import BackupError, PathError
from .._repository.results import StreamResult, failed
from .._repository.selection import selected
from .._repository.stream_directory import place_of
from .._repository.writer import in_thread
from .._server.local import LocalServer
from .._server.scratch import Scratch
from .._text.amounts import size
from .._text.note import Note
from .one_replica import with_one_replica
from .store import Stored

# Settings that delete messages out of order.
_DELETING = (
    "allow_msg_ttl",
    "subject_delete_marker_ttl",
    "max_age",
    "max_msgs",
    "max_bytes",
    "max_msgs_per_subject",
    "allow_rollup_hdrs",
)


@dataclasses.dataclass(frozen=True)
class SalvageOptions:
    """C(names) maps directories of accounts to their names; C(key) and C(cipher) are those of an encrypted store.

    C(replicated): also save the streams with more replicas.
    """

    binary: str = "nats-server"
    names: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    streams: tuple[str, ...] = ("*",)
    key: str = ""
    cipher: str = ""
    start_timeout: float = 120.0
    replicated: bool = False

    def takes(self, one: Stored) -> bool:
        """Whether a stream with so many replicas is saved."""
        return one.alone or self.replicated


@dataclasses.dataclass(frozen=True)
class Salvaged:
    """The result for one stream of the store, with the name of its account."""

    account: str
    result: StreamResult


def account_name(options: SalvageOptions, directory: str) -> str:
    """Return the account's name for a directory of the store."""
    return options.names.get(directory, directory)


def chosen(stored: t.Iterable[Stored], options: SalvageOptions) -> list[Stored]:
    """Return the selected streams that can be saved."""
    return [one for one in stored if options.takes(one) and selected(one.stream, options.streams, ())]


def check_room(path: str, streams: t.Sequence[Stored]) -> None:
    """Raise PathError if there is not enough space for the copy and the backups."""
    make_directories(os.path.dirname(path))
    lacking = lacking_room(os.path.dirname(path), 2 * sum(one.size for one in streams))
    if lacking:
        raise PathError(f"{lacking} Free space, or choose another path.", error="no_space")


async def salvage(root: str, path: str, streams: t.Sequence[Stored], options: SalvageOptions) -> list[Salvaged]:
    """Back up the streams into C(<path>/<account>/<stream>). Nothing is written below C(root).

    The failure of one stream is in its result. Errors that concern all streams are raised.
    """
    check_room(path, streams)
    results: list[Salvaged] = []
    with os_errors(path), Workplace(path) as workplace:
        for directory in sorted({one.account for one in streams}):
            own = [one for one in streams if one.account == directory]
            copy = os.path.join(workplace.stage, directory)
            await in_thread(functools.partial(_copy, root, copy, own))
            name = account_name(options, directory)
            results += [Salvaged(name, one) for one in await _serve(copy, directory, name, own, path, options)]
            remove_path(copy)
    return results


async def foresee(root: str, path: str, streams: t.Sequence[Stored], options: SalvageOptions) -> list[Salvaged]:
    """Return what L(salvage) would do. Existing backups are compared with the streams by a private server.

    Its copy of the store is in the system's temporary directory, because check mode writes nothing to C(path).
    """
    results: list[Salvaged] = []
    for directory in sorted({one.account for one in streams}):
        name = account_name(options, directory)
        own = [one for one in streams if one.account == directory and _is_saved(_place(path, name), one)]
        if not own:
            continue
        if lacking_room(temporary_place(), sum(one.size for one in own)):
            note = f"it is not known whether its backup is current: no room in {temporary_place()} for a copy."
            results += [
                Salvaged(
                    name,
                    StreamResult(
                        one.stream, "would_transfer", warnings=(Note("not_compared", f"stream {one.stream}: {note}"),)
                    ),
                )
                for one in own
            ]
            continue
        scratch = Scratch(temporary_place())
        try:
            copy = os.path.join(scratch.path, directory)
            await in_thread(functools.partial(_copy, root, copy, own))
            results += [
                Salvaged(name, one) for one in await _serve(copy, directory, name, own, path, options, check=True)
            ]
        finally:
            scratch.remove()
    return results


def _place(path: str, account: str) -> str:
    return place_of(path, directory_of(account))


def _is_saved(target: str, one: Stored) -> bool:
    return os.path.lexists(place_of(target, one.stream))


def _copy(root: str, copy: str, streams: t.Sequence[Stored], stop: t.Callable[[], bool]) -> None:
    for one in streams:
        if stop():
            raise BackupError("Interrupted while the store was copied.", error="interrupted")
        with meter.waiting(f"Copying {one.stream} ({size(one.size)}) from the store"):
            copy_tree(os.path.join(root, one.path), os.path.join(copy, one.path))
            if not one.alone:
                with contextlib.suppress(ValueError):  # The private server does not load it, and says why.
                    with_one_replica(os.path.join(copy, one.path), one.stream, one.consumers)


async def _serve(
    copy: str,
    directory: str,
    name: str,
    streams: t.Sequence[Stored],
    path: str,
    options: SalvageOptions,
    *,
    check: bool = False,
) -> list[StreamResult]:
    """Back up one account's streams from a private server on their copy."""
    jetstream: dict[str, t.Any] = {"store_dir": copy}
    if options.key:
        jetstream.update(key=options.key, cipher=options.cipher or "chachapoly")
    target = _place(path, name)
    async with (
        LocalServer(
            options.binary,
            copy,
            (directory,),
            start_timeout=options.start_timeout,
            options={"jetstream": jetstream},
        ) as server,
        Session(make_options(server.connection(directory))) as session,
    ):
        there = {info.name for info in (await session.js.streams()).items}
        wanted = tuple(one.stream for one in streams if one.stream in there)
        absent = [
            failed(
                one.stream,
                os.path.join(target, one.stream),
                _refused(one, server),
            )
            for one in streams
            if one.stream not in there
        ]
        if not wanted:
            return absent
        done, _warnings = await AccountBackup(session, target, AccountOptions(streams=wanted), check=check).run()
    stored = {one.stream: one for one in streams}
    return [*(without_index(result, stored[result.stream]) for result in done), *absent]


def _refused(one: Stored, server: LocalServer) -> BackupError:
    """Explain why the private server did not load a stream."""
    if one.several:
        return BackupError(
            f"stream {one.stream}: it is encrypted and has several replicas, so a single server cannot load it. Restore"
            " it from a backup.",
            error="salvage_incomplete",
        )
    if one.encrypted:
        return BackupError(
            f"stream {one.stream}: it is encrypted, and encryption_key is not its key. Give the key of the"
            " configuration of its server.",
            error="store_encrypted",
        )
    return BackupError(
        f"stream {one.stream}: the private nats-server {server.version} does not load it. Its log: {server.log()}",
        error="store_damaged",
    )


def without_index(result: StreamResult, one: Stored) -> StreamResult:
    """Add a warning if deleted messages may have come back."""
    manifest = result.manifest
    if one.index or manifest is None:
        return result
    config, state = manifest.config, manifest.state
    limited = [key for key in _DELETING if config.get(key) not in (None, 0, -1, False)]
    if config.get("retention", "limits") != "limits":
        limited.append("retention")
    if not limited and not state.get("num_deleted") and int(state.get("first_seq") or 0) <= 1:
        return result
    why = f"it deletes messages ({', '.join(limited)})" if limited else "some of its messages were deleted"
    text = Note(
        "deleted_messages_back",
        f"stream {one.stream}: its index was not on the disk, and {why}. The server rebuilt the index from"
        " the messages, so deleted or expired messages may be back. Compare them with what the applications expect.",
    )
    return dataclasses.replace(result, warnings=(*result.warnings, text))
