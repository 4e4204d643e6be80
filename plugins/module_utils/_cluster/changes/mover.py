# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out the steps of C(move.py). It looks again before each step, so a new run can continue an earlier one."""

from __future__ import annotations

import contextlib
import typing as t

from ..._files.progress import meter
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, RequestTimeoutError
from ..errors import NotWholeError
from ..findings.disks import hindrance, went_off_meanwhile, writes_stopped
from ..picture.groups import Consumer, Stream
from ..picture.model import Picture, Server
from ..picture.views import DECLARED, Json
from ..watch import Watch
from .move import LOWER, MOVE, RAISE, STEP_DOWN, Marks, Step, next_steps
from .plan import listing
from .proof import Had, left_unproven, remember

#: The JetStream API of an account, by its name.
Api = t.Callable[[str], t.Awaitable[JetStream]]
# With two copies, the other one is known. Three are for accounts whose limits have no tier for two.
_COPIES = (2, 3)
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
    """Empties the live server C(target), or moves off it only what no other server has."""

    def __init__(self, watch: Watch, target: Server, api: Api, *, everything: bool) -> None:
        self._watch = watch
        self._target = target
        self._api = api
        self._everything = everything
        self._failed: dict[str, list[str]] = {}
        self._tried = False
        self.changed = False

    async def run(self, before: Picture, *, timeout: float, interval: float) -> Picture:
        """Work until nothing is left to do. Returns the last picture. Raises NotWholeError."""
        started, peer = self._watch.clock(), self._target.peer
        marks: Marks = {}
        had: Had = remember({}, before, peer)
        while True:
            picture = await self._watch.look()
            had = remember(had, picture, peer)
            steps = next_steps(picture, peer, marks, everything=self._everything)
            unproven = left_unproven(had, picture, peer)
            if not steps and not unproven:
                meter.wait("")
                return picture
            spent = self._watch.clock() - started
            missing = {step.item.label: step.why for step in steps} or unproven
            meter.wait(f"{self._target.label} still has {_reasons(missing)}")
            refused = bool(steps) and all(len(self._failed.get(step.item.label, ())) >= _TRIES for step in steps)
            off = picture.server(peer).alive and not picture.server(peer).jetstream
            if off or refused or spent >= timeout or writes_stopped(picture):
                why = self._late(picture, steps, spent)
                if unproven:
                    why = self._not_whole(picture, unproven)
                if off:
                    why = went_off_meanwhile(self._target, _reasons(unproven))
                raise NotWholeError(why, changed=self.changed, values={"unproven": unproven})
            begin = next((step.item for step in steps if step.do == RAISE), None)
            if begin and not self._tried:
                await self._try_disk(begin)
            elif not any(one.name == TRIAL for stream in picture.streams for one in stream.consumers):
                for step in steps:
                    await self._take(picture, step)
            await self._watch.sleep(interval)

    async def _try_disk(self, item: Stream | Consumer) -> None:
        """Make all servers write to their disks before the first copy. JetStream then goes off on a server with a full
        disk, and the next look shows this.

        A server with a full disk cannot store that a stream has two copies. After its restart, the new empty copy led
        and the full one was deleted (2.10.29). The trial consumer ends by itself.
        """
        self._tried = True
        stream = item.stream if isinstance(item, Consumer) else item.name
        request = {"stream_name": stream, "config": _TRIAL_CONFIG, "action": "create"}
        with contextlib.suppress(ApiError, RequestTimeoutError):
            api = await self._api(item.account)
            await api.call(f"CONSUMER.CREATE.{stream}.{TRIAL}", request, what=f"trial consumer on {stream}")

    def _late(self, picture: Picture, steps: t.Iterable[Step], spent: float) -> str:
        why = {step.item.label: self._failed.get(step.item.label, [step.why])[-1] for step in steps}
        cause = hindrance(picture, picture.alive)
        return (
            f"{self._target.label} is not empty after {spent:.0f} s: {_reasons(why)}. Nothing is lost. Do not stop"
            f" {self._target.label} yet, because it still has its copies. {f'{cause} Then run' if cause else 'Run'}"
            " this again: it continues from here, and gives each stream its old number of replicas."
        )

    def _not_whole(self, picture: Picture, unproven: t.Mapping[str, str]) -> str:
        cause = hindrance(picture, picture.alive)
        return (
            f"These streams were moved off {self._target.label}, but are not whole on other servers:"
            f" {_reasons(unproven)}. Keep the disk of {self._target.label}. {cause + ' ' if cause else ''}If this"
            " lasts, restore them from a backup."
        )

    async def _take(self, picture: Picture, step: Step) -> None:
        """Carry out one step. The next look shows its effect, so a missing answer does no harm."""
        item = step.item
        doing = {RAISE: self._raise, LOWER: self._lower, STEP_DOWN: self._step_down}
        try:
            if step.do == MOVE:
                await self._move(picture, item)
            elif step.do in doing:
                await doing[step.do](await self._api(item.account), item)
            else:
                return
            self.changed = True
            self._failed.pop(item.label, None)
        except RequestTimeoutError:
            self.changed = True
        except ApiError as exc:
            self._failed.setdefault(item.label, []).append(exc.message)

    async def _raise(self, api: JetStream, item: Stream | Consumer) -> None:
        config = await self._config(api, item)
        before = int(config.get("num_replicas") or 0) or 1
        for copies in _COPIES:
            try:
                await self._update(api, item, _with(config, copies, str(before)))
                return
            except ApiError:
                if copies == _COPIES[-1]:
                    raise

    async def _lower(self, api: JetStream, item: Stream | Consumer) -> None:
        """The servers keep the copy of the leader. So the target must not lead: ask once more who does."""
        info = await api.call(_subject(item, "INFO"), what=item.label)
        cluster = info.get("cluster") or {}
        if not cluster.get("leader") or (cluster["leader"] == self._target.name and cluster.get("replicas")):
            return
        await self._update(api, item, _with(info["config"], item.declared, ""))

    async def _step_down(self, api: JetStream, item: Stream | Consumer) -> None:
        await api.call(_subject(item, "LEADER.STEPDOWN"), what=f"step-down of the leader of {item.label}")

    async def _move(self, picture: Picture, item: Stream | Consumer) -> None:
        ids = {name: account for account, name in picture.accounts.items()}
        subject = f"ACCOUNT.STREAM.MOVE.{ids.get(item.account, item.account)}.{item.name}"
        await self._watch.system.call(subject, {"server": self._target.name}, what=f"move of {item.label}")

    async def _config(self, api: JetStream, item: Stream | Consumer) -> Json:
        config: Json = (await api.call(_subject(item, "INFO"), what=item.label))["config"]
        return config

    async def _update(self, api: JetStream, item: Stream | Consumer, config: Json) -> None:
        if isinstance(item, Stream):
            await api.update_stream(config)
            return
        request = {"stream_name": item.stream, "config": config, "action": "update"}
        await api.call(f"CONSUMER.CREATE.{item.stream}.{item.name}", request, what=f"update consumer {item.label}")


def _subject(item: Stream | Consumer, verb: str) -> str:
    """The API subject about an item, such as C(CONSUMER.INFO.ORDERS.worker)."""
    if isinstance(item, Stream):
        return f"STREAM.{verb}.{item.name}"
    return f"CONSUMER.{verb}.{item.stream}.{item.name}"


def _with(config: Json, replicas: int, declared: str) -> Json:
    """The configuration with that many replicas, and a note of the old number (C(declared)), if there is one."""
    metadata = {key: value for key, value in (config.get("metadata") or {}).items() if key != DECLARED}
    if declared:
        metadata[DECLARED] = declared
    return {**config, "num_replicas": replicas, "metadata": metadata}


def _reasons(reasons: t.Mapping[str, str]) -> str:
    return listing((f"{label} ({why})" for label, why in sorted(reasons.items())), 10)
