# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans of a change of the membership, and the reasons to refuse one, each with its arithmetic; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base import text
from ..._base.notes import Note
from ..._nats.replicas import peer_id
from ..errors import RefusedError
from ..picture.holdings import Held
from ..picture.inventory import Inventory
from ..picture.model import Picture, Server
from ..release_lines import NO_NEW_NAMES, can_evacuate, oldest_line, shows_membership_changes

# What to do about a server that is silent while others have connections to it.
FENCE = (
    "Make sure that it is stopped and cannot restart, then set fenced. Or set frozen_timeout to 130: connections "
    "to a powered-off host close within 2 minutes."
)


# ------------------------------------------------------------
# Plans of a change, refusals, and the server that a name means; pure.


@dataclasses.dataclass(frozen=True)
class Refusal:
    """A reason to refuse a change. `word`: the word in `error`."""

    word: str
    why: str


@dataclasses.dataclass(frozen=True)
class Plan:
    """What a run would do to `target`. `needed` is false if there is nothing to do.

    `lost`: what would be lost for good. `unhealed`: labels of streams that would keep too few replicas.
    """

    target: Server
    needed: bool
    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[Note, ...] = ()
    arithmetic: str = ""
    lost: tuple[Held, ...] = ()
    unhealed: tuple[str, ...] = ()

    def check(self, values: dict[str, t.Any] | None = None) -> None:
        """Raise RefusedError with all reasons, if there are any. `values`: results, if not those of the plan."""
        if self.refusals:
            why = " ".join(refusal.why for refusal in self.refusals)
            text = f"Refused, and nothing was changed. {why} {self.arithmetic}".strip()
            raise RefusedError(text, error=self.refusals[0].word, values=values or self.values())

    def values(self) -> dict[str, t.Any]:
        """The plan as module results."""
        return {
            "peer": self.target.peer,
            "server": self.target.name,
            "needed": self.needed,
            "refusals": [dataclasses.asdict(refusal) for refusal in self.refusals],
            "arithmetic": self.arithmetic,
            "lost": [{**dataclasses.asdict(one), "name": one.label} for one in self.lost],
            "degraded": list(self.unhealed),
        }


def resolve(picture: Picture, wanted: str) -> Server | Refusal | None:
    """The server with this name or peer id, if it is a member or answers; else `None`.

    The peer id is computed from the name. So a member is found even if no live server knows its name any more.
    """
    known = {server.peer for server in picture.servers}
    hits = {server.peer for server in picture.servers if wanted in (server.name, server.peer)}
    hits |= {peer_id(wanted)} & known
    if len(hits) > 1:
        why = f"{wanted!r} matches more than one server ({picture.names(hits)}). Specify the peer ID."
        return Refusal("ambiguous_server", why)
    for peer in hits:
        server = picture.server(peer)
        return server if server.name or peer_id(wanted) != peer else dataclasses.replace(server, name=wanted)
    return None


def meta_facts(picture: Picture) -> str:
    """The meta group's arithmetic as a sentence."""
    meta = picture.meta
    if meta is None:
        return ""
    how = "lowered by a rescue" if meta.rescue else f"a majority of {meta.size}"
    return (
        f"Meta group: {text.count(meta.size, 'member')} ({picture.names(meta.members)}), "
        f"{text.count(len(meta.voters), 'live voter')} ({picture.names(meta.voters)}), quorum "
        f"{meta.needed} ({how})."
    )


def some_of(labels: t.Iterable[str], most: int = 20) -> str:
    """Labels for a sentence; only the first ones if there are many."""
    return text.listing(labels, most)


def reasons_of(reasons: t.Mapping[str, str]) -> str:
    """The first labels in alphabetical order, each with its reason."""
    return some_of((f"{label} ({why})" for label, why in sorted(reasons.items())), 10)


# ------------------------------------------------------------
# The reasons to refuse a change of the membership, each with its arithmetic; pure.


def shared_name(picture: Picture) -> Refusal:
    """Servers with the same name share a peer id, so their votes cannot be counted."""
    why = (
        f"Cannot count votes: more than one live server is named {', '.join(picture.duplicates)}. Stop the server "
        "that was started by mistake, then run this again."
    )
    return Refusal("ambiguous_server", why)


def ambiguity_refusals(picture: Picture) -> t.Iterator[Refusal]:
    """More than one meta group answers and the option domain is not set, or servers share a name."""
    if picture.ambiguous:
        others = ", ".join(repr(domain) for domain in picture.other_domains)
        why = f"Servers in other JetStream domains also responded ({others}). Set domain to select one."
        yield Refusal("several_meta_groups", why)
    if picture.duplicates:
        yield shared_name(picture)


