# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The requests that change the membership. Each is sent once, and its result is read back."""

from __future__ import annotations

import dataclasses

from ..._base.changes import tracker
from ..._base.waiting import Deadline
from ..._nats.errors import ApiError, ConnectionLostError, RequestTimeoutError
from ..._nats.release_lines import ServerText
from ..._nats.system import System
from ..errors import ClusterError, NotConfirmedError
from ..picture.model import Picture, Server
from ..picture.views import Json
from ..watch import Watch
from .plan import Plan, alive_refusals, quorum_refusals
from .wait import watch_until

# After this time no answer comes any more: the leader is gone or has no quorum.
ANSWER = 6.0
# A change that was accepted shows on every live server well within this.
READ_BACK = 20.0
NOT_MEMBER, CHANGE_IN_FLIGHT = 10044, 10202
CHANGED = "The cluster state changed after the plan was made."


def is_gone(picture: Picture, peer: str) -> bool:
    """Whether neither the leader nor any live voter lists the server, and a leader is known to say so."""
    meta = picture.meta
    if meta is None or not meta.leader:
        return False
    return all(peer not in view.members for view in meta.views if view.peer in meta.voters - {peer})


def continued(picture: Picture, now: Picture) -> Picture:
    """`now` as one more sample of `picture`: only a server that is silent in both counts as absent."""
    absent = picture.absent & now.absent
    return dataclasses.replace(now, absent=absent, looks=picture.looks + 1, watched=picture.watched, trusted=True)


async def check_again(watch: Watch, picture: Picture, target: Server, allow_online: bool, fenced: bool = False) -> None:
    """A last look before the request. Refuse if the votes, the leader or the target have changed."""
    now = continued(picture, await watch.glance())
    refusals = quorum_refusals(now)
    if now.meta is None or target.peer in now.meta.members:
        # Otherwise another run has just removed it. The leader will say so, and this run succeeds.
        refusals += alive_refusals(now, target, allow_online, fenced)
    Plan(target, True, tuple(refusals), arithmetic=CHANGED).check()


@dataclasses.dataclass(frozen=True)
class Sent:
    """The result of a request. `changed`: this run did it; `answer`: the server's answer."""

    changed: bool
    answer: str


async def _send(system: System, subject: str, request: Json, what: str) -> tuple[str, int | None]:
    """Send once. Returns the answer (`success`, `no response` or the error) and the code of the error."""
    try:
        await system.call(subject, request, what=what, timeout=ANSWER)
    except (RequestTimeoutError, ConnectionLostError):
        return "no response", None
    except ApiError as exc:
        return exc.message, exc.err_code
    return "success", None


async def remove_server(watch: Watch, target: Server) -> Sent:
    """Remove a server from the meta group by its id, once, and check this on every live server.

    Raises NotConfirmedError if the removal cannot be seen: the servers may still carry it out later.
    """
    request = {"peer": "", "peer_id": target.peer}
    answer, code = await _send(watch.system, "SERVER.REMOVE", request, f"removal of {target.label}")
    if code not in (None, NOT_MEMBER, CHANGE_IN_FLIGHT):
        raise ClusterError(f"{answer}. Nothing was changed.", error="removal_failed", err_code=code)
    picture, gone = await watch_until(
        watch,
        lambda now: is_gone(now, target.peer),
        timeout=READ_BACK,
        interval=0.5,
        light=True,
        waiting=f"Waiting until no server lists {target.label}",
    )
    if gone:
        # 10044 and 10202 mean that another run did it.
        return Sent(code is None, answer)
    meta = picture.meta
    listing = picture.names(view.peer for view in (meta.views if meta else ()) if target.peer in view.members)
    raise NotConfirmedError(
        f"Requested the removal of {target.label} ({answer}), but it is still listed by {listing} after "
        f"{READ_BACK:.0f} s. The request may still take effect, so it was not repeated. Run this again when "
        "jetstream_cluster_info shows a meta leader.",
        err_code=code,
        changed=answer == "success",
        values={"sent": True},
    )


async def evacuate_server(watch: Watch, target: Server) -> Sent:
    """Start the evacuation of a server. To request it twice does no harm."""
    request = {"peer": "", "peer_id": target.peer}
    answer, code = await _send(watch.system, "SERVER.EVACUATE", request, f"evacuation of {target.label}")
    if code is not None:
        raise ClusterError(f"{answer}. Nothing was changed.", error="evacuation_failed", err_code=code)
    if answer != "success":
        raise NotConfirmedError(
            f"Requested the evacuation of {target.label}, but received no response. The meta leader may have changed. "
            "Run this again: the request is idempotent.",
            values={"sent": True},
        )
    return Sent(True, answer)


@dataclasses.dataclass(frozen=True)
class Answered:
    """One survivor's answer to a rescue."""

    server: str
    accepted: bool
    previous: int | None
    quorum: int | None
    error: str = ""

    @property
    def believes(self) -> bool:
        """It still knows a leader: ask it again later."""
        return ServerText.LEADER_KNOWN in self.error

    @property
    def empty(self) -> bool:
        """It has no data of the meta group, like every new server."""
        return ServerText.LOG_EMPTY in self.error or ServerText.NOT_VOTING in self.error


async def ask_rescue(system: System, quorum: int, expected: int) -> list[Answered]:
    """Ask every live server to lower its quorum; each answers for itself."""
    found = []
    for raw in await system.broadcast("META.RESCUE", {"quorum_needed": quorum}, expected=expected):
        error = str((raw.get("error") or {}).get("description") or "")
        name = str(raw.get("server") or "")
        found.append(Answered(name, not error, raw.get("prev_quorum"), raw.get("new_quorum"), error))
    if any(one.accepted for one in found):
        tracker.record()
    return sorted(found, key=lambda one: one.server)


async def rescue(
    watch: Watch, quorum: int, survivors: int, *, patience: float = 15.0
) -> tuple[list[Answered], Picture]:
    """Lower the quorum and wait for a leader. Returns the best answer of each server, and the last picture.

    A survivor that still knows a leader is asked again.
    """
    answers: dict[str, Answered] = {}

    def led(picture: Picture) -> bool:
        return bool(picture.meta and picture.meta.leader)

    deadline = Deadline(patience, watch.clock)
    ask = True
    while True:
        for answer in await ask_rescue(watch.system, quorum, survivors) if ask else ():
            if answer.server not in answers or not answers[answer.server].accepted:
                answers[answer.server] = answer
        text = "Waiting for the survivors to elect a meta leader"
        picture, done = await watch_until(
            watch, led, timeout=min(5.0, deadline.left), interval=0.5, light=True, waiting=text
        )
        if done or not deadline.left:
            return [answers[name] for name in sorted(answers)], picture
        ask = any(answer.believes for answer in answers.values())


def routeless(picture: Picture) -> list[str]:
    """Survivors without a route to any other server. They cannot elect a leader before the first route."""
    return sorted(s.label for s in picture.servers if s.alive and s.member and not s.routes)
