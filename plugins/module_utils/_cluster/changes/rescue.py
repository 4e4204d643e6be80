# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan of a rescue: it lowers the quorum of a meta group that has lost it for good; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._nats.replicas import peer_id
from ..picture.holdings import LastPicture
from ..picture.inventory import KnownBackup, newest, states
from ..picture.model import Picture, Server
from ..quorum import Meta
from ..release_lines import can_rescue, oldest_line, recovery_without_rescue
from .plan import (
    FENCE,
    Plan,
    Refusal,
    ambiguity_refusals,
    connected_to,
    meta_facts,
    quorum_refusals,
    some_of,
    unlisted_refusals,
)

KnownStates = t.Mapping[str, t.Mapping[str, int]]


@dataclasses.dataclass(frozen=True)
class Rescue:
    """`plan`, the quorum to ask for, and the members to be removed afterwards (peer ids)."""

    plan: Plan
    quorum: int
    dead: tuple[str, ...] = ()


def known_states(
    picture: Picture, given: KnownStates, last: LastPicture | None, backups: t.Iterable[KnownBackup]
) -> dict[str, dict[str, int]]:
    """How far the streams were, from all sources. For a stream in `given`, only that value counts.

    Streams that no survivor ever had are left out, if the source shows it.
    """
    known = states(newest(backups))
    for (account, name, consumer), (peers, last_seq) in (last.copies if last else {}).items():
        streams = known.setdefault(account, {})
        if consumer:
            continue
        if peers & picture.alive:
            streams[name] = max(last_seq, streams.get(name, 0))
        else:
            streams.pop(name, None)
    for account, answered_at in given.items():
        known.setdefault(account, {}).update(answered_at)
    return {account: streams for account, streams in known.items() if streams}


def behind(picture: Picture, known: KnownStates) -> tuple[list[Note], list[Note]]:
    """Streams that all survivors have only in an older state, and streams that no survivor has."""
    best: dict[tuple[str, str], int] = {}
    for stream in picture.streams:
        copies = [replica.last_seq for replica in stream.group.replicas if replica.last_seq is not None]
        if copies:
            best[stream.account, stream.name] = max(copies)
    stale, absent = [], []
    for account, streams in sorted(known.items()):
        for name, last in sorted(streams.items()):
            have = best.get((account, name))
            if have is None and last == 0:
                continue  # the user set it to 0: it was deleted
            if have is None:
                text = f"{account} > {name} (last known sequence {last})"
                absent.append(
                    Note("data_lost", text, cause="no_copy", account=account, stream=name, sequences=(1, last))
                )
            elif have < last:
                text = f"{account} > {name} (at sequence {have}, previously {last})"
                stale.append(
                    Note("data_lost", text, cause="old_copy", account=account, stream=name, sequences=(have + 1, last))
                )
    return stale, absent


def _confirmed(meta: Meta, confirmed: t.Iterable[str]) -> dict[str, str]:
    """Peer id of each confirmed server, which is given by its name or its id."""
    return {(one if one in meta.members else peer_id(one)): one for one in confirmed}


