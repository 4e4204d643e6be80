# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible reads and packs all that a module imports, also inside functions. So no module imports work it never does."""

from __future__ import annotations

import subprocess
import sys

import pytest

from servers.ansible import collections_path
from tools import imports

_CHECKS, _BACKUPS = "_snapshot.check.file", "_backup.stream"


def packed(module: str) -> set[str]:
    """The files of module_utils that Ansible packs with a module, as dotted names."""
    found: set[str] = set()
    prefix = "" if module.startswith("runbook_") else "jetstream_"
    waiting = [imports.PLUGINS / "modules" / f"{prefix}{module}.py"]
    while waiting:
        for whole in imports.imported_by(waiting.pop()):
            inner = whole.partition(".plugins.module_utils.")[2]
            for name in {inner, inner.rpartition(".")[0]} - found - {""}:
                path = imports.MODULE_UTILS / f"{name.replace('.', '/')}.py"
                if path.is_file():
                    found.add(name)
                    waiting.append(path)
    return found


@pytest.mark.parametrize(
    ("module", "needless"),
    [
        *((name, _CHECKS) for name in ("peer_remove", "meta_rescue", "site_info")),
        *((name, _BACKUPS) for name in ("backup_report", "backup_metrics", "backup_merge", "account_export")),
        ("stream_restore", "_backup.sets"),
    ],
)
def test_a_module_is_packed_without_work_that_it_never_does(module: str, needless: str) -> None:
    found = packed(module)
    assert "_ansible.module" in found
    assert needless not in found


def test_a_backup_is_packed_with_all_its_work() -> None:
    assert packed("account_backup") >= {_CHECKS, _BACKUPS, "_backup.sets"}


TUNING = "ansible_collections.natsops.jetstream.plugins.module_utils._ansible.tuning"


@pytest.mark.parametrize("module", ["account_backup", "backup_info"])
def test_what_reads_snapshots_is_not_loaded_at_the_start(module):
    name = f"ansible_collections.natsops.jetstream.plugins.modules.jetstream_{module}"
    # As before Python 3.15, which has no lazy imports.
    code = f"import sys; sys.path.insert(0, {str(collections_path())!r}); import {name}, {TUNING} as tuning"
    code += "; tuning.load_deferred(); print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout
    assert "_repository.manifest" in loaded
    assert "_snapshot.codec.s2" not in loaded


@pytest.mark.parametrize("runbook", ["backup", "restore"])
def test_the_controller_loads_neither_the_client_nor_the_repository(runbook):
    """Ansible compiles these imports again in every run."""
    plugins = "ansible_collections.natsops.jetstream.plugins"
    code = f"import sys, {plugins}.action.runbook_plan, {plugins}.plugin_utils.runbooks.{runbook}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=collections_path(), text=True)
    assert [name for name in ("_nats.library", "_repository.manifest") if name in loaded] == []
