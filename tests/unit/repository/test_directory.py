# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Directories, locks, and the file beside an account's backup."""

from __future__ import annotations

import errno
import fcntl
import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.account import (
    check_account_directory,
    clean_account_directory,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base import directories, files
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import make_directories
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import (
    InvalidBackupError,
    LockedError,
    PathError,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import lock_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import set_file as setfile
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import (
    Staging,
    check_directory_path,
    interrupted_below,
    normal_path,
    path_error,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.outline import scratch_account
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import StreamResult, failed

from .makers import manifest


def refusal(path: Path | str) -> str:
    with pytest.raises(PathError) as caught:
        check_directory_path(str(path))
    return caught.value.error


def test_paths(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert normal_path("a/../b/") == str(tmp_path / "b")
    for path in ("", "  ", "a\x00b"):
        with pytest.raises(PathError) as caught:
            normal_path(path)
        assert caught.value.error == "path_invalid"


def test_directory_paths(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("x")
    (tmp_path / "link").symlink_to(tmp_path)
    check_directory_path(str(tmp_path))
    check_directory_path(str(tmp_path / "new" / "er"))
    assert refusal(tmp_path / "file") == "path_not_directory"
    assert refusal(tmp_path / "file" / "x" / "y") == "path_not_directory"
    assert refusal(tmp_path / "link") == "path_symlink"
    assert refusal(tmp_path / ("x" * 221)) == "path_invalid"
    assert refusal(tmp_path / ("я" * 111)) == "path_invalid"


def test_account_targets(tmp_path: Path) -> None:
    check_account_directory(str(tmp_path))
    check_account_directory(str(tmp_path / "new"))
    (tmp_path / "ORDERS").mkdir()
    check_account_directory(str(tmp_path))
    (tmp_path / "LINK").symlink_to(tmp_path / "ORDERS")
    with pytest.raises(PathError, match="LINK"):
        check_account_directory(str(tmp_path))
    (tmp_path / "LINK").unlink()
    (tmp_path / ".hidden").write_text("x")
    with pytest.raises(PathError, match=r"\.hidden"):
        check_account_directory(str(tmp_path))


@pytest.mark.parametrize(
    ("number", "word"),
    [
        (errno.ENOSPC, "no_space"),
        (errno.EDQUOT, "no_space"),
        (errno.EFBIG, "no_space"),
        (errno.EACCES, "path_not_writable"),
        (errno.EROFS, "path_not_writable"),
        (errno.EIO, "path_invalid"),
        (errno.ENAMETOOLONG, "path_invalid"),
    ],
)
def test_what_the_system_says(number: int, word: str) -> None:
    error = path_error("/a/b", OSError(number, os.strerror(number)))
    assert error.error == word
    assert "/a/b" in error.message
    assert os.strerror(number) in error.message


def test_a_workplace_locks_and_cleans(tmp_path: Path) -> None:
    path = str(tmp_path / "deep" / "one")
    with Staging(path) as workplace:
        assert os.path.dirname(workplace.stage) == os.path.dirname(path)
        with pytest.raises(LockedError, match=f"process {os.getpid()}"), Staging(path):
            pass
        with Staging(str(tmp_path / "deep" / "other")):
            pass  # another backup in the same place is nobody's business
        made = workplace.make("one")
        Path(made, "content").write_text("new")
        workplace.publish(made, path)
    assert sorted(p.name for p in (tmp_path / "deep").iterdir()) == ["one"]
    with Staging(path) as workplace:
        made = workplace.make("one")
        Path(made, "content").write_text("newer")
        workplace.publish(made, path)
        assert not os.path.exists(made)
    assert Path(path, "content").read_text() == "newer"


def test_without_exchange(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(directories, "exchange", lambda *_args: False)
    path = str(tmp_path / "one")
    for content in ("first", "second"):
        with Staging(path) as workplace:
            made = workplace.make("x")
            Path(made, "content").write_text(content)
            workplace.publish(made, path)
        assert Path(path, "content").read_text() == content
        assert sorted(p.name for p in tmp_path.iterdir()) == ["one"]


def test_debris_of_killed_runs(tmp_path: Path) -> None:
    path = tmp_path / "one"
    (tmp_path / ".one.natsops-stage-x" / "a").mkdir(parents=True)
    (tmp_path / ".two.natsops-stage-x").mkdir()
    (tmp_path / ".one.natsops-old").mkdir()
    (tmp_path / ".one.natsops-old" / "content").write_text("kept")
    assert interrupted_below(str(tmp_path)) == {
        "one": [".one.natsops-old", ".one.natsops-stage-x"],
        "two": [".two.natsops-stage-x"],
    }
    with Staging(str(path)):
        pass
    # Killed between two renames: the earlier backup is back. What is another backup's stays.
    assert (path / "content").read_text() == "kept"
    assert sorted(p.name for p in tmp_path.iterdir()) == [".two.natsops-stage-x", "one"]


def test_directories_and_files_are_for_their_owner(tmp_path: Path) -> None:
    before = os.umask(0)
    try:
        make_directories(str(tmp_path / "a" / "b" / "c"))
        make_directories(str(tmp_path / "a"))
        files.write_new(tmp_path / "a" / "file", b"x" * 100_000)
        files.replace_file(tmp_path / "a" / "other", b"y")
    finally:
        os.umask(before)
    modes = {p.name: oct(p.stat().st_mode & 0o777) for p in (tmp_path / "a").rglob("*")}
    assert modes == {"b": "0o700", "c": "0o700", "file": "0o600", "other": "0o600"}
    assert (tmp_path / "a" / "file").stat().st_size == 100_000
    with pytest.raises(FileExistsError):
        make_directories(str(tmp_path / "a" / "file" / "d"))


# --- the set's file


def result(stream: str, status: str = "transferred", **more: Any) -> StreamResult:
    return StreamResult(stream, status, manifest=manifest(stream=stream), **more)


def test_set_file(tmp_path: Path) -> None:
    path = str(tmp_path / "all")
    assert setfile.load(path) is None
    setfile.update(
        path, "APP", [result("A"), result("B", "unchanged"), result("M", "skipped", reason="memory")], {"A", "B", "M"}
    )
    found = setfile.load(path)
    assert found is not None
    assert {name: member.status for name, member in found.streams.items()} == {
        "A": "current",
        "B": "current",
        "M": "skipped",
    }
    assert (found.account, found.complete, found.streams["M"].reason) == ("APP", True, "memory")
    assert (tmp_path / "all.json").stat().st_mode & 0o777 == 0o600
    assert found.streams["A"].digest == manifest(stream="A").digest


def test_set_file_is_not_written_without_need(tmp_path: Path) -> None:
    path = str(tmp_path / "all")
    setfile.update(path, "APP", [result("A")], {"A"})
    before = (tmp_path / "all.json").stat().st_mtime_ns
    setfile.update(path, "APP", [result("A", "unchanged")], {"A"})
    assert (tmp_path / "all.json").stat().st_mtime_ns == before


def test_set_file_keeps_what_a_run_did_not_look_at(tmp_path: Path) -> None:
    path = str(tmp_path / "all")
    setfile.update(path, "APP", [result("A"), result("B")], {"A", "B"})
    setfile.update(path, "APP", [failed("A", "", ValueError("no"))], {"A", "B"})
    found = setfile.load(path)
    assert found is not None
    assert {name: member.status for name, member in found.streams.items()} == {"A": "failed", "B": "current"}
    assert found.complete is False
    setfile.update(path, "APP", [result("A")], {"A"})
    found = setfile.load(path)
    assert found is not None
    assert (set(found.streams), found.complete) == ({"A"}, True)


@pytest.mark.parametrize(
    ("content", "word"),
    [
        ("", "manifest_invalid"),
        ("{}", "manifest_invalid"),
        ("[]", "manifest_invalid"),
        ('{"set": 2}', "manifest_unknown"),
        ('{"set": 1, "streams": []}', "manifest_invalid"),
        (
            json.dumps({"set": 1, "account": "", "finished_at": "", "complete": True, "streams": {"A": {"x": 1}}}),
            "manifest_invalid",
        ),
        ("[" * 100_000, "manifest_invalid"),
    ],
)
def test_a_set_file_that_cannot_be_read(content: str, word: str, tmp_path: Path) -> None:
    (tmp_path / "all.json").write_text(content)
    with pytest.raises(InvalidBackupError) as caught:
        setfile.load(str(tmp_path / "all"))
    assert caught.value.error == word


def test_a_lock_on_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A run that goes on for days takes the lock again when there is room."""
    path = str(tmp_path / "backup")

    def full(*_args: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(lock_file, "write_all", full)
        with pytest.raises(PathError) as caught, Staging(path, brief=True):
            pass
        assert caught.value.error == "no_space"
    with Staging(path, brief=True):
        pass


def test_a_lock_whose_owner_is_not_written_yet(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It may be an archive, which ends its work soon."""
    path = tmp_path / "backup"
    lock = open(tmp_path / ".backup.natsops-lock", "w", encoding="utf-8")  # noqa: SIM115  closing it frees the lock
    fcntl.flock(lock, fcntl.LOCK_EX)
    steps = iter([lambda: None, lambda: print("archive process 1", file=lock, flush=True), lock.close])
    monkeypatch.setattr(time, "sleep", lambda _seconds: next(steps)())
    with Staging(str(path)) as workplace:
        assert os.path.isdir(workplace.stage)
    assert next(steps, None) is None


@pytest.mark.parametrize(
    ("prune", "check", "warnings", "left"),
    [
        (False, False, ["stream_deleted", "unknown_directory"], ["GONE", "LIVE", "MINE"]),
        (True, True, ["unknown_directory"], ["GONE", "LIVE", "MINE"]),
        (True, False, ["unknown_directory"], ["LIVE", "MINE"]),
    ],
)
def test_only_the_backup_of_a_deleted_stream_is_pruned(
    tmp_path: Path, prune: bool, check: bool, warnings: list[str], left: list[str]
) -> None:
    for name, file in (("LIVE", "backup.json"), ("GONE", "backup.json"), ("MINE", "notes.txt")):
        (tmp_path / name).mkdir()
        (tmp_path / name / file).write_text("{}")
    pruned, notes = clean_account_directory(str(tmp_path), ["LIVE"], prune=prune, check=check)
    assert (pruned, [one.kind for one in notes], sorted(one.name for one in tmp_path.iterdir())) == (
        prune,
        warnings,
        left,
    )


def test_a_starting_run_waits_for_another_that_mistakes_its_new_lock_file_for_debris(tmp_path, monkeypatch):
    cleaning, waiting, others = threading.Event(), threading.Event(), []
    clear_debris = Staging._clear_debris

    def run():
        with scratch_account(str(tmp_path), "APP") as path:
            return os.path.isdir(path)

    def preempted(descriptor):
        monkeypatch.setattr(lock_file, "take_lock", files.take_lock)
        (own,) = os.listdir(tmp_path)

        def clear_slowly(staging):
            if os.path.basename(staging.path) in own:
                cleaning.set()
                waiting.wait(10)
            clear_debris(staging)

        monkeypatch.setattr(Staging, "_clear_debris", clear_slowly)
        others.append(pool.submit(run))
        assert cleaning.wait(10)
        files.take_lock(descriptor)

    monkeypatch.setattr(lock_file, "take_lock", preempted)
    monkeypatch.setattr(time, "sleep", lambda _seconds: waiting.set())
    with ThreadPoolExecutor(1) as pool:
        assert run()
        assert others[0].result()
    assert os.listdir(tmp_path) == []
