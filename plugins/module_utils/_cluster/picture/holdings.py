# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams and consumers that only a dead server may have, and the sources that list them; pure."""

from __future__ import annotations

import dataclasses
import datetime
import typing as t

from ..._base import shapes
from ..._base.shapes import parse_json, too_new
from ..._base.times import SECOND
from ..._nats.definition import ConsumerDefinition, Definition
from ..._nats.stream_shapes import wrong_in_config, wrong_in_consumer
from ..._nats.unfinished import application_consumer, fence_of
from ..._snapshot.states import State, time_ns
from ..accounts import AccountIndex
from ..errors import LastPictureError
from ..findings.finding import POSSIBLE_LOSSES
from .model import Picture, key_of, of_entry, server_time_of

HeldKey = tuple[str, str, str]


def moment(taken: float) -> str:
    """A time for a sentence, in UTC."""
    return datetime.datetime.fromtimestamp(taken, datetime.timezone.utc).strftime("%Y-%m-%d %H:%M:%S UTC")


@dataclasses.dataclass(frozen=True)
class Held:
    """A stream, or a consumer of one, without a live copy. `source`: `accounts`, `last_picture`, `servers` or
    `backup`.

    `certain` is false if several dead servers could have had it. `last_seq`: the last known sequence, of the time
    `as_of` (seconds since the epoch; `None`: now). `ephemeral`: a consumer that is not durable, so its client
    creates it again. `backup`: the path of the newest backup that has it; `backup_taken`: its time.
    """

    account: str
    stream: str
    consumer: str = ""
    source: str = "accounts"
    certain: bool = True
    last_seq: int | None = None
    as_of: float | None = None
    ephemeral: bool = False
    backup: str = ""
    backup_taken: float | None = None

    @property
    def label(self) -> str:
        return " > ".join(part for part in (self.account, self.stream, self.consumer) if part)

    @property
    def key(self) -> tuple[str, str, str]:
        return (self.account, self.stream, self.consumer)

    @property
    def text(self) -> str:
        """Its name, and the backup that has it, for a message."""
        if self.backup_taken is None:
            return self.label
        return f"{self.label} (backup from {moment(self.backup_taken)})"


@dataclasses.dataclass(frozen=True)
class AccountNames:
    """All streams that the meta group lists for one account, and the consumers of some of them."""

    account: str
    streams: frozenset[str]
    consumers: t.Mapping[str, frozenset[str]] = dataclasses.field(default_factory=dict)
    #: Consumers without a live replica that are ephemeral, and those of which only the name suggests that.
    ephemeral: frozenset[HeldKey] = frozenset()
    presumed: frozenset[HeldKey] = frozenset()

    def lacks(self, key: HeldKey) -> bool:
        """Whether this is a stream or consumer of the account that is not listed."""
        account, stream, consumer = key
        listed = stream in self.streams and (not consumer or consumer in self.consumers.get(stream, ()))
        return account == self.account and not listed


# A picture of 10,000 consumers has 20 MB.
_MOST_PICTURE = 512 * 1024 * 1024
_REPLICAS = shapes.listed(shapes.record({"peer": shapes.text}))
_PICTURE = shapes.record(
    {
        "taken": shapes.seconds,
        "servers": shapes.listed(
            shapes.record(
                {"peer": shapes.text, "alive": shapes.flag}, {"jetstream": shapes.flag, "listed": shapes.flag}
            )
        ),
        "streams": shapes.listed(
            shapes.record(
                {
                    "account": shapes.text,
                    "stream": shapes.text,
                    "replicas": _REPLICAS,
                    "last_seq": shapes.count,
                    "consumers": shapes.listed(
                        shapes.record(
                            {"consumer": shapes.text, "replicas": _REPLICAS, "delivered": shapes.count},
                            {"durable": shapes.flag},
                        )
                    ),
                }
            )
        ),
    },
    {
        "accounts": shapes.listed(shapes.text),
        "without_backups": shapes.flag,
        "unproven": shapes.listed(shapes.record(dict.fromkeys(("account", "stream", "cause"), shapes.text))),
        "findings": shapes.listed(shapes.record({"id": shapes.text, "objects": shapes.listed(shapes.text)})),
    },
)


