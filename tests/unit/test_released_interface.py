# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nothing that a release offered to programs is gone or changed."""

from __future__ import annotations

import json
import re
import shutil

import pytest
import yaml
from packaging.version import Version

from releases import HERE, RELEASES, interface
from tools import checkout

ACCEPTED = yaml.safe_load((HERE / "accepted.yml").read_text(encoding="utf-8"))["interface"]
ACCOUNT, STREAM = (f"plugins/module_utils/_ansible/{name}_backup.py" for name in ("account", "stream"))
#: A file, a text in it, another text, and the thing that this breaks.
PLANTED = [
    (ACCOUNT, '"default": 4}', '"default": 8}', "module jetstream_account_backup option parallel"),
    (ACCOUNT, '["continue", "stop"]', '["continue"]', "module jetstream_account_backup option on_error"),
    (STREAM, ', "aliases": ["name"]', "", "module jetstream_stream_backup option stream"),
    (ACCOUNT, '"prune": {"type": "bool"', '"prune": {"type": "int"', "module jetstream_account_backup option prune"),
    (ACCOUNT, '"sets": {', '"why": {"required": True}, "sets": {', "module jetstream_account_backup option why"),
    (
        "plugins/modules/jetstream_account_restore.py",
        "\nset_finished:",
        "\nset_done:",
        "module jetstream_account_restore returns set_finished",
    ),
    ("plugins/filter/compatibility.py", '"connection": _connection,', "", "filter connection"),
    ("meta/runtime.yml", "    answers:", "    replies:", "filter answers"),
    (
        "roles/backup/defaults/main.yml",
        "backup_verify: quick",
        "backup_verify: none",
        "role backup variable backup_verify",
    ),
    (
        "roles/salvage/defaults/main.yml",
        "jetstream_salvage_path",
        "jetstream_other",
        "role salvage variable salvage_path",
    ),
    ("playbooks/account_backup.yml", "natsops_prune", "natsops_tidy", "playbook account_backup variable natsops_prune"),
    ("plugins/module_utils/_backup/preflight.py", '"consumers_required"', '"required"', "error consumers_required"),
    ("docs/report.schema.json", '"planned", ', "", "schema report.outcome"),
]


def released(version):
    return json.loads((HERE / version / "interface.json").read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def today():
    return interface.read(checkout.link_collection())


@pytest.mark.parametrize("version", RELEASES)
def test_all_of_a_release_is_still_there(version, today):
    assert interface.breaks(released(version), today) == ACCEPTED.get(version, {})


def test_planted_breaks_are_seen(tmp_path):
    root = tmp_path / "ansible_collections" / checkout.NAMESPACE / checkout.NAME
    for name in ("docs", "extensions", "meta", "playbooks", "plugins", "roles"):
        shutil.copytree(checkout.ROOT / name, root / name)
    shutil.copy(checkout.ROOT / "galaxy.yml", root)
    for file, text, other, _name in PLANTED:
        content = (root / file).read_text(encoding="utf-8")
        assert text in content, file
        (root / file).write_text(content.replace(text, other), encoding="utf-8")
    (root / "playbooks" / "drill.yml").unlink()
    found = interface.breaks(released("0.1.0"), interface.read(tmp_path))
    assert set(found) - set(ACCEPTED["0.1.0"]) == {"playbook drill", *(one[-1] for one in PLANTED)}


def test_the_manual_names_what_differs():
    manual = "".join((checkout.ROOT / "docs" / name).read_text("utf-8") for name in ("upgrading.md", "errors.md"))
    names = {name.split()[-1] for differences in ACCEPTED.values() for name in differences}
    assert names - set(re.findall(r"`(\w+)[`:]", manual)) == set()


def test_every_earlier_release_is_kept():
    changelog = yaml.safe_load((checkout.ROOT / "changelogs" / "changelog.yaml").read_text(encoding="utf-8"))
    current = yaml.safe_load((checkout.ROOT / "galaxy.yml").read_text(encoding="utf-8"))["version"]
    assert {"0.1.0", "1.0.0"} <= set(changelog["releases"]) - {current} <= set(RELEASES), "run make add-release"


def test_the_version_is_newer_than_every_release():
    """Users install from git, so a later commit must not report the version of a release."""
    current = yaml.safe_load((checkout.ROOT / "galaxy.yml").read_text(encoding="utf-8"))["version"]
    assert Version(current) > max(map(Version, RELEASES)), "run make version VERSION=<the next release>"
    sources = [path for part in ("plugins", "roles") for path in (checkout.ROOT / part).rglob("*.*")]
    texts = (path.read_text(encoding="utf-8") for path in sources if path.suffix in (".py", ".yml"))
    assert {one for text in texts for one in re.findall(r"version_added: \W?([\d.]+)", text)} <= {*RELEASES, current}
