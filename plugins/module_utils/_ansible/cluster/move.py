# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Empties live servers stream by stream: connections of the accounts, and a check of permissions before it begins."""

from __future__ import annotations

import contextlib
import typing as t

from ..._cluster.changes.evacuation import by_steps, to_move
from ..._cluster.changes.move import by_account, steered, with_updates
from ..._cluster.changes.mover import TRIAL, Mover
from ..._cluster.picture.groups import Stream
from ..._cluster.picture.model import Picture, Server
from ..._cluster.watch import Watch
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._restore.before.rights import may_publish
from ..module import Context
from .accounts import account_api, account_options


class Accounts:
    """The JetStream APIs of accounts by their names, each opened when it is first needed."""

    def __init__(self, context: Context, picture: Picture, stack: contextlib.AsyncExitStack) -> None:
        self._names = picture.accounts
        self._options = {self._names.get(name, name): (name, one) for name, one in account_options(context).items()}
        self._stack = stack
        self._opened: dict[str, JetStream] = {}

    async def api(self, account: str) -> JetStream:
        """The API of an account that has an entry in O(accounts)."""
        if account not in self._opened:
            name, given = self._options[account]
            self._opened[account] = await self._stack.enter_async_context(account_api(name, given, self._names))
        return self._opened[account]


def _require(api: JetStream, subjects: t.Iterable[str]) -> None:
    for subject in subjects:
        if not may_publish(api.permissions, subject):
            raise PermissionDeniedError(
                f"This user has no permission to publish to {subject}. Grant it (see docs/permissions.md), then run"
                " again. Nothing was touched."
            )


async def require_rights(
    context: Context, watch: Watch, picture: Picture, targets: t.Sequence[Server], *, everything: bool
) -> None:
    """Ask the servers for the permissions of the users, before anything is changed. Raises PermissionDeniedError.

    If a server does not report permissions, the run continues.
    """
    system = JetStream(watch.system.connection)
    await system.user_info()
    peers = {one.peer for one in targets}
    if not by_steps(picture, peers, everything=everything):
        _require(system, ["$JS.API.SERVER.EVACUATE"])
        return
    streams = to_move(picture, peers, everything=everything)
    if any(len(one.group.peers) > 1 for one in streams) and everything:
        _require(system, ["$JS.API.ACCOUNT.STREAM.MOVE.ACCOUNT.STREAM"])
    keys = with_updates(picture, peers, everything=everything)
    raised = {one.label for one in steered(picture, peers) if everything}
    raised |= {one.label for one in streams if one.declared or one.group.peers <= peers}
    streams = [one for one in streams if (one.account, one.name) in keys]
    async with contextlib.AsyncExitStack() as stack:
        accounts = Accounts(context, picture, stack)
        for account in sorted(by_account(picture, peers, everything=everything)):
            api = await accounts.api(account)
            for stream in streams:
                if stream.account == account:
                    _require(api, _subjects(api, stream, raised=stream.label in raised))


def _subjects(api: JetStream, stream: Stream, *, raised: bool) -> t.Iterator[str]:
    """The subjects that are needed to give the consumers of a stream more replicas, and the stream if C(raised)."""
    yield f"{api.prefix}.CONSUMER.CREATE.{stream.name}.{TRIAL}"
    if raised:
        for verb in ("INFO", "UPDATE", "LEADER.STEPDOWN"):
            yield f"{api.prefix}.STREAM.{verb}.{stream.name}"
    for consumer in stream.consumers:
        if consumer.durable:
            for verb in ("INFO", "CREATE", "LEADER.STEPDOWN"):
                yield f"{api.prefix}.CONSUMER.{verb}.{stream.name}.{consumer.name}"


@contextlib.asynccontextmanager
async def moving(
    context: Context, watch: Watch, picture: Picture, targets: t.Sequence[Server], *, everything: bool
) -> t.AsyncIterator[Mover]:
    """The mover of the streams, with connections to their accounts."""
    async with contextlib.AsyncExitStack() as stack:
        yield Mover(watch, targets, Accounts(context, picture, stack).api, everything=everything)
