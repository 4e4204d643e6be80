# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads account JWTs from the full resolvers of all servers, and pushes them there."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from .._base import shapes as s
from .._base.text import count, listing
from .._base.waiting import within
from .connection import Connection
from .errors import NatsError, PermissionDeniedError, ProtocolError, RequestTimeoutError
from .jwts import Claims, parse
from .model import Json
from .system import System

LIST, UPDATE = "$SYS.REQ.CLAIMS.LIST", "$SYS.REQ.CLAIMS.UPDATE"
_PARALLEL = 16
_SERVER = {"server": s.record({"id": s.text, "name": s.text})}
_SHAPES = {
    LIST: s.record(_SERVER, {"data": s.listed(s.text)}),
    UPDATE: s.record(_SERVER, {"error": s.mapping}),
}
T = t.TypeVar("T")


@dataclasses.dataclass(frozen=True)
class Resolver:
    """Every method raises NatsError."""

    connection: Connection
    system_account: str
    #: The keys that may sign an account.
    issuers: frozenset[str]
    #: The IDs that any server lists. Servers do not list expired accounts.
    accounts: frozenset[str]
    #: The names of the servers with a full or a cache resolver, by ID.
    servers: t.Mapping[str, str]
    #: How many of them have a full resolver. Only those respond to a lookup, and without their name.
    full: int

    async def lookup(self, accounts: t.Iterable[str]) -> dict[str, list[Claims | None]]:
        """For each account, the JWT of each server that responds; `None` where a server has none."""
        return await _for_each(accounts, lambda account: _lookup(self.connection, account, self.full))

    async def push(self, jwts: t.Sequence[Claims]) -> dict[str, str]:
        """Push JWTs in this order, and read them back. Returns why that failed, by account."""
        by_id = {one.subject: one for one in jwts}
        failures = await _for_each(by_id, lambda account: self._push(by_id[account]))
        return {account: why for account, why in failures.items() if why}

    async def _push(self, jwt: Claims) -> str:
        responses = await _gather_json(self.connection, UPDATE, len(self.servers), jwt.token.encode())
        for one in responses.values():
            if one.get("error"):
                # From 2.15.4 on, that includes a JWT that is older than the deletion of its account.
                return (
                    f"Server {one['server']['name']} rejected the account JWT: {one['error'].get('description')}. "
                    "Issue a new one with the operator's keys, and push it."
                )
        if silent := [name for server, name in self.servers.items() if server not in responses]:
            return f"{listing(silent)} did not acknowledge the account JWT."
        stored = await _lookup(self.connection, jwt.subject, self.full)
        lacking = self.full - sum(one is not None and one.revision >= jwt.revision for one in stored)
        return f"{count(lacking, 'server')} did not return the account JWT after the push." if lacking > 0 else ""


async def open_resolver(connection: Connection) -> Resolver | None:
    """`None` unless the servers are in operator mode and have a full resolver. Raises NatsError."""
    sample = await System(connection).probe()
    varz = sample.varz.get(str(connection.info.get("server_id")))
    if varz is None:
        raise RequestTimeoutError("The connected server did not report its settings. Run again.")
    operators = [one for one in map(parse, varz.get("trusted_operators_jwt") or ()) if one]
    if not operators:
        return None
    system = str(varz.get("system_account"))
    expected = sum(bool(one.get("trusted_operators_jwt")) for one in sample.varz.values())
    lists = await _gather_json(connection, LIST, expected)
    if not (lists and (full := len(await _lookup(connection, system, len(lists))))):
        return None
    return Resolver(
        connection,
        system,
        frozenset(key for one in operators for key in one.signers),
        frozenset(account for one in lists.values() for account in one.get("data") or ()),
        {server: one["server"]["name"] for server, one in lists.items()},
        full,
    )


async def _for_each(accounts: t.Iterable[str], work: t.Callable[[str], t.Awaitable[T]]) -> dict[str, T]:
    every, results = list(accounts), dict[str, T]()
    for start in range(0, len(every), _PARALLEL):
        batch = every[start : start + _PARALLEL]
        results.update(zip(batch, await asyncio.gather(*map(work, batch))))
    return results


async def _lookup(connection: Connection, account: str, expected: int) -> list[Claims | None]:
    responses = await _gather(connection, f"$SYS.REQ.ACCOUNT.{account}.CLAIMS.LOOKUP", expected)
    parsed = (parse(one.decode(errors="replace").strip()) for one in responses)
    return [one if one and one.subject == account else None for one in parsed]


async def _gather_json(connection: Connection, subject: str, expected: int, payload: bytes = b"") -> dict[str, Json]:
    responses = await _gather(connection, subject, expected, payload)
    try:
        parsed = [s.check(s.parse_json(one), _SHAPES[subject]) for one in responses]
    except ValueError as exc:
        raise ProtocolError("", subject, str(exc)) from None
    return {one["server"]["id"]: one for one in parsed}


async def _gather(connection: Connection, subject: str, expected: int, payload: bytes = b"") -> list[bytes]:
    """The responses to a request for all servers. After the request timeout, they can be fewer than `expected`."""

    async def attempt() -> list[bytes]:
        responses, errors, done = list[bytes](), list[NatsError](), asyncio.Event()

        async def take(message: t.Any) -> None:
            no_responders = (message.headers or {}).get("Status") == "503"
            responses.extend(() if no_responders else [message.data])
            if no_responders or len(responses) >= expected:
                done.set()

        def fail(error: NatsError) -> None:
            if isinstance(error, PermissionDeniedError):  # the client reports the subject in lower case
                error = PermissionDeniedError(error.message.replace(subject.lower(), subject))
            errors.append(error)
            done.set()

        with contextlib.ExitStack() as stack, contextlib.suppress(asyncio.TimeoutError):
            stack.callback(connection.watch(fail))
            await connection.publish(subject, payload, reply=f"{stack.enter_context(connection.replies(take))}all")
            await within(done.wait(), connection.options.request_timeout)
        if errors:
            raise errors[0]
        return responses

    return await connection.repeated(attempt, whole=True)
