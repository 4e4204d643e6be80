# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans one stream together with its consumers: their order, and what they lose together. Changes nothing."""

from __future__ import annotations

import copy
import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._nats.api import JetStream
from ..._nats.errors import OptionsError
from ..._nats.fields import STREAM_FIELDS
from ..._nats.metadata import closed_subjects, with_notes
from ..._nats.model import ConsumerInfo, Json, Listing, StreamInfo, StreamState, is_queue
from ..._nats.normal import changes, normal_stream
from ..._nats.subjects import filters_of
from ..._repository.errors import BackupError
from ..._repository.manifest import source_key
from ..._restore.live.claims import Claim, Release, unclaimed
from ..._restore.live.consumer_record import is_copied_queue, record_of
from ..account import DeclaredStream
from ..declaration import request
from ..desired import NO_LIMITS, compare_consumer
from ..limits import SHORTEST_WINDOW
from ..live import LiveStream
from .consumer import plan_step
from .consumer_checks import can_lose, claims_after, refused, release_of, with_losses
from .model import ConsumerPlan, Loss, Rules, StreamPlan, require_consent
from .order import Move, Takers, gained, in_order, too_early, with_gap
from .stream import plan_stream

Refuse = t.Callable[[t.Union[BackupError, OptionsError]], None]
#: Fields of a stream that decide whether it takes a consumer. They change before the consumers.
_FOR_CONSUMERS = ("max_consumers", "num_replicas", "placement")


@dataclasses.dataclass(frozen=True)
class Unit:
    """One stream with its consumers. `entry`: as it is declared, `None` if it is deleted.

    - `interim`: the stream's configuration while its consumers change, if its own change has to wait for them.
    - `claims`: what the consumers need afterwards.
    - `gaps`: consumers whose messages a bridge keeps meanwhile. `bridges`: the names of those of an earlier run.
    - `notes`: warnings that belong to no single step.
    """

    name: str
    entry: DeclaredStream | None
    rules: Rules
    stream: StreamPlan
    consumers: tuple[ConsumerPlan, ...] = ()
    interim: Json | None = None
    claims: tuple[Claim, ...] = ()
    gaps: tuple[ConsumerInfo, ...] = ()
    bridges: tuple[str, ...] = ()
    notes: tuple[Note, ...] = ()

    @property
    def steps(self) -> tuple[StreamPlan | ConsumerPlan, ...]:
        """What has to be done, in order."""
        last = self.interim is not None and self.stream.action == "update"
        every: tuple[StreamPlan | ConsumerPlan, ...] = (
            (*self.consumers, self.stream) if last else (self.stream, *self.consumers)
        )
        return tuple(one for one in every if one.action != "none")

    @property
    def warnings(self) -> tuple[Note, ...]:
        """Those of the steps, and those about the declaration itself."""
        own = (one.replaced if one.action == "none" else one.warnings for one in self.consumers)
        return (*self.stream.warnings, *(text for texts in own for text in texts), *self.notes)


