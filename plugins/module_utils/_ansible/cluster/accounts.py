# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules about clusters share: connections to the system account and other accounts, and their options."""

from __future__ import annotations

import contextlib
import dataclasses
import re
import typing as t

from ..._archive.states import Key
from ..._cluster.changes.refusals import connected_to
from ..._cluster.changes.wait import watch_until
from ..._cluster.errors import LastPictureError, NotClusteredError
from ..._cluster.picture.holdings import AccountNames, LastPicture
from ..._cluster.picture.inventory import Inventory, list_names, list_streams, lists_its_streams, take_inventory
from ..._cluster.picture.model import Picture
from ..._cluster.watch import Watch
from ..._files.errors import why
from ..._files.reading import PICTURE, read_text
from ..._nats.api import JetStream
from ..._nats.connecting import connect as nats_connect
from ..._nats.connecting.options import Options, make_options
from ..._nats.connection import Connection
from ..._nats.errors import NatsError, OptionsError
from ..._nats.system import System
from ..._shape.connection_options import INHERITED
from ..argspec import OTHER_CONNECTION, PROGRESS, ArgumentSpec
from ..module import Context
from .backups import BACKUPS, Known, read_backups

# The environment is for the system account, so it does not count here.
_ACCOUNT = {"name": {"type": "str", "required": True}, **OTHER_CONNECTION}
ACCOUNTS = ArgumentSpec({"accounts": {"type": "list", "elements": "dict", "options": _ACCOUNT}})
LAST_PICTURE = ArgumentSpec({"last_picture": {"type": "path"}})
#: After these seconds, the servers list a new stream.
_PAUSE = 2.0
#: The id of an account in operator mode.
_ID = re.compile(r"A[A-Z2-7]{55}")
HOLDINGS = ACCOUNTS.merge(LAST_PICTURE).merge(BACKUPS)


# For a silent server with open connections: it is frozen, cut off, or lost its power a moment ago.
SILENT = ArgumentSpec(
    {"fenced": {"type": "bool", "default": False}, "frozen_timeout": {"type": "float", "default": 0.0}}
)


def wait_options(timeout: float) -> ArgumentSpec:
    """C(wait), C(wait_timeout), C(wait_interval), and the options of the progress display."""
    return ArgumentSpec(
        {
            "wait": {"type": "bool", "default": True},
            "wait_timeout": {"type": "float", "default": timeout},
            "wait_interval": {"type": "float", "default": 1.0},
            **PROGRESS,
        }
    )


@contextlib.asynccontextmanager
async def watching(context: Context) -> t.AsyncIterator[Watch]:
    """A watch over a connection of the system account. If its server dies, it connects to another one."""
    opened: list[Connection] = []

    async def open_one(address: str | None = None) -> System:
        options = dataclasses.replace(context.connection, servers=(address,)) if address else context.connection
        opened.append(await nats_connect.connect(options, waits=not address))
        return System(opened[-1])

    try:
        yield Watch(await open_one(), reopen=open_one)
    finally:
        for connection in opened:
            await connection.close()


@contextlib.asynccontextmanager
async def changing(context: Context) -> t.AsyncIterator[Watch]:
    """A watch for changes. Raises WrongDomainError if they would change another domain."""
    async with watching(context) as watch:
        watch.system.check_reach()
        yield watch


async def wait_until_disconnected(context: Context, watch: Watch, picture: Picture, silent: t.AbstractSet[str]) -> bool:
    """Wait until no live server has an open connection to C(silent), O(frozen_timeout) seconds at most.

    Returns whether it waited. Then the caller has to look at the cluster again.
    """
    timeout = 0.0 if context.params["fenced"] else context.params["frozen_timeout"]
    if timeout <= 0 or not connected_to(picture, silent):
        return False
    text = f"Waiting until no server has a connection to {picture.names(silent - picture.alive)}"
    await watch_until(
        watch, lambda now: not connected_to(now, silent), timeout=timeout, interval=5, light=True, waiting=text
    )
    return True


def account_options(context: Context) -> dict[str, Options]:
    """Connection options by account name. An entry without addresses or TLS options gets those of the module."""
    found: dict[str, Options] = {}
    for entry in context.params.get("accounts") or ():
        given = {key: value for key, value in entry.items() if value is not None}
        name = str(given.pop("name"))
        if name in found:
            raise OptionsError(f"accounts: {name!r} is listed twice.")
        if "context" not in given:
            for key in INHERITED:
                # This includes options from the CLI context of the module.
                given.setdefault(key, getattr(context.connection, key))
        found[name] = make_options(given)
    return found


