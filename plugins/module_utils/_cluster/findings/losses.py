# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams that lost messages since a backup or an earlier picture; pure.

Servers call such a stream healthy. `loss_since` decides what is a loss; this file chooses the evidence and the remedy.
"""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from ..._base.paths import account_of, is_account_id, is_transient
from ..._base.text import count, sequences
from ..._snapshot.states import (
    BEHIND,
    RECREATED,
    Key,
    State,
    discontinuity,
    gained_older,
    is_recreated,
    loss_since,
    on_conflict_for,
    remaining,
)
from .. import commands
from ..accounts import AccountIndex
from ..picture.holdings import moment
from .finding import CRITICAL, INFO, WARNING, Finding

_GRAVITY = ("stream_lost", "stream_recreated", "stream_behind")


@dataclasses.dataclass(frozen=True)
class Earlier:
    """A stream as a source has it: the backup in `path`, or the last picture if `path` is empty.

    `taken`: seconds since the epoch. `proves`: it is a picture, and the backups before it showed no loss then.
    `protected`: a later backup found its messages missing, and no merge has returned them all. `bypassed`: only
    other backups were merged since. That raises the sequences too, so they prove nothing.
    """

    state: State
    taken: float
    path: str = ""
    proves: bool = False
    protected: bool = False
    bypassed: bool = False

    @property
    def source(self) -> str:
        return (
            f"the backup from {moment(self.taken)}" if self.path else f"the cluster state saved at {moment(self.taken)}"
        )


class Older(t.Protocol):
    """Finds the newest backup of a stream, in any set since a time (in seconds), whose state satisfies a test."""

    def __call__(self, key: Key, test: t.Callable[[State], bool], since: float = 0.0) -> Earlier | None: ...


def _no_older(key: Key, test: t.Callable[[State], bool], since: float = 0.0) -> None:
    """Where there are no sets."""


@dataclasses.dataclass(frozen=True)
class Accepted:
    """A loss that a person has confirmed: of all of the stream, or of what came after `last_seq`.

    `until`: the time of the confirmation. It does not cover messages that a later backup or picture has.
    """

    account: str
    stream: str
    last_seq: int | None = None
    until: float | None = None


@dataclasses.dataclass(frozen=True)
class _Loss:
    """`word`: `stream_lost`, `stream_recreated` or `stream_behind`. `affected`: how many messages."""

    word: str
    earlier: Earlier
    affected: int
    detail: str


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
) -> list[Finding]:
    """The losses of all streams that `backups` (the newest of each) and the `last` picture know.

    `older` finds losses that came before the newest backup, and what brings them back. `known_elsewhere`: streams
    without a live copy that another finding names already. `unlisted`: names of live servers that did not list their
    streams. `last_merge`: the time of a stream's last merge, which can have moved its consumers back.
    `at_ns`: the server time.
    """
    accounts = accounts or AccountIndex()
    present = {one.key: one for one in live}
    sources: dict[Key, list[Earlier]] = {}
    for one in (*backups, *last):
        sources.setdefault(one.state.key, []).append(one)
    confirmed = list(accepted)
    compared = any(one.path for earlier in sources.values() for one in earlier)
    unfinished = {(one.account, one.traits.restoring) for one in present.values() if one.traits.restoring}
    found = [_unfinished(key, accounts) for key in sorted(unfinished)]
    for key, earlier in sorted(sources.items()):
        now = present.get(key)
        if is_transient(key[1]) or (now is None and key in known_elsewhere):
            continue
        evidence = [one for one in _of_one_history(now, earlier) if not _is_superseded(one, earlier)]
        losses = [loss for one in evidence if (loss := _loss(now, one, at_ns))]
        reset = [] if losses else [one for one in evidence if _is_reset(now, one)]
        if now is not None and not losses:
            losses = _before_newest(now, earlier, older, at_ns)
        losses = [loss for loss in losses if not any(_covers(one, loss, now) for one in confirmed)]
        if losses:
            groups = _by_incarnation(losses) if now is None or now.traits.mergeable else [losses]
            # A replacement would undo the restore before it, or discard what an interrupted merge has saved.
            merges = len(groups) > 1 or key in unfinished or any(one.earlier.bypassed for one in losses)
            for group in groups:
                backup = _best_backup(now, group, earlier, older, at_ns)
                found.append(_finding(now, group, backup, unlisted, accounts, compared=compared, merges=merges))
        elif reset:
            found.append(_reset(max(reset, key=lambda one: one.taken)))
        elif now is not None:
            found.extend(_consumers(now, earlier, last_merge))
    return found


def _is_superseded(saved: Earlier, earlier: list[Earlier]) -> bool:
    """Whether a later backup shows that the messages of a saved cluster state had left the stream in the usual way."""
    return not saved.path and any(
        one.taken > saved.taken and one.state.first_seq > saved.state.last_seq for one in earlier
    )


def _is_reset(now: State | None, earlier: Earlier) -> bool:
    return bool(discontinuity(now, earlier.state)) and not (now and _may_be_merged(now, earlier))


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
    """Whether the stream lost the messages of a backup before it got those of a later one."""
    if not (backup.protected and later.path and later.state.messages) or later.state == backup.state:
        return False
    return later.protected or is_recreated(later.state, backup.state) or later.state.last_seq < backup.state.last_seq


def _best_backup(
    now: State | None, losses: list[_Loss], earlier: list[Earlier], older: Older, at_ns: int
) -> Earlier | None:
    wanted = max((loss.earlier.state for loss in losses), key=lambda one: one.last_seq)
    helps = functools.partial(_helps, now=now, wanted=wanted, at_ns=at_ns)
    own = [loss.earlier for loss in losses]
    found = [one for one in earlier if one.path and (helps(one.state) or (one.bypassed and one in own))]
    return max(found, key=lambda one: (one in own, one.state.last_seq), default=None) or older(wanted.key, helps)


def _may_be_merged(now: State, earlier: Earlier) -> bool:
    """Whether a merge explains the old messages that a stream has gained. The next backup checks its messages.

    A replicated stream gets a new creation time from a merge. With the same one, another replica has taken over:
    a more complete one if the last message is the same, and otherwise possibly an outdated one.
    """
    before = earlier.state
    repaired = now.created != 0 and (now.last_seq, now.last_ts) == (before.last_seq, before.last_ts)
    explained = repaired or now.traits.single or now.created != before.created
    return explained and not earlier.protected and gained_older(now, before, int(earlier.taken * 1e9))


def _before_newest(now: State, earlier: list[Earlier], older: Older, at_ns: int) -> list[_Loss]:
    """The loss of a stream that was backed up after it had come back empty.

    An older set then has more of the same stream. A picture can prove that the sets before it do not.
    """
    taken_ns = int(max(one.taken for one in earlier) * 1e9)

    def ended(before: State) -> bool:
        same = before.created != 0 and before.created == now.created
        # If the stream gained old messages, the backup that followed has checked them.
        return same and bool(discontinuity(now, before)) and not gained_older(now, before, taken_ns)

    found = older(now.key, ended, max((one.taken for one in earlier if one.proves), default=0.0))
    loss = _loss(now, found, at_ns) if found else None
    return [loss] if loss else []


def _of_one_history(now: State | None, earlier: list[Earlier]) -> list[Earlier]:
    """The sources, without backups that were taken between a loss of the stream and its restore.

    A picture can prove that all was well at its time. If the stream continues what that picture has, a backup with
    other messages does not count.
    """
    pictured = [one.state for one in earlier if one.proves]
    if now is None or not pictured or is_recreated(now, pictured[0]):
        return earlier
    others = [one for one in earlier if one.path and is_recreated(one.state, pictured[0])]
    # An ancestor of a drained stream also begins earlier, and is the only evidence left.
    return [
        one
        for one in earlier
        if one not in others or not (pictured[0].messages or discontinuity(pictured[0], one.state))
    ]


def _helps(backup: State, now: State | None, wanted: State, at_ns: int) -> bool:
    """Whether a backup has lost messages: it is of the same stream, and has more of it than the live one."""
    if now is None and not remaining(wanted, now, at_ns):
        return True  # only the configuration and the consumers are missing
    if not backup.last_seq or is_recreated(backup, wanted):
        return False
    if now is None:
        return True
    return remaining(backup, now, at_ns) > 0 and (is_recreated(now, wanted) or backup.last_seq > now.last_seq)


def _covers(confirmed: Accepted, loss: _Loss, now: State | None) -> bool:
    """Whether a person has confirmed all that is missing."""
    if (confirmed.account, confirmed.stream) != loss.earlier.state.key:
        return False
    if confirmed.until is not None and loss.earlier.taken > confirmed.until:
        return False
    if confirmed.last_seq is None:
        return True
    if now is None:
        return confirmed.last_seq == 0
    if now.last_seq < confirmed.last_seq:
        return False
    # Restored up to there: an older backup also begins with an earlier sequence. But no message there is younger.
    then = State(*now.key, last_seq=confirmed.last_seq, last_ts=int((confirmed.until or 0) * 1e9))
    return not is_recreated(now, then)


def _loss(now: State | None, earlier: Earlier, at_ns: int) -> _Loss | None:
    before = earlier.state
    kind, affected = loss_since(now, before, at_ns), remaining(before, now, at_ns)
    if now is None:
        return _Loss("stream_lost", earlier, affected, "No live server has the stream.") if kind else None
    # A queue can have finished all jobs that would show it.
    hidden = affected and earlier.bypassed and now.traits.queue and now.first_seq > before.last_seq
    if hidden or (kind == RECREATED and not _may_be_merged(now, earlier)):
        detail = (
            f"The stream no longer has its original messages up to sequence {before.last_seq}. It was recreated "
            "or rolled back, and then received new messages."
        )
        return _Loss("stream_recreated", earlier, affected, detail)
    if kind == BEHIND:
        detail = f"The stream's last sequence dropped from {before.last_seq} to {now.last_seq}."
        return _Loss("stream_behind", earlier, min(affected, before.last_seq - now.last_seq), detail)
    return None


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
    worst = min(losses, key=lambda one: (_GRAVITY.index(one.word), -one.affected))
    before = worst.earlier.state
    lost = count(worst.affected, "message") if worst.affected else "its configuration and consumers"
    detail = f"{worst.detail} Lost: {lost}, compared with {worst.earlier.source}."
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
            f" No backup contains {'the lost messages' if worst.affected else 'them'}."
            if compared
            else " No backup was compared."
        )
        return Finding(worst.word, CRITICAL, (before.label,), detail, give_up)
    detail += f" Backup {backup.path} covers the stream up to sequence {backup.state.last_seq}."
    if worst.affected and end > backup.state.last_seq:
        detail += f" No backup covers the later {sequences([(backup.state.last_seq + 1, end)])}."
    if other := _name_taken(backup, accounts):
        remedy = (
            f"The backup belongs to account {accounts.id_of(before.account)}, but {other} now names another account. "
            "Add a login for the original account, and check again. If the new account replaces it, as in a new "
            f"deployment, restore with restore_account and restore_into set to {other}. {give_up}"
        )
        return Finding(worst.word, CRITICAL, (before.label,), detail, remedy)
    how, there = "merge" if merges else on_conflict_for(now, backup.state) if now else "", ""
    if now and now.messages:
        there = (
            f" This {'keeps' if how == 'merge' else 'replaces'} the {count(now.messages, 'message')} currently in "
            "the stream."
        )
    if now and now.traits.queue and how == "merge":
        there += " Messages acknowledged after the backup are redelivered."
    (restore,) = commands.restore_from({backup.path: how}, accounts.for_command(before.account))
    remedy = f"Restore the stream: {restore}.{there} {give_up}"
    return Finding(worst.word, CRITICAL, (before.label,), detail, remedy, backup.path, how)


def _name_taken(backup: Earlier, accounts: AccountIndex) -> str:
    """The name of a backup's account directory, if a restore from there could go into another tenant."""
    owner = backup.state.account
    if accounts.login_of(owner) or not (commands.in_set(backup.path) and is_account_id(accounts.id_of(owner))):
        return ""
    name = account_of(backup.path.split("/")[-3])
    return name if accounts.of_login(name) != owner else ""


def _consumers(now: State, earlier: t.Iterable[Earlier], last_merge: t.Callable[[State], int]) -> t.Iterator[Finding]:
    """Consumers that are gone or went back, while their stream has all its messages."""
    back: dict[str, str] = {}
    for one in earlier:
        for name, floor in one.state.consumers.items():
            if name not in now.consumers:
                back.setdefault(name, f"{name} no longer exists, but had ack floor {floor} in {one.source}")
            elif now.consumers[name] < floor and not (_may_be_merged(now, one) or last_merge(now) > one.taken * 1e9):
                text = f"{name} has ack floor {now.consumers[name]}, but had {floor} in {one.source}"
                back.setdefault(name, text)
    if back:
        labels = tuple(f"{now.label} > {name}" for name in sorted(back))
        detail = f"{'; '.join(back[name] for name in sorted(back)[:6])}."
        remedy = "Expect redelivery of acknowledged messages. If this was intentional, no action is needed."
        yield Finding("consumer_position_lost", WARNING, labels, detail, remedy)
