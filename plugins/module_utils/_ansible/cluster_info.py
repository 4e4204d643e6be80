# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A look at a cluster. The system account sees all of it, any other account only its own streams."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t
from collections import Counter, defaultdict

from ansible.module_utils.parsing.convert_bool import boolean

from .._base.text import count, listing
from .._cluster.accounts import AccountIndex
from .._cluster.findings import consumers_ahead, copies, sourcing, strays, unloadable, usage
from .._cluster.findings.finding import CRITICAL, WARNING, Finding
from .._cluster.findings.health import Held, by_item, find, on_silent_servers, unasked_accounts, without_server
from .._cluster.findings.losses import Losses
from .._cluster.picture.inventory import without_jetstream
from .._cluster.picture.model import Picture, of_live
from .._cluster.picture.result import finding_values, picture_values, simulation_values
from .._cluster.picture.views import Json, stream_view
from .._cluster.simulation import select, simulate
from .._cluster.watch import Watch
from .._nats.api import JetStream
from .._nats.connection import Connection
from .._nats.errors import OptionsError
from .._nats.listing import with_consumers
from .._nats.offline import ephemeral_among
from .._nats.system import NotSystemAccountError
from .._snapshot.states import Key, State, time_ns
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import watching
from .shared.inventory import (
    HOLDINGS,
    Evidence,
    account_options,
    identify,
    inventory_of,
    match_accounts,
    read_backups,
    read_last_picture,
    started_api,
    streams_without_copy,
    unassigned_streams,
)
from .shared.losses import Comparison, given_up, parse_given_up
from .shared.unloadable import unloadable_streams

if t.TYPE_CHECKING:
    from .shared.place_streams import RemoteSets

#: The result is stored, as the last picture.
SCHEMA = "natsops.picture/1"
GIVEN_UP = ArgumentSpec({"given_up": {"type": "list", "elements": "str", "default": []}})
PLACE = ArgumentSpec({"place": {"type": "str"}, "as_of": {"type": "str"}, **OPENS})
INFO_SPEC = HOLDINGS.merge(GIVEN_UP.merge(PLACE)).merge(
    ArgumentSpec(
        {
            "simulate_loss": {"type": "list", "elements": "str", "default": []},
            "streams": {"type": "raw", "default": True},
            "sample_interval": {"type": "float", "default": 12.0},
            **PROGRESS,
        }
    )
)


async def info(context: Context) -> Outcome:
    """`jetstream_cluster_info`."""
    params = context.params
    if params["sample_interval"] < 0:
        raise OptionsError("sample_interval must be 0 (a single sample) or greater.")
    lists = _lists_streams(params["streams"])
    place = await open_place(context)
    async with watching(context) as watch:
        await identify(context, {})  # Servers list an empty account only after its first login.
        try:
            picture = await watch.settle(params["sample_interval"])
        except NotSystemAccountError as exc:
            if params["simulate_loss"]:
                raise
            return await _of_account(context, watch.system.connection, exc, place, lists=lists)
        of_consumers = await consumers_ahead.findings(watch, picture)
        differences = await copies.confirmed(watch, picture, params["sample_interval"])
        astray = await _strays(context, watch, picture, params["sample_interval"])
        of_origins = await sourcing.findings(watch, picture, params["sample_interval"])
        of_usage = await usage.findings(watch, picture, params["sample_interval"])
        known = await _evidence(context, picture.accounts, map(of_live, picture.streams), place)
        held = await _held_by(context, picture, known, without_jetstream(picture))
        nowhere, unlisted, silent = await streams_without_copy(context, watch, picture)
    comparison = await _compare(context, known, place)
    lost = await _lost(context, picture, held, known, comparison)
    gone = _gone(context, known.accounts)
    losses_found = [*without_server([key for key in nowhere if key not in gone], lost.findings)]
    # The remedy of a difference would replace a stray copy.
    differences = [one for one in differences if all(one.stream.label != other.stream.label for other in astray)]
    of_copies = (*strays.findings(picture, astray), *copies.findings(picture, differences))
    of_accounts = (
        *on_silent_servers(picture, held),
        *unasked_accounts(picture, held, silent, await _refused(context, picture)),
    )
    every = find(picture, (*of_copies, *of_consumers, *of_origins, *of_usage, *losses_found, *of_accounts))
    found, unloaded = unloadable.instead_of(every, await unloadable_streams(context, picture, known.accounts, every))
    values = {
        "schema": SCHEMA,
        "scope": "cluster",
        "missing": [*_missing(picture), *_notes(held), *unlisted],
        **picture_values(await asyncio.to_thread(_with_merge_times, picture, comparison), streams=lists),
        **_summary(context, picture.streams),
        **_identities(context, known.accounts),
        **finding_values(strays.held_back(found, astray)),
        **_beside_findings(lost),
        "backups_settled_until": comparison.settled_until(picture.server_time_ns),
        "stray_copies": [strays.values(picture, one) for one in astray],
        "unloadable_streams": unloaded,
        "differing_replicas": [copies.values(picture, one) for one in differences],
        "only_on_dead": [
            {**dataclasses.asdict(one), "name": one.label, "servers": servers} for one, servers in by_item(held)
        ],
    }
    if params["simulate_loss"]:
        dead = select(picture, params["simulate_loss"])
        # A live server that did not list its streams may still have them. This proves nothing, but is not a finding.
        partly = {one.peer for one in picture.servers if one.unlisted} & dead
        holdings = {**held, **await _held_by(context, picture, known, partly)}
        values["simulation"] = simulation_values(picture, simulate(picture, dead, holdings))
    return Outcome(False, values, warnings=tuple(comparison.warnings))


