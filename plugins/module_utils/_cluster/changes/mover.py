# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out the steps of evacuation.py. It looks again before each step, so a new run can continue an earlier one."""

from __future__ import annotations

import typing as t

from ..._base.changes import tracker
from ..._base.progress import meter
from ..._nats.api import JetStream
from ..._nats.errors import NO_CONSUMER, NO_TIER, ApiError, RequestTimeoutError
from ..._nats.metadata import with_note, without_note
from ..errors import NotWholeError
from ..findings.disks import hindrance, went_off_meanwhile, writes_stopped
from ..picture.inventory import lists_its_streams
from ..picture.model import Consumer, Picture, Server, Stream, key_of
from ..picture.views import DECLARED, Json
from ..release_lines import oldest_line, stepdown_takes_placement
from ..watch import Watch
from .evacuation import (
    LOWER,
    MOST_REPLICAS,
    MOVE,
    RAISE,
    STEP_DOWN,
    WAIT,
    Had,
    Marks,
    Step,
    keep_free,
    left_unproven,
    next_steps,
    remember,
)
from .plan import reasons_of, some_of
from .wait import Targets, progress

#: The JetStream API of an account, by its name.
Api = t.Callable[[str], t.Awaitable[JetStream]]
# After that many refusals, another try does not help.
_TRIES = 5
# A consumer whose creation every member of the meta group writes down. Servers take up to 128 KiB of metadata.
TRIAL = "natsops-trial"
_TRIAL_CONFIG: Json = {
    "name": TRIAL,
    "ack_policy": "explicit",
    "deliver_policy": "all",
    "inactive_threshold": 1_000_000_000,
    "num_replicas": 1,
    "metadata": {TRIAL: "x" * 100_000},
}


