# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams that lost messages since a backup or an earlier picture; pure.

Servers call such a stream healthy. The verdict decides what is a loss; this file chooses the sources and the remedy.
"""

from __future__ import annotations

import dataclasses
import functools
import math
import typing as t

from ..._base.paths import account_of, is_account_id, is_transient
from ..._base.text import count, sequences
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import CLOCKS_NS, Key, State, on_conflict_for
from ..._snapshot.verdict import NEED_BACKUP, Evidence, Kind, Question, Verdict, judge
from .. import commands
from ..accounts import AccountIndex
from ..picture.holdings import moment
from .finding import CERTAIN_LOSSES, CRITICAL, INFO, WARNING, Finding

#: In `given_up`, in place of a sequence.
PURGES = "purges"
#: The cause for a stream whose messages could not be compared with its backup.
NOT_COMPARED = "not_compared"
# The cause for a stream that a restore has set back. No source has the state in which that has left it.
_RESTORED = "restore"
# An application that deletes messages routinely has a loss at every recovery point.
_MOST_PER_STREAM = 3


@dataclasses.dataclass(frozen=True)
class Earlier:
    """A stream as a source has it: the backup in `path`, or the last picture if `path` is empty.

    `taken`: seconds since the epoch. `proves`: it is a picture, and the backups before it showed no loss then.
    `recovery_point`: set if only the timeline shows a loss after it, and no backup run has protected it.
    `is_rough`, `extent`: as for that event. `lost_by`: the time of the first backup after the loss.
    `corrupt`: the sequences that the state counts, but the backup lacks.
    """

    state: State
    taken: float
    path: str = ""
    proves: bool = False
    evidence: Evidence = Evidence()  # noqa: RUF009  it cannot change
    recovery_point: str = ""
    is_rough: bool = False
    extent: int = 0
    lost_by: float = 0
    corrupt: Ranges = dataclasses.field(default_factory=Ranges)

    @property
    def protected(self) -> bool:
        """Whether a later backup has found its messages missing."""
        return self.evidence.known is not None

    @property
    def bypassed(self) -> bool:
        """Whether only other backups were restored since its loss."""
        restores = self.evidence.restores
        return self.protected and bool(restores) and not any(one.own for one in restores)

    @property
    def source(self) -> str:
        return (
            f"the backup from {moment(self.taken)}" if self.path else f"the cluster state saved at {moment(self.taken)}"
        )


class Older(t.Protocol):
    """Finds the newest backup of a stream, in any set, that satisfies a test."""

    def __call__(self, key: Key, test: t.Callable[[Earlier], bool]) -> Earlier | None: ...


def _no_older(key: Key, test: t.Callable[[Earlier], bool]) -> None:
    """Where there are no sets."""


@dataclasses.dataclass(frozen=True)
class Accepted:
    """A loss that a person has confirmed: of all of the stream, of what came after `last_seq`, or its `purges`.

    `until`: the time of the confirmation. It does not cover messages that a later backup or picture has.
    `extent`: that of the loss since the newest backup at that time.
    `in_set`: a backup run has noted it, so the timeline knows it. It does not cover the backup in `spared`.
    """

    account: str
    stream: str
    last_seq: int | None = None
    until: float | None = None
    purges: bool = False
    extent: int | None = None
    in_set: bool = False
    spared: str | None = None


class _Loss(t.NamedTuple):
    earlier: Earlier
    verdict: Verdict


class _Named(t.NamedTuple):
    """The ID of a finding, and the beginning of its detail."""

    id: str
    detail: str


class Losses(t.NamedTuple):
    """`unproven`: the streams that can have lost messages which no finding names, each with the cause.

    `purged`: the extent of the loss since each live stream's newest backup, accepted or not.
    """

    findings: list[Finding]
    unproven: dict[Key, str]
    purged: dict[Key, int]


def find_losses(
    live: t.Iterable[State],
    backups: t.Iterable[Earlier],
    last: t.Iterable[Earlier],
    *,
    older: Older = _no_older,
    last_merge: t.Callable[[State], int] = lambda stream: stream.traits.merged,
    known_elsewhere: t.Container[Key] = (),
    unlisted: str = "",
    accepted: t.Iterable[Accepted] = (),
    at_ns: int = 0,
    accounts: AccountIndex | None = None,
) -> Losses:
    """The losses of all streams that `backups` and the `last` picture know.

    `backups`: the newest of each stream, and those before its open losses. `older` finds others that bring messages
    back. `known_elsewhere`: streams without a live copy that another finding names already. `unlisted`: names of live
    servers that did not list their streams. `last_merge`: the time of a stream's last merge, which can have moved its
    consumers back. `at_ns`: the server time.
    """
    accounts = accounts or AccountIndex()
    present = {one.key: one for one in live}
    sources: dict[Key, list[Earlier]] = {}
    for one in (*backups, *last):
        sources.setdefault(one.state.key, []).append(one)
    confirmed: dict[Key, list[Accepted]] = {}
    for entry in accepted:
        confirmed.setdefault((entry.account, entry.stream), []).append(entry)
    compared = any(one.path for earlier in sources.values() for one in earlier)
    unfinished = {(one.account, one.traits.restoring) for one in present.values() if one.traits.restoring}
    found, unproven, purged = [_unfinished(key, accounts) for key in sorted(unfinished)], {}, {}
    for key, earlier in sorted(sources.items()):
        now = present.get(key)
        if is_transient(key[1]) or (now is None and key in known_elsewhere):
            continue
        judged = [_Loss(one, judge(one.state, now, one.evidence._replace(at_ns=at_ns))) for one in earlier]
        relevant = [one for one in judged if not _is_outdated(one, now, earlier)]
        losses = [one for one in relevant if one.verdict.is_loss or one.earlier.is_rough]
        if now and (extent := max((_extent_since(one, math.inf) for one in losses), default=0)):
            purged[key] = extent
        entries = confirmed.get(key, ())
        unaccepted = [loss for loss in losses if not _is_accepted(loss, now, entries)]
        if certain := [one for one in unaccepted if _is_certain(one, now)]:
            groups = _by_incarnation(certain) if now is None or now.traits.mergeable else [certain]
            advised = [_best_backup(now, group, losses, older, at_ns) for group in groups]
            others = [one for one in unaccepted if one not in certain and _needs_own_merge(one.earlier, now, advised)]
            # A replacement would undo the restore before it, or discard what an interrupted merge has saved.
            merges = len(groups) + len(others) > 1 or key in unfinished or any(one.earlier.bypassed for one in certain)
            for group, backup in zip(groups, advised):
                found.append(_finding(now, group, backup, unlisted, accounts, compared=compared, merges=merges))
            found += [] if key in unfinished else _possible_losses(now, others, losses, older, accounts)
        else:
            found += [] if key in unfinished else _possible_losses(now, unaccepted, losses, older, accounts)
            current = (one for one in relevant if not one.earlier.recovery_point)
            if reset := [one.earlier for one in current if one.verdict.is_broken and not losses]:
                found.append(_reset(max(reset, key=lambda one: one.taken)))
            elif now is not None:
                newest = [one for one in judged if not one.earlier.recovery_point]
                found.extend(_consumers(now, newest, last_merge, older, confirmed, accounts))
        unnamed = (one for one in relevant if not (one.earlier.path and one in unaccepted))
        # Without a log, a replacement looks like a merge after the loss of those messages.
        replaced = (one for one in judged if one not in relevant and not one.earlier.evidence.restores)
        fallback = _RESTORED if any(_is_later_loss(one, earlier) for one in replaced) else ""
        if cause := next(filter(None, (_doubt(one, now, entries) for one in unnamed)), fallback):
            unproven[key] = cause
    return Losses(found, unproven, purged)


def _needs_own_merge(source: Earlier, now: State | None, advised: t.Sequence[Earlier | None]) -> bool:
    """Whether a backup with a possible loss can be merged in addition to those that are `advised` for certain ones."""
    return bool(source.path) and source not in advised and (now or source.state).traits.mergeable


def _doubt(compared: _Loss, now: State | None, entries: t.Sequence[Accepted]) -> str:
    """What can hide a loss in a comparison that has no finding."""
    verdict = compared.verdict
    if not compared.earlier.path:
        return "overwrites" if verdict.is_loss and Question.KEYS in verdict.wants else ""
    has_removed = now is not None and now.messages < now.last_seq and not _is_named(compared.earlier, entries)
    if verdict.is_certain and has_removed and any(one.last_seq and _covers(one, compared, now) for one in entries):
        return _RESTORED
    if verdict.is_loss:
        # The count of an accepted purge falls if its keys are written again, or by ordinary removal.
        return verdict.removal.cause if verdict.kind is Kind.PURGED and _extent_since(compared, math.inf) else ""
    return verdict.hidden_by or (NOT_COMPARED if verdict.wants - NEED_BACKUP else "")


def _extent_since(loss: _Loss, time: float) -> int:
    """The extent of a backup's loss, if it can be later than the time. Only a purge counts less than all messages."""
    earlier, verdict = loss
    was_restored = any(one.complete for one in earlier.evidence.restores)
    if was_restored and verdict.kind is Kind.PURGED and earlier.evidence.known not in (None, Kind.PURGED):
        return verdict.extent  # the purge is later than the loss that backups show
    if not earlier.path or ((earlier.recovery_point or earlier.protected) and earlier.lost_by <= time):
        return 0
    if earlier.recovery_point and (earlier.extent or verdict.kind is Kind.PURGED):
        return earlier.extent
    return verdict.extent if verdict.kind is Kind.PURGED else verdict.retained


