# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a leader step down: of the meta group, a stream or a consumer."""

from __future__ import annotations

import typing as t

from .._base import waiting
from .._base.changes import tracker
from .._base.notes import Note
from .._base.progress import meter
from .._cluster import release_lines
from .._cluster.changes.plan import shared_name
from .._cluster.changes.wait import watch_until
from .._cluster.errors import ClusterError, RefusedError
from .._cluster.picture.model import Picture
from .._cluster.watch import Watch
from .._nats import connect as nats_connect
from .._nats.api import JetStream
from .._nats.errors import ApiError, RequestTimeoutError
from .._nats.release_lines import Line
from .._nats.subjects import check_stream_name
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import changing, need_cluster

STEPDOWN = ArgumentSpec(
    {
        "stream": {"type": "str"},
        "consumer": {"type": "str"},
        "preferred": {"type": "str"},
        "wait_timeout": {"type": "float", "default": 10.0},
        "wait_interval": {"type": "float", "default": 0.25},
        **PROGRESS,
    },
    required_by={"consumer": ("stream",)},
)
# Between two leaders nobody answers. So the module waits only a moment for each answer, and asks again.
_SHORT = 1.0


def _placement(preferred: str | None, line: Line) -> dict[str, t.Any] | None:
    if preferred and not release_lines.stepdown_takes_placement(line):
        raise ClusterError(
            f"preferred requires nats-server 2.11 or later, but the server runs {line}. Remove the preferred option.",
            error="unsupported_by_server",
        )
    return {"placement": {"preferred": preferred}} if preferred else None


def _outcome(context: Context, before: str, after: str, cause: str = "", warning: str = "") -> Outcome:
    stream, consumer = context.params["stream"] or "", context.params["consumer"] or ""
    values = {"previous_leader": before, "leader": after}
    diff = {"before": {"leader": before}, "after": {"leader": after}}
    note = Note("leader_differs", warning, cause=cause, stream=stream, consumer=consumer)
    return Outcome(before != after, values, diff, (note,) if warning else ())


async def stepdown(context: Context) -> Outcome:
    """`jetstream_leader_stepdown`."""
    return await (_of_stream(context) if context.params["stream"] else _of_meta(context))


def _meta_leader(picture: Picture) -> str:
    meta = picture.meta
    return picture.server(meta.leader).label if meta and meta.leader else ""


def _led_or_alone(picture: Picture) -> bool:
    return picture.meta is None or bool(_meta_leader(picture))


async def _of_meta(context: Context) -> Outcome:
    async with changing(context) as watch:
        text = "Waiting for a meta leader"
        picture, led = await watch_until(watch, _led_or_alone, timeout=10.0, interval=1.0, light=True, waiting=text)
        need_cluster(picture)
        if not led:
            text = "Cannot step down: the meta group has no leader. Run jetstream_cluster_info to find the cause."
            raise ClusterError(text, error="no_quorum")
        return await _meta_with_leader(context, watch, picture, _meta_leader(picture))


async def _meta_with_leader(context: Context, watch: Watch, picture: Picture, before: str) -> Outcome:
    preferred = context.params["preferred"]
    request = _placement(preferred, release_lines.oldest_line(picture))
    meta = picture.meta
    if picture.duplicates:
        refusal = shared_name(picture)
        raise RefusedError(f"Refused: {refusal.why} Nothing was changed.", error=refusal.word)
    if preferred:
        live = sorted(picture.server(peer).label for peer in (meta.voters if meta else ()))
        if preferred == before:
            return _outcome(context, before, before)
        if preferred not in live:
            text = f"preferred {preferred!r} is not a live member of the meta group. Live members: {', '.join(live)}."
            raise ClusterError(text, error="unknown_server")
    elif meta and len(meta.voters) < 2:
        text = f"{before} is the only live member, so no other server can become leader."
        return _outcome(context, before, before, "no_candidate", text)
    if context.check_mode:
        return _outcome(context, before, preferred or "another server")
    try:
        await watch.system.call("META.LEADER.STEPDOWN", request, what="meta leader step-down")
    except RequestTimeoutError:
        pass  # the new leader is read back below; the request is not sent twice
    params = context.params
    after, _moved = await watch_until(
        watch,
        lambda now: _meta_leader(now) not in ("", before),
        timeout=params["wait_timeout"],
        interval=params["wait_interval"],
        light=True,
        waiting="Waiting for a new meta leader",
    )
    return _finish(context, "the meta group", before, _meta_leader(after))