async def _refused(context: Context, picture: Picture) -> dict[str, str]:
    """The accounts whose logins failed, each with the error."""
    accounts = await identify(context, picture.accounts)
    return {accounts.of_login(name): error for name, (_account_id, error) in context.logins.items() if error}


def _identities(context: Context, accounts: AccountIndex) -> Json:
    """The results `logins` and `given_up_ids`."""
    tried = (name for name in accounts.logins if name in context.logins)
    accepted = zip(context.params["given_up"], given_up(context, accounts))
    return {
        "logins": [{"name": one, "account_id": accounts.logins[one], "error": context.logins[one][1]} for one in tried],
        "given_up_ids": {label: accounts.id_of(one.account) for label, one in accepted},
    }


def _with_merge_times(picture: Picture, comparison: Comparison) -> Picture:
    """For `merged_at`."""
    streams = (
        dataclasses.replace(one, traits=one.traits._replace(merged=comparison.last_merge(of_live(one))))
        for one in picture.streams
    )
    return dataclasses.replace(picture, streams=tuple(streams))


async def _strays(context: Context, watch: Watch, picture: Picture, interval: float) -> list[strays.Stray]:
    async def found_in(now: Picture) -> dict[Key, strays.Stray]:
        return strays.strays_in(now, await unassigned_streams(context, now))

    found, _last = await strays.lasting(watch, picture, found_in, interval)
    return list(found.values())


def _lists_streams(given: t.Any) -> bool:
    try:
        return given != "summary" and bool(boolean(given))
    except TypeError:
        raise OptionsError(f"streams must be true, false or summary, not {given!r}.") from None


def _summary(context: Context, streams: t.Iterable[t.Any]) -> Json:
    """The totals of each account, if they were asked for."""
    if context.params["streams"] != "summary":
        return {}
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for one in streams:
        totals[one.account].update(streams=1, consumers=len(one.consumers), messages=one.messages)
    return {"summary": [{"account": name, **totals[name]} for name in sorted(totals)]}


def _gone(context: Context, accounts: AccountIndex) -> set[Key]:
    """Streams that a person has given up completely."""
    return {(one.account, one.stream) for one in given_up(context, accounts) if one.last_seq is None and not one.purges}


async def _held_by(context: Context, picture: Picture, known: Evidence, peers: t.Iterable[str]) -> Held:
    """What only each of `peers` has, by the sources in the options. Streams that were given up are left out."""
    gone = _gone(context, known.accounts)
    return {
        picture.server(peer).label: (await inventory_of(context, picture, peer, known)).without(gone)
        for peer in sorted(peers)
    }


def _notes(held: Held) -> list[str]:
    """What is not known about the servers without JetStream, each reason once."""
    return list(dict.fromkeys(note for inventory in held.values() for note in inventory.notes))


async def _compare(context: Context, known: Evidence, place: RemoteSets | None, only: str = "") -> Comparison:
    return await asyncio.to_thread(Comparison, context, known, place.accounts.values() if place else (), only)


