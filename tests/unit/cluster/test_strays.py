# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which copies count as stray, and which backups have their messages."""

from __future__ import annotations

import dataclasses
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings import strays
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import CRITICAL, Finding
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import (
    Copy,
    Picture,
    Server,
    Stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.quorum import Group, Meta, Replica
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.strays import has_all
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import State

PEERS = ("a", "b", "c")
KEY = ("APP", "S")


def copy(last, first_ts=100, **more):
    return dataclasses.replace(Copy(min(last, 1), last, last, first_ts * bool(last), first_ts + last, 1, "g"), **more)


def picture(leader="a", health="ok", **copies):
    replicas = tuple(Replica(peer, peer, alive=True, present=peer in copies) for peer in PEERS)
    servers = tuple(Server(peer, peer, alive=True, member=True, seen=True, health=health) for peer in PEERS)
    meta = Meta(frozenset(PEERS), frozenset(PEERS), 2, "a")
    return Picture(0, servers, meta, (Stream(*KEY, Group(3, replicas, leader), copies=copies),))


def stray(**given):
    return strays.strays_in(picture(**given)).get(KEY)


@pytest.mark.parametrize(
    ("leader", "follower", "is_stray"),
    [
        (copy(0), copy(30), True),
        (copy(35), copy(40), True),
        (copy(50, 900), copy(30), True),
        (copy(40), copy(40, last_ts=7), True),
        (copy(40), copy(40), False),
        (copy(40), copy(3), False),
        (copy(40), copy(0), False),
        (copy(40, messages=39), copy(40, messages=39, last_ts=7), False),
        (copy(40, 900, first_seq=9), copy(30), False),
        (copy(40, 0), copy(30), False),
    ],
)
def test_a_follower_against_its_leader(leader, follower, is_stray):
    assert bool(stray(a=leader, b=leader, c=follower)) is is_stray


def test_only_a_copy_that_stands_still_or_has_forked_lasts():
    first = stray(a=copy(0), c=copy(30))
    assert first.lasts(stray(a=copy(3), c=copy(30)))
    assert first.lasts(stray(a=copy(50, 900), c=copy(50)))
    assert not first.lasts(stray(a=copy(30), c=copy(31)))
    assert not first.lasts(stray(a=copy(0), b=copy(30)))


def test_left_over_copies():
    alone = copy(5, led=False)
    assert stray(leader="", c=alone).word == strays.LEFT_OVER
    assert stray(leader="", health="catching up", c=alone) is None
    assert stray(leader="", b=alone, c=alone) is None
    loose = copy(5, led=False, raft_group="")
    assert stray(leader="c", c=loose).word == strays.LEFT_OVER
    assert stray(health="starting", a=copy(5), b=copy(5), c=loose) is None
    new = copy(0, raft_group="new", created=2, led=False)
    assert set(stray(leader="", b=new, c=alone).copies) == {"c"}
    assert strays.strays_in(picture(a=copy(5), b=copy(5)), {KEY})[KEY].word == strays.LEFT_OVER


@pytest.mark.parametrize(
    ("leader", "own", "lead", "follows"),
    [(10, 70, 60, False), (10, 10, 0, True), (0, 70, 0, False), (10, 0, -10, False)],
)
def test_an_unreported_meta_log_is_neither_ahead_nor_following(leader, own, lead, follows):
    now = picture(leader="", health="restoring", c=copy(5, led=False))
    views = (SimpleNamespace(peer="a", log=leader), SimpleNamespace(peer="c", log=own))
    now = dataclasses.replace(now, meta=dataclasses.replace(now.meta, views=views))
    assert (strays.meta_log_lead(now, ["c"]), strays.follow_meta_log(now, ["c"])) == (lead, follows)
    assert (KEY in strays.strays_in(now)) is (lead > 0)


def test_no_older_backup_is_advised_for_a_stream_with_a_stray_copy():
    found = [Finding("stream_behind", CRITICAL, (name,), "", "Restore it.", "/set") for name in ("APP > S", "APP > T")]
    assert [one.backup for one in strays.held_back(found, [stray(a=copy(0), c=copy(30))])] == ["", "/set"]


@pytest.mark.parametrize(
    ("backup", "whole"),
    [
        ((5, 1, 5, 100, 105), True),
        ((9, 1, 9, 100, 109), True),
        ((3, 1, 3, 100, 103), False),
        ((8, 2, 9, 101, 109), False),
        ((9, 1, 9, 900, 909), False),
        ((5, 1, 5, 100, 999), False),
        ((4, 1, 5, 100, 105), False),
    ],
)
def test_a_backup_against_a_copy(backup, whole):
    assert has_all(State(*KEY, *backup), State(*KEY, 5, 1, 5, 100, 105)) is whole