def _is_certain(loss: _Loss, now: State | None) -> bool:
    """A loss that no backup run has noted can have been accepted long ago, unless the stream was never recreated."""
    earlier = loss.earlier
    same = now is not None and 0 < earlier.state.created == now.created and earlier.evidence.known is not Kind.PURGED
    return loss.verdict.is_certain and (same or not earlier.recovery_point)


def _is_outdated(compared: _Loss, now: State | None, earlier: list[Earlier]) -> bool:
    """Whether another source shows that this one is no measure for the stream."""
    source = compared.earlier
    if not source.path:
        # A later backup shows that the messages of the saved cluster state had left the stream.
        return any(one.taken > source.taken and one.state.first_seq > source.state.last_seq for one in earlier)
    # The stream continues a picture from when all was well. A backup of another history was taken between a loss and
    # its restore, or before a loss that was accepted.
    pictured = next((one.state for one in earlier if one.proves), None)
    if now is None or pictured is None or source.protected or _differ(pictured, now):
        return False
    # Only a replacement gives up the messages of a later backup. A merge would have kept them.
    restores = source.evidence.restores
    is_replaced = not any(one.is_merge for one in restores) if restores else compared.verdict.is_certain
    if _is_later_loss(compared, earlier) and not is_replaced:
        return False
    # An ancestor of a drained stream is the only evidence left.
    return _differ(pictured, source.state) and bool(pictured.messages or judge(source.state, pictured).is_broken)


