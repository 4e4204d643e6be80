# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up streams from the disk of a server that will not start again. A private server runs on a copy of its store."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import json
import os
import typing as t

from .._backup.account import AccountBackup, AccountOptions
from .._backup.sets import SetBackup
from .._base.directories import copy_tree, lacking_room, remove_path, temporary_directory
from .._base.files import STORE_FILE, make_directories, read_bytes, read_optional, replace_file
from .._base.lookup import entries, exists, files_below, is_dir, is_regular, names_in
from .._base.notes import Note
from .._base.paths import account_directory_name
from .._base.progress import meter
from .._base.text import size
from .._base.threads import in_thread
from .._nats.errors import ApiError
from .._nats.listing import with_consumers
from .._nats.model import Json, replicas_of
from .._nats.options import make_options
from .._nats.release_lines import ServerText
from .._nats.session import Session
from .._nats.unfinished import SALVAGING
from .._repository.errors import BackupError, PathError
from .._repository.local.directory import Staging, os_errors
from .._repository.local.sets import LATEST
from .._repository.local.stream_directory import directory_of
from .._repository.repository import Repository
from .._repository.results import StreamResult, failed
from .._repository.selection import selected
from .._snapshot.v1.encode import meta_members
from .server import LocalServer, Scratch, captures_own_traffic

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
_META = "meta.inf"
_KEY = ("meta.key",)
_INDEX = ("msgs", "index.db")
_CONFIGURATION = ("meta.inf", "meta.key", "meta.sum")
#: Streams for one private server. The end of its log must have the lines about all of them.
_AT_ONCE, _LINES = 100, 10_000


