# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Who owns what root creates, and what counts as absent."""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import files, homes, lookup, owners
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.outline import scratch_account

#: Only root can give a file away. For other users, the tests show that nothing changes.
ME, OWNER = os.geteuid(), os.geteuid() or 54321


def directory(path: Path, owner: int, mode: int = 0o700) -> Path:
    path.mkdir()
    os.chown(path, owner, -1)
    path.chmod(mode)
    return path


def owners_below(path: Path) -> set[int]:
    return {one.lstat().st_uid for one in path.rglob("*")}


@pytest.mark.parametrize(
    ("uid", "mode", "kept"),
    [(7, 0o700, (7, 8)), (7, 0o2770, (7, 8)), (7, 0o1777, None), (7, 0o777, None), (0, 0o755, None)],
)
def test_the_owner_of_a_directory_gets_what_root_creates(uid: int, mode: int, kept: Any) -> None:
    assert owners.owner_to_keep(os.stat_result((stat.S_IFDIR | mode, 0, 0, 1, uid, 8, 0, 0, 0, 0))) == kept


@pytest.mark.parametrize("missing", ["fchown", "setfsuid"])
def test_new_entries_have_their_owner(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, missing: str) -> None:
    """Without fchown: a run that is killed right after it has created an entry leaves nothing of root's."""
    home = directory(tmp_path / "home", OWNER)
    monkeypatch.setattr(*((os, "fchown", None) if missing == "fchown" else (owners, "_libc", None)))
    files.replace_files({str(home / "reports" / "today" / "report.json"): "{}"})
    os.close(files.open_lock(home / "lock"))
    assert owners_below(home) == {OWNER}
    assert {stat.S_IMODE(one.stat().st_mode) for one in home.rglob("*")} == {0o600, 0o700}
    files.write_new(tmp_path / "own", b"")
    assert (tmp_path / "own").stat().st_uid == ME


def test_nothing_is_handed_over_in_a_shared_directory_or_through_a_link(tmp_path: Path) -> None:
    shared, own = directory(tmp_path / "shared", OWNER, 0o1777), directory(tmp_path / "own", ME)
    home = directory(tmp_path / "home", OWNER)
    (home / "link").symlink_to(own)
    (shared / "report").touch()
    os.chown(shared / "report", OWNER, -1)
    for path in (shared / "report", home / "link" / "report"):
        files.replace_file(path, b"private")
    assert owners_below(shared) == owners_below(own) == {ME}


def test_a_public_file_keeps_its_owner(tmp_path: Path) -> None:
    metrics = directory(tmp_path / "shared", ME, 0o1777) / "natsops.prom"
    metrics.touch()
    os.chown(metrics, OWNER, -1)
    files.replace_file(metrics, b"new", mode=0o644)
    assert (metrics.stat().st_uid, metrics.read_bytes()) == (OWNER, b"new")


@pytest.mark.parametrize(("above", "mode", "owner"), [(ME, 0o1777, OWNER), (ME, 0o755, OWNER), (OWNER, 0o755, ME)])
def test_lock_and_stage_belong_to_the_owner_of_the_backup(tmp_path: Path, above: int, mode: int, owner: int) -> None:
    parent = directory(tmp_path / "repository", above, mode)
    with Staging(str(directory(parent / "APP", owner))) as staging:
        staging.make("ORDERS")
        assert (len(list(parent.rglob("*"))), owners_below(parent)) == (4, {owner})


def test_decrypted_data_stays_private_in_the_temporary_directory_of_another_user(tmp_path: Path) -> None:
    with scratch_account(str(directory(tmp_path / "temp", OWNER)), "APP") as path:
        assert {Path(path).stat().st_uid, Path(path).parent.stat().st_uid} == {ME}


@pytest.mark.parametrize("number", [errno.EACCES, errno.EIO, errno.ESTALE, errno.EMFILE])
@pytest.mark.parametrize("name", ["exists", "is_dir", "is_regular", "is_link", "is_empty", "names_in", "files_below"])
def test_an_error_is_no_answer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, number: int) -> None:
    (tmp_path / "file").touch()
    assert not any(getattr(lookup, name)(str(tmp_path / one)) for one in ("missing", "file/below"))

    def fail(*_args: Any, **_more: Any) -> None:
        raise OSError(number, os.strerror(number))

    with monkeypatch.context() as patched:
        patched.setattr(os, "stat", fail)
        patched.setattr(os, "scandir", fail)
        with pytest.raises(files.UnreadableError, match=f"Cannot read {tmp_path}: {os.strerror(number)}"):
            getattr(lookup, name)(str(tmp_path))


def test_a_writable_home_stays_and_others_get_a_substitute(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    assert homes.usable_home(".cache") == str(tmp_path / ".cache")
    monkeypatch.setattr(os, "access", lambda *_args: False)
    assert homes.usable_home(".cache/new") == f"/var/tmp/natsops-{ME}/.cache/new"


@pytest.mark.parametrize(("mode", "refused"), [(0o700, False), (0o755, True)])
def test_the_substitute_must_be_private(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mode: int, refused: bool
) -> None:
    monkeypatch.setattr(homes, "_SHARED", str(tmp_path))
    home = directory(tmp_path / f"natsops-{ME}", ME, mode)
    with pytest.raises(files.FileError, match="not a private") if refused else contextlib.nullcontext():
        homes.require_private(str(home / "safety"))
