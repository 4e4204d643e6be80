# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collect the answers of all servers to one request, and read the fields that need care."""

from __future__ import annotations

import asyncio
import dataclasses
import time
import typing as t

from .._base import shapes as s
from .._base.shapes import check, mapping, parse_json
from .connection import Connection
from .errors import ProtocolError
from .model import Json
from .release_lines import ServerText
from .replicas import peer_id
from .shapes import CLUSTER, MOST_ANSWER

# Seconds after the last answer. Servers that have not answered by then count as silent.
QUIET = 1.0
# An answer that takes more seconds says nothing about the link: the server was frozen.
SLOWEST = 5.0
Reduce = t.Callable[[Json], t.Any]
Answers = dict[str, t.Any]
Enough = t.Callable[["Collector"], bool]
_URLS = {"urls": s.listed(s.text)}
_LEVEL = s.record({}, {"level": s.count})
_LIMITS = s.record({}, {"max_ha_assets": s.whole})
_PAIR = s.record({}, {"stream_seq": s.count})
_CONSUMER = s.record(
    {"name": s.name},
    {
        "config": s.record({}, {"durable_name": s.text, "num_replicas": s.whole}),
        "cluster": CLUSTER,
        "delivered": _PAIR,
        "ack_floor": _PAIR,
    },
)
#: A server with this tag is never chosen.
EXCLUDE = "!jetstream"


def meta_group(raftz: Json) -> Json:
    """Return a server's RAFTZ about the meta group: `id`, `size`, `leader`, `peers` and others.

    Empty if there is none.
    """
    for groups in raftz.values():
        if isinstance(groups, dict) and isinstance(groups.get("_meta_"), dict):
            return t.cast("Json", groups["_meta_"])
    return {}


def checked_health(healthz: Answers) -> Answers:
    """Return the HEALTHZ answers of the servers that ran the check.

    A server allows 1 ms for the check of its listeners. If it is not scheduled in that time, as on a busy host or
    under a CPU limit, it reports an error without having checked anything.
    """
    return {server: data for server, data in healthz.items() if data.get("error") != ServerText.HEALTH_CHECK_SKIPPED}


@dataclasses.dataclass(frozen=True)
class Sample:
    """The answers of all servers at one moment. Each field maps a server's id to its answer.

    `heads` has the name, cluster, domain, tags and version. `at` is the middle of the sample in seconds since 1970.
    """

    at: float
    heads: dict[str, Json]
    varz: Answers
    healthz: Answers
    raftz: Answers
    routez: Answers
    # JSZ pages, each reduced, in order of their offset; empty for a light look, and a server may be absent.
    pages: dict[str, list[t.Any]]
    # Empty where no server has gateways.
    gatewayz: Answers = dataclasses.field(default_factory=dict)
    # Servers that promised further pages and sent none.
    partial: frozenset[str] = frozenset()


def unheard_clusters(sample: Sample, cluster: str) -> set[str]:
    """Return clusters that `cluster` has gateways to, but that did not answer.

    Cause: two servers in different clusters have the same name. A cluster refuses such a server, so requests do not
    reach it.
    """
    linked: set[str] = set()
    for server, gatewayz in sample.gatewayz.items():
        if sample.heads[server].get("cluster") == cluster:
            linked.update(gatewayz.get("outbound_gateways") or ())
    return linked - {str(head.get("cluster")) for head in sample.heads.values()}


class Collector:
    """Answers of servers to one request, by server id."""

    def __init__(self, reduce: Reduce, endpoint: str = "") -> None:
        self.wrong: ProtocolError | None = None
        self._endpoint = endpoint
        self.heads: dict[str, Json] = {}
        self.data: Answers = {}
        self.arrived = asyncio.Event()
        self.refused = False
        self.asked = time.monotonic()
        #: Set when nobody waits any more. It gets the seconds that each further answer took.
        self.late: t.Callable[[float], None] | None = None
        self._reduce = reduce

    async def take(self, message: t.Any) -> None:
        if self.late is not None:
            self.late(time.monotonic() - self.asked)
            return
        if not message.data:
            self.refused = bool(message.headers and message.headers.get("Status") == "503")
            self.arrived.set()
            return
        try:
            answer = parse_json(message.data, MOST_ANSWER)
            check(answer, ANSWER)
            head, data = answer["server"], answer.get("data")
            if data is not None:
                check(data, SHAPES.get(self._endpoint, mapping), f"data of {head['name']}"[:80])
                reduced = self._reduce(data)
                self.heads[head["id"]], self.data[head["id"]] = head, reduced
        except ValueError as exc:
            self.wrong = ProtocolError("", f"$SYS.REQ.SERVER.PING.{self._endpoint}", str(exc))
        self.arrived.set()


class Patience:
    """How long to wait for the next answer. It learns from answers that came too late: a slow server is not dead."""

    def __init__(self, connection: Connection) -> None:
        self.seconds = QUIET
        self._connection = connection
        self._listening: list[tuple[Collector, t.Any]] = []

    async def listen_on(self, collector: Collector, subscription: t.Any) -> None:
        """Keep the subscription of a request that not all servers have answered, and end those that are too old."""
        collector.late = self._learn
        self._listening.append((collector, subscription))
        while self._listening and time.monotonic() - self._listening[0][0].asked > SLOWEST:
            await self._connection.unsubscribe(self._listening.pop(0)[1])

    def _learn(self, took: float) -> None:
        if self.seconds < took <= SLOWEST:
            self.seconds = took + QUIET


