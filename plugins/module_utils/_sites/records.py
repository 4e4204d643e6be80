# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a standby site remembers about its origin: entries of a key-value bucket, as frozen dataclasses.

Three kinds of entries exist. `stream.<mirror>` has the last look at the origin and its consumers' positions.
`promoted.<mirror>` says how far a promotion is. `setup.<API of the origin>` is a `choice.Choice`. The bucket is data
from elsewhere, so everything is checked.
"""

from __future__ import annotations

import base64
import binascii
import dataclasses
import json
import re
import typing as t

from .._base import shapes as s
from .._base.shapes import parse_json, stamped
from .._nats.model import ConsumerInfo, Json
from .._nats.stream_shapes import wrong_in_config, wrong_in_consumer
from .._repository.formats import require_known
from .._repository.manifest import ConsumerRecord
from .._snapshot.ranges import Ranges
from .errors import SiteRecordError

#: The usual name of the bucket.
BUCKET = "natsops-site"
#: The largest entry in bytes that is read. A server's max_payload allows less in most cases.
MOST_ENTRY = 64 * 1024 * 1024
#: So many ranges of deleted messages are kept in an entry.
MOST_DELETED = 10_000
Kind = t.Literal["stream", "promoted", "setup"]
State = t.Literal["fencing", "promoting", "promoted"]
Fence = t.Literal["", "subjects", "confirmed", "gone"]
_PLAIN = re.compile(r"[A-Za-z0-9_-]+")
# Names of streams have no dot. So an encoded name cannot equal another stream's plain one.
_ENCODED = "b32."
_CONSUMER = s.record(
    {"name": s.name, "config": s.mapping, "delivered": s.count, "ack_floor": s.count},
    {"pending": s.count, "created": s.moment_or_nothing, "waits": s.flag, "from_first": s.flag},
)
_ORIGIN = s.record(
    {
        "name": s.name,
        "domain": s.text,
        "created": s.moment,
        "config": s.mapping,
        "first_seq": s.count,
        "last_seq": s.count,
        "last_ts": s.moment_or_nothing,
    },
    {"site": s.text},
)
_SHAPES: dict[str, s.Shape] = {
    "stream": s.record(
        {"stream": s.name, "origin": _ORIGIN, "seen": s.moment, "consumers": s.listed(_CONSUMER)},
        {"sources": s.mapped(s.count), "declared": s.mapping, "successor": s.flag},
    ),
    "promoted": s.record(
        {
            "stream": s.name,
            "state": s.one_of(*t.get_args(State)),
            "at": s.moment,
            "last_seq": s.count,
            "bound": s.count,
            "fence": s.one_of(*t.get_args(Fence)),
            "origin": _ORIGIN,
        },
        {"sources": s.mapped(s.count)},
    ),
}
Pairs = tuple[tuple[int, int], ...]
# An entry of the bucket has to fit into one message.
_MOST_PAIRS = 2000
# The settings of a consumer that decide which jobs it takes and keeps.
_DECIDING = ("filter_subject", "filter_subjects", "deliver_policy", "ack_policy", "max_deliver", "sourcing")
_RANGES = ("open", "stranded", "purged")
_PAIRS = s.listed(s.listed(s.count))
_POSITION = s.record({"consumer_seq": s.count, "stream_seq": s.count})
_WORKER = {
    "name": s.name,
    "config": s.mapping,
    "delivered": _POSITION,
    "ack_floor": _POSITION,
    "num_ack_pending": s.count,
    "num_redelivered": s.count,
    "num_pending": s.count,
    "created": s.moment_or_nothing,
}
_NUMBERS = ("last", "lacking", "copied")
_SHAPE = s.record(
    {**dict.fromkeys(_NUMBERS, s.count), **dict.fromkeys(_RANGES, _PAIRS), "workers": s.listed(s.record(_WORKER))}
)


@dataclasses.dataclass(frozen=True)
class Origin:
    """A stream of the other site, as it was at the last look. Times are RFC 3339.

    `site` is the name that a person confirms before a promotion: the JetStream domain, else the cluster, else the
    server. `created` shows whether the stream was created again since.
    """

    name: str
    domain: str
    created: str
    config: Json
    first_seq: int
    last_seq: int
    last_ts: str
    site: str = ""


@dataclasses.dataclass(frozen=True)
class CarriedConsumer:
    """A consumer of the origin. `delivered` and `ack_floor` are sequences of the stream, not of the consumer.

    `pending` counts the messages that were delivered and not acknowledged. `created`: RFC 3339, empty if unknown.
    `waits`: its stream has not reached its `opt_start_seq` yet. `from_first`: its floor is 0 because it begins at the
    first message, and not because its server hides its start.
    """

    name: str
    config: Json
    delivered: int
    ack_floor: int
    pending: int = 0
    created: str = ""
    waits: bool = False
    from_first: bool = False


@dataclasses.dataclass(frozen=True)
class StreamRecord:
    """The last look at the origin of the mirror `stream`. `seen`: when the origin itself answered.

    `deleted`: messages that the mirror has and the origin has deleted, as first and last sequences. `sources`: how
    far the messages of the mirror reach into each source of the origin, by its key. `queue`: its jobs, if it has any.
    `behind`: the messages of the origin behind the end of the mirror; `None` if nobody has listed them.
    `declared`: the application's settings where an earlier move has given the origin others.
    `successor`: this life of the origin took over from the mirror, so it has had all messages of the mirror.
    """

    stream: str
    origin: Origin
    seen: str
    consumers: tuple[CarriedConsumer, ...] = ()
    deleted: tuple[tuple[int, int], ...] = ()
    sources: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    queue: QueueRecord | None = None
    behind: tuple[tuple[int, int], ...] | None = None
    declared: Json = dataclasses.field(default_factory=dict)
    successor: bool = False

    kind: t.ClassVar[Kind] = "stream"

    def messages_behind(self, last_seq: int) -> int:
        """How many messages the origin had behind this sequence. Those that it had deleted do not count."""
        listed = self.queue.open if self.queue else self.behind
        had = Ranges([(0, self.origin.last_seq)] if listed is None else listed)
        return had.between(max(last_seq + 1, self.origin.first_seq), self.origin.last_seq).count


@dataclasses.dataclass(frozen=True)
class Promotion:
    """How far the promotion of the mirror `stream` is. It is written before the first change.

    `last_seq`: the mirror's last sequence when it was promoted. `bound`: that, plus the messages that are known to be
    lost behind it. `fence`: how it was made sure that the origin takes no more publishes. `sources`: where each
    source of the promoted stream goes on, by its key.
    """

    stream: str
    state: State
    at: str
    last_seq: int
    bound: int
    fence: Fence
    origin: Origin
    sources: t.Mapping[str, int] = dataclasses.field(default_factory=dict)

    kind: t.ClassVar[Kind] = "promoted"


Record = t.Union[StreamRecord, Promotion]


def key_of(kind: Kind, stream: str) -> str:
    """Return the key of an entry. A name that cannot be a part of a key is written in base32."""
    if _PLAIN.fullmatch(stream):
        return f"{kind}.{stream}"
    return f"{kind}.{_ENCODED}{base64.b32encode(stream.encode()).decode().rstrip('=')}"


def stream_of(key: str) -> str:
    """Return the name of the stream that a key is about. Raises SiteRecordError."""
    _kind, _dot, name = key.partition(".")
    if not name.startswith(_ENCODED):
        return name
    text = name[len(_ENCODED) :]
    try:
        return base64.b32decode(text + "=" * (-len(text) % 8)).decode()
    except (binascii.Error, ValueError):
        raise _foreign(key, "its name is not base32") from None


def to_bytes(record: Record) -> bytes:
    """Return the value of an entry: JSON with sorted names."""
    return json.dumps(stamped(dataclasses.asdict(record)), sort_keys=True, separators=(",", ":")).encode()


def parse(key: str, value: bytes) -> Record:
    """Read an entry. Raises SiteRecordError if it is damaged, or belongs to another stream than its key says."""
    kind = key.partition(".")[0]
    try:
        body = parse_json(value, MOST_ENTRY)
        require_known(body, f"Entry {key!r:.200} in the site state bucket")
        s.check(body, _SHAPES[kind])
        _check_names(body)
        _check_configurations(body)
        body["deleted"] = read_ranges(body.get("deleted", []), "deleted")
        body["behind"] = None if body.get("behind") is None else read_ranges(body["behind"], "behind")
        body["declared"] = body.get("declared") or {}
        body["queue"] = read_queue(body.get("queue"))
    except KeyError:
        raise _foreign(key, "its record type is unknown") from None
    except ValueError as exc:
        raise _foreign(key, str(exc)) from None
    if body["stream"] != stream_of(key):
        raise _foreign(key, f"it belongs to stream {body['stream']!r:.80}")
    origin = _fields(Origin, body["origin"])
    if kind == "promoted":
        return t.cast("Promotion", _fields(Promotion, {**body, "origin": origin}))
    consumers = tuple(_fields(CarriedConsumer, one) for one in body["consumers"])
    return t.cast("StreamRecord", _fields(StreamRecord, {**body, "origin": origin, "consumers": consumers}))


def _fields(kind: t.Any, values: Json) -> t.Any:
    """Make a dataclass of the values that it knows. A newer version may have written more."""
    names = {field.name for field in dataclasses.fields(kind)}
    return kind(**{name: value for name, value in values.items() if name in names})


def _check_names(body: Json) -> None:
    """Raise ValueError if a name cannot be one. It would be a part of the subject of a request."""
    for one in (body["origin"], *body.get("consumers", ())):
        if re.search(r"[\s.*>]", one["name"]):
            raise ValueError(f"{one['name']!r:.80} is not a valid stream or consumer name")


def _check_configurations(body: Json) -> None:
    """Raise ValueError if a configuration has a wrong type. It would be sent to a server as it is."""
    config, declared = body["origin"]["config"], body.get("declared") or {}
    wrong = wrong_in_config(config, choices=False) or wrong_in_config({**config, **declared}, choices=False)
    for one in body.get("consumers", ()):
        wrong = wrong or wrong_in_consumer(one["config"])
    if wrong:
        raise ValueError(wrong)


def _foreign(key: str, why: str) -> SiteRecordError:
    return SiteRecordError(
        f"Entry {key!r:.200} in the site state bucket is invalid: {why}. Delete the entry, then run "
        "jetstream_site_sync. If another application uses the bucket, set bucket to a different name."
    )


# ------------------------------------------------------------
# What a standby site remembers about the jobs of a work queue or an interest stream.


@dataclasses.dataclass(frozen=True)
class QueueRecord:
    """The jobs of a mirror up to the sequence `last`. Those that are in none of the ranges are finished.

    `open`: the origin has them. `stranded`: they left the origin while no worker is known to have been there for
    them. `purged`: somebody deleted them at the origin before a worker got them. `lacking`: the number of open jobs
    that the mirror does not have. `workers`: the consumers that take jobs. `copied`: behind this sequence, the
    origin also keeps finished jobs, for a stream that copies them.
    """

    last: int = 0
    open: Pairs = ()
    stranded: Pairs = ()
    purged: Pairs = ()
    lacking: int = 0
    workers: tuple[ConsumerRecord, ...] = ()
    copied: int = dataclasses.field(default=0, compare=False)

    def finished(self, mirror: Ranges) -> Ranges:
        """Those of the mirror's messages that nobody needs any more."""
        found = mirror.between(1, self.last)
        for pairs in (self.open, self.stranded, self.purged):
            found = found.without(Ranges(pairs))
        return found

    def short(self) -> QueueRecord:
        """With few enough ranges for the bucket. The last one then also has finished jobs, so no job is lost by it."""
        changes: Json = {}
        for name in _RANGES:
            pairs = getattr(self, name)
            if len(pairs) > _MOST_PAIRS:
                changes[name] = (*pairs[: _MOST_PAIRS - 1], (pairs[_MOST_PAIRS - 1][0], pairs[-1][1]))
        return dataclasses.replace(self, **changes)


