# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Relative paths in the collection's playbooks start in the user's directory."""

import importlib

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import ArgumentSpec
from ansible_collections.natsops.jetstream.plugins.plugin_utils import relative_paths
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import directories

from tools.imports import MODULE_UTILS, package_of


@pytest.fixture(autouse=True)
def places(tmp_path, monkeypatch):
    for name in ("playbooks", "cwd"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr(relative_paths, "PLAYBOOKS", str(tmp_path / "playbooks"))
    monkeypatch.chdir(tmp_path / "cwd")


def store(repository, name):
    (repository / "APP" / name / "S").mkdir(parents=True)
    (repository / "APP" / name / "S" / "backup.json").touch()


def test_every_path_option_of_a_module_is_known():
    names = set()
    for path in sorted((MODULE_UTILS / "_ansible").rglob("[!_]*.py")):
        module = importlib.import_module(f"{package_of(path)}.{path.stem}")
        for spec in (one.argument_spec for one in vars(module).values() if isinstance(one, ArgumentSpec)):
            names |= {name for name, one in spec.items() if "path" in (one.get("type"), one.get("elements"))}
    # No playbook of the collection passes a relative path in these.
    assert names - {*relative_paths.PATHS, *relative_paths.CREDENTIALS} == {"progress_file", "result_file"}


def test_only_relative_paths_change(tmp_path):
    work = tmp_path / "cwd"
    kept = {"dest": "s3://bucket/a", "temp_path": "~/tmp", "safety_path": "", "stream": "a", "server_binary": "nats"}
    kept |= {"credentials": "pasted secret", "config": {"republish": {"dest": "subject"}}}
    assert relative_paths.absolute_options(kept) == kept
    given = {"path": "./a/", "backups": ["b"], "accounts": [{"name": "c", "credentials": "c.creds"}]}
    assert relative_paths.absolute_options({**given, "server_binary": "bin/n"}) == {
        "path": f"{work}/a",
        "backups": [f"{work}/b"],
        "accounts": [{"name": "c", "credentials": f"{work}/c.creds"}],
        "server_binary": f"{work}/bin/n",
    }


@pytest.mark.parametrize(
    ("verb", "new", "wanted", "used"),
    [
        ("restore", False, "", "playbooks"),
        ("restore", True, "", "cwd"),
        ("restore", True, "20260101T000000Z", "playbooks"),
        ("restore", True, "20260202T000000Z", "cwd"),
        ("backup", False, "", "cwd"),
        ("archive", False, "", "cwd"),
    ],
)
def test_backups_inside_the_collection_are_only_read(tmp_path, verb, new, wanted, used):
    store(tmp_path / "playbooks/r", "20260101T000000Z")
    (tmp_path / "playbooks/r/.reports").mkdir()
    (tmp_path / "playbooks/r/.reports/latest-picture.json").touch()
    if new:
        store(tmp_path / "cwd/r", "20260202T000000Z")
    own = {"path": "r", "repository": "r", "reports": "r/.reports", "set": wanted}
    paths, (warning,) = directories.from_user_directory(verb, own)
    assert paths["path"] == paths["repository"] == f"{tmp_path}/{used}/r"
    assert paths["reports"] == f"{tmp_path}/cwd/r/.reports"
    assert warning.endswith(f"cp -an {tmp_path}/playbooks/r/. {tmp_path}/cwd/r")


def test_the_playbooks_themselves_are_no_backups(tmp_path):
    (tmp_path / "playbooks/common").mkdir()
    assert directories.from_user_directory("restore", {"repository": "."}) == ({"repository": f"{tmp_path}/cwd"}, [])
