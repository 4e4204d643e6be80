# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans the restore of one stream: compares the live stream with the backup, and decides. Changes nothing."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Critical, Note
from .._nats.account_limits import Allowance
from .._nats.api import JetStream
from .._nats.hops import is_far
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._nats.subjects import check_stream_name
from .._repository.checks import compare
from .._repository.checks.backup import Backup
from .._repository.manifest import ConsumerRecord
from .._snapshot.rewrite.selection import Selection
from .._snapshot.states import State
from .live.configuration import relaxed_warning
from .live.consumers import expected_consumers, wait_for_consumers
from .live.fence import with_own_subjects
from .live.reservation import reserved_for
from .origins.sources import same_but_starts, sourced
from .preflight import checks
from .preflight.consumers import ConsumerCheck, ServerLimits, ask_limits
from .preflight.relax import possible_config
from .preflight.trial import ask_if_restorable, consumers_of, foresee_room
from .send import Upload
from .verify.restored import compare_live_stream, published_since

if t.TYPE_CHECKING:
    from .._snapshot.reader import Snapshot

# Seconds to wait for the consumers of an existing stream. One may be electing its leader.
_PATIENCE = 6.0


@dataclasses.dataclass(frozen=True)
class RestoreOptions:
    """What to restore and how.

    C(origins): wait for the replicas and origins of the restored stream. C(safety_backup): back up a live stream below
    C(safety_path) before it is replaced. C(preflight): check first whether the restore is possible. When nothing can be
    lost any more, it is simply tried. C(strays): what the system account sees of the copies. C(edit): makes
    the archive that is written for the server from that of the backup.
    """

    stream: str = ""
    on_conflict: str = "fail"
    config: Json = dataclasses.field(default_factory=dict)
    replicas: int | None = None
    placement: Json | None = None
    storage: str | None = None
    verify: str = "quick"
    selection: Selection = dataclasses.field(default_factory=Selection)
    consumers_ahead: str = "move"
    temp_path: str = ""
    drop_unsupported: bool = False
    settle_timeout: float = 60.0
    origins: bool = True
    upload: Upload = dataclasses.field(default_factory=Upload)
    safety_backup: bool = False
    safety_path: str = ""
    preflight: bool = True
    critical: Critical = dataclasses.field(default_factory=Critical)
    strays: Strays | None = None
    edit: t.Callable[[Snapshot], Snapshot] | None = None

    def replaces(self, existing: StreamInfo | None) -> bool:
        """Whether the user allows to replace this stream if it differs."""
        empty = existing is None or not existing.last_seq
        return self.on_conflict == "replace" or (self.on_conflict == "replace_empty" and empty)


@dataclasses.dataclass(frozen=True)
class Target:
    """The account to restore into, as it was when the run began.

    C(sourced): streams that others source from, in the account or in the backup. C(planned): streams that a run in
    check mode would have restored so far. C(gone_back): the last sequence of each stream that this run has restored so
    far, or would have. C(coming): the configurations of all streams that this run restores. C(reserved): streams whose
    subjects another run has reserved. These reservations are not in C(streams).
    """

    account: Json
    streams: Listing[StreamInfo]
    sourced: frozenset[str] = frozenset()
    limits: ServerLimits = dataclasses.field(default_factory=ServerLimits)
    planned: dict[str, StreamInfo] = dataclasses.field(default_factory=dict)
    gone_back: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    coming: tuple[t.Mapping[str, t.Any], ...] = ()
    reserved: frozenset[str] = frozenset()


async def look_at_target(js: JetStream) -> Target:
    """Ask for everything about the account that restores need."""
    streams = await js.streams()
    reserved = frozenset(filter(None, map(reserved_for, streams.items)))
    streams = dataclasses.replace(streams, items=tuple(info for info in streams.items if not reserved_for(info)))
    account = await js.call("INFO", what="JetStream account info")
    limits = await ask_limits(js, streams.items)
    return Target(account, streams, sourced(info.config for info in streams.items), limits, reserved=reserved)


@dataclasses.dataclass(frozen=True)
class Plan:
    """What a restore will do. C(action): C(create), C(replace), C(finish), C(none).

    C(finish): the stream has all its data, and only lacks the consumers in C(absent), or its configuration
    (C(config_update)). C(leftover): an interrupted run left a part of the stream. C(without_subjects): an interrupted
    run left the stream without its subjects. C(relaxed): fields that have to differ from the backup.
    """

    action: str
    name: str
    config: Json
    existing: StreamInfo | None = None
    existing_consumers: tuple[ConsumerInfo, ...] = ()
    absent: tuple[ConsumerRecord, ...] = ()
    differences: tuple[str, ...] = ()
    config_update: bool = False
    leftover: bool = False
    without_subjects: bool = False
    relaxed: tuple[Json, ...] = ()
    warnings: tuple[Note, ...] = ()

    @property
    def changes(self) -> bool:
        """Whether the plan changes anything."""
        return self.action != "none"


def wanted_config(backup: Backup, options: RestoreOptions) -> Json:
    """The configuration of the backup, with the changes that the options ask for."""
    config = {**backup.config, **options.config}
    if options.stream:
        config["name"] = options.stream
    if options.replicas is not None:
        config["num_replicas"] = options.replicas
    if options.placement is not None:
        config["placement"] = options.placement
    if options.storage is not None:
        config["storage"] = options.storage
    return {key: value for key, value in config.items() if value is not None}


