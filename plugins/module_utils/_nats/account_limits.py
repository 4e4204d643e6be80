# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compute whether the limits of an account allow a stream, in the same way as servers do. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.text import count
from .errors import NO_TIER
from .model import Json, StreamInfo, replicas_of
from .release_lines import Line

_KINDS = {"memory": ("memory", 10028), "file": ("storage", 10047)}


@dataclasses.dataclass(frozen=True)
class Refusal:
    """Why a server would refuse a stream: the reason, the remedy, and the word and code of the error.

    in_config: the remedy ends with a field of the stream's configuration. shortage: what has to be raised.
    """

    reason: str
    remedy: str
    error: str
    err_code: int
    in_config: bool = False
    shortage: str = "the limit"


def for_snapshot(refusal: Refusal, what: str) -> Refusal:
    """Return a refusal for a stream that would fit, but not with its snapshot. `what`: the thing to raise."""
    remedy = f"Raise {what} during the restore, free up space, or set since to skip the oldest messages"
    return dataclasses.replace(refusal, remedy=remedy, in_config=False, shortage=what)


@dataclasses.dataclass(frozen=True)
class Need:
    """The space that a snapshot needs. `bytes`: of the restored stream. `tar`: of the files in a V1 snapshot.

    `sent`: of the transfer.
    """

    format: str | None
    bytes: int
    tar: int = 0
    sent: int = 0

    def beside(self, config: Json) -> int:
        """The bytes that must be free of reservations while a stream is restored with this configuration."""
        own = reserved_by(config) or 1
        return own + self.tar if self.format == "V1" else max(own, self.bytes)


def tiers_of(account: Json) -> set[int]:
    """Return the numbers of replicas that an account has limits for; none without tiers."""
    tiers = (account.get("tiers") or {}).items()
    return {int(name[1:]) for name, tier in tiers if name[1:].isdecimal() and any((tier.get("limits") or {}).values())}


def spare_consumers(stream: StreamInfo, account: Json) -> int | None:
    """Return how many more consumers the stream takes, `None` without a limit. `account`: the answer to INFO."""
    tier = (account.get("tiers") or {}).get(f"R{replicas_of(stream.config)}") or account
    found = (stream.config.get("max_consumers"), (tier.get("limits") or {}).get("max_consumers"))
    most = [int(one) for one in found if one is not None and int(one) > 0]
    return min(most) - stream.state.consumer_count if most else None


def wants_max_bytes(account: Json) -> bool:
    """Return whether an account demands `max_bytes` for its streams. `account`: the answer to INFO."""
    every = [account, *(account.get("tiers") or {}).values()]
    return any((one.get("limits") or {}).get("max_bytes_required") for one in every)


def reserved_by(config: Json) -> int:
    """Return the bytes that a stream reserves on each of its servers."""
    return max(int(config.get("max_bytes") or -1), 0)


def in_memory(config: Json) -> bool:
    """Return whether a stream counts against the limits for memory, and not those for files."""
    return config.get("storage") == "memory"


def reserved_like(config: Json, like: Json) -> int:
    """Return the bytes that a stream reserves of the storage that `like` uses."""
    return reserved_by(config) if in_memory(config) == in_memory(like) else 0


