# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The place of safety backups: none is overwritten, and a replacement that was broken off is found again."""

from __future__ import annotations

import json
import os
import shlex
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import Options
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import safety
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.safety import (
    DELETING,
    REPLACED,
    SafetyDirectory,
)

from unit.mentions import Mentions


def replaced(place: SafetyDirectory, phase: str, cluster: str) -> str:
    path = place.new()
    os.makedirs(path)
    place.note(path, phase, "T", cluster, {})
    return path


def test_only_the_newest_replacement_in_a_cluster_can_be_unfinished(tmp_path: Path) -> None:
    place = SafetyDirectory(str(tmp_path), "APP", "ORDERS")
    assert place.unfinished("east") is None
    paths = [replaced(place, DELETING, "east"), replaced(place, DELETING, "west"), replaced(place, REPLACED, "west")]
    assert place.paths() == paths
    note = place.unfinished("east")
    assert (note and note.path, place.unfinished("west")) == (paths[0], None)


def test_a_name_from_a_server_leads_nowhere_else(tmp_path: Path) -> None:
    place = SafetyDirectory(str(tmp_path), "..", "x" * 255)
    assert [part.partition("-")[0] for part in Path(place.directory).relative_to(tmp_path).parts] == [
        "account",
        "stream",
    ]


@pytest.mark.parametrize(("user", "root"), [(0, "/var/lib/natsops/safety"), (1000, "/state/natsops/safety")])
def test_the_default_is_a_directory_of_the_user(user: int, root: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: user)
    monkeypatch.setenv("XDG_STATE_HOME", "/state")
    assert safety.default_root() == root


def test_a_disk_without_room_is_refused(tmp_path: Path) -> None:
    place = SafetyDirectory(str(tmp_path), "APP", "ORDERS")
    place.prepare()
    safety.check_room(place, 1)
    with pytest.raises(PathError, match=r"Free .*safety_path") as refused:
        safety.check_room(place, 1 << 60)
    assert refused.value.error == "no_space"


def test_the_way_back_connects_as_the_run_did_and_has_no_secret() -> None:
    options = Options(("tls://h:1",), "u", "hidden", validate_certs=False, tls_first=True, inbox_prefix="_MINE")
    command, _bracket, rest = safety.restore_command("/it's here", options, on_conflict="replace").partition(" (")
    assert json.loads(shlex.split(command)[-1]) == {
        "path": "/it's here",
        "servers": ["tls://h:1"],
        "user": "u",
        "validate_certs": False,
        "tls_first": True,
        "inbox_prefix": "_MINE",
        "on_conflict": "replace",
    }
    assert rest == Mentions("password", "token")
    assert safety.restore_command("/p", Options(), on_conflict="").endswith("""'{"path": "/p", "servers": []}'""")
