# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The last healthy picture: when assess may replace it, and what it keeps beside it."""

from __future__ import annotations

import json
import typing as t

from ..._shape.versions import stamped
from ..report import Json
from . import cluster as look
from . import given_up
from .strays import STRAYS

#: Findings of a stream that has lost messages, or that no server has.
LOSSES = ("stream_lost", "stream_recreated", "stream_behind", "stream_missing")


def why_not_kept(facts: t.Mapping[str, t.Any]) -> str:
    """Why the picture may not replace the one before, which knows what is missing now; empty where it may."""
    cluster = look.given(facts, "cluster")
    meta = cluster.get("meta")
    if not cluster or cluster.get("scope") != "cluster":
        return "the whole cluster was not seen"
    if any(one["id"] in LOSSES for one in cluster.get("findings") or ()):
        return "streams have lost messages since then"
    if any(one["id"] in STRAYS for one in cluster.get("findings") or ()):
        return "servers have copies that their streams do not follow"
    if look.left_out(cluster):
        return "the meta group has left a server out"
    if meta is not None and not meta["has_quorum"]:
        return "the meta group has no quorum"
    if meta is not None and look.dead_members(cluster):
        return "a server is missing in it"
    if facts.get("unread"):
        # Later runs take a picture for proof that the backups before it show no loss.
        return "the backups in the object store could not be read"
    silent = [look.label(one) for one in cluster.get("servers") or () if _hides_streams(one)]
    return f"the streams of {look.listing(silent)} are missing in it" if silent else ""


def _hides_streams(server: Json) -> bool:
    """Whether a server may have streams that it did not list. Its JetStream goes off if its disk is full."""
    return not server.get("listed", True) if server["jetstream"] else bool(server.get("member"))


def files(facts: t.Mapping[str, t.Any]) -> Json:
    """The picture, and the losses that were accepted until it was taken: backups still have their messages."""
    cluster = facts["cluster"]
    accepted = given_up.lasting(facts["given_up"], cluster)
    note = json.dumps(stamped({"given_up": accepted}), indent=4)
    beside = {f"{facts['reports']}/{given_up.FILE}": note} if accepted else {}
    # A repository that is not mounted looks like one without backups. So this picture proves nothing about them.
    alone = {} if look.given(facts, "backups").get("backups") else {"without_backups": True}
    return {**beside, facts["picture"]: json.dumps({**cluster, **alone})}