@dataclasses.dataclass(frozen=True)
class SalvageOptions:
    """`names` maps directories of accounts to their names; `key` and `cipher` are those of an encrypted store.

    `replicated`: also save the streams with more replicas.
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


class Destination:
    """A directory for the backups, as `<path>/<account>/<stream>`. The store is copied beside `scratch`."""

    def __init__(self, path: str) -> None:
        self.path = self.scratch = path

    def place(self, account: str) -> str:
        return directory_of(self.path, account_directory_name(account))

    def saved(self, account: str) -> t.Container[str]:
        """The streams that an earlier run has saved."""
        return names_in(self.place(account))

    async def back_up(
        self, session: Session, account: str, options: AccountOptions, *, check: bool
    ) -> list[StreamResult]:
        return (await AccountBackup(session, self.place(account), options, check=check).run())[0]


class RepositoryDestination(Destination):
    """A backup set in the repository `<path>/<account>`, which `opened` opens."""

    def __init__(self, path: str, scratch: str, opened: t.Callable[[str], t.ContextManager[Repository]]) -> None:
        super().__init__(path)
        self.scratch, self._opened = scratch, opened

    def saved(self, account: str) -> t.Container[str]:
        with self._opened(self.place(account)) as repository:
            return repository.open_set(LATEST, ()).streams if repository.set_names() else ()

    async def back_up(
        self, session: Session, account: str, options: AccountOptions, *, check: bool
    ) -> list[StreamResult]:
        with contextlib.ExitStack() as stack:
            repository = await in_thread(lambda _stop: stack.enter_context(self._opened(self.place(account))))
            # An earlier disk of this server had other streams. Its set stays.
            done, _notes = await SetBackup(session, repository, options, check=check, given_up=("*",)).run()
        return done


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
        raise PathError(
            f"{lacking} Free up space, or choose another path. For an object store, set TMPDIR to another directory.",
            error="no_space",
        )


async def salvage(root: str, into: Destination, streams: t.Sequence[Stored], options: SalvageOptions) -> list[Salvaged]:
    """Back up the streams. Nothing is written below `root`.

    The failure of one stream is in its result. Errors that concern all streams are raised.
    """
    check_room(into.scratch, streams)
    results: list[Salvaged] = []
    with os_errors(into.scratch), Staging(into.scratch) as staging:
        for directory in sorted({one.account for one in streams}):
            own = [one for one in streams if one.account == directory]
            copy = os.path.join(staging.stage, directory)
            results += await _serve(root, copy, own, into, options)
            remove_path(copy)
    return results


async def plan_salvage(
    root: str, into: Destination, streams: t.Sequence[Stored], options: SalvageOptions
) -> list[Salvaged]:
    """Return what `salvage` would do. Existing backups are compared with the streams by a private server.

    Its copy of the store is in the system's temporary directory, because check mode writes nothing to the destination.
    """
    results: list[Salvaged] = []
    for directory in sorted({one.account for one in streams}):
        name = account_name(options, directory)
        saved = await asyncio.to_thread(into.saved, name)
        own = [one for one in streams if one.account == directory and one.stream in saved]
        if not own:
            continue
        if lacking_room(temporary_directory(), sum(one.size for one in own)):
            note = (
                f"cannot determine whether the backup is current: {temporary_directory()} has too little free "
                "space for a copy of the store."
            )
            results += [
                Salvaged(
                    name,
                    StreamResult(
                        one.stream,
                        "would_transfer",
                        warnings=(
                            Note("not_compared", f"stream {one.stream}: {note}", cause="no_space", stream=one.stream),
                        ),
                    ),
                )
                for one in own
            ]
            continue
        scratch = Scratch(temporary_directory())
        try:
            results += await _serve(root, os.path.join(scratch.path, directory), own, into, options, check=True)
        finally:
            scratch.remove()
    return results


def _copy(root: str, copy: str, streams: t.Sequence[Stored], stop: t.Callable[[], bool]) -> None:
    for one in streams:
        if stop():
            raise BackupError("Interrupted while copying the store directory.", error="interrupted")
        with meter.waiting(f"Copying {one.stream} ({size(one.size)}) from the store directory"):
            copy_tree(os.path.join(root, one.path), os.path.join(copy, one.path))
            # The private server decrypts such a configuration, or says why it does not load the stream.
            with contextlib.suppress(ValueError, TypeError, FileNotFoundError):
                prepare_copy(os.path.join(copy, one.path), one.stream, one.consumers)


def _server(store: str, account: str, options: SalvageOptions) -> LocalServer:
    """A private server for one account, with the key of an encrypted store."""
    jetstream = {"key": options.key, "cipher": options.cipher or "chachapoly"} if options.key else {}
    return LocalServer(
        options.binary, store, (account,), start_timeout=options.start_timeout, options={"jetstream": jetstream}
    )


async def _serve(
    root: str,
    copy: str,
    streams: t.Sequence[Stored],
    into: Destination,
    options: SalvageOptions,
    *,
    check: bool = False,
) -> list[Salvaged]:
    """Copy one account's streams, and back them up from a private server on the copy."""
    await in_thread(functools.partial(_copy, root, copy, streams))
    await _fence_encrypted(copy, [one for one in streams if one.encrypted], options)
    directory = streams[0].account
    name = account_name(options, directory)
    target = into.place(name)
    async with (
        _server(copy, directory, options) as server,
        Session(make_options(server.connection(directory))) as session,
    ):
        there = {info.name for info in (await session.js.streams()).items}
        wanted = tuple(one.stream for one in streams if one.stream in there)
        absent = [
            Salvaged(name, failed(one.stream, os.path.join(target, one.stream), _refused(one, server)))
            for one in streams
            if one.stream not in there
        ]
        if not wanted:
            return absent
        done = await into.back_up(session, name, AccountOptions(streams=wanted), check=check)
    stored = {one.stream: one for one in streams}
    done = [_with_unsaved_consumers(without_index(one, stored[one.stream]), stored[one.stream]) for one in done]
    return [*(Salvaged(name, result) for result in done), *absent]


def _refused(one: Stored, server: LocalServer) -> BackupError:
    """Explain why the private server did not load a stream."""
    if one.several:
        return BackupError(
            f"stream {one.stream} is encrypted and replicated, so a standalone server cannot load it. Restore it from "
            "a backup.",
            error="salvage_incomplete",
        )
    if one.encrypted:
        return BackupError(
            f"stream {one.stream} is encrypted, and encryption_key does not decrypt it. Set encryption_key to the "
            "JetStream key in the original server's configuration.",
            error="store_encrypted",
        )
    return BackupError(
        f"stream {one.stream}: the temporary nats-server {server.version} could not load it. Server log: "
        f"{server.log()}",
        error="store_damaged",
    )


