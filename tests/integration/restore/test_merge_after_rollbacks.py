# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After several rollbacks, each backup has other messages at the same sequences. They merge in any order."""

from __future__ import annotations

import dataclasses
import itertools
import shutil

import pytest

from integration import rounds
from integration.cluster import kit
from integration.expect import works
from integration.restore.test_after_merge import BOTH, account  # noqa: F401  a fixture  # pylint: disable=unused-import
from integration.restore.test_merge import RESTORE
from integration.restore.test_merge_incidents import protected

# ruff: noqa: F811


def copy_disk(account, source, target):
    account.endpoint.stop()
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target)
    account.endpoint.start()


def rollbacks(account, counts, *, subject="S.a", **config):
    """Each count is written and backed up, and then lost. Returns the backup sets, and all messages in their order."""
    store, image = account.endpoint.store, account.home / "image"
    account.create(**config)
    account.send(10, "S.first")
    everything, sets = contents(account), []
    copy_disk(account, store, image)
    for life, count in enumerate(counts):
        for number in range(count):
            account.send(1, subject.format(life, number))
        everything += contents(account)[-count:]
        sets.append(account.night()["set"])
        copy_disk(account, image, store)
    account.send(3, "S.last")
    return sets, everything + contents(account)[-min(3, config.get("max_msgs_per_subject", 3)) :]


def contents(account):
    return [dataclasses.replace(one, seq=0) for one in account.messages()]


def advised(account):
    found = kit.run("cluster_info", account.endpoint, "app", backups=[str(account.home / "repository")])["findings"]
    return sorted(one["backup"].split("/")[-2] for one in found if one.get("backup"))


@BOTH
@pytest.mark.parametrize(
    "config",
    [{}, {"max_msgs_per_subject": 1, "subject": "S.{}.{}"}, {"retention": "workqueue"}],
    ids=["limits", "keys", "queue"],
)
@pytest.mark.parametrize("counts", [(8, 5), (5, 8)], ids=["longer first", "shorter first"])
def test_the_merge_of_an_older_backup_hides_no_later_loss(account, counts, config):
    (older, newer), everything = rollbacks(account, counts, **config)
    account.merge_set(older)
    assert advised(account) == [newer]
    assert protected(account.night()) == protected(account.night()) == [newer]
    account.merge_set(newer)
    assert contents(account) == everything
    for name in (older, newer):
        account.assert_unchanged(path=str(account.home / "repository" / "APP" / name / "S"))
    assert (advised(account), protected(account.night())) == ([], [])


@pytest.mark.parametrize("account", ["V2"], indirect=True)
@pytest.mark.parametrize("how", ["merge", "replace"])
def test_an_older_backup_from_a_copy_hides_none_either(account, how):
    (older, newer), _everything = rollbacks(account, (8, 5))
    shutil.copytree(account.home / "repository", account.home / "copy", symlinks=True)
    works(RESTORE, account.args(path=str(account.home / "copy" / "APP" / older / "S"), on_conflict=how))
    assert advised(account) == [newer]
    assert protected(account.night()) == [newer]


@pytest.mark.parametrize("account", ["V2"], indirect=True)
def test_an_object_store_gets_the_record_of_the_hidden_loss(account):
    store = {**account.endpoint.connection(), "path": f"file://{account.home}/store/APP"}
    account.night = lambda: works("jetstream_account_backup", {**store, "sets": True})
    sets, everything = rollbacks(account, (8, 5))
    for number, name in enumerate(sets):
        works("jetstream_account_restore", account.args(**store, set=name, safety_path=f"{account.home}/host{number}"))
        assert protected(account.night()) == sets[number + 1 :]
    assert contents(account) == everything


@pytest.mark.slow
@pytest.mark.parametrize("account", ["V2"], indirect=True)
@pytest.mark.parametrize("order", list(itertools.permutations(range(3))), ids=str)
def test_three_rollbacks(account, order):
    sets, everything = rollbacks(account, (4, 9, 6))
    for number in order:
        account.merge_set(sets[number])
    assert contents(account) == everything
    assert (advised(account), protected(account.night())) == ([], [])


@BOTH
def test_a_backup_from_before_a_merge_fills_the_gaps_of_both_its_parts(account):
    (older,), _everything = rollbacks(account, (8,))
    account.send(6, "S.between")
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.take("W", 14)
    account.back_up()
    account.merge_set(older)
    whole = contents(account)
    for sequence in (2, 10, 19, 20, 24, 27):
        rounds.ask(account.endpoint, "STREAM.MSG.DELETE.S", {"seq": sequence})
    rounds.ask(account.endpoint, "CONSUMER.DELETE.S.W")
    account.merge()
    assert contents(account) == whole
    assert account.drain("W") == [one.seq for one in account.messages()[-5:]]


@pytest.mark.parametrize("account", ["V2"], indirect=True)
def test_the_steps_for_a_stream_without_free_sequences(account):
    (older,), everything = rollbacks(account, (8,))
    before = account.night()["set"]
    account.merge_set(older)
    account.back_up()
    works(RESTORE, account.args(path=str(account.home / "repository" / "APP" / before / "S"), on_conflict="replace"))
    account.send(2, "S.new")
    everything += contents(account)[-2:]
    account.refuses("other_stream", "no free sequences", "on_conflict: replace")
    new = account.night()["set"]
    works(RESTORE, account.args(on_conflict="replace"))
    account.merge_set(new)
    assert contents(account) == everything
