# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What `make test-cores` takes for a failure."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._nats import library
from ansible_collections.natsops.jetstream.plugins.plugin_utils import installed

from tools import checkout, cores, pythons, requirements

PLAYED = """
PLAY [A round] ****

TASK [One] ****
[WARNING]: Task result `finished` was str instead of bool and has been discarded.
Origin: round.yml:4:7

ok: [localhost]

TASK [Two] ****
[DEPRECATION WARNING]: The 'skipped_reason' value is deprecated. This feature will be
removed from ansible-core version 2.24.
ok: [localhost]

TASK [Three] ****
[WARNING]: If n4 is restarted, it rejoins the meta group about 5 minutes after its removal.
changed: [localhost] => {"msg": "[WARNING]: in a text"}
"""


def test_every_complaint_of_ansible_is_seen() -> None:
    first, second = cores.complaints(PLAYED)
    assert first.startswith("[WARNING]: Task result `finished`")
    assert second.startswith("[DEPRECATION WARNING]: The 'skipped_reason'")
    assert "removed from ansible-core" in second


def test_a_directory_on_path_that_cannot_be_read_is_passed_over(monkeypatch: pytest.MonkeyPatch) -> None:
    # Root may enter everything, but nobody can look below a name that is too long.
    monkeypatch.setenv("PATH", f"/{'x' * 300}")
    assert pythons.find(("3.99",), Path("absent")) == {}


def test_a_missing_python_is_named(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("NATSOPS_CACHE", str(tmp_path))
    monkeypatch.setattr(pythons, "find", lambda *_given: {})
    with pytest.raises(
        cores.CoreError, match=r"ansible-core 2\.20 runs on Python 3\.12, 3\.13, 3\.14.*python3\.12.*micromamba"
    ):
        cores.interpreter("2.20")


def test_the_versions_are_those_that_are_documented() -> None:
    runtime = yaml.safe_load((checkout.ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8"))
    assert runtime["requires_ansible"] == f">={cores.OLDEST_AND_NEWEST[0]}.0"
    for line, core in cores.CORES.items():
        assert core.version.startswith(f"{line}.")


def test_shortcuts_end_with_the_newest_tested_versions() -> None:
    assert [".".join(map(str, one)) for one in installed.TESTED_CORES] == list(cores.OLDEST_AND_NEWEST)
    assert cores.NATS_PY[-1] == f"2.{library.UNTESTED_FROM - 1}"
    locked = re.findall(r"^nats-py==(\d+\.\d+)", cores.NATS_PY_LOCK.read_text(encoding="utf-8"), re.MULTILINE)
    assert tuple(locked) == cores.NATS_PY


@pytest.mark.parametrize("lock", requirements.sources(), ids=lambda path: path.stem)
def test_a_lock_has_what_it_is_made_from(lock: Path) -> None:
    """Without `make requirements` after a change, the old versions would go on being tested."""
    wanted = requirements.sources()[lock][0]
    for name in re.findall(r"^-r (.+)$", wanted, re.MULTILINE):
        wanted += Path(name).read_text(encoding="utf-8")
    locked = dict(re.findall(r"^([\w.-]+)==(\S+)", lock.read_text(encoding="utf-8"), re.MULTILINE))
    named = re.findall(r"^([\w.-]+)(?:\[\w+\])?(?:==(\S+))?", wanted.replace("-r ", "#"), re.MULTILINE)
    assert len(named) >= 3
    for name, version in named:
        assert name in locked
        assert version in ("", locked[name])