class Mover:
    """Empties the live servers `targets`, or moves off them only what no other server has."""

    def __init__(self, watch: Watch, targets: t.Sequence[Server], api: Api, *, everything: bool) -> None:
        self._watch = watch
        self._targets = targets
        self._peers = frozenset(one.peer for one in targets)
        self._label = ", ".join(one.label for one in targets)
        self._api = api
        self._everything = everything
        self._failed: dict[str, list[str]] = {}
        self._without_tier: set[str] = set()
        self._tried = False
        self.changed = False

    async def run(self, before: Picture, *, timeout: float, interval: float) -> Picture:
        """Work until nothing is left to do. Returns the last picture. Raises NotWholeError."""
        started, peers = self._watch.clock(), self._peers
        marks, sequences = Marks(), Targets()
        had: Had = remember({}, before, peers)
        while True:
            picture = await self._watch.look()
            had = remember(had, picture, peers)
            steps = next_steps(picture, peers, marks, everything=self._everything)
            unproven = left_unproven(had, picture, peers)
            if not steps and self._everything:
                steps = self._catching_up(picture, had, sequences)
            off = [
                one
                for one in self._targets
                if picture.server(one.peer).alive and not picture.server(one.peer).jetstream
            ]
            silent = [one.label for one in self._targets if not lists_its_streams(picture, one.peer)]
            if not steps and not unproven and not silent:
                meter.wait("")
                return picture
            spent = self._watch.clock() - started
            missing = {step.item.label: step.why for step in steps} or unproven
            meter.wait(f"Still on {self._label}: {reasons_of(missing)}")
            refused = bool(steps) and all(len(self._failed.get(step.item.label, ())) >= _TRIES for step in steps)
            if off or refused or spent >= timeout or writes_stopped(picture):
                why = self._late(picture, steps, spent)
                if silent and not steps:
                    why = (
                        f"Cannot confirm the evacuation of {some_of(silent)}: no stream list was received. Make "
                        "sure that nats-server is running there, then run this again."
                    )
                if unproven:
                    why = self._not_whole(picture, unproven)
                if off:
                    why = went_off_meanwhile(off[0], reasons_of(unproven))
                raise NotWholeError(why, changed=self.changed, values={"unproven": unproven})
            begin = [step.item for step in steps if step.do == RAISE]
            if begin and not self._tried:
                await self._try_disk(begin)
            elif not any(one.name == TRIAL for stream in picture.streams for one in stream.consumers):
                for step in steps:
                    await self._take(picture, step)
            await self._watch.sleep(interval)

    def _catching_up(self, picture: Picture, had: Had, sequences: Targets) -> list[Step]:
        """Waits for what has left, but lacks a copy. The servers end a move when a majority has caught up."""
        pending = progress(picture, self._targets[0].peer, sequences).pending
        moved = (one for one in picture.groups() if (one.kind, one.label) in had and one.label in pending)
        return [Step(WAIT, one, pending[one.label]) for one in moved]

    async def _try_disk(self, items: t.Iterable[Stream | Consumer]) -> None:
        """Make all servers write to their disks before the first copy. JetStream then goes off on a server with a full
        disk, and the next look shows this.

        A server with a full disk cannot store that a stream has two copies. After its restart, the new empty copy led
        and the full one was deleted (2.10.29). The trial consumer ends by itself. It goes to the first stream whose
        tiers and limits allow it.
        """
        self._tried = True
        streams = dict.fromkeys(key_of(one)[:2] for one in items)
        for account, stream in streams:
            request = {"stream_name": stream, "config": _TRIAL_CONFIG, "action": "create"}
            try:
                api = await self._api(account)
                await api.call(f"CONSUMER.CREATE.{stream}.{TRIAL}", request, what=f"create probe consumer on {stream}")
            except (ApiError, RequestTimeoutError) as exc:
                if exc.err_code in NO_CONSUMER:
                    continue
            return

    def _late(self, picture: Picture, steps: t.Iterable[Step], spent: float) -> str:
        why = {step.item.label: self._failed.get(step.item.label, [step.why])[-1] for step in steps}
        cause = hindrance(picture, picture.alive)
        if not cause and self._without_tier:
            accounts = some_of(sorted(self._without_tier))
            cause = (
                "Moving a stream temporarily raises its replica count. Add a tier for that count to the account "
                f"limits of {accounts}."
            )
        several = len(self._targets) > 1
        if several and not cause and why.keys() & self._failed.keys():
            cause = (
                "If the streams cannot have temporary extra replicas, restrict placement instead. "
                f"{keep_free(self._label)}"
            )
        return (
            f"The evacuation of {self._label} is incomplete after {spent:.0f} s: {reasons_of(why)}. No data was "
            f"lost. Do not stop {self._label} yet: the replicas there are still needed. "
            f"{f'{cause} Then run' if cause else 'Run'} this again to resume the evacuation and restore the "
            "original replica counts."
        )

    def _not_whole(self, picture: Picture, unproven: t.Mapping[str, str]) -> str:
        cause = hindrance(picture, picture.alive)
        return (
            f"Data moved off {self._label} is incomplete on the other servers: {reasons_of(unproven)}. Keep the disk "
            f"of {self._label}. {cause + ' ' if cause else ''}If this persists, restore the affected streams from "
            "a backup."
        )

    async def _take(self, picture: Picture, step: Step) -> None:
        """Carry out one step. The next look shows its effect, so a missing answer does no harm."""
        item = step.item
        doing = {RAISE: self._raise, LOWER: self._lower, STEP_DOWN: self._step_down}
        try:
            if step.do == MOVE:
                await self._move(picture, step)
            elif step.do in doing:
                await doing[step.do](await self._api(item.account), picture, step)
            else:
                return
            self.changed = True
            self._failed.pop(item.label, None)
        except RequestTimeoutError:
            self.changed = True
        except ApiError as exc:
            self._failed.setdefault(item.label, []).append(exc.message)
            if exc.err_code == NO_TIER:
                self._without_tier.add(item.account)

    async def _raise(self, api: JetStream, _picture: Picture, step: Step) -> None:
        item = step.item
        config: Json = (await api.call(_subject(item, "INFO"), what=item.label))["config"]
        now = int(config.get("num_replicas") or 0)
        if now >= step.copies or (isinstance(item, Consumer) and not now):
            # The look was early. A consumer without a number follows its stream; with one, it never would again.
            return
        before = str((config.get("metadata") or {}).get(DECLARED) or now or 1)
        try:
            await self._update(api, item, _with(config, step.copies, before))
        except ApiError:
            # The limits of an account may have no tier for an even number. A replicated stream still has to move, and
            # needs a free server for that.
            if step.copies % 2 or step.copies >= MOST_REPLICAS or before != "1":
                raise
            await self._update(api, item, _with(config, step.copies + 1, before))

    async def _lower(self, api: JetStream, _picture: Picture, step: Step) -> None:
        """The servers keep the copy of the leader. So no target must lead: ask once more who does."""
        item = step.item
        info = await api.call(_subject(item, "INFO"), what=item.label)
        cluster = info.get("cluster") or {}
        leaves = cluster.get("leader") in {one.name for one in self._targets}
        if not cluster.get("leader") or (leaves and cluster.get("replicas")):
            return
        await self._update(api, item, _with(info["config"], item.declared, ""))

    async def _step_down(self, api: JetStream, picture: Picture, step: Step) -> None:
        named = step.peer and stepdown_takes_placement(oldest_line(picture))
        request = {"placement": {"preferred": picture.server(step.peer).name}} if named else None
        what = f"leader step-down of {step.item.label}"
        await api.call(_subject(step.item, "LEADER.STEPDOWN"), request, what=what)

    async def _move(self, picture: Picture, step: Step) -> None:
        item, ids = step.item, {name: account for account, name in picture.accounts.items()}
        subject = f"ACCOUNT.STREAM.MOVE.{ids.get(item.account, item.account)}.{item.name}"
        await self._watch.system.call(
            subject, {"server": picture.server(step.peer).name}, what=f"move stream {item.label}"
        )

    async def _update(self, api: JetStream, item: Stream | Consumer, config: Json) -> None:
        if isinstance(item, Stream):
            await api.update_stream(config)
        else:
            request = {"stream_name": item.stream, "config": config, "action": "update"}
            await api.call(f"CONSUMER.CREATE.{item.stream}.{item.name}", request, what=f"update consumer {item.label}")
        tracker.record()


def _subject(item: Stream | Consumer, verb: str) -> str:
    """The API subject about an item, such as `CONSUMER.INFO.ORDERS.worker`."""
    if isinstance(item, Stream):
        return f"STREAM.{verb}.{item.name}"
    return f"CONSUMER.{verb}.{item.stream}.{item.name}"


def _with(config: Json, replicas: int, declared: str) -> Json:
    """The configuration with that many replicas, and a note of the old number (`declared`), if there is one."""
    config = without_note({**config, "num_replicas": replicas}, DECLARED)
    return with_note(config, DECLARED, declared) if declared else config