def _is_later_loss(compared: _Loss, earlier: list[Earlier]) -> bool:
    """Whether the stream lacks messages of a backup that is newer than the saved cluster state."""
    return compared.verdict.is_loss and any(one.proves and one.taken < compared.earlier.taken for one in earlier)


def _differ(one: State, other: State) -> bool:
    """Whether two states, in any order, have different messages at the same sequences."""
    first, second = sorted((one, other), key=lambda state: state.last_ts)
    return judge(first, second).reused


def _reset(earlier: Earlier) -> Finding:
    detail = (
        f"The stream was reset or removed after {earlier.source}. No message from that time would still exist. "
        "Whether it held later messages is unknown."
    )
    return Finding("stream_reset", INFO, (earlier.state.label,), detail, "There is nothing to restore.")


def _unfinished(key: Key, accounts: AccountIndex) -> Finding:
    detail = "A restore or merge of the stream is running or was interrupted. Publishing may fail until it finishes."
    finish = commands.finish(accounts.for_command(key[0]), key[1])
    remedy = f"If that run has exited, repeat it on the same host. To only unblock publishers: {finish}."
    return Finding("restore_unfinished", CRITICAL, (State(*key).label,), detail, remedy)


def _by_incarnation(losses: list[_Loss]) -> list[list[_Loss]]:
    """The losses, newest first, in groups that each need their own backup."""
    groups: list[list[_Loss]] = []
    for one in sorted(losses, key=lambda one: -one.earlier.taken):
        if not groups or any(_ended_before(one.earlier, other.earlier) for other in groups[-1]):
            groups.append([])
        groups[-1].append(one)
    return [[one for one in losses if one in group] for group in groups]