async def make_plan(
    js: JetStream, backup: Backup, options: RestoreOptions, target: Target, *, fresh: bool = False, check: bool = False
) -> Plan:
    """Compare the backup with the live stream, and decide. Raises RestoreError if the restore is impossible.

    C(fresh): the stream may have changed since C(target), so ask again. C(check): the plan will not be carried out.
    """
    backup.require_valid()
    config = wanted_config(backup, options)
    check_stream_name(config["name"])
    checks.check_shape(config)
    config, warnings = checks.supported_config(config, backup.consumers, js, options.drop_unsupported)
    name = config["name"]
    existing = next((info for info in target.streams.items if info.name == name), None)
    if fresh or (existing is None and name in (*target.streams.missing, *target.streams.offline)):
        existing = await js.find_stream(name)
    config, relaxed = await possible_config(js, config, target.streams)
    warnings += [relaxed_warning(name, field) for field in relaxed]
    plan = Plan("create", name, config, relaxed=relaxed, warnings=tuple(warnings))
    if existing is not None:
        own_config = with_own_subjects(existing.config)
        if own_config is not None:
            existing = dataclasses.replace(existing, config=own_config)
        replace = options.replaces(existing)
        plan = await _examine(js, backup, config, existing, target.gone_back, tuple(warnings), replace=replace)
        plan = dataclasses.replace(plan, relaxed=relaxed, without_subjects=own_config is not None)
        if plan.changes and not fresh:
            # The list can be seconds old, so decide with the newest state.
            return await make_plan(js, backup, options, target, fresh=True, check=check)
        if plan.action != "replace" or (not options.replaces(existing) and not plan.leftover):
            return plan
    if not options.preflight:
        return plan
    checks.check_storage(config, js)
    checks.check_interest(config, backup)
    checks.check_name(backup, existing, js)
    await checks.check_replicas(config, js)
    checks.check_subjects(config, target.streams.items)
    allow = Allowance(config, target.account, target.streams.items, js.line, target.planned)
    need = await checks.need_of(backup, allow)
    notes = checks.check_limits(config, allow, need, target.streams)
    clustered = js.clustered or is_far(js)
    ConsumerCheck(config, allow, target.limits, counted=not clustered).check(list(consumers_of(backup)))
    if check:
        target.planned[name] = StreamInfo(config, backup.state, "")
        notes += await foresee_room(js, config, target.streams.items, target.planned)
    await checks.check_message_size(backup, js)
    if existing is not None:
        await ask_if_restorable(js, backup, config, existing, is_origin=name in target.sourced)
    return dataclasses.replace(plan, warnings=(*plan.warnings, *notes))


async def _examine(
    js: JetStream,
    backup: Backup,
    config: Json,
    existing: StreamInfo,
    gone_back: t.Mapping[str, int],
    warnings: tuple[Note, ...],
    *,
    replace: bool,
) -> Plan:
    consumers: Listing[ConsumerInfo] = Listing(())
    existing, state, notes = await compare_live_stream(js, backup, existing, gone_back, replace=replace)
    warnings = (*warnings, *notes)
    if existing.state.get("consumer_count"):
        consumers = await wait_for_consumers(js, config["name"], (), _PATIENCE)
    return _against(backup, expected_consumers(backup, js), config, existing, consumers, state, warnings)


def _against(
    backup: Backup,
    records: list[ConsumerRecord],
    config: Json,
    existing: StreamInfo,
    listing: Listing[ConsumerInfo],
    state: list[str],
    warnings: tuple[Note, ...],
) -> Plan:
    consumers, silent = listing.items, {*listing.missing, *listing.offline}
    marked = compare.MARKER in (existing.config.get("metadata") or {})
    wanted = same_but_starts(config, existing.config)
    of_config = compare.config_differences(wanted, existing.config)
    of_consumers, absent = compare.consumer_differences(
        [record for record in records if record.name not in silent],
        consumers,
        int(existing.state.get("first_seq") or 0),
        str(existing.config.get("retention") or "limits"),
    )
    if silent:
        warnings = (
            *warnings,
            (
                Note(
                    "not_compared",
                    f"stream {config['name']}: these consumers did not answer and were not compared:"
                    f" {', '.join(sorted(silent))}.",
                )
            ),
        )
    differences = (*of_config, *state, *of_consumers)
    base = Plan("none", config["name"], config, existing, consumers, differences=differences, warnings=warnings)
    if marked:
        # An interrupted restore left it. If all data is there, finish it. Otherwise replace the rest.
        if state:
            return dataclasses.replace(base, action="replace", leftover=not published_since(backup, existing))
        return dataclasses.replace(base, action="finish", absent=tuple(absent), config_update=True)
    if differences:
        return dataclasses.replace(base, action="replace")
    if absent:
        return dataclasses.replace(base, action="finish", absent=tuple(absent))
    return base


# ------------------------------------------------------------
# What a restore needs to know about stray copies. Only the system account sees them.


@dataclasses.dataclass(frozen=True)
class StrayCopy:
    """The stray C(copies) of one stream. C(values): the same for a result.

    C(known): the cluster has a stream of this name. C(used): that stream has had messages, or a silent server may have
    some. C(lead): how many entries the meta log of a server with a stray copy has more than that of the meta leader.
    """

    copies: tuple[State, ...]
    left_over: bool
    known: bool
    used: bool
    lead: int
    values: Json


class Strays(t.Protocol):
    """What the system account sees of the copies of one account."""

    def confirmed(self, stream: str) -> bool:
        """Whether the stream had stray copies in all looks at the start of the run."""

    async def look(self, stream: str) -> StrayCopy | None:
        """Its stray copies now."""
