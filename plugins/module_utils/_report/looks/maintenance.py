# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks replace_disks and scale_down look at."""

from __future__ import annotations

from ..facts import cluster as look
from ..facts import replaced
from ..report import Json
from ..supervisors import pods
from ..supervisors.statefulset import HOLD, SCALE, WIPE, StatefulSet
from ..supervisors.supervisor import need_commands
from ..verbs import replace_disks as disks
from ..verbs import scale_down as scaling
from .asking import Ask, must
from .known import compare

_INFO, _EVACUATE = "jetstream_cluster_info", "jetstream_peer_evacuate"


def _begin(ask: Ask, own: Json, facts: Json, rights: list[tuple[str, str, str]]) -> None:
    facts.update(asked=list(dict.fromkeys(map(str, own["servers"] or ()))), confirm=own["confirm"])
    facts["accounts"] = [one["name"] for one in own["accounts"]]
    if own.get("kubernetes"):
        statefulset = StatefulSet(ask, own)
        facts["kubernetes"] = statefulset.look()
        statefulset.need_rights([*HOLD, *rights])
    facts["cluster"] = must(ask(_INFO, {"accounts": own["accounts"], "given_up": own["given_up"]}))
    look.need_picture(facts["cluster"])
    look.need_quorum(facts["cluster"])


def replace_disks(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook replace_disks."""
    _begin(ask, own, facts, WIPE)
    facts["note_path"] = replaced.path(own)
    facts["note"] = replaced.read(ask("ansible.builtin.slurp", {"src": facts["note_path"]}))
    facts["servers"], todo = disks.chosen(facts)
    need_commands(own, todo, "stop", "wipe", "start")
    if not look.dead_members(facts["cluster"]):
        options = {"only_copies": True, "accounts": own["accounts"]}
        facts["previews"] = {one: ask(_EVACUATE, {"peer": one, **options}, check=True) for one in todo}
    return disks.decide(facts, todo)


def scale_down(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook scale_down."""
    _begin(ask, own, facts, SCALE)
    known = [] if own.get("kubernetes") else list(own["commands"] or ())
    facts["servers"], leaving = scaling.chosen(facts, [*known, *pods.held(facts)])
    need_commands(own, leaving, "stop")
    members = [one for one in leaving if one in look.members(facts["cluster"])]
    if members and not look.dead_members(facts["cluster"]):
        facts["preview"] = ask(_EVACUATE, {"peers": members, "accounts": own["accounts"]}, check=True)
    return scaling.decide(facts, leaving)


def after(ask: Ask, own: Json, facts: Json) -> None:
    """Add C(after), and the comparison with what was known."""
    if facts["acted"]:
        facts["after"] = must(ask(_INFO, {}))
    compare(ask, own, facts)