def _finish(context: Context, what: str, before: str, after: str) -> Outcome:
    preferred = context.params["preferred"]
    if preferred and after not in (preferred, ""):
        text = f"The leader of {what} is {after}, not the preferred server {preferred}. Run again to retry."
        return _outcome(context, before, after, "not_preferred", text)
    if after:
        return _outcome(context, before, after)
    seconds = context.params["wait_timeout"]
    text = (
        f"{before} stepped down, but {what} has no leader after {seconds:g} s. Run jetstream_cluster_info to find "
        "the cause."
    )
    raise ClusterError(text, error="no_leader", changed=True, values={"previous_leader": before, "leader": None})


async def _of_stream(context: Context) -> Outcome:
    connection = await nats_connect.connect(context.connection)
    try:
        api = JetStream(connection)
        await api.start()
        await api.survey()
        return await _with_api(context, api)
    finally:
        await connection.close()


async def _cluster(api: JetStream, subject: str, what: str, timeout: float | None = None) -> dict[str, t.Any]:
    """`cluster` of the stream or consumer. Raises an error if it does not exist, or on a standalone server."""
    found = (await api.call(subject, what=what, timeout=timeout)).get("cluster")
    if not found:
        raise ClusterError(
            f"Cannot step down: {what} is on a standalone server, which has no leader elections.", error="not_clustered"
        )
    return t.cast("dict[str, t.Any]", found)


async def _with_api(context: Context, api: JetStream) -> Outcome:
    params = context.params
    stream, consumer, preferred = params["stream"], params["consumer"], params["preferred"]
    kind = "CONSUMER" if consumer else "STREAM"
    what = f"consumer {stream} > {consumer}" if consumer else f"stream {stream}"
    target = f"{stream}.{consumer}" if consumer else stream
    check_stream_name(stream)
    cluster = await _cluster(api, f"{kind}.INFO.{target}", what)
    before = str(cluster.get("leader") or "")
    request = _placement(preferred, api.line)
    others = [peer["name"] for peer in cluster.get("replicas") or ()]
    if not others:
        text = f"{what} has only one replica, so no other server can become leader."
        return _outcome(context, before, before, "no_candidate", text)
    if preferred and preferred == before:
        return _outcome(context, before, before)
    if preferred and preferred not in others:
        text = (
            f"preferred {preferred!r} has no replica of {what}. Servers with a replica: "
            f"{', '.join(sorted([*others, before]))}."
        )
        raise ClusterError(text, error="unknown_server")
    if not before:
        raise ClusterError(
            f"Cannot step down: {what} has no leader. Run jetstream_cluster_info to find the cause.", error="no_leader"
        )
    if context.check_mode:
        return _outcome(context, before, preferred or "another server")
    try:
        await api.call(f"{kind}.LEADER.STEPDOWN.{target}", request, what=f"leader step-down for {what}")
        tracker.record()
    except RequestTimeoutError:
        pass  # the new leader is read back below; the request is not sent twice
    with meter.waiting(f"Waiting for a new leader of {what}"):
        after = await _read_leader(context, api, f"{kind}.INFO.{target}", what, before)
    return _finish(context, what, before, after)


async def _read_leader(context: Context, api: JetStream, subject: str, what: str, before: str) -> str:
    """The new leader; the old one or nobody if the time is over."""

    async def leader() -> str:
        try:
            return str((await _cluster(api, subject, what, _SHORT)).get("leader") or "")
        except (RequestTimeoutError, ApiError):
            return ""

    seconds, pause = context.params["wait_timeout"], context.params["wait_interval"]
    return await waiting.until(leader, lambda after: after not in ("", before), seconds, pause=pause)


def stepdown_sentence(outcome: Outcome, check: bool) -> str:
    """Of jetstream_leader_stepdown."""
    before, after = outcome.values["previous_leader"], outcome.values["leader"]
    if not outcome.changed:
        return f"{after} is still the leader."
    return (
        f"Would transfer leadership from {before} to {after}."
        if check
        else f"Transferred leadership from {before} to {after}."
    )
