# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Requests of the system account that all servers answer."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import json
import time
import typing as t

from .._base.changes import tracker
from .._base.shapes import parse_json
from .._base.text import count
from .._base.waiting import Deadline, within
from .answers import Answers, Collector, Enough, Patience, Reduce, Sample, all_members, checked_health, unheard_clusters
from .api import JetStream
from .connection import Connection
from .errors import AnswerLostError, ApiError, ConnectionLostError, NatsError, PermissionDeniedError, ProtocolError
from .model import Json
from .pages import MOST_PAGES
from .shapes import read_answer

# Seconds to wait for servers outside the meta group, after all known servers have answered.
GRACE = 0.15
# Accounts in one JSZ answer: servers page by account.
ACCOUNTS_PER_PAGE = 256
# Requests that may be sent again if their answer is lost with the connection.
_HARMLESS = ("SERVER.EVACUATE",)


class NotSystemAccountError(NatsError):
    """No server answers the requests of the system account, so the user does not belong to it."""

    error = "not_system_account"


class WrongDomainError(NatsError):
    """The connected server belongs to another domain than requested. Changes would affect that domain."""

    error = "wrong_domain"


class System:
    """The system account's requests over a connection. Every method raises the errors of `errors.py`."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._patience = Patience(connection)

    @property
    def asked_domain(self) -> str:
        """The JetStream domain in the options, or an empty text."""
        return self.connection.options.domain or ""

    def hears_all(self, sample: Sample) -> bool:
        """Return whether every cluster that this one has gateways to has answered."""
        return not unheard_clusters(sample, str(self.connection.info.get("cluster") or ""))

    def neighbours(self) -> tuple[str, ...]:
        """Return addresses of the other servers of this cluster, as the connected server reports them."""
        scheme = self.connection.options.servers[0].partition("://")[0]
        return tuple(f"{scheme}://{address}" for address in self.connection.info.get("connect_urls") or ())

    def domain_of(self, sample: Sample) -> str:
        """Return the JetStream domain to work on: the requested one, else that of the connected server.

        If that server has no JetStream, use the only domain there is. Empty if there are no domains.
        """
        info = self.connection.info
        home = str(info.get("domain") or "")
        if self.asked_domain or home or info.get("jetstream"):
            return self.asked_domain or home
        there = {str(head.get("domain") or "") for head in sample.heads.values() if head.get("jetstream")}
        return there.pop() if len(there) == 1 else ""

    def check_reach(self) -> None:
        """Raise WrongDomainError if changes would affect another domain than the requested one.

        A change always goes to the meta group of the connected server.
        """
        home = str(self.connection.info.get("domain") or "")
        if self.asked_domain and home != self.asked_domain:
            whose = f"is in JetStream domain {home!r}" if home else "has no JetStream domain"
            raise WrongDomainError(
                f"The connected server {whose}, so a request for domain {self.asked_domain!r} would reach the wrong "
                "meta group. Connect to servers in the requested domain. Nothing was changed."
            )

    async def gather(
        self,
        endpoint: str,
        request: Json | None = None,
        *,
        enough: Enough,
        quiet: float,
        limit: float,
        grace: float = 0.0,
        reduce: Reduce = dict,
    ) -> Collector:
        """Ask all servers.

        Stop `grace` s after `enough` answers, after `quiet` s of silence, or after `limit` s.
        """
        collector = Collector(reduce, endpoint)
        lost: list[NatsError] = []

        def watch(error: NatsError) -> None:
            if isinstance(error, (ConnectionLostError, PermissionDeniedError)):
                lost.append(error)
                collector.arrived.set()

        inbox = self.connection.new_inbox()
        subscription = await self.connection.subscribe(inbox, collector.take)
        undo = self.connection.watch(watch)
        deadline = Deadline(limit)
        try:
            payload = json.dumps(request).encode() if request else b""
            await self.connection.publish(f"$SYS.REQ.SERVER.PING.{endpoint}", payload, reply=inbox)
            while not collector.refused and not enough(collector) and not lost:
                collector.arrived.clear()
                try:
                    await within(collector.arrived.wait(), min(quiet, deadline.left))
                except asyncio.TimeoutError:
                    break
                if collector.wrong is not None:
                    raise collector.wrong
            if lost:
                raise lost[0]
            if grace and enough(collector):
                await asyncio.sleep(grace)
        finally:
            undo()
            if endpoint == "RAFTZ" and not enough(collector):
                await self._patience.listen_on(collector, subscription)
            else:
                await self.connection.unsubscribe(subscription)
        return collector

    async def has_same_servers(self, known: t.AbstractSet[str], *, clustered: bool) -> bool:
        """Return whether the servers with these IDs respond, and no other member. A restart changes a server's ID."""

        def enough(got: Collector) -> bool:
            return known <= got.heads.keys() and (not clustered or all_members(got))

        quiet = self._patience.seconds
        heard = await self.connection.repeated(
            lambda: self.gather("RAFTZ", enough=enough, quiet=quiet, limit=4 * quiet), whole=True
        )
        return heard.heads.keys() == known

    async def probe(self) -> Sample:
        """Return a light sample: servers, meta group and routes. Raises NotSystemAccountError if nobody answers."""
        return await self.connection.repeated(self._probe, whole=True)

    async def _is_alone(self) -> bool:
        """Whether the connected server has no link to another one. Then no further response is worth waiting for."""
        info, quiet = self.connection.info, self._patience.seconds
        if info.get("cluster"):
            return False
        own = str(info.get("server_id"))
        varz = await self.gather("VARZ", enough=lambda got: own in got.heads, quiet=quiet, limit=quiet)
        return [varz.data.get(own, {}).get(links) for links in ("leafnodes", "routes")] == [0, 0]

    async def _probe(self, others: frozenset[str] = frozenset()) -> Sample:
        """`others`: ids of servers to wait for, although the meta group may not count them."""
        started, quiet = time.time(), self._patience.seconds
        alone = not others and await self._is_alone()

        def all_answered(collector: Collector) -> bool:
            return bool(collector.heads) if alone else all_members(collector) and others <= collector.heads.keys()

        raftz = await self.gather("RAFTZ", enough=all_answered, quiet=quiet, limit=4 * quiet)
        seen = frozenset(raftz.heads)

        def all_seen(collector: Collector) -> bool:
            return bool(seen) and seen <= collector.heads.keys()

        ask = functools.partial(self.gather, enough=all_seen, quiet=quiet, limit=4 * quiet, grace=0 if alone else GRACE)
        varz, healthz, routez = await asyncio.gather(ask("VARZ"), ask("HEALTHZ"), ask("ROUTEZ"))
        health = checked_health(healthz.data)
        if len(health) < len(healthz.data):
            health.update(checked_health((await ask("HEALTHZ")).data))
        heads = {**raftz.heads, **varz.heads, **healthz.heads, **routez.heads}
        if not heads:
            # The answer about the user takes as long as the others. So by then, late ones have come.
            account = (await JetStream(self.connection).user_info()).get("account")
            if self._patience.seconds > quiet:
                return await self._probe()
            raise NotSystemAccountError(
                "No server responds to system requests with these "
                f"credentials{f' (account {account})' if account else ''}. Use system account credentials to inspect "
                "or change the cluster."
            )
        late = {one for one, data in varz.data.items() if (data.get("jetstream") or {}).get("meta")} - seen
        if late and seen and not others:
            # Such as a survivor beside a smaller meta group. Only its own RAFTZ shows that it has the older log.
            return await self._probe(frozenset(late))
        at = (started + time.time()) / 2
        sample = Sample(at, heads, varz.data, health, raftz.data, routez.data, {})
        if not any((data.get("gateway") or {}).get("name") for data in varz.data.values()):
            return sample
        gatewayz = await self.gather("GATEWAYZ", enough=all_seen, quiet=quiet, limit=4 * quiet)
        return dataclasses.replace(sample, heads={**gatewayz.heads, **heads}, gatewayz=gatewayz.data)

    async def sample(self, reduce: Reduce) -> Sample:
        """Return a whole sample: `probe` and complete JSZ. `reduce` turns each page into the part to keep."""
        return await self.connection.repeated(lambda: self._sample(reduce), whole=True)

    async def _sample(self, reduce: Reduce) -> Sample:
        probed = await self._probe()
        request = {"accounts": True, "streams": True, "consumer": True, "config": True, "raft": True}
        limit = self.connection.options.request_timeout
        pages: dict[str, list[t.Any]] = {}
        wanted = frozenset(server for server, data in probed.varz.items() if data.get("jetstream"))
        partial: frozenset[str] = frozenset()
        offset = 0
        unsorted: set[str] = set()

        def keep(data: Json) -> tuple[int, t.Any, int]:
            return int(data.get("total") or 0), reduce(data), len(data.get("account_details") or ())

        while wanted:
            page = await self._page({**request, "limit": ACCOUNTS_PER_PAGE, "offset": offset}, wanted, limit, keep)
            for server in wanted & page.data.keys():
                total, reduced, accounts = page.data[server]
                pages.setdefault(server, []).append(reduced)
                if not total and accounts >= ACCOUNTS_PER_PAGE:
                    unsorted.add(server)
            partial |= (wanted - page.data.keys()) & pages.keys()
            offset += ACCOUNTS_PER_PAGE
            wanted = frozenset(server for server in wanted & page.data.keys() if page.data[server][0] > offset)
            if offset > MOST_PAGES * ACCOUNTS_PER_PAGE:
                raise ProtocolError(
                    "",
                    "$SYS.REQ.SERVER.PING.JSZ",
                    f"the account list of {count(len(wanted), 'server')} has more than {MOST_PAGES} pages",
                )
        if unsorted:
            # Before 2.10.28 and 2.11.2 there is no total, and the first page is a random sample. No offset returns
            # the first account in sort order, so one response must have them all.
            everything = {**request, "limit": MOST_PAGES * ACCOUNTS_PER_PAGE, "offset": 0}
            page = await self._page(everything, frozenset(unsorted), limit, keep)
            pages.update({server: [page.data[server][1]] for server in unsorted & page.data.keys()})
            partial |= unsorted - page.data.keys()
        return dataclasses.replace(
            probed, pages=pages, partial=partial, healthz=await self._with_errors(probed.healthz)
        )

    async def _with_errors(self, healthz: Answers) -> Answers:
        """Add the list `errors` to each failed health check. A plain check ends at the first error."""
        failed, quiet = {server for server, data in healthz.items() if data.get("error")}, self._patience.seconds
        if not failed:
            return healthz
        details = await self.gather(
            "HEALTHZ", {"details": True}, enough=lambda got: failed <= got.heads.keys(), quiet=quiet, limit=4 * quiet
        )
        return {one: {**data, "errors": details.data.get(one, {}).get("errors")} for one, data in healthz.items()}

    async def _page(self, request: Json, wanted: frozenset[str], limit: float, keep: Reduce) -> Collector:
        def enough(collector: Collector) -> bool:
            return wanted <= collector.heads.keys()

        return await self.gather("JSZ", request, enough=enough, quiet=limit, limit=limit, reduce=keep)

    async def call(self, subject: str, request: Json | None = None, *, what: str, timeout: float | None = None) -> Json:
        """Send one change to the meta leader, such as `SERVER.REMOVE`, and return its answer.

        Raises ApiError, and RequestTimeoutError if there is no answer. Then the change may still happen, now or later.
        Do not send the request again. Check the result.
        """
        payload = b"" if request is None else json.dumps(request).encode()

        async def send() -> t.Any:
            self.check_reach()  # the new connection can be to another server
            return await self.connection.request(f"$JS.API.{subject}", payload, timeout=timeout)

        self.check_reach()
        await self.connection.reopen()
        try:
            message = await (self.connection.repeated(send) if subject in _HARMLESS else send())
        except ConnectionLostError as exc:
            await self.connection.reopen()
            raise AnswerLostError(what) from exc
        answer = read_answer(message.data, what, f"$JS.API.{subject}")
        tracker.record()
        return answer

    async def broadcast(self, subject: str, request: Json, *, expected: int) -> list[Json]:
        """Send a request that every server carries out. Return the answers until a second of silence.

        If the connection is lost meanwhile, the request is sent again.
        """
        self.check_reach()
        return await self.connection.repeated(lambda: self._broadcast(subject, request, expected), whole=True)

    async def _broadcast(self, subject: str, request: Json, expected: int) -> list[Json]:
        answers: list[Json] = []
        heard: set[str] = set()
        wrong: list[ProtocolError] = []
        arrived = asyncio.Event()

        async def take(message: t.Any) -> None:
            try:
                answer = read_answer(message.data, "", f"$JS.API.{subject}") if message.data else None
            except ApiError:
                answer = t.cast("Json", parse_json(message.data))
            except ProtocolError as exc:
                wrong.append(exc)
                answer = None
            server = str((answer or {}).get("server_id") or "")
            if answer is not None and (not server or server not in heard):
                heard.add(server)  # A server that answers twice counts once.
                answers.append(answer)
            arrived.set()

        self.check_reach()
        inbox = self.connection.new_inbox()
        subscription = await self.connection.subscribe(inbox, take)
        try:
            await self.connection.publish(f"$JS.API.{subject}", json.dumps(request).encode(), reply=inbox)
            while len(answers) < expected:
                if wrong:
                    raise wrong[0]
                arrived.clear()
                try:
                    await within(arrived.wait(), self._patience.seconds)
                except asyncio.TimeoutError:
                    break
        finally:
            await self.connection.unsubscribe(subscription)
        return answers
