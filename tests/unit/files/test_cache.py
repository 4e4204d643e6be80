# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compiled code is loaded only from a directory that nobody else can write to."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import homes
from ansible_collections.natsops.jetstream.plugins.module_utils._base.cache import cache_directory


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.delenv("NATSOPS_CACHE_PATH")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    assert cache_directory() == str(tmp_path / "cache/natsops")
    return tmp_path / "cache/natsops"


@pytest.mark.parametrize(("where", "mode"), [(".", 0o770), (".", 0o1777), ("..", 0o775), ("../..", 0o757)])
def test_others_may_write(cache: Path, where: str, mode: int) -> None:
    (cache / where).chmod(mode)
    assert cache_directory() == ""


def test_another_owner(cache: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: cache.stat().st_uid + 1)
    assert cache_directory() == ""


def test_switched_off(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NATSOPS_CACHE_PATH", "")
    assert cache_directory() == ""


def test_a_group_writable_home_as_in_an_execution_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home := tmp_path / "runner").mkdir()
    home.chmod(0o775)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.delenv("NATSOPS_CACHE_PATH")
    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.setattr(homes, "_SHARED", str(tmp_path))
    private = tmp_path / f"natsops-{os.geteuid()}"
    assert cache_directory() == str(private / ".cache/natsops")
    private.chmod(0o770)
    assert cache_directory() == ""
    private.chmod(0o700)
    private.symlink_to(private.rename(tmp_path / "elsewhere"))
    assert cache_directory() == ""