def _ended_before(backup: Earlier, later: Earlier) -> bool:
    """Whether the stream lost the messages of a source before it got those of a later backup."""
    if not backup.path:
        return bool(later.path) and _differ(backup.state, later.state)
    if not (backup.protected and later.path and later.state.messages) or later.state == backup.state:
        return False
    return later.protected or judge(backup.state, later.state).is_broken


def _best_backup(
    now: State | None, group: list[_Loss], losses: list[_Loss], older: Older, at_ns: int
) -> Earlier | None:
    """The backup with the most messages of one `group` of a stream's `losses`."""
    wanted = max((loss.earlier.state for loss in group), key=lambda one: one.last_seq)
    only_config = now is None and not judge(wanted, None, Evidence(at_ns)).retained

    def is_related(backup: State) -> bool:
        return only_config or (backup.last_seq > 0 and not _differ(backup, wanted))

    found = [one for one in losses if one.earlier.path and (is_related(one.earlier.state) or one.earlier.bypassed)]
    best = max(found, key=lambda one: (one in group, one.earlier.state.last_seq), default=None)
    if best:
        return best.earlier
    return older(wanted.key, lambda one: is_related(one.state) and judge(one.state, now, Evidence(at_ns)).is_certain)


def _is_named(source: Earlier, entries: t.Sequence[Accepted]) -> bool:
    """Whether a person has accepted the stream's loss. That adds an entry for purges, and a restore does not."""
    return any(one.purges and (one.until or 0) >= source.taken for one in entries)


def _is_accepted(loss: _Loss, now: State | None, entries: t.Sequence[Accepted]) -> bool:
    """`entries`: those of the stream."""
    is_named = _is_named(loss.earlier, entries)
    return any(_covers(one, loss, now, is_named=is_named) for one in entries)


def _covers(confirmed: Accepted, loss: _Loss, now: State | None, *, is_named: bool = False) -> bool:
    """Whether a person has confirmed all that is missing."""
    source, verdict = loss
    if confirmed.until is not None and source.taken > confirmed.until:
        return False
    if confirmed.extent is not None and _extent_since(loss, confirmed.until or 0) > confirmed.extent:
        return False
    if confirmed.purges:
        # A stored entry has a time, and stands for all that was not certain when a person accepted the stream's loss.
        return not _is_certain(loss, now) if confirmed.until else verdict.kind is Kind.PURGED
    if confirmed.last_seq is None:
        return not (confirmed.in_set and (source.recovery_point or source.path == confirmed.spared))
    # Restored up to there: an older backup also begins with an earlier sequence. But no message there is younger.
    until = int((confirmed.until or 0) * 1e9)
    then = State(*source.state.key, last_seq=confirmed.last_seq, last_ts=until, seen_ns=until and until + CLOCKS_NS)
    if source.path and not verdict.is_certain:
        return False  # the missing messages are not those after a sequence
    # A restore gives up what it leaves out, but neither an earlier loss that backups show, nor a later purge.
    is_earlier = source.protected and (confirmed.until or 0) > source.lost_by
    if source.path and not is_named and (is_earlier or not (verdict.is_broken or judge(source.state, then).behind)):
        return False
    if now is None:
        return confirmed.last_seq == 0
    # Merges can make a stream that was created again look like the restored one.
    created = next((one.previous for one in source.evidence.restores), now.created)
    if source.protected and not is_named and 0 < then.seen_ns < created:
        return False
    since = judge(then, now)
    # A stream that was created again since has also lost the messages up to there.
    return not since.is_broken and (since.descends or not confirmed.last_seq)


