# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The streams and consumers in the answer of one server, reduced to what decisions need; pure."""

from __future__ import annotations

import dataclasses
import re
import typing as t

from ..._base.times import SECOND
from ..._nats.model import SILENT_ORIGIN, StreamState
from ..._nats.replicas import GroupView, group_view
from ..._snapshot.states import Durable, Traits, traits_of

Json = dict[str, t.Any]
GroupT = t.TypeVar("GroupT")
ConsumerT = t.TypeVar("ConsumerT")


class ConsumerView(t.NamedTuple):
    """A consumer as one server has it; `replicas` is how many its configuration asks for."""

    name: str
    replicas: int
    durable: bool
    group: GroupView
    delivered: int
    ack_floor: int
    declared: int = 0
    #: Only of a durable consumer.
    config: Json | None = None
    created: str = ""
    progress: Durable | None = None
    deliveries: int = 0


class SilentOrigin(t.NamedTuple):
    """An origin that sends no heartbeats. `api`: its prefix in another account or domain. `error`: the server's."""

    name: str
    api: str = ""
    error: str = ""


@dataclasses.dataclass(frozen=True)
class BaseStream(t.Generic[GroupT, ConsumerT]):
    """The fields that a stream has both in one server's view and in the cluster state. Sizes in bytes.

    `ordered`: only limits take messages away, and from its front, so that copies that end alike hold the same.
    `declared`: the number of replicas that it gets back at the end of an evacuation; 0 if no evacuation gave it more.
    """

    account: str
    name: str
    group: GroupT
    storage: str = "file"
    placement: Json = dataclasses.field(default_factory=dict)
    max_bytes: int = 0
    limits: Json = dataclasses.field(default_factory=dict)
    messages: int = 0
    bytes: int = 0
    first_seq: int = 0
    last_seq: int = 0
    created: str = ""
    first_ts: str = ""
    last_ts: str = ""
    origin: str = ""
    consumers: tuple[ConsumerT, ...] = ()
    ordered: bool = False
    declared: int = 0
    traits: Traits = Traits()  # noqa: RUF009  it cannot change
    silent_origins: tuple[SilentOrigin, ...] = ()
    config: Json = dataclasses.field(default_factory=dict)
    subjects: int = 0


@dataclasses.dataclass(frozen=True)
class StreamView(BaseStream[GroupView, ConsumerView]):
    """A stream as one server has it: its own copy's sequences, not the leader's."""

    replicas: int = 1
    raft_group: str = ""


class Usage(t.NamedTuple):
    """The bytes of one storage type that a server counts for an account across the cluster.

    `limit` is 0 if the account has one for each tier.
    """

    account: str
    storage: str
    counted: int
    limit: int


class Page(t.NamedTuple):
    """One JSZ page of one server."""

    config: Json
    limits: Json
    usage: Json
    meta: Json
    disabled: bool
    streams: int
    consumers: int
    accounts: dict[str, str]
    stream_views: tuple[StreamView, ...]
    account_usage: tuple[Usage, ...] = ()


#: In the metadata of a stream or consumer: how many replicas it had before an evacuation gave it more for a while.
DECLARED = "natsops.replicas"


def _declared(config: Json) -> int:
    text = str((config.get("metadata") or {}).get(DECLARED) or "")
    return int(text) if re.fullmatch(r"[1-5]", text) else 0


def _consumer_view(raw: Json, stream: Json) -> ConsumerView:
    config = raw.get("config") or {}
    durable = bool(config.get("durable_name"))
    replicas, most = int(config.get("num_replicas") or 0), int(stream.get("num_replicas") or 1)
    if replicas == 0 or replicas > most:
        # As the server counts: an ephemeral of a limits stream that asks for nothing has one copy.
        alone = replicas == 0 and not durable and stream.get("retention", "limits") == "limits"
        replicas = 1 if alone else most
    return ConsumerView(
        raw["name"],
        replicas,
        durable,
        group_view(raw.get("cluster")),
        int((raw.get("delivered") or {}).get("stream_seq") or 0),
        int((raw.get("ack_floor") or {}).get("stream_seq") or 0),
        _declared(config),
        config if durable else None,
        raw.get("created") or "",
        Durable.of(raw) if durable else None,
        int((raw.get("delivered") or {}).get("consumer_seq") or 0),
    )


