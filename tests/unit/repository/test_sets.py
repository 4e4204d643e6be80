# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sets of a repository: choosing one, pruning old ones, and removing what a killed run left."""

from __future__ import annotations

import datetime
import json
import os
import shutil
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.reader import DirectoryReader, Query
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.records import (
    DrillRecord,
    identity,
    save_check,
    save_drill,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import new_set as newset
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.as_of import as_of
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.damage import (
    loss_warnings,
    move_latest_aside,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.prune import (
    DirectoryRetention,
    drilled,
    facts_of,
    pin_of,
    verified,
    write_pin,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.repository import DirectoryRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import Member, SetFile
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import (
    check_repository,
    choose,
    holds_sets,
    newest,
    parse_moment,
    set_name,
    sets_of,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.prune import (
    Pin,
    plan_prune,
)

from unit.mentions import Mentions
from unit.repository.makers import write_set

DAYS = ["20261120T020000Z", "20261121T020000Z", "20261122T020000Z"]


def about(name: str, complete: bool = True) -> SetFile:
    """The file of a set that took ten minutes."""
    finished = f"{name[:4]}-{name[4:6]}-{name[6:8]}T{name[9:11]}:10:00.000000Z"
    return SetFile("APP", finished, complete, {"S": Member("current" if complete else "carried", "d", "", finished)})


def make_set(path: Path, name: str, complete: bool = True) -> None:
    """Put a set with one stream into an account's directory, as a run does."""
    path.mkdir(parents=True, exist_ok=True)
    stage = path.parent / f"stage-{name}"
    (stage / "S").mkdir(parents=True)
    (stage / "S" / "backup.json").write_text(json.dumps({"config": {"name": "S", "description": name}, "state": {}}))
    (stage / "S" / "stream.tar.s2").write_text(name)
    newset.publish_set(str(path), str(stage), name, about(name, complete))


@pytest.fixture
def account(tmp_path: Path) -> Path:
    """An account with a set for each of three days."""
    for name in DAYS:
        make_set(tmp_path / "repo" / "APP", name)
    return tmp_path / "repo" / "APP"


def names(path: Path) -> list[str]:
    return [one.name for one in sets_of(str(path))]


def test_published_sets_are_whole_and_latest_leads_to_the_newest(account: Path) -> None:
    assert names(account) == DAYS
    assert all(one.whole and one.complete for one in sets_of(str(account)))
    assert os.readlink(account / "latest") == DAYS[-1]
    assert sorted(entry.name for entry in account.iterdir()) == sorted([*DAYS, *(f"{n}.json" for n in DAYS), "latest"])
    assert holds_sets(str(account))
    assert not holds_sets(str(account.parent))


@pytest.mark.parametrize(
    ("wanted", "before", "chosen"),
    [
        ("latest", "", DAYS[2]),
        (DAYS[0], "", DAYS[0]),
        ("latest", "2026-11-21T02:10:00Z", DAYS[1]),
        ("latest", "2026-11-21T02:09:59Z", DAYS[0]),
        ("latest", "2026-11-21T03:10:00+01:00", DAYS[1]),
        ("latest", "20261231T000000Z", DAYS[2]),
    ],
)
def test_a_set_is_chosen_by_name_or_moment(account: Path, wanted: str, before: str, chosen: str) -> None:
    assert choose(sets_of(str(account)), str(account), wanted, before).name == chosen


@pytest.mark.parametrize(
    ("wanted", "before", "words"),
    [
        ("20261119T020000Z", "", rf"'20261119T020000Z' .*: {DAYS[0]} "),
        ("latest", "2026-11-20T02:00:00Z", rf"before 2026-11-20T02:00:00Z.*: {DAYS[0]} "),
        ("latest", "yesterday", r"'yesterday' .*valid time"),
        ("latest", "2026-11-20T02:00:00", "no time zone"),
    ],
)
def test_a_wrong_choice_is_refused_with_what_there_is(account: Path, wanted: str, before: str, words: str) -> None:
    with pytest.raises(PathError, match=words):
        choose(sets_of(str(account)), str(account), wanted, before)


def test_an_empty_repository_says_so(tmp_path: Path) -> None:
    with pytest.raises(PathError, match="no finished") as caught:
        choose(sets_of(str(tmp_path)), str(tmp_path))
    assert caught.value.error == "set_not_found"


def test_the_only_set_is_named_if_its_set_file_is_damaged(tmp_path):
    write_set(tmp_path, DAYS[0], {"A": b"a"})
    (tmp_path / f"{DAYS[0]}.json").write_text("{")
    with pytest.raises(PathError) as caught:
        choose(sets_of(str(tmp_path)), str(tmp_path))
    assert (caught.value.error, caught.value.message) == ("set_not_found", Mentions(f"{DAYS[0]}.json"))


def test_a_set_without_its_file_is_never_chosen_nor_removed(account: Path) -> None:
    (account / f"{DAYS[2]}.json").unlink()
    assert choose(sets_of(str(account)), str(account)).name == DAYS[1]
    with pytest.raises(PathError, match=rf"{DAYS[2]} .*unfinished"):
        choose(sets_of(str(account)), str(account), DAYS[2])
    assert newset.clear_unfinished(str(account)) == []
    DirectoryRetention(str(account)).prune(Keep(last=1), check=False)
    assert names(account) == DAYS[1:]


def test_a_damaged_file_is_told(account: Path) -> None:
    (account / f"{DAYS[2]}.json").write_text("{")
    damaged = sets_of(str(account))[-1]
    assert not damaged.whole
    assert "damaged" in damaged.trouble


def test_a_set_that_a_run_is_publishing_is_not_damaged(account):
    (account / f"{DAYS[2]}.json").unlink()
    assert [one.damaged for one in sets_of(str(account))] == [False, False, True]
    (account / f".{DAYS[2]}.natsops-unfinished").touch()
    assert not any(one.damaged for one in sets_of(str(account)))


def test_names_rise_whatever_the_clock_says() -> None:
    moment = datetime.datetime(2026, 11, 21, 2, 0, 0, tzinfo=datetime.timezone.utc)
    assert set_name(moment, []) == DAYS[1]
    assert set_name(moment, ["latest", "APP"]) == DAYS[1]
    assert set_name(moment, DAYS[:2]) == "20261121T020001Z"
    assert set_name(moment, DAYS) == "20261122T020001Z"
    # Anybody can make such directories. There is no later time than the second one.
    assert set_name(moment, ["99999999T999999Z", "99991231T235959Z"]) == DAYS[1]


@pytest.mark.parametrize("step", ["sync_directories", "store", "_point"])
def test_a_run_killed_while_it_publishes_leaves_nothing_half(
    account: Path, monkeypatch: pytest.MonkeyPatch, step: str
) -> None:
    def killed(*_args: object, **_more: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(newset, step, killed)
        with pytest.raises(KeyboardInterrupt):
            make_set(account, "20261123T020000Z")
    before = newest(sets_of(str(account)))
    cleared = newset.clear_unfinished(str(account))
    assert cleared == (["20261123T020000Z"] if step == "store" else [])
    after = newest(sets_of(str(account)))
    assert before == after
    assert after is not None
    assert after.name == ("20261123T020000Z" if step == "_point" else DAYS[2])
    assert not [name for name in os.listdir(account) if "unfinished" in name]
    assert set(names(account)) <= {path.stem for path in account.glob("*.json")}


def test_a_run_killed_while_it_removes_goes_on(account: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupted(*_args: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(newset, "remove_tree", interrupted)
        with pytest.raises(KeyboardInterrupt):
            newset.remove_set(str(account), DAYS[0])
    assert newset.clear_unfinished(str(account)) == [DAYS[0]]
    assert names(account) == DAYS[1:]


def test_links_share_content_and_survive_the_other(account: Path) -> None:
    target = account.parent / "S"
    size = newset.link_stream(str(account / DAYS[0] / "S"), str(target))
    one, other = account / DAYS[0] / "S" / "backup.json", target / "backup.json"
    assert size == one.stat().st_size + len(DAYS[0])
    assert one.stat().st_ino == other.stat().st_ino
    newset.remove_set(str(account), DAYS[0])
    assert DAYS[0] in other.read_text()


def test_what_is_no_whole_backup_is_not_carried_on(account: Path) -> None:
    (account / DAYS[0] / "S" / "backup.json").write_text("{")
    wrong = newset.link_verified(str(account / DAYS[0] / "S"), str(account.parent / "S"), "S")
    assert "JSON" in wrong
    assert not (account.parent / "S").exists()


NOW = datetime.datetime(2026, 11, 22, 12, 0, 0, tzinfo=datetime.timezone.utc)


@pytest.mark.parametrize(
    ("keep", "removed"),
    [
        (Keep(last=1), DAYS[:2]),
        (Keep(last=2), DAYS[:1]),
        (Keep(last=9), []),
        (Keep(days=0), DAYS[:2]),
        (Keep(days=1), DAYS[:1]),
        (Keep(days=2), []),
        (Keep(last=1, days=1), DAYS[:1]),
    ],
)
def test_retention(account: Path, keep: Keep, removed: list[str]) -> None:
    assert [one.name for one in plan_prune(facts_of(sets_of(str(account))), keep, NOW).removed] == removed


def test_the_newest_complete_set_stays(account: Path) -> None:
    make_set(account, "20261123T020000Z", complete=False)
    done = DirectoryRetention(str(account)).prune(Keep(last=1), check=False)
    assert [one.name for one in done.removed] == DAYS[:2]
    assert [reason for _one, reason in done.kept] == [Mentions("newest complete"), Mentions("newest set")]
    assert names(account) == [DAYS[2], "20261123T020000Z"]


def test_check_mode_removes_nothing(account: Path) -> None:
    assert len(DirectoryRetention(str(account)).prune(Keep(last=1), check=True).removed) == 2
    assert names(account) == DAYS


def test_a_plain_backup_is_no_repository(tmp_path: Path) -> None:
    (tmp_path / "S").mkdir()
    (tmp_path / "S" / "backup.json").write_text("{}")
    with pytest.raises(PathError, match=r"stream S\b") as caught:
        check_repository(str(tmp_path))
    assert caught.value.error == "path_not_backup"


def test_moments() -> None:
    assert parse_moment("2026-11-22T10:15Z") == parse_moment("20261122T101500Z")
    assert parse_moment("2026-11-22 10:15:00.5+00:00").microsecond == 500000


@pytest.mark.parametrize(("copied", "waiting"), [(DAYS[0], DAYS[1:2]), (DAYS[1], []), ("", [])])
def test_a_set_stays_until_it_is_copied(account: Path, copied: str, waiting: list[str]) -> None:
    decisions = plan_prune(facts_of(sets_of(str(account))), Keep(last=1), NOW, {"s3://far": copied}).decisions[:2]
    kept = [(one.set.name, one.reason, one.waits_for) for one in decisions if one.kept]
    assert kept == [(name, Mentions("not yet copied", "s3://far"), ("s3://far",)) for name in waiting]


@pytest.mark.parametrize(
    ("until", "reason"),
    [
        ("", "pinned: audit"),
        ("2026-11-22T12:00:01Z", "pinned until 2026-11-22T12:00:01Z: audit"),
        ("2026-11-22T12:00:00Z", "no retention rule"),
    ],
)
def test_a_pin_keeps_a_set_until_it_ends(account: Path, until: str, reason: str) -> None:
    found = sets_of(str(account))
    write_pin(found[0].path, Pin("audit", until))
    assert plan_prune(facts_of(found), Keep(last=1), NOW).decisions[0].reason.startswith(reason)


def test_a_damaged_pin_holds_for_ever(account: Path) -> None:
    (account / f"{DAYS[0]}.pin").write_text("{")
    found = pin_of(sets_of(str(account))[0])
    assert found is not None
    assert (found.holds(NOW), found.text) == (True, Mentions("pinned", "pin file"))


@pytest.mark.parametrize(("streams", "checked", "proven"), [("AB", "AB", True), ("AB", "A", False), ("AB", "B", False)])
def test_a_set_is_verified_if_each_backup_is(tmp_path: Path, streams: str, checked: str, proven: bool) -> None:
    place = write_set(tmp_path, DAYS[0], dict.fromkeys(streams, b"x"), skipped=["MEMORY"])
    for name in checked:
        assert save_check(inspect(str(place / name), "none")) is None
    assert verified(sets_of(str(tmp_path))[0]) is proven


def test_a_set_without_backups_proves_nothing(tmp_path: Path) -> None:
    write_set(tmp_path, DAYS[0], {}, skipped=["MEMORY"]).mkdir()
    (one,) = sets_of(str(tmp_path))
    assert (one.whole, verified(one), drilled(one)) == (True, False, False)


@pytest.mark.parametrize(
    ("drills", "proven"),
    [
        ({"A": "identical"}, True),
        ({"A": "identical", "B": "failed"}, True),
        ({"A": "identical", "B": "different"}, False),
        ({"A": "failed"}, False),
    ],
)
def test_a_set_is_drilled_if_no_drill_found_damage(tmp_path: Path, drills: dict[str, str], proven: bool) -> None:
    place = write_set(tmp_path, DAYS[0], {"A": b"a", "B": b"b"})
    for name, status in drills.items():
        backup = inspect(str(place / name), "none")
        assert save_drill(backup, DrillRecord(identity(backup), "2026-11-20T03:00:00Z", status)) is None
    assert drilled(sets_of(str(tmp_path))[0]) is proven


def test_a_copy_of_latest_is_moved_aside_and_kept(account: Path) -> None:
    assert move_latest_aside(str(account), check=False) == []
    (account / "latest").unlink()
    shutil.copytree(account / DAYS[2], account / "latest")
    assert "would be moved" in move_latest_aside(str(account), check=True)[0]
    assert "was moved" in move_latest_aside(str(account), check=False)[0]
    assert (len(list(account.glob(".latest-copied-*/S/backup.json"))), (account / "latest").exists()) == (1, False)


def test_what_somebody_removed_from_a_set_is_told(account: Path) -> None:
    shutil.rmtree(account / DAYS[0])
    shutil.rmtree(account / DAYS[1] / "S")
    gone, emptied = loss_warnings(sets_of(str(account)))
    assert gone == Mentions(DAYS[0], "directory", "missing")
    assert (emptied.cause, emptied.stream) == ("backup_missing", "S")
    assert DAYS[1] in emptied


def test_a_moment_does_not_hide_a_later_backup_that_cannot_be_read(tmp_path: Path) -> None:
    write_set(tmp_path, DAYS[0], {"A": b"old", "B": b"same"})
    later = write_set(tmp_path, DAYS[2], {"A": b"new", "B": b"same"})
    for name in "AB":
        (later / name / "manifest.json").write_text("{")
    found = as_of(sets_of(str(tmp_path)), str(tmp_path), DAYS[1])
    assert (found.chosen and found.chosen.name, found.held) == (DAYS[0], {})
    assert {name: one.reason for name, one in found.behind.items() if one.reason} == {
        "A": Mentions("manifest", DAYS[2])
    }


def test_no_backup_reaches_back_before_its_beginning(tmp_path: Path) -> None:
    write_set(tmp_path, DAYS[0], {"A": b"a"})
    with pytest.raises(PathError, match="before 2025-01-01") as caught:
        as_of(sets_of(str(tmp_path)), str(tmp_path), "2025-01-01T00:00:00Z")
    assert caught.value.error == "set_not_found"


def test_a_damaged_backup_leaves_a_gap_in_what_can_be_restored(tmp_path: Path) -> None:
    for day in DAYS[:3]:
        write_set(tmp_path, day, {"S": day.encode()})
    (tmp_path / DAYS[1] / "S" / "stream.arc.s2").write_bytes(b"")
    history = DirectoryReader(DirectoryRepository(str(tmp_path)), Query()).history()
    assert [member for _manifest, member in history] == [one.streams["S"] for one in sets_of(str(tmp_path))[::-2]]


def test_the_file_of_a_set_whose_directory_is_gone_is_pruned(account: Path) -> None:
    shutil.rmtree(account / DAYS[0])
    DirectoryRetention(str(account)).prune(Keep(last=9), check=False)
    assert sorted(path.stem for path in account.glob("*.json")) == DAYS[1:]