def _with_unsaved_consumers(result: StreamResult, one: Stored) -> StreamResult:
    """Add a warning for each consumer that the disk has, and the backup lacks."""
    if result.manifest is None:
        return result
    notes = (
        Note(
            "consumer_missing",
            f"consumer {one.stream} > {name} is not in the backup: the temporary nats-server could not load it, or it "
            "expired there. Recreate it after the restore, or start its application.",
            cause="not_loaded",
            stream=one.stream,
            consumer=name,
        )
        for name in sorted(set(one.consumers) - {saved.name for saved in result.manifest.consumers})
    )
    return dataclasses.replace(result, warnings=(*result.warnings, *notes))


def without_index(result: StreamResult, one: Stored) -> StreamResult:
    """Add a warning if deleted messages may have come back."""
    manifest = result.manifest
    if one.index or manifest is None:
        return result
    config, state = manifest.config, manifest.state
    limited = [key for key in _DELETING if config.get(key) not in (None, 0, -1, False)]
    if config.get("retention", "limits") != "limits":
        limited.append("retention")
    if not limited and not state.num_deleted and state.first_seq <= 1:
        return result
    why = (
        f"its configuration allows messages to be removed ({', '.join(limited)})"
        if limited
        else "some of its messages were deleted"
    )
    text = Note(
        "deleted_messages_back",
        f"stream {one.stream}: its index file was missing, and {why}. The server rebuilt the index, so deleted or "
        "expired messages may have reappeared. Check the messages against what your applications expect.",
        cause="index_rebuilt",
        stream=one.stream,
    )
    return dataclasses.replace(result, warnings=(*result.warnings, text))


# ------------------------------------------------------------
# Read the store directory of a nats-server that does not run. Nothing is written.


@dataclasses.dataclass(frozen=True)
class Stored:
    """A stream in the store. `replicas` is `None` if the configuration is encrypted and cannot be read.

    `path` is relative to `store_dir`, `size` is in bytes. `index`: whether the list of messages exists. Without it,
    deleted messages cannot always be recognised. `several`: it is encrypted, and has more than one replica.
    """

    account: str
    stream: str
    path: str
    size: int
    replicas: int | None
    consumers: tuple[str, ...] = ()
    encrypted: bool = False
    index: bool = True
    several: bool = False

    @property
    def alone(self) -> bool:
        """Whether a single server loads this stream. It refuses streams with more replicas (10074)."""
        return self.replicas in (1, None) and not self.several


def _size(path: str) -> int:
    return sum(found.st_size for found in files_below(path).values())


def _replicas(path: str) -> int | None:
    try:
        content: t.Any = json.loads(read_optional(os.path.join(path, _META), STORE_FILE))
        return int(content.get("num_replicas") or 1)
    except (ValueError, AttributeError):
        return None


def _directories(path: str) -> list[str]:
    return [entry.name for entry in entries(path) if entry.is_dir(follow_symlinks=False)]


def store_root(path: str) -> str:
    """Return the server's `store_dir`, given that directory or `jetstream` below it. Raises PathError."""
    if not is_dir(path):
        raise PathError(
            f"store_dir {path} is not a directory. Set store_dir to a copy of the failed server's store directory, or "
            "to the original mounted on this host.",
            error="path_not_found",
        )
    if is_dir(os.path.join(path, "jetstream")):
        return path
    if os.path.basename(path) == "jetstream":
        return os.path.dirname(path)
    raise PathError(
        f"store_dir {path} is not a nats-server store directory: it has no jetstream/ subdirectory. Use the store_dir "
        "from the server configuration.",
        error="store_invalid",
    )


def stored_streams(root: str) -> list[Stored]:
    """Return every stream in a store, sorted by account and name."""
    found = []
    for account in _directories(os.path.join(root, "jetstream")):
        directory = os.path.join("jetstream", account, "streams")
        for stream in _directories(os.path.join(root, directory)):
            path = os.path.join(directory, stream)
            full = os.path.join(root, path)
            consumers = tuple(_directories(os.path.join(full, "obs")))
            encrypted, index = (exists(os.path.join(full, *directory)) for directory in (_KEY, _INDEX))
            found.append(Stored(account, stream, path, _size(full), _replicas(full), consumers, encrypted, index))
    return found


# ------------------------------------------------------------
# Find the replicated streams of an encrypted store. Only a server with the key can read their configurations.