# A value of more than 0 takes messages away at each server's own time, or from the middle.
_THINNING = ("max_age", "max_msgs_per_subject", "allow_msg_ttl", "subject_delete_marker_ttl")


def stream_view(account: str, raw: Json) -> StreamView:
    """Parse one stream of JSZ, or of STREAM.LIST."""
    config, state = raw.get("config") or {}, StreamState(raw.get("state") or {})
    limits = {name: config[name] for name in ("max_msgs", "max_bytes", "max_consumers") if config.get(name, -1) > 0}
    origin = "mirror" if config.get("mirror") else "sources" if config.get("sources") else ""
    return StreamView(
        account=account,
        name=raw.get("name") or config["name"],
        replicas=int(config.get("num_replicas") or 1),
        storage=config.get("storage") or "file",
        placement=config.get("placement") or {},
        max_bytes=max(int(config.get("max_bytes") or 0), 0),
        limits=limits,
        created=raw.get("created") or "",
        messages=state.messages,
        bytes=state.bytes,
        first_seq=state.first_seq,
        last_seq=state.last_seq,
        first_ts=state.first_ts,
        last_ts=state.last_ts,
        origin=origin,
        group=group_view(raw.get("cluster")),
        consumers=tuple(_consumer_view(consumer, config) for consumer in raw.get("consumer_detail") or ()),
        ordered=config.get("retention", "limits") == "limits"
        and not any(config.get(name, 0) > 0 for name in _THINNING),
        declared=_declared(config),
        raft_group=str(raw.get("stream_raft_group") or ""),
        traits=traits_of(config),
        silent_origins=tuple(_silent_origins(raw)),
        config=config,
        subjects=state.num_subjects,
    )


def _silent_origins(raw: Json) -> t.Iterator[SilentOrigin]:
    for one in filter(None, (raw.get("mirror"), *(raw.get("sources") or ()))):
        # The time since the last contact is -1 before the first one.
        if not 0 <= (one.get("active") or 0) <= SILENT_ORIGIN * SECOND:
            external, error = one.get("external") or {}, one.get("error") or {}
            yield SilentOrigin(one["name"], external.get("api") or "", error.get("description") or "")


def _limited_usage(account: str, detail: Json) -> t.Iterator[Usage]:
    for storage, field in (("file", "storage"), ("memory", "memory")):
        # For an account, JSZ reports the limit as reserved, and -1 as an unsigned number.
        counted, limit = detail.get(field), detail.get(f"reserved_{field}")
        if isinstance(counted, int) and isinstance(limit, int) and 0 < counted < 2**63 and 0 <= limit < 2**63:
            yield Usage(account, storage, counted, limit)


def reduce_jsz(data: Json) -> Page:
    """One JSZ answer, reduced; what `System.sample` takes."""
    accounts: dict[str, str] = {}
    views: list[StreamView] = []
    account_usage: list[Usage] = []
    for detail in data.get("account_details") or ():
        account = detail.get("id") or detail["name"]
        accounts[account] = detail.get("name") or account
        views.extend(stream_view(account, raw) for raw in detail.get("stream_detail") or ())
        account_usage.extend(_limited_usage(account, detail))
    usage_fields = ("memory", "storage", "reserved_memory", "reserved_storage", "ha_assets")
    usage = {name: int(data.get(name) or 0) for name in usage_fields}
    usage["api_level"] = int((data.get("api") or {}).get("level") or 0)
    return Page(
        data.get("config") or {},
        data.get("limits") or {},
        usage,
        data.get("meta_cluster") or {},
        bool(data.get("disabled")),
        int(data.get("streams") or 0),
        int(data.get("consumers") or 0),
        accounts,
        tuple(views),
        tuple(account_usage),
    )