def quorum_refusals(picture: Picture) -> list[Refusal]:
    """The reasons to refuse any change. The live voters are counted; what a leader says does not matter."""
    meta = picture.meta
    if meta is None:
        return [Refusal("not_clustered", "This server is not part of a JetStream cluster: it has no meta group.")]
    found = list(ambiguity_refusals(picture))
    if not meta.has_quorum:
        dead = picture.names(meta.members - picture.alive)
        claim = f" Some servers still report a stale leader ({picture.names(meta.claims)})." if meta.claims else ""
        why = (
            f"The meta group has lost quorum: it has {text.count(len(meta.voters), 'live voter')} and needs "
            f"{meta.needed}.{claim} A change would apply only after the dead servers ({dead}) return, and a removal "
            f"would then disable them. Restart the dead servers, or run jetstream_meta_rescue. {NO_NEW_NAMES}"
        )
        found.append(Refusal("no_quorum", why))
    elif not meta.leader:
        why = "The meta group is still electing a leader. Run this again in 30 seconds."
        found.append(Refusal("no_meta_leader", why))
    if meta.changing and shows_membership_changes(oldest_line(picture)):
        why = (
            f"Another membership change is in progress ({picture.names(meta.changing)}). Wait for it to finish, "
            "then run this again."
        )
        found.append(Refusal("membership_change_pending", why))
    return found


def unlisted_refusals(picture: Picture) -> list[Refusal]:
    """A live member did not list its streams, so nobody can say what a change would do to them."""
    blind = [server.peer for server in picture.servers if server.unlisted]
    if not blind:
        return []
    why = f"No stream list was received from {picture.names(blind)}. Run this again with a longer request_timeout."
    return [Refusal("incomplete_picture", why)]


def connected_to(picture: Picture, silent: t.AbstractSet[str]) -> list[str]:
    """Labels of live servers with an open connection to one of `silent` that does not answer."""
    quiet = silent - picture.alive
    return sorted(server.label for server in picture.servers if server.alive and quiet & server.routes)


def alive_refusals(picture: Picture, target: Server, allow_online: bool, fenced: bool = False) -> list[Refusal]:
    """The server is alive or may be alive: it answers, it answered before, or others have a connection to it.

    `fenced`: the user says that it is off. Then open connections to it are only not closed yet.
    """
    meta = picture.meta
    if meta and target.alive and target.peer in (meta.leader, *meta.claims):
        why = f"{target.label} is the meta leader. Run jetstream_leader_stepdown first, then run this again."
        return [Refusal("is_meta_leader", why)]
    if allow_online:
        return []
    if target.alive and not target.jetstream:
        why = (
            f"{target.label} is online, but its JetStream is disabled. Check its log, configuration and disk, then "
            "restart it. To remove it anyway, stop it first, or set allow_online."
        )
        return [Refusal("server_online", why)]
    if target.alive:
        why = (
            f"{target.label} is online. Removing it would disable its JetStream immediately and lose any streams "
            "stored only there. Run jetstream_peer_evacuate, stop the server, then run this again. To remove it "
            "anyway, set allow_online."
        )
        return [Refusal("server_online", why)]
    if target.peer not in picture.absent or not picture.trusted:
        why = f"{target.label} has not been unresponsive long enough to be considered dead. Run this again."
        return [Refusal("server_online", why)]
    routed = connected_to(picture, {target.peer})
    if routed and not fenced:
        why = (
            f"{target.label} does not respond, but is still connected to {', '.join(routed)}. It is frozen, "
            f"partitioned, or lost power less than 2 minutes ago. {FENCE}"
        )
        return [Refusal("server_frozen", why)]
    return []


def data_refusals(picture: Picture, target: Server, inventory: Inventory, accept: bool) -> list[Refusal]:
    """Only this server has some streams, or it is not known which ones it has.

    Ephemeral consumers do not count, because their clients create them again.
    """
    if accept:
        return []
    found = []
    held = [one for one in inventory.held if not one.ephemeral]
    if held:
        back = " Run jetstream_peer_evacuate first to move it." if target.alive else ""
        if not target.alive and can_evacuate(oldest_line(picture)):
            back = (
                " If the disk may be recoverable, run jetstream_peer_evacuate for the dead server instead: the "
                "data then moves when the server returns. Memory streams are lost either way."
            )
        sure = "" if all(one.certain for one in held) else " (or another dead server)"
        why = (
            f"Only {target.label}{sure} stores {some_of(one.text for one in held)}. The removal would lose this "
            f"data.{back} To accept the loss, back up what you can, then set accept_data_loss."
        )
        found.append(Refusal("data_loss", why))
    if inventory.unknown:
        why = (
            f"Cannot determine which streams of {', '.join(inventory.unknown)} were stored only on {target.label}. "
            "Add the account credentials to accounts, or set last_picture to a saved jetstream_cluster_info "
            "result. To continue anyway, set accept_data_loss."
        )
        found.append(Refusal("unknown_holdings", why))
    return found