async def _lost(context: Context, picture: Picture, held: Held, known: Evidence, comparison: Comparison) -> Losses:
    """The streams that lost messages since the backups and the picture in the options."""
    elsewhere = {(one.account, one.stream) for one, _servers in by_item(held) if not one.consumer}
    silent = {one.peer for one in picture.servers if one.unlisted}
    # A message that has expired by now, on the fastest clock, proves no purge.
    read_ns = time.time_ns() + int(max((one.clock_skew for one in picture.servers if one.alive), default=0) * 1e9)
    live = {(one.account, one.name): dataclasses.replace(of_live(one), read_ns=read_ns) for one in picture.streams}
    # Without a leader, each request would wait for its timeout.
    has_api = picture.meta is None or bool(picture.meta.has_quorum and picture.meta.leader)
    reachable = {
        (one.account, one.name) for one in picture.streams if has_api and (one.group.leader or not one.cluster)
    }
    entries = account_options(context)

    def login(account: str) -> t.AsyncContextManager[tuple[JetStream, str]] | None:
        name = known.accounts.login_of(account)
        return started_api(name, entries[name]) if name in entries else None

    await comparison.ask(live, reachable, login, picture.server_time_ns)
    unlisted = picture.names(silent) if silent else ""
    return await asyncio.to_thread(comparison.losses, live, picture.server_time_ns, elsewhere, unlisted)


def _beside_findings(lost: Losses) -> Json:
    """The results `unproven` and `purges`."""
    return {
        "unproven": [{"account": key[0], "stream": key[1], "cause": cause} for key, cause in lost.unproven.items()],
        "purges": [{"account": key[0], "stream": key[1], "count": number} for key, number in lost.purged.items()],
    }


def _missing(picture: Picture) -> list[str]:
    """What this picture cannot show."""
    missing = ["Encryption at rest: servers do not report it."]
    silent = picture.absent - picture.alive
    if silent:
        names = picture.names(silent)
        missing.append(
            f"Count and state of streams stored only on {names}: live servers report only their own replicas."
        )
    unknown = [one.peer for one in picture.servers if one.alive and not one.health]
    if unknown:
        missing.append(f"Health of {picture.names(unknown)}: the health check timed out.")
    if picture.duplicates:
        missing.append(
            f"A reliable server count: servers that share a name ({', '.join(picture.duplicates)}) are counted as one."
        )
    elif not picture.trusted:
        missing.append("A confirmed cluster state: the sampling period was too short. Raise sample_interval.")
    return missing


async def _of_account(
    context: Context, connection: Connection, exc: NotSystemAccountError, place: RemoteSets | None, *, lists: bool
) -> Outcome:
    """The streams and consumers that one account sees, as their leaders report them."""
    api = JetStream(connection)
    await api.start()
    user = await api.user_info()
    ident = str(user.get("account") or "")
    account = str(user.get("account_name") or ident)
    listed = await api.streams()
    fields = ("name", "config", "cluster", "delivered", "ack_floor", "created", "num_pending", "num_ack_pending")
    streams: list[Json] = []
    findings: list[Finding] = []
    views = []
    for stream, consumers in await with_consumers(api, listed.items):
        raw = {name: getattr(stream, name) for name in ("config", "created", "state", "cluster")}
        raw["consumer_detail"] = [{name: getattr(one, name) for name in fields} for one in consumers.items]
        view = stream_view(account, raw)
        views.append(view)
        head = {"account": account, "stream": view.name, "messages": view.messages, "last_seq": view.last_seq}
        head.update({name: getattr(view, name) for name in ("first_seq", "first_ts", "last_ts", "created", "config")})
        if stream.config.get("storage") == "memory" or stream.config.get("mirror"):
            await api.ask_leaders([stream])
            head.update(storage=stream.config.get("storage"), version=str(api.line_of(stream)))
        streams.append(_shown(view, head))
        streams[-1]["consumers"] = [_shown(one, {"consumer": one.name}) for one in view.consumers]
        if stream.cluster:
            findings.extend(_signs("stream", f"{account} > {view.name}", view))
            for one in view.consumers:
                findings.extend(_signs("consumer", f"{account} > {view.name} > {one.name}", one))
        durable = sorted({*consumers.missing}.difference(*await ephemeral_among(api, view.name, consumers.missing)))
        findings.extend(_finding("consumer", f"{account} > {view.name} > {name}") for name in durable)
    findings.extend(_finding("stream", f"{account} > {name}") for name in listed.missing)
    elsewhere = {(account, name) for name in listed.silent}
    times = [time_ns(one.answered_at) for one in listed.items] or [0]
    live = {(account, one.name): dataclasses.replace(of_live(one), read_ns=max(times)) for one in views}
    known = await _evidence(context, {ident: account}, live.values(), place)
    comparison = await _compare(context, known, place, account)

    @contextlib.asynccontextmanager
    async def login(_account: str) -> t.AsyncIterator[tuple[JetStream, str]]:
        yield api, ident

    reachable = {(account, one.name) for one in views if one.group.leader or not one.group.cluster}
    await comparison.ask(live, reachable - elsewhere, login, min(times))
    lost = await asyncio.to_thread(comparison.losses, live, min(times), elsewhere)
    findings.append(_only_account(account))
    server = "" if api.clustered or api.linked else str(connection.info.get("server_name") or "")
    found, unloaded = unloadable.instead_of(
        (*lost.findings, *findings), unloadable.offline(account, ident, listed.offline, server)
    )
    missing = [
        f"Servers, the meta group, live replicas, other accounts and the impact of server failures. {exc.message}",
        "Failures in the last 25 seconds: leaders take that long to report them.",
    ]
    values = {
        "schema": SCHEMA,
        "scope": "account",
        "missing": missing,
        "taken": round(time.time(), 3),
        "domain": api.own_domain,
        "accounts": [account] if lists else [],
        "account_ids": {ident: account},
        "servers": [],
        "meta": None,
        "streams": streams if lists else [],
        **_summary(context, views),
        **_identities(context, known.accounts),
        **finding_values(found),
        "unloadable_streams": unloaded,
        **_beside_findings(lost),
    }
    return Outcome(False, values, warnings=tuple(comparison.warnings))