class UnitPlanner:
    """`wanted`: the normal form that the stream will have. `refuse`: takes the refusals of consumers."""

    def __init__(
        self, js: PlannedApi, entry: DeclaredStream, live: LiveStream | None, wanted: Json, rules: Rules, refuse: Refuse
    ) -> None:
        self._js, self._entry, self._live, self._wanted, self._refuse = js, entry, live, wanted, refuse
        self._rules = dataclasses.replace(rules, complete=entry.complete, bucket=entry.kind is not None)
        self._now = normal_stream(live.info.config, js.line) if live else None
        self._there, self._every = (live.consumers, live.every) if live else ({}, ())
        self._expected = {one.name: one for one in self._every}
        self._late = self._waits_for_consumers()
        config = request(wanted)
        if self._late and self._now:
            config["retention"] = self._now["retention"]
        self._info = (
            StreamInfo(with_notes(config, live.info.config), StreamState(live.info.state), live.info.created)
            if live
            else StreamInfo(config, StreamState(), "")
        )

    async def plan(self, pruned: t.Collection[str]) -> Unit:
        """`pruned`: the consumers to delete. Raises ApplyError and OptionsError for the stream."""
        js, entry, info, live = self._js, self._entry, self._info, self._live
        moves = in_order(self._moves(pruned), info.config["retention"])
        gaps = await self._gaps(moves)
        plans = await self._consumers(moves, len(gaps))
        changing = any(one.action != "none" for one in plans)
        late, bridges = self._late and changing, live.bridges if live else ()
        counted = bridges or late or (is_queue(info.config) and any(map(release_of, plans))) or can_lose(info, plans)
        claims = (
            await claims_after(js, info, plans, (one for one in self._every if one not in bridges)) if counted else []
        )
        if can_lose(info, plans):
            plans = await with_losses(js, info, plans, claims)
        for one in plans:
            try:
                require_consent(f"consumer {entry.name} > {one.name}", one.losses, self._rules)
            except BackupError as exc:
                self._refuse(exc)
        js.expect(entry.name, self._expected.values() if late else self._every)
        near, declared = js.beside(request(self._wanted)), entry.declared(self._now)
        stream = await plan_stream(
            near, entry.name, declared, self._rules, live.info if live else None, claims if late else None
        )
        if bridges:
            stream = await self._without_bridges(stream, bridges, claims)
        interim = self._interim(stream) if late and stream.action in ("create", "update") else None
        notes = (*_repeated_work(plans, moves), *self._kept_until_restart(stream, interim))
        names = tuple(one.name for one in bridges)
        return Unit(entry.name, entry, self._rules, stream, tuple(plans), interim, tuple(claims), gaps, names, notes)

    def _waits_for_consumers(self) -> bool:
        """Whether the stream's change needs the changed consumers: it would drop their messages, or be refused."""
        now, wanted = self._now, self._wanted
        interest = wanted["retention"] == "interest"
        if now is None:
            return bool(interest)
        if any(one.refusal(self._js.line) for one in changes(now, wanted, STREAM_FIELDS)):
            return False  # it is created again with the consumers that it has
        copies = {source_key(one) for one in wanted["sources"]} - {source_key(one) for one in now["sources"]}
        more = now["retention"] == "limits" or copies or gained(wanted, now)
        return bool(interest and more) or self._limits_too_tight()

    def _limits_too_tight(self) -> bool:
        limits = self._wanted["consumer_limits"].items()
        return any(0 < most < int(one.config.get(field) or 0) for field, most in limits for one in self._every)

    def _interim(self, plan: StreamPlan) -> Json:
        wanted, now = plan.wanted or {}, self._now
        if now is not None:
            early = _FOR_CONSUMERS if self._limits_too_tight() else (*_FOR_CONSUMERS, "consumer_limits")
            return {**now, **{name: wanted[name] for name in ("name", *early)}}
        if wanted["mirror"]:
            return {**wanted, "retention": "limits", "sealed": False}  # a mirror copies from its first moment on
        window = wanted["duplicate_window"] or SHORTEST_WINDOW
        closed = {"subjects": closed_subjects(plan.name), "sources": [], "subject_transform": {}, "republish": {}}
        return {**wanted, **closed, "duplicate_window": window, "sealed": False}

    def _moves(self, pruned: t.Collection[str]) -> list[Move]:
        found = [Move(name, filters_of(self._there[name].config), ()) for name in pruned]
        for name, one in (self._entry.consumers or {}).items():
            there, record = self._there.get(name), record_of(self._info, name)
            config = there.config if there else record.config if record else None
            seen = compare_consumer(self._info.config, name, one.declared, config, NO_LIMITS, complete=one.complete)
            found.append(Move(name, filters_of(there.config) if there else (), filters_of(seen.wanted)))
        return found

    async def _gaps(self, moves: t.Sequence[Move]) -> tuple[ConsumerInfo, ...]:
        """The consumers whose subjects are without a consumer for a moment, where that loses messages."""
        names = with_gap(moves) if is_queue(self._info.config) else set()
        if names and (self._info.config["retention"] == "interest" or await is_copied_queue(self._js, self._info)):
            return tuple(self._there[name] for name in sorted(names))
        return ()

    async def _consumers(self, moves: t.Sequence[Move], bridges: int) -> list[ConsumerPlan]:
        """Each plan sees the other consumers as they are at its turn."""
        js, info, expected, found = self._js, self._info, self._expected, []
        blocked = dict(too_early(moves)) if info.config["retention"] == "workqueue" else {}
        for move in moves:
            name, one = move.name, (self._entry.consumers or {}).get(move.name)
            js.expect(info.name, expected.values())
            own = sum(js.line.counts_mirrors or not each.config.get("sourcing") for each in expected.values())
            info.state.update(consumer_count=own + (bridges if info.config["retention"] == "interest" else 0))
            rules = dataclasses.replace(self._rules, complete=bool(one and one.complete))
            try:
                if name in blocked:
                    text = (
                        f"it swaps subjects with {blocked[name]}, but work queue filters cannot overlap, even "
                        "temporarily."
                    )
                    raise refused(info.name, name, f"{text} Rename one of the consumers, and set prune.", code=10100)
                plan = await plan_step(js, info, name, one.declared if one else None, rules, self._there.get(name))
            except (BackupError, OptionsError) as exc:
                self._refuse(exc)
                # The others are judged as if it had changed, so that they name only their own reasons.
                plan = ConsumerPlan(info, name, "none", None, {"filter_subjects": list(move.after)} if one else None)
            else:
                found.append(plan)
            if plan.wanted is None:
                expected.pop(name, None)
            else:
                expected[name] = ConsumerInfo.parse({"name": name, "config": request(plan.wanted)})
        return found

    async def _without_bridges(
        self, plan: StreamPlan, bridges: t.Sequence[ConsumerInfo], claims: t.Sequence[Claim]
    ) -> StreamPlan:
        """The plan with the end of an earlier run's bridges. What they keep for no consumer is a loss."""
        end = self._info.last_seq + 1
        releases = [Release(Claim("", filters_of(one.config), end, end)) for one in bridges]
        found = (await unclaimed(self._js, self._info, releases, claims, only=True)).get("")
        lost: tuple[Loss, ...] = ()
        if found and is_queue(self._info.config):
            text = (
                f"up to {count(found.messages, 'message')} that an earlier run retained for a new consumer would "
                "be deleted"
            )
            lost = (Loss("consumers", found.messages, False, f"consumers: {text}"),)
        require_consent(f"stream {plan.name}", lost, self._rules)
        action = "update" if plan.action == "none" else plan.action
        return dataclasses.replace(plan, action=action, losses=(*plan.losses, *lost))

    def _kept_until_restart(self, plan: StreamPlan, interim: Json | None) -> t.Iterator[Note]:
        """Only when they load a stream do servers prepare to drop what consumers without acknowledgements received."""
        before = (interim or self._now or self._wanted)["retention"]
        careless = any(one.config.get("ack_policy") == "none" for one in self._expected.values())
        if careless and before == "limits" and self._wanted["retention"] == "interest":
            text = f"stream {plan.name}: it retains messages delivered to consumers with ack_policy none"
            yield Note(
                "restart_needed",
                f"{text} until its server restarts. No messages are lost, but the stream can fill up.",
                cause="ack_none",
                stream=plan.name,
            )


