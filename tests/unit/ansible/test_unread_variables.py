# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A runbook warns about group_vars that Ansible ignores, and only about these."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import unread_variables

from unit.mentions import Mentions


@pytest.mark.parametrize(
    ("sources", "playbook", "warns"),
    [
        (["/etc/ansible/hosts"], "/collection/playbooks", True),
        (None, "/collection/playbooks", True),
        (["inventory.yml"], "/collection/playbooks", False),
        (["/etc/ansible/hosts"], ".", False),
    ],
)
def test_group_vars_beside_no_inventory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, sources: list[str] | None, playbook: str, warns: bool
) -> None:
    monkeypatch.chdir(tmp_path)
    task_vars = {"ansible_inventory_sources": sources, "playbook_dir": playbook}
    assert unread_variables(task_vars) == "", "there are no group_vars at all"
    (tmp_path / "group_vars").mkdir()
    assert (unread_variables(task_vars) == Mentions("group_vars", "-i")) is warns