@contextlib.asynccontextmanager
async def account_api(name: str, options: Options, accounts: t.Mapping[str, str]) -> t.AsyncIterator[JetStream]:
    """The JetStream API of one account. Raises OptionsError if the credentials belong to another account.

    C(accounts) maps the ids of the accounts in the cluster to their names.
    """
    try:
        connection = await nats_connect.connect(options)
    except NatsError as exc:
        exc.args = (exc.message,) = (f"accounts, {name}: {exc.message}",)
        raise
    try:
        api = JetStream(connection)
        user = await api.user_info()
        actual = str(user.get("account") or "")
        # Servers load an account of the operator mode when its first user connects. Until then, only the answer to that
        # user has its name, and before 2.12 not even that.
        own = str(user.get("account_name") or accounts.get(actual) or "")
        if actual and name not in (actual, own) and (own or not _ID.fullmatch(actual)):
            raise OptionsError(
                f"accounts: the credentials given for {name!r} belong to the account {_both(actual, own)}. Correct the"
                " name or the credentials."
            )
        yield api
    finally:
        await connection.close()


def _both(account: str, name: str) -> str:
    """An account for a sentence: its name, and its id if that is different."""
    return repr(account) if name in ("", account) else f"{name!r} (id {account})"


def read_last_picture(context: Context) -> LastPicture | None:
    """The file given by C(last_picture), if any."""
    path = context.params.get("last_picture")
    if not path:
        return None
    try:
        text = read_text(path, PICTURE)
    except (OSError, UnicodeDecodeError) as exc:
        raise LastPictureError(f"last_picture {path} cannot be read: {why(exc)}.") from None
    return LastPicture.parse(text, path)


#: Asks one account: its API, and its name.
_Ask = t.Callable[[JetStream, str], t.Awaitable[AccountNames]]


async def _names_of_accounts(
    context: Context, picture: Picture, ask: _Ask
) -> tuple[list[AccountNames], dict[str, str]]:
    """The names that the accounts list, and the reasons why some accounts could not. This raises no error for them."""
    names: list[AccountNames] = []
    silent: dict[str, str] = {}
    meta = picture.meta
    lost = meta is not None and not (meta.has_quorum and meta.leader)
    for given, options in account_options(context).items():
        name = picture.accounts.get(given, given)
        if lost:
            # Only the meta leader answers such a request. Without one, it fails after 10 s.
            silent[name] = "The meta group has no leader, so nobody can answer."
            continue
        try:
            async with account_api(given, options, picture.accounts) as api:
                names.append(await ask(api, name))
        except OptionsError:
            raise
        except NatsError as exc:
            silent[name] = exc.message
    return names, silent


async def streams_without_copy(context: Context, watch: Watch, picture: Picture) -> tuple[list[Key], list[str]]:
    """Streams that accounts list but no server has, although all members answer; and notes about accounts not asked.

    Somebody may create or delete a stream between the two questions. So it counts only if a second look shows the same.
    """

    async def ask(api: JetStream, name: str) -> AccountNames:
        return AccountNames(name, await list_streams(api, name))

    meta = picture.meta
    if meta is None or not (meta.has_quorum and meta.leader) or meta.members - picture.usable:
        # The missing streams may be on the servers that do not answer.
        return [], []
    found: set[Key] | None = None
    while True:
        names, silent = await _names_of_accounts(context, picture, ask)
        live = {(stream.account, stream.name) for stream in picture.streams}
        bare = {(one.account, stream) for one in names for stream in one.streams} - live
        if found is not None or not bare:
            unasked = sorted({*picture.accounts.values()} - {one.account for one in names} - silent.keys())
            blind = (
                [f"Streams of {', '.join(unasked)} that no server has. To find them, give the credentials in accounts."]
                if unasked
                else []
            )
            return sorted(bare & (found or set())), [*_unlisted(silent), *blind]
        found = bare
        await watch.sleep(_PAUSE)
        picture = await watch.look()


def _unlisted(silent: t.Mapping[str, str]) -> list[str]:
    return [f"accounts, {name}: its streams could not be listed. {why}" for name, why in silent.items()]


async def inventory_of(context: Context, picture: Picture, peer: str, known: Known | None = None) -> Inventory:
    """What would be lost with the server C(peer), from all sources in the options.

    C(known): the result of L(read_backups), if there is one already.
    """
    last = read_last_picture(context)
    backups, warnings = known or read_backups(context)
    names: list[AccountNames] = []
    silent: dict[str, str] = {}
    if not lists_its_streams(picture, peer):
        names, silent = await _names_of_accounts(
            context, picture, lambda api, name: list_names(api, picture, name, peer)
        )
    inventory = take_inventory(picture, peer, names, last, backups, unlisted=silent)
    return dataclasses.replace(inventory, notes=(*inventory.notes, *_unlisted(silent), *warnings))


def need_cluster(picture: Picture) -> None:
    """Raise NotClusteredError for a standalone server."""
    if picture.meta is None:
        names = picture.names(server.peer for server in picture.servers if server.alive)
        raise NotClusteredError(
            f"{names} is a standalone server, or a cluster without JetStream, so it has no members to change. To move"
            " its streams, use jetstream_stream_backup and jetstream_stream_restore."
        )