def _repeated_work(plans: t.Sequence[ConsumerPlan], moves: t.Sequence[Move]) -> t.Iterator[Note]:
    """Warnings about messages that come a second time, or to a consumer that begins somewhere else."""
    by_name = {one.name: one for one in moves}
    for plan in plans:
        what = f"consumer {plan.stream.name} > {plan.name}"
        yield from plan.repeated
        old = plan.live
        if old is None or not release_of(plan) or not old.delivered.get("consumer_seq"):
            continue
        # A work queue has only what is not finished.
        if plan.stream.config["retention"] == "workqueue" and not plan.open_jobs:
            continue
        if heirs := [one.name for one in moves if by_name[plan.name].hands_to(one)]:
            text = f"its subjects move to {listing(heirs)}, but its position (sequence {Claim.of(old).start}) does not"
            yield Note(
                "consumer_changed",
                f"{what}: {text}. Messages may be redelivered.",
                cause="subjects_moved",
                stream=plan.stream.name,
                consumer=plan.name,
                sequences=(1, int(old.delivered.get("stream_seq") or 0)),
            )


# ------------------------------------------------------------
# The API of an account as it will be when a whole plan is carried out.
#
# The plan for one stream compares it with the others. Here it sees them as they will be, so two streams can exchange
# their places, and a limit counts all new streams together. It also saves a list of all streams for each plan.


class PlannedApi(JetStream):
    """Answers from what will be, where it knows that. Only for requests that change nothing."""

    def __init__(self, js: JetStream, account: Json, streams: t.Mapping[str, StreamInfo]) -> None:
        super().__init__(js.connection)
        vars(self).update(vars(js))
        self._account = account
        self._streams = streams
        self._listing = Listing(tuple(streams.values()))
        self._takers = Takers({name: info.config for name, info in streams.items()})
        self._user: list[Json] = []
        self._consumers: dict[str, dict[str, ConsumerInfo]] = {}

    def beside(self, config: Json) -> PlannedApi:
        """The same for the plan of one stream: its list has only the streams that can make `config` impossible.

        Each plan compares its stream with all in the list. With limits, all streams count.
        """
        tiers = (self._account.get("tiers") or {}).values()
        limits = [value for one in (self._account, *tiers) for value in (one.get("limits") or {}).values()]
        if any(isinstance(value, int) and value > 0 for value in limits):
            return self
        names = self._takers.of(config.get("subjects") or ())
        near = copy.copy(self)
        near._listing = Listing(tuple(self._streams[one] for one in sorted(names)))  # noqa: SLF001 - its own class
        return near

    def expect(self, stream: str, consumers: t.Iterable[ConsumerInfo]) -> None:
        """Set the consumers that a stream will have."""
        self._consumers[stream] = {one.name: one for one in consumers}

    async def call(
        self, subject: str, request: Json | None = None, *, timeout: float | None = None, what: str = ""
    ) -> Json:
        """Send one API request. The account's usage and limits are known."""
        if subject == "INFO":
            return self._account
        return await super().call(subject, request, timeout=timeout, what=what)

    async def user_info(self) -> Json:
        """The user, asked for once."""
        if not self._user:
            self._user.append(await super().user_info())
        return self._user[0]

    async def streams(self) -> Listing[StreamInfo]:
        """All streams, as they will be."""
        return self._listing

    async def consumers(self, stream: str) -> Listing[ConsumerInfo]:
        """All consumers of a stream, as they will be."""
        if stream in self._consumers:
            return Listing(tuple(self._consumers[stream].values()))
        return await super().consumers(stream)
