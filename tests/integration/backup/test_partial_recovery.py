# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup set stays until its stream has all lost messages again, whichever host backs it up."""

import functools
import time

import pytest

from integration import rounds
from integration.backup.test_last_good_copy import Hosts
from servers import oracle
from servers.ansible import run_module

YEAR = {"max_age": 365 * 86400 * 10**9}


class Loss(Hosts):
    """ORDERS has lost its 100 messages. They are in the off-site set `good`."""

    def __init__(self, server, home, config):
        super().__init__(server, home)
        self.address, self.diskless = f"file://{self.place}/APP", False
        self.create = functools.partial(rounds.create_stream, server, "ORDERS", **config)
        self.create()
        rounds.publish(server, "ORDERS.x", *(b"%d" % one for one in range(100)))
        self.good = self.night()["newest"]
        self.source = self.account
        rounds.delete(server, ["ORDERS"])

    def recreate(self):
        self.create()
        rounds.publish(self.server, "ORDERS.x", b"new")

    def new_host(self):
        self.replace()
        self.source = self.address

    def fetching_host(self):
        self.new_host()
        self.given.clear()
        assert run_module("jetstream_backup_fetch", {"source": self.address, "path": str(self.account)})["changed"]

    def diskless_host(self):
        self.diskless, self.source = True, self.address

    def merge(self, server=None, **options):
        options |= {
            "set": self.good,
            "streams": ["ORDERS"],
            "on_conflict": "merge",
            "safety_path": f"{self.home}-safe",
        }
        assert rounds.restore_account(server or self.server, self.source, **options)["changed"]

    def part(self):
        self.merge(since="91")

    def unlogged(self):
        """As after a restore with a read-only key."""
        for log in self.home.glob("*/APP/merges/*"):
            log.unlink()

    def backup(self, **options):
        """Back up, copy and prune. Returns whether the set is left."""
        rounds.publish(self.server, "A.x", b"more")
        path = self.address if self.diskless else self.account
        warnings = rounds.backup_account(self.server, path, sets=True, **options)["warning_kinds"]
        warnings += [] if self.diskless else self.copy()["warning_kinds"]
        kept = self.good in self.pruned()
        assert kept == bool({"stream_deleted", "stream_went_back"} & set(warnings))
        return kept


@pytest.mark.parametrize(
    ("steps", "config"),
    [
        ("recreate new_host backup part", {}),
        ("recreate new_host part", {}),
        ("recreate part", {}),
        ("new_host part", YEAR),
        ("backup part", {"retention": "workqueue"}),
        ("new_host backup part unlogged", YEAR),
        ("new_host backup part unlogged new_host", {}),
        ("new_host backup part unlogged diskless_host", {}),
        ("backup part unlogged backup new_host", {}),
        ("backup part unlogged backup fetching_host", {}),
        ("create diskless_host backup part", {"retention": "workqueue"}),
    ],
    ids=lambda value: "-".join(value.split() if isinstance(value, str) else value or ["plain"]),
)
def test_a_partial_restore_releases_no_set(steps, config, make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, config)
    for step in steps.split():
        getattr(loss, step)()
    assert loss.backup()
    assert loss.backup()
    loss.merge()
    assert rounds.messages(loss.server, "ORDERS") == 100 + ("recreate" in steps)
    if "unlogged" in steps:
        loss.unlogged()
    assert not loss.backup()


def test_new_messages_do_not_count_for_lost_ones(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    loss.new_host()
    assert loss.backup()
    loss.merge(until="50")
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 60)
    assert loss.backup()


@pytest.mark.parametrize("name", [{"domain": "staging"}, {}], ids=["other name", "same name"])
def test_a_rehearsal_releases_no_set(name, make_server, tmp_path):
    loss, staging = Loss(make_server(), tmp_path, {}), make_server(**name)
    rounds.create_stream(staging, "ORDERS")
    rounds.publish(staging, "ORDERS.x", b"test")
    loss.new_host()
    loss.recreate()
    assert loss.backup()
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 200)
    loss.merge(staging)
    assert loss.backup()


def test_a_restore_into_a_server_of_the_same_name_releases_no_drained_queue(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {"retention": "workqueue"})
    time.sleep(2)  # as below: before 2.15, the other server gives the stream its original creation time
    loss.recreate()
    assert loss.backup()
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 200)
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS")
    time.sleep(2)  # the creation times of one stream's replicas can differ by this much
    loss.merge(make_server())
    assert loss.backup()


def test_restored_messages_need_a_new_backup_first(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    assert loss.backup()
    loss.merge()
    assert loss.backup(exclude=["ORDERS"])
    assert not loss.backup()


def test_a_purge_after_a_complete_restore_is_no_loss(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    loss.new_host()
    loss.merge()
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS", {"keep": 10})
    assert not loss.backup()