def unlisted_bytes(config: Json, account: Json, listed: t.Iterable[StreamInfo], line: Line) -> int:
    """Return the bytes by which the account's other streams exceed their reservations, for each replica of `config`.

    The meta leader's patch release is unknown. So during an upgrade the result can be too large, but not too small.
    """
    memory = in_memory(config)
    kind, same = _KINDS["memory" if memory else "file"][0], [one for one in listed if in_memory(one.config) == memory]
    used = int(account.get(kind) or 0) - sum(one.bytes * replicas_of(one.config) for one in same)
    totals = [int(one.get(f"reserved_{kind}") or 0) for one in (account.get("tiers") or {"": account}).values()]
    # Version 2.10 adds -1 for each stream without max_bytes, and reports the sum without a sign.
    reserved = sum(one for one in totals if one < 1 << 63)
    if line.multiplies_reservations and not account.get("tiers"):
        reserved -= sum(reserved_by(one.config) * replicas_of(one.config) for one in same)
        reserved //= replicas_of(config)
    else:
        reserved -= sum(reserved_by(one.config) for one in same)
    return max(used // replicas_of(config) - max(reserved, 0), 0)


class Allowance:
    """The limits for a stream with `config`: those of the account, or of the tier for its replicas.

    `planned`: streams that take the place of those in `streams`. `complete`: `streams` are all, so their sizes count.
    The usage that a cluster reports is up to two seconds old.
    """

    def __init__(
        self,
        config: Json,
        account: Json,
        streams: t.Iterable[StreamInfo],
        line: Line,
        planned: t.Mapping[str, StreamInfo],
        *,
        complete: bool = False,
    ) -> None:
        self._config = config
        self.replicas = replicas_of(config)
        self._tiers = account.get("tiers") or {}
        self._mine = self._tiers.get(f"R{self.replicas}") or {} if self._tiers else account
        self.limits: Json = self._mine.get("limits") or {}
        self._memory = in_memory(config)
        self.kind, self._code = _KINDS["memory" if self._memory else "file"]
        self._line = line
        if not self.is_limited and self._number("max_streams") <= 0:
            streams, planned = (), {}  # an account can have thousands
        there = {one.name: one for one in streams}
        self._reported = int(self._mine.get(self.kind) or 0)
        self._used = sum(map(self._uses, there.values())) if complete and self.is_limited else self._reported
        # Add the streams that this run plans, and subtract those that it replaces.
        self._planned = sum(
            self._uses(one) - self._uses(there.get(name)) for name, one in planned.items() if name != config["name"]
        )
        there.update({name: one for name, one in planned.items() if name != config["name"]})
        counted = [one for one in there.values() if not self._tiers or replicas_of(one.config) == self.replicas]
        self._others = [one for one in counted if one.name != config["name"]]
        self._same = next((one for one in counted if one.name == config["name"]), None)

    @property
    def is_limited(self) -> bool:
        """Whether this storage has a quota."""
        return self._number(f"max_{self.kind}") >= 0

    def _uses(self, info: StreamInfo | None) -> int:
        """Return the bytes that a stream uses of this storage, with all replicas."""
        if info is None or in_memory(info.config) != self._memory:
            return 0
        replicas = replicas_of(info.config)
        return 0 if self._tiers and replicas != self.replicas else info.state.bytes * replicas

    def _number(self, name: str) -> int:
        """Return a limit, or -1 if there is no limit."""
        value = self.limits.get(name)
        return -1 if value is None else int(value)

    @property
    def _account(self) -> str:
        return f"the account's R{self.replicas} tier" if self._tiers else "the account"

    def _counted(self, config: Json, size: int) -> int:
        """Return how much of a limit a reservation uses. All replicas count, except in a tier.

        Older versions make mistakes here, and this function repeats them.
        """
        if self._tiers:
            return size
        if config is self._config:
            return size * self.replicas if self._line.reserves_own_replicas else size
        return size * max(replicas_of(config), self.replicas if self._line.version < (2, 11, 0) else 1)

    def refusal(self, need: Need, *, offline: int = 0) -> Refusal | None:
        """Return why the account does not allow the stream, or `None`.

        `offline`: the number of other streams known by name.
        """
        if self._tiers and not self.limits:
            known = ", ".join(sorted(self._tiers))
            return Refusal(
                f"the account has no tier for {count(self.replicas, 'replica')}, only {known}",
                "Set replicas to match an available tier",
                "insufficient_resources",
                NO_TIER,
            )
        most = self._number("max_streams")
        if 0 < most <= len(self._others) + (0 if self._tiers else offline):
            return Refusal(
                f"{self._account} already has {count(len(self._others) + offline, 'stream')}, and its max_streams "
                f"limit is {most}",
                "Raise the limit, or delete streams",
                "maximum_streams_limit",
                10027,
            )
        return self._of_config() or self._of_reservation(need) or self._of_use(need)

    def _of_config(self) -> Refusal | None:
        wanted = reserved_by(self._config)
        if self.limits.get("max_bytes_required") and not wanted:
            text = f"{self._account} requires max_bytes on every stream, but this stream does not set it"
            return Refusal(text, "Set max_bytes", "invalid_config", 10113, in_config=True)
        most = self._number(f"{self.kind}_max_stream_bytes")
        if 0 < most < wanted:
            text = f"its max_bytes is {wanted}, but {self._account} allows only {most} bytes per stream"
            return Refusal(text, "Lower max_bytes", "insufficient_resources", 10122, in_config=True)
        consumers, allowed = int(self._config.get("max_consumers") or -1), self._number("max_consumers")
        if 0 < allowed < consumers:
            text = f"its max_consumers is {consumers}, but {self._account} allows only {count(allowed, 'consumer')}"
            return Refusal(text, "Lower max_consumers", "maximum_consumers_limit", 10026, in_config=True)
        return None

    def _of_reservation(self, need: Need) -> Refusal | None:
        return self._beside_others(self._counted(self._config, need.beside(self._config)), need)

    def refusal_of_update(self, before: Json) -> Refusal | None:
        """Return why the account does not allow an update from the configuration `before` to this one, or `None`.

        Here all versions count each replica of the earlier reservation.
        """
        size, kept = reserved_by(self._config), min(reserved_by(before), reserved_by(self._config))
        wanted = kept * (1 if self._tiers else replicas_of(before)) + self._counted(self._config, size - kept)
        return self._beside_others(wanted, Need(None, 0))

    def unreserved(self) -> int | None:
        """Return the bytes of the quota that other streams have not reserved, or `None` if there is no quota."""
        if not self.is_limited:
            return None
        same_kind = (one.config for one in self._others if in_memory(one.config) == self._memory)
        return self._number(f"max_{self.kind}") - sum(self._counted(one, reserved_by(one)) for one in same_kind)

    def _beside_others(self, wanted: int, need: Need) -> Refusal | None:
        free = self.unreserved()
        if free is None or wanted <= free:
            return None
        refusal = self._full(f"{free} of {self._number(f'max_{self.kind}')} bytes unreserved", wanted)
        return for_snapshot(refusal, f"the limit by {wanted - free} bytes") if need.format else refusal

    def _of_use(self, need: Need) -> Refusal | None:
        """Refuse an archive that needs more than the unused bytes. Servers check that for V2 archives only."""
        left = self.left()
        if need.format != "V2" or left is None or need.bytes <= left:
            return None
        return self._full(f"{max(left, 0)} bytes free", need.bytes)

    def left(self) -> int | None:
        """Return the unused bytes of the account after the stream of that name is deleted, with all replicas."""
        if not self.is_limited:
            return None
        return self._quota - max(self._used + self._planned - self._uses(self._same), 0)

    @property
    def _quota(self) -> int:
        # A tier counts the use of all replicas, but its limit is for one replica.
        return self._number(f"max_{self.kind}") * (self.replicas if self._tiers else 1)

    def needs_fresh_usage(self, need: Need) -> bool:
        """Return whether a server refuses the snapshot for as long as it counts the usage that was reported."""
        return need.format == "V2" and self.is_limited and self._reported + self._planned + need.bytes > self._quota

    def overflow(self, need: Need) -> Refusal | None:
        """Return why the stream with all its replicas would take the account over its quota, or `None`."""
        left, wanted = self.left(), need.bytes * self.replicas
        return None if left is None or wanted <= left else self._full(f"{max(left, 0)} bytes free", wanted)

    def _full(self, room: str, wanted: int) -> Refusal:
        reason = f"it needs {wanted} bytes of {self.kind}, but {self._account} has {room}"
        remedy = "Free up space, raise the limit, or lower max_bytes"
        return Refusal(reason, remedy, "insufficient_resources", self._code, in_config=True)