@dataclasses.dataclass(frozen=True)
class LastPicture:
    """An earlier result of jetstream_cluster_info: `copies` maps (account, stream, consumer) to peers and last_seq.

    `listed`: the peers that listed their streams. The picture does not show what others had, even if they answered.
    `ephemeral`: the consumers that are not durable. `states`: how far each stream was.
    `without_backups`: the run that took it found no backups to compare with.
    `taken` is in server time, which was `clock_offset` seconds ahead of the host that saved it.
    """

    taken: float
    listed: frozenset[str]
    accounts: frozenset[str]
    copies: dict[tuple[str, str, str], tuple[frozenset[str], int]]
    ephemeral: frozenset[HeldKey] = frozenset()
    states: tuple[State, ...] = ()
    without_backups: bool = False
    account_ids: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    definitions: t.Mapping[tuple[str, str], Definition] = dataclasses.field(default_factory=dict)
    clock_offset: float = 0.0
    #: The streams with a finding about a possible loss.
    doubted: frozenset[tuple[str, str]] = frozenset()
    #: The result `backups_settled_until`, in nanoseconds; 0 without one.
    settled_ns: int = 0
    #: The cause for each entry of the result `unproven`.
    unproven: t.Mapping[tuple[str, str], str] = dataclasses.field(default_factory=dict)

    def renamed(self, accounts: AccountIndex) -> LastPicture:
        """The same with the current display names."""
        name = current_names(self.account_ids, accounts)
        return dataclasses.replace(
            self,
            accounts=frozenset(map(name, self.accounts)),
            copies={(name(key[0]), key[1], key[2]): one for key, one in self.copies.items()},
            ephemeral=frozenset((name(key[0]), key[1], key[2]) for key in self.ephemeral),
            states=tuple(dataclasses.replace(one, account=name(one.account)) for one in self.states),
            account_ids={key: name(one) for key, one in self.account_ids.items()},
            definitions={(name(key[0]), key[1]): one for key, one in self.definitions.items()},
            doubted=frozenset((name(account), stream) for account, stream in self.doubted),
            unproven={(name(key[0]), key[1]): one for key, one in self.unproven.items()},
        )

    @classmethod
    def parse(cls, text: str, path: str) -> LastPicture:
        """From the JSON text of the file. Raises LastPictureError."""
        problem = f"last_picture {path} is not a jetstream_cluster_info result"
        try:
            raw = parse_json(text, _MOST_PICTURE)
            if newer := too_new(raw, f"last_picture {path}", "schema"):
                raise LastPictureError(newer, error="newer_version")
            if not isinstance(raw, dict) or not {"servers", "streams", "taken"} <= raw.keys():
                raise LastPictureError(
                    f"{problem}: the key servers, streams or taken is missing. Save the entire registered result of a "
                    "task with result_file: none."
                )
            shapes.check(raw, _PICTURE)
            taken, defined = server_time_of(raw), definitions_in(raw)
            copies = {}
            ephemeral = set()
            for stream in raw["streams"]:
                account, name = stream["account"], stream["stream"]
                peers = frozenset(one["peer"] for one in stream["replicas"])
                copies[account, name, ""] = (peers, int(stream["last_seq"]))
                for consumer in stream["consumers"]:
                    peers = frozenset(one["peer"] for one in consumer["replicas"])
                    copies[account, name, consumer["consumer"]] = (peers, int(consumer["delivered"]))
                    if not consumer.get("durable", True):
                        ephemeral.add((account, name, consumer["consumer"]))
            listed = frozenset(
                server["peer"]
                for server in raw["servers"]
                if server["alive"] and server.get("jetstream", True) and server.get("listed", True)
            )
            accounts = frozenset(raw.get("accounts") or ())
            states = tuple(of_entry(one) for one in raw["streams"])
            alone, ids = bool(raw.get("without_backups")), dict(raw.get("account_ids") or {})
            shapes.listed(shapes.text)(list(ids.values()), "account_ids")
            offset = taken - raw["taken"]
            found = cls(taken, listed, accounts, copies, frozenset(ephemeral), states, alone, ids, defined, offset)
            return dataclasses.replace(
                found,
                doubted=_doubted(raw.get("findings") or ()),
                settled_ns=time_ns(raw.get("backups_settled_until")),
                unproven={(one["account"], one["stream"]): one["cause"] for one in raw.get("unproven") or ()},
            )
        except (ValueError, KeyError, TypeError, OverflowError) as exc:
            raise LastPictureError(f"{problem} ({type(exc).__name__}: {exc}).") from None


def _doubted(findings: t.Iterable[t.Mapping[str, t.Any]]) -> frozenset[tuple[str, str]]:
    labels = (label for one in findings if one["id"] in POSSIBLE_LOSSES for label in one["objects"])
    return frozenset((account, stream) for account, _arrow, stream in (one.rpartition(" > ") for one in labels))


def current_names(account_ids: t.Mapping[str, str], accounts: AccountIndex) -> t.Callable[[str], str]:
    """Returns a lookup of the display name for each name in a saved cluster state with these `account_ids`."""
    saved = AccountIndex(account_ids)
    return lambda name: accounts.of_stored(saved.id_of(name))


def definitions_in(state: t.Mapping[str, t.Any]) -> dict[tuple[str, str], Definition]:
    """The streams of a saved cluster state, by account and name. Before 1.3.0 it had none. Raises ValueError."""
    found = {}
    for stream in state.get("streams") or ():
        config, key = stream.get("config"), (stream["account"], stream["stream"])
        if not config:
            continue
        durable = [one for one in stream["consumers"] if one.get("config")]
        for one in (stream, *durable):
            shapes.mapping(one["config"], f"config of {key[1]}")
            if wrong := wrong_in_config(config, choices=False) if one is stream else wrong_in_consumer(one["config"]):
                raise ValueError(f"config of {key[1]}: {wrong}")
        consumers = {
            one["consumer"]: ConsumerDefinition(
                application_consumer(one["config"]), time_ns(one.get("created")), int(one.get("ack_floor") or 0)
            )
            for one in durable
            if not one["config"].get("sourcing")
        }
        # During a repair or a restore, a stream can lack consumers and have relaxed limits.
        if fence_of(config) not in ("hold", "restore"):
            times = time_ns(stream.get("created")), int(server_time_of(state) * SECOND)
            found[key] = Definition({**config, "name": key[1]}, consumers, *times)
    return found


def live_keys(picture: Picture) -> set[HeldKey]:
    """Account, stream and consumer (empty for the stream itself) of all items with a live copy."""
    return {key_of(item) for item in picture.groups() if any(replica.alive for replica in item.group.replicas)}