def worker_of(consumer: ConsumerInfo) -> ConsumerRecord:
    """What is remembered about a consumer that takes jobs."""
    config = {name: consumer.config[name] for name in _DECIDING if name in consumer.config}
    return dataclasses.replace(ConsumerRecord.of(consumer, in_archive=False), config=config)


def read_ranges(pairs: t.Any, name: str) -> Pairs:
    """Raise ValueError unless the field `name` has rising ranges. A promotion deletes messages by them."""
    end = 0
    for pair in s.check(pairs, _PAIRS, name):
        if len(pair) != 2 or not end < pair[0] <= pair[1] < 2**64:
            raise ValueError(f"{name} is not a list of ascending ranges")
        end = pair[1]
    return tuple(map(tuple, pairs))


def read_queue(body: t.Any) -> QueueRecord | None:
    """Read the field `queue` of an entry, which can be missing. Raises ValueError."""
    if body is None:
        return None
    s.check(body, _SHAPE, "queue")
    values = {name: body[name] for name in _NUMBERS}
    values.update({name: read_ranges(body[name], f"queue.{name}") for name in _RANGES})
    workers = tuple(
        ConsumerRecord(in_archive=False, **{name: one[name] for name in _WORKER}) for one in body["workers"]
    )
    for one in workers:
        wrong = wrong_in_consumer(one.config)
        if wrong:
            raise ValueError(wrong)
    return QueueRecord(workers=workers, **values)