def all_members(collector: Collector) -> bool:
    """Return whether every member of the meta group has answered RAFTZ.

    Two domains can have servers with the same name, and so with the same peer id. A server that has just started with
    an empty disk knows no member but itself, so its answer is never enough.
    """
    members: set[tuple[str, str]] = set()
    here: set[tuple[str, str]] = set()
    for server, head in collector.heads.items():
        domain = str(head.get("domain") or "")
        meta = meta_group(collector.data[server])
        here.add((domain, peer_id(head["name"])))
        if meta.get("peers") or meta.get("pindex"):
            members.update((domain, peer) for peer in (meta["id"], *(meta.get("peers") or {})))
    return bool(members) and members <= here


# ------------------------------------------------------------
# The expected types of the fields that are read from monitoring answers.


def _opt(shape: s.Shape, names: str) -> dict[str, s.Shape]:
    return dict.fromkeys(names.split(), shape)


_HEAD = s.record(
    {"name": s.name, "id": s.name},
    {**_opt(s.text, "cluster domain ver"), "tags": s.listed(s.text), "jetstream": s.flag},
)
ANSWER = s.record({"server": _HEAD}, {"data": s.mapping})
_STORE = s.record(
    {}, {**_opt(s.whole, "max_memory max_storage sync_interval"), "unique_tag": s.text, "sync_always": s.flag}
)
_META = s.record(
    {},
    {
        **_opt(s.text, "name leader peer"),
        **_opt(s.whole, "cluster_size quorum_needed pending"),
        "replicas": s.listed(s.record({"peer": s.text}, {"name": s.text})),
    },
)
_GROUP = s.record(
    {"id": s.text},
    {
        **_opt(s.whole, "size quorum_needed"),
        **_opt(s.count, "pindex term applied"),
        "leader": s.text,
        "observer": s.flag,
        "wal": s.record({}, _opt(s.count, "messages first_seq last_seq")),
        "peers": s.mapped(s.record({}, {"known": s.flag, "name": s.text})),
    },
)


def _raftz(value: t.Any, at: str) -> None:
    """Groups by account. Only the meta group is checked."""
    s.mapping(value, at)
    for account, groups in value.items():
        if isinstance(groups, dict) and "_meta_" in groups:
            _GROUP(groups["_meta_"], f"{at}.{account}._meta_")


_CONFIG = s.record(
    {},
    {
        **_opt(s.text, "name storage retention"),
        **_opt(s.whole, "num_replicas max_bytes max_msgs max_consumers"),
        "placement": s.mapping,
    },
)
_ORIGIN = s.record(
    {"name": s.text},
    {"active": s.whole, "external": s.record({}, {"api": s.text}), "error": s.record({}, {"description": s.text})},
)
_STREAM = s.record(
    {"name": s.name},
    {
        "config": _CONFIG,
        "state": s.record({}, _opt(s.count, "messages bytes first_seq last_seq")),
        "created": s.text,
        "cluster": CLUSTER,
        "consumer_detail": s.listed(_CONSUMER),
        "mirror": _ORIGIN,
        "sources": s.listed(_ORIGIN),
    },
)
_ACCOUNT = s.record({"name": s.text}, {"id": s.text, "stream_detail": s.listed(_STREAM)})
#: The key is the last word of the subject.
SHAPES: dict[str, s.Shape] = {
    "VARZ": s.record(
        {},
        {
            **_opt(s.text, "now uptime host"),
            "tags": s.listed(s.text),
            "leaf": s.record({}, {"remotes": s.listed(s.mapping)}),
            "gateway": s.record({}, {"name": s.text, "gateways": s.listed(s.record({"name": s.text}, _URLS))}),
            "cluster": s.record({}, _URLS),
            "jetstream": s.record(
                {}, {"config": _STORE, "limits": _LIMITS, "meta": _META, "stats": s.record({}, {"api": _LEVEL})}
            ),
        },
    ),
    "HEALTHZ": s.record(
        {}, {**_opt(s.text, "status error"), "errors": s.listed(s.record({}, _opt(s.text, "account stream error")))}
    ),
    "RAFTZ": _raftz,
    "ROUTEZ": s.record({}, {"routes": s.listed(s.record({}, _opt(s.text, "remote_id remote_name idle ip")))}),
    "GATEWAYZ": s.record({}, {"outbound_gateways": s.mapping}),
    "JSZ": s.record(
        {},
        {
            **_opt(s.count, "memory storage streams consumers total"),
            **_opt(s.whole, "reserved_memory reserved_storage ha_assets"),
            "disabled": s.flag,
            "api": _LEVEL,
            "config": _STORE,
            "limits": _LIMITS,
            "meta_cluster": _META,
            "account_details": s.listed(_ACCOUNT),
        },
    ),
}


def placement_obstacle(placement: t.Mapping[str, t.Any], cluster: str, tags: t.Iterable[str]) -> str:
    """Why a placement rules out a server of this cluster with these tags; empty if it does not."""
    own = {tag.lower() for tag in tags}
    if placement.get("cluster") and placement["cluster"] != cluster:
        return f"not in cluster {placement['cluster']}"
    if EXCLUDE in own:
        return f"tag {EXCLUDE}"
    for tag in map(str, placement.get("tags") or ()):
        if tag.startswith("!") and tag[1:].lower() in own:
            return f"tag {tag[1:]}"
        if not tag.startswith("!") and tag.lower() not in own:
            return f"no tag {tag}"
    return ""