def _possible_losses(
    now: State | None, unaccepted: list[_Loss], losses: list[_Loss], older: Older, accounts: AccountIndex
) -> list[Finding]:
    """The warnings about one stream, each with the backup that has the messages."""
    chosen = [one for one in unaccepted if one.earlier.path]
    if unaccepted and not chosen:
        # The picture has no messages that would tell a purge from compaction. A stream's newest backup has.
        chosen = [one for one in unaccepted if Question.KEYS not in one.verdict.wants]
        if backups := [one for one in losses if one.earlier.path and (chosen or not one.earlier.recovery_point)]:
            # The picture shows a further loss after an accepted one.
            chosen = [max(backups, key=lambda one: one.earlier.taken)]
    largest = sorted(chosen, key=lambda one: (-one.verdict.lost, -one.earlier.taken))[:_MOST_PER_STREAM]
    largest.sort(key=lambda one: -one.earlier.taken)
    return [_possible_loss(now, one, _holder(one, older), accounts) for one in largest]


def _holder(loss: _Loss, older: Older) -> Earlier | None:
    """The backup with the missing messages. After its own restore, those that it lacks are in an older one, if any."""
    own = loss.earlier
    if not (0 < loss.verdict.lost <= own.corrupt.count and any(one.complete for one in own.evidence.restores)):
        return own if own.path else None

    def has_them(one: Earlier) -> bool:
        held = own.corrupt.between(one.state.first_seq, one.state.last_seq).without(one.corrupt)
        return bool(held) and one.taken < own.taken and not _differ(one.state, own.state)

    return older(own.state.key, has_them)


def _possible_loss(now: State | None, loss: _Loss, backup: Earlier | None, accounts: AccountIndex) -> Finding:
    verdict, label, possible = loss.verdict, loss.earlier.state.label, _named_possible(loss)
    accept = commands.accept_loss(label, release=False)
    remedy = f"If this was intentional, accept the loss: {accept}."
    if backup is None:
        return Finding(possible.id, WARNING, (label,), f"{possible.detail} No backup contains them.", remedy)
    how = "merge" if (now or backup.state).traits.mergeable else verdict.on_conflict
    (restore,) = commands.restore_from(
        {backup.path: how}, accounts.for_command(backup.state.account), backup.recovery_point
    )
    remedy = f"Restore the messages: {restore}.{_effect(now, how)} {remedy}"
    return Finding(possible.id, WARNING, (label,), possible.detail, remedy, backup.path, how, backup.recovery_point)


def _effect(now: State | None, how: str) -> str:
    """What a restore with this value of on_conflict does to the live stream."""
    text = ""
    if now and now.messages:
        verb = "keeps" if how == "merge" else "replaces"
        text = f" This {verb} the {count(now.messages, 'message')} currently in the stream."
    if now and now.traits.queue and how == "merge":
        text += " Messages acknowledged after the backup are redelivered."
    return text