async def with_replicas_known(root: str, stored: t.Sequence[Stored], options: SalvageOptions) -> list[Stored]:
    """The streams, with `several` set. A stream in doubt stays as it is, so the run tries to save it."""
    several: set[Stored] = set()
    for account in sorted({one.account for one in stored}):
        own = [one for one in stored if one.account == account and one.encrypted and options.key]
        for start in range(0, len(own), _AT_ONCE):
            several.update(await _refused_as_replicated(root, own[start : start + _AT_ONCE], options))
    return [dataclasses.replace(one, several=one in several) for one in stored]


async def _refused_as_replicated(root: str, streams: t.Sequence[Stored], options: SalvageOptions) -> list[Stored]:
    """Let a private server load the configurations of one account's streams, without their messages."""
    scratch = Scratch(temporary_directory())
    try:
        _copy_configurations(root, scratch.path, (one.path for one in streams))
        async with _server(scratch.path, streams[0].account, options) as server:
            log = server.log(_LINES)
    finally:
        scratch.remove()
    return [
        one
        for one in streams
        if f"stream {json.dumps(one.stream, ensure_ascii=False)}: {ServerText.REPLICATED.value}" in log
    ]


def _copy_configurations(root: str, copy: str, paths: t.Iterable[str]) -> None:
    """`paths`: the directories of streams or consumers, relative to both stores."""
    for path in paths:
        make_directories(os.path.join(copy, path))
        for name in _CONFIGURATION:
            source = os.path.join(root, path, name)
            if is_regular(source):
                replace_file(os.path.join(copy, path, name), read_bytes(source, STORE_FILE))


# ------------------------------------------------------------
# Change the copy of a stream, so that a single server loads it and adds no message.


def prepare_copy(path: str, stream: str, consumers: t.Iterable[str]) -> None:
    """Set the replicas of a stream to 1, and fence it if it would capture own traffic. `path`: of the copy.

    Its replicated consumers get as many replicas as the stream has, so also after a restore with more.

    Raises OSError, and ValueError if the stream's configuration cannot be read.
    """
    config = _configuration(path)
    replicated = replicas_of(config) > 1
    readable: dict[str, Json] = {}
    for name in consumers:
        # A damaged consumer must not keep the stream from loading.
        with contextlib.suppress(ValueError, TypeError, FileNotFoundError):
            readable[name] = _configuration(os.path.join(path, "obs", name))
    captures = captures_own_traffic(config, readable.values())
    if replicated or captures:
        _configure(path, stream, {**(SALVAGING.close(config) if captures else config), "num_replicas": 1})
    for name, own in readable.items():
        if replicated and replicas_of(own) > 1:
            _configure(os.path.join(path, "obs", name), f"{stream}/{name}", {**own, "num_replicas": 0})


async def _fence_encrypted(copy: str, streams: t.Sequence[Stored], options: SalvageOptions) -> None:
    """Fence encrypted streams as `prepare_copy` does. `streams`: of one account.

    Only a server can rewrite their configurations. It gets no messages, so it cannot add to them or displace any.
    """
    if not (streams and options.key):
        return
    stored, account, fenced = {one.stream: one for one in streams}, streams[0].account, []
    scratch = Scratch(temporary_directory())
    try:
        for one in streams:
            consumers = (os.path.join(one.path, "obs", name) for name in one.consumers)
            _copy_configurations(copy, scratch.path, (one.path, *consumers))
        async with (
            _server(scratch.path, account, options) as server,
            Session(make_options(server.connection(account))) as session,
        ):
            for info, loaded in await with_consumers(session.js, (await session.js.streams()).items):
                # A server does not load a consumer that delivers into its own stream.
                refused = set(stored[info.name].consumers) - loaded.names
                if refused or captures_own_traffic(info.config, (one.config for one in loaded.items)):
                    with contextlib.suppress(ApiError):  # a sealed stream takes no update, and no message either
                        await session.js.update_stream(SALVAGING.close(info.config))
                        fenced.append(stored[info.name].path)
        _copy_configurations(scratch.path, copy, fenced)
    finally:
        scratch.remove()


def _configuration(path: str) -> Json:
    return dict(json.loads(read_bytes(os.path.join(path, _META), STORE_FILE)))


def _configure(path: str, key: str, config: Json) -> None:
    for name, content in meta_members("", key, config):
        replace_file(os.path.join(path, name), content)