def plan_rescue(
    picture: Picture,
    confirmed: t.Sequence[str],
    wanted: int | None,
    known: KnownStates | None,
    accept_stale: bool,
    fenced: bool = False,
) -> Rescue:
    """Lower the quorum to the number of live voters, or to `wanted`."""
    meta, line = picture.meta, oldest_line(picture)
    facts, nobody = meta_facts(picture), Server("")
    if meta is None:
        return Rescue(Plan(nobody, True, tuple(quorum_refusals(picture))), 0)
    if meta.has_quorum and meta.leader:
        return Rescue(Plan(nobody, False, arithmetic=facts), meta.needed)
    refusals: list[Refusal] = []
    if not can_rescue(line):
        refusals.append(Refusal("unsupported_by_server", recovery_without_rescue(line)))
    refusals.extend(ambiguity_refusals(picture))
    if meta.claims:
        why = f"Some survivors still report a meta leader ({picture.names(meta.claims)}). Run this again in 30 seconds."
        refusals.append(Refusal("leader_known", why))
    if meta.has_quorum:
        why = "Enough voters are online to elect a meta leader without a rescue. Check again in 30 seconds."
        refusals.append(Refusal("quorum_not_lost", why))
    refusals.extend(_dead_refusals(picture, meta, _confirmed(meta, confirmed), fenced))
    refusals.extend(unlisted_refusals(picture) if known else ())
    votes = len(meta.voters)
    if votes == 0:
        refusals.append(
            Refusal(
                "no_survivor",
                "No survivor has the meta group's data. Restore the backups into a new cluster instead.",
            )
        )
    quorum = votes if wanted is None else wanted
    if quorum < votes:
        why = (
            f"quorum_needed {quorum} is below the number of live voters ({votes}), which could allow two leaders. "
            "Set it to auto."
        )
        refusals.append(Refusal("quorum_too_low", why))
    elif wanted is not None and wanted > votes:
        why = (
            f"quorum_needed {quorum} exceeds the number of live voters ({votes}), so no leader could be elected. "
            "Set it to auto."
        )
        refusals.append(Refusal("quorum_too_high", why))
    warnings = _known(picture, known, accept_stale, refusals)
    text = f"{facts} Rescue quorum: {quorum}; live voters: {votes}."
    plan = Plan(nobody, True, tuple(refusals), tuple(warnings), text)
    return Rescue(plan, quorum, tuple(sorted(meta.members - picture.alive)))


def _dead_refusals(picture: Picture, meta: Meta, dead: dict[str, str], fenced: bool) -> list[Refusal]:
    """Each member must be alive or confirmed dead, and no sign may contradict the confirmation."""
    refusals = []
    talking = [given for peer, given in sorted(dead.items()) if peer in picture.alive or peer not in picture.absent]
    non_members = [given for peer, given in dead.items() if peer not in meta.members and peer not in picture.alive]
    if non_members:
        why = (
            f"confirmed_dead lists {', '.join(non_members)}, but the meta group members are "
            f"{picture.names(meta.members)}. Correct the list."
        )
        refusals.append(Refusal("unknown_server", why))
    talking = [given for given in talking if given not in non_members]
    if talking:
        why = (
            f"confirmed_dead lists {', '.join(talking)}, which still responded. A rescue could create two meta "
            "leaders. List only stopped servers."
        )
        refusals.append(Refusal("server_online", why))
    routed = {peer for peer in dead if connected_to(picture, {peer})}
    if routed and not fenced:
        names = ", ".join(dead[peer] for peer in sorted(routed))
        why = (
            f"confirmed_dead lists {names}, to which other servers are still connected. Such a server is frozen, "
            f"partitioned, or lost power less than 2 minutes ago. {FENCE}"
        )
        refusals.append(Refusal("server_frozen", why))
    open_ones = meta.members - picture.alive - dead.keys()
    if open_ones:
        why = (
            f"No response from {picture.names(open_ones)}. Make sure that each unresponsive server is stopped, then "
            "add it to confirmed_dead."
        )
        refusals.append(Refusal("not_confirmed_dead", why))
    return refusals


def _known(picture: Picture, known: KnownStates | None, accept_stale: bool, refusals: list[Refusal]) -> list[Note]:
    """Refuse if the survivors' data is older than known. Returns warnings."""
    if not known:
        text = (
            "Cannot check the survivors for stale data without known_states, last_picture or backups. A survivor "
            "that went offline before the other servers would silently roll the cluster back."
        )
        return [Note("not_compared", text, cause="no_known_states")]
    stale, absent = behind(picture, known)
    if accept_stale:
        return [
            *(one.reworded(f"The survivors have stale data: {one}. Newer messages are lost.") for one in stale),
            *(
                one.reworded(f"No survivor has a replica of {one}. Restore the stream after the rescue.")
                for one in absent
            ),
        ]
    if stale:
        text = f"The survivors have stale data: {some_of(stale)}."
        more = "A rescue would roll the cluster back. Start a dead server with its disk instead, or set accept_stale."
        refusals.append(Refusal("stale_survivor", f"{text} {more}"))
    if absent:
        text = f"No survivor has a replica of {some_of(absent)}."
        more = (
            "Such streams were stored only on dead servers, were deleted, or are newer than the survivors' "
            "data. If they were deleted, set them to 0 in known_states. To continue without them, set "
            "accept_stale, and restore them later."
        )
        refusals.append(Refusal("stale_survivor", f"{text} {more}"))
    return []