def _named_possible(loss: _Loss) -> _Named:
    source, verdict = loss.earlier.source, loss.verdict
    missing = f"{count(verdict.lost, 'message')} of {source}"
    if not verdict.is_loss:
        return _Named("loss_unproven", f"The stream lost messages after {source}. Later recovery points can have more.")
    if verdict.kind is Kind.UNKNOWN:
        text = f"The stream was restored, recreated or rolled back. Cannot tell whether it has lost up to {missing}."
        return _Named("loss_unproven", text)
    if verdict.kind is Kind.PURGED:
        doubt = " A lost disk or a partial restore would look the same." if verdict.may_mask_loss else ""
        return _Named("stream_purged", f"A {verdict.removed_by} has removed {missing}.{doubt}")
    lacks = f"up to {missing}" if verdict.lost else "its configuration and consumers"
    return _Named("stream_incomplete", f"The stream was deleted or rolled back. Still missing: {lacks}.")


def _named_certain(now: State | None, loss: _Loss) -> _Named:
    last_seq = loss.earlier.state.last_seq
    if now is None:
        return _Named("stream_lost", "No live server has the stream.")
    if loss.verdict.behind and not loss.verdict.reused:
        return _Named("stream_behind", f"The stream's last sequence dropped from {last_seq} to {now.last_seq}.")
    text = f"The stream no longer has its original messages up to sequence {last_seq}."
    return _Named("stream_recreated", f"{text} It was recreated or rolled back, and then received new messages.")


def _finding(
    now: State | None,
    losses: list[_Loss],
    backup: Earlier | None,
    unlisted: str,
    accounts: AccountIndex,
    *,
    compared: bool,
    merges: bool,
) -> Finding:
    """One finding for a stream: its most serious loss, where its messages are, and the command that restores them."""
    worst = min(losses, key=lambda one: (CERTAIN_LOSSES.index(_named_certain(now, one).id), -one.verdict.lost))
    before, affected, certain = worst.earlier.state, worst.verdict.lost, _named_certain(now, worst)
    lost = count(affected, "message") if affected else "its configuration and consumers"
    detail = f"{certain.detail} Lost: {lost}, compared with {worst.earlier.source}."
    if now is None and unlisted:
        detail += f" The stream may be on {unlisted}, which returned no stream list."
    end = max(one.earlier.state.last_seq for one in losses)
    # For a missing stream, the backup runbook also releases the protected set.
    releases = now is None and any(commands.in_set(one.earlier.path) for one in losses)
    # That runbook needs a login, and knows the account by the name of its entry.
    releases = releases and (accounts.login_of(before.account) == before.account or not accounts.operator_mode)
    give_up = f"If this was intentional, accept the loss: {commands.accept_loss(before.label, release=releases)}."
    if backup is None:
        detail += (
            f" No backup contains {'the lost messages' if affected else 'them'}."
            if compared
            else " No backup was compared."
        )
        return Finding(certain.id, CRITICAL, (before.label,), detail, give_up)
    detail += f" Backup {backup.path} covers the stream up to sequence {backup.state.last_seq}."
    if affected and end > backup.state.last_seq:
        detail += f" No backup covers the later {sequences([(backup.state.last_seq + 1, end)])}."
    if other := _name_taken(backup, accounts):
        remedy = (
            f"The backup belongs to account {accounts.id_of(before.account)}, but {other} now names another account. "
            "Add a login for the original account, and check again. If the new account replaces it, as in a new "
            f"deployment, restore with restore_account and restore_into set to {other}. {give_up}"
        )
        return Finding(certain.id, CRITICAL, (before.label,), detail, remedy)
    how = "merge" if merges else on_conflict_for(now, backup.state) if now else ""
    (restore,) = commands.restore_from({backup.path: how}, accounts.for_command(before.account), backup.recovery_point)
    remedy = f"Restore the stream: {restore}.{_effect(now, how)} {give_up}"
    return Finding(certain.id, CRITICAL, (before.label,), detail, remedy, backup.path, how, backup.recovery_point)


def _name_taken(backup: Earlier, accounts: AccountIndex) -> str:
    """The name of a backup's account directory, if a restore from there could go into another tenant."""
    owner = backup.state.account
    if accounts.login_of(owner) or not (commands.in_set(backup.path) and is_account_id(accounts.id_of(owner))):
        return ""
    name = account_of(backup.path.split("/")[-3])
    return name if accounts.of_login(name) != owner else ""