def _signs(kind: str, label: str, view: t.Any) -> t.Iterator[Finding]:
    """Findings about a stream or consumer, from the report of its leader alone."""
    copies = len(view.group.others) + bool(view.group.leader)
    if not view.group.leader:
        remedy = "Check again in 30 seconds. If there is still no leader, a majority of its servers is down."
        yield Finding(f"{kind}_no_leader", CRITICAL, (label,), f"The {kind} has no leader.", remedy)
    elif copies < view.replicas:
        detail = f"The {kind} has {copies} of {view.replicas} replicas."
        remedy = "Run again with system account credentials to get a specific remedy."
        yield Finding(f"{kind}_missing_replicas", WARNING, (label,), detail, remedy)
    late = sorted(one.name or one.peer for one in view.group.behind)
    if late and view.group.leader:
        detail = f"The {kind} leader reports that replication is behind on {', '.join(late)}."
        remedy = (
            "Check that each listed server is up, runs JetStream and has free disk space. If so, wait for it to "
            "catch up."
        )
        yield Finding(f"{kind}_replica_behind", WARNING, (label,), detail, remedy)


def _shown(view: t.Any, head: Json) -> Json:
    group = view.group
    replicas = [{"name": one.name, "peer": one.peer, "current": one.current, "lag": one.lag} for one in group.others]
    return {**head, "num_replicas": view.replicas, "leader": group.leader or None, "replicas": replicas}


def _finding(kind: str, label: str) -> Finding:
    detail = f"The {kind} exists, but no server that hosts it responds."
    remedy = "Run again with system account credentials to see which server is down."
    return Finding(f"{kind}_missing", CRITICAL, (label,), detail, remedy)


def _only_account(account: str) -> Finding:
    """A warning that the rest of the cluster was not checked."""
    detail = "These credentials cover only one account. Servers, quorum and other accounts were not checked."
    remedy = "Use system account credentials to check the entire cluster."
    return Finding("only_one_account_seen", WARNING, (account,), detail, remedy)


async def open_place(context: Context) -> RemoteSets | None:
    """The sets in `place`, if it is given. Raises StoreError or BackupError."""
    if not context.params["place"]:
        return None
    from .shared import place_streams  # noqa: PLC0415  only places need its libraries, which load slowly

    return await asyncio.to_thread(place_streams.RemoteSets, context.params)


async def _evidence(
    context: Context, names: t.Mapping[str, str], live: t.Iterable[State], place: RemoteSets | None
) -> Evidence:
    """The contents of `last_picture`, `backups` and `place`."""
    backups, warnings = read_backups(context)
    known = [*backups, *(place.newest if place else ())], warnings
    last = await asyncio.to_thread(read_last_picture, context)
    return match_accounts(
        await identify(context, names), live, last, known, map(parse_given_up, context.params["given_up"])
    )


def info_sentence(outcome: Outcome, _check: bool) -> str:
    """Of jetstream_cluster_info."""
    values = outcome.values
    meta = values["meta"] or {}
    parts = [count(len(values["servers"]), "server")] if values["scope"] == "cluster" else ["1 account"]
    streams = len(values["streams"]) or sum(one["streams"] for one in values.get("summary", ()))
    parts += [count(streams, "stream")] if streams else []
    parts += [f"meta leader {meta['leader']}"] if meta.get("leader") else []
    grave = [one for one in values["findings"] if one["severity"] in ("critical", "warning")]
    if not grave:
        return f"{', '.join(parts)}. No problems found."
    return (
        f"{', '.join(parts)}. Found {count(len(grave), 'problem')}: "
        f"{listing(dict.fromkeys(one['id'] for one in grave), 3)}."
    )
