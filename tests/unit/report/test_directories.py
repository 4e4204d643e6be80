# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan checks the directories that the run will write to, and defaults work without root."""

import asyncio

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import runbook_write
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import directories, engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import strays

from unit.report.playing import Host, variables


def real_write(options):
    params = {**dict.fromkeys(runbook_write.WRITE.argument_spec), **options}
    return asyncio.run(runbook_write.write(Context(params, check_mode=False, options=None))).values


HOST = Host(runbook_write=real_write)
DECISION = {
    "directories": {"APP": "APP"},
    "action": "rescue",
    "save": [{"account": "APP"}],
    "server": "n2",
    "account": "APP",
}


def check_writable(own):
    outputs = engine.runbook_of(own["verb"]).outputs
    directories.check_writable(HOST, own, outputs(own, DECISION) if outputs else (), reports=True, acts=True)


@pytest.fixture
def blocked(tmp_path):
    """A directory that not even root can create."""
    (tmp_path / "file").touch()
    return f"{tmp_path}/file/below"


@pytest.mark.parametrize(
    ("verb", "name", "more"),
    [
        ("quorum_loss", "save_path", {}),
        ("quorum_loss", "reports", {}),
        ("salvage", "path", {}),
        ("archive", "repository", {}),
        ("drill", "temp_path", {}),
        ("drill", "page", {}),
        ("site_switch", "safety_path", {}),
        ("site_failback", "safety_path", {}),
        ("restore", "fetch_path", {"repository": "s3://bucket"}),
    ],
)
def test_a_directory_that_cannot_be_written(tmp_path, blocked, verb, name, more):
    usable = {one: str(tmp_path / one) for one in ("repository", "reports", "save_path", "path", "fetch_path")}
    own = {**variables(verb), **usable, **more, "verb": verb}
    check_writable(own)
    assert [path.name for path in tmp_path.iterdir()] == ["file"]
    with pytest.raises(InputError, match=f"Nothing was changed.*{tmp_path}/file.* {verb}_{name} "):
        check_writable({**own, name: blocked})


def test_only_an_unusable_default_is_replaced(tmp_path, blocked, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "/state")
    own = {"repository": blocked, "reports": str(tmp_path / "new"), "save_path": blocked}
    found = directories.usable_defaults("quorum_loss", own, ["repository", "reports"], HOST)
    assert found == {"repository": "/state/natsops/backups", "reports": str(tmp_path / "new")}


def test_saved_streams_go_into_an_object_store_unless_a_path_is_set():
    own = {"repository": "s3://bucket/", "path": "/default"}
    assert strays.place(own) == "s3://bucket/.salvage"
    assert directories.usable_defaults("salvage", own, ["path"], HOST) == {"path": "s3://bucket/.salvage"}
    assert directories.usable_defaults("salvage", own, [], HOST) == {}


def test_an_existing_repository_is_never_replaced(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "/state")
    monkeypatch.setattr("os.access", lambda *_words: False)
    own = {"repository": str(tmp_path), "reports": str(tmp_path)}
    found = directories.usable_defaults("restore", own, list(own), HOST)
    assert found == {"repository": str(tmp_path), "reports": "/state/natsops/reports"}