def _consumers(
    now: State,
    compared: t.Sequence[_Loss],
    last_merge: t.Callable[[State], int],
    older: Older,
    accepted: t.Mapping[Key, list[Accepted]],
    accounts: AccountIndex,
) -> t.Iterator[Finding]:
    """Consumers that are gone or went back, while their stream has all its messages. One finding for each backup.

    `accepted` has a consumer as a stream in the account `ACCOUNT > STREAM`. Its `last_seq` is above the lowest ack
    floor that was accepted, or 0 for any position and for a deletion.
    """

    def may_be_rolled_back(source: Earlier, verdict: Verdict) -> bool:
        # A restore from another copy of the repository leaves no log here, but its report accepts a loss.
        was_restored = any((one.until or math.inf) >= source.taken for one in accepted.get(now.key, ()))
        return verdict.may_be_older_disk and not was_restored

    def is_ahead(source: Earlier, verdict: Verdict, name: str) -> bool:
        floor, live = source.state.consumers.get(name), now.consumers.get(name)
        if floor is None or any(
            source.taken <= (one.until or math.inf) and (one.last_seq or 0) <= (0 if live is None else live + 1)
            for one in accepted.get((now.label, name), ())
        ):
            return False
        is_merged = verdict.merged and not may_be_rolled_back(source, verdict)
        may_be_merged = is_merged or verdict.kind is Kind.UNKNOWN or last_merge(now) > source.taken * 1e9
        # Positions before the first message mean the same.
        return live is None or (max(live, now.first_seq - 1) < floor and not may_be_merged)

    def restores(backup: Earlier, name: str, seen: Earlier) -> bool:
        state, floor = backup.state, backup.state.consumers.get(name)
        if not backup.path or floor is None or not (state.durables is None or name in state.durables):
            return False
        # A still earlier backup with a higher position is from before a deliberate reset.
        if floor > now.last_seq or (backup.taken < seen.taken and floor > seen.state.consumers[name]):
            return False
        verdict = judge(state, now, backup.evidence)
        return is_ahead(backup, verdict, name) and verdict.descends and not verdict.reused

    newest_first = sorted(compared, key=lambda one: -one.earlier.taken)
    by_backup: dict[str, dict[str, str]] = {}
    for name in sorted({name for one in compared for name in one.earlier.state.consumers}):
        ahead = [one.earlier for one in newest_first if is_ahead(*one, name)]
        if not ahead:
            continue
        # The newest backup can be from after the loss. Then only the saved cluster state shows it.
        backup = next((one for one in ahead if restores(one, name, one)), None)
        backup = backup or older(now.key, functools.partial(restores, name=name, seen=ahead[0]))
        seen = backup or ahead[0]
        then = f"{seen.state.consumers[name]} in {seen.source}"
        text = f"{name} no longer exists, but had ack floor {then}"
        if name in now.consumers:
            text = f"{name} has ack floor {now.consumers[name]}, but had {then}"
        by_backup.setdefault(seen.path if backup else "", {})[name] = text
    for path, texts in by_backup.items():
        labels = tuple(f"{now.label} > {name}" for name in texts)
        detail = f"{'; '.join(list(texts.values())[:6])}."
        remedy = f"If this was intentional, accept it: {commands.run('assess', {'assess_given_up': list(labels)})}."
        if path:
            detail += f" Backup {path} has {'these positions' if len(texts) > 1 else 'that position'}."
            (reset,) = commands.reset_consumers({path: list(texts)}, accounts.for_command(now.account))
            remedy = f"Stop the workers, then restore the positions: {reset}. {remedy}"
        else:
            detail += f" No backup has {'these positions' if len(texts) > 1 else 'that position'}."
            remedy = f"Recreate missing consumers, and expect redelivery of acknowledged messages. {remedy}"
        yield Finding("consumer_position_lost", WARNING, labels, detail, remedy, path)
