# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller returns only the usual results of file checks, and they equal those of the module."""

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.modules import STAT, WRITE
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shortcuts import usual_result

from unit.report.test_directories import real_write


@pytest.mark.parametrize("check_mode", [False, True])
def test_usual_results(tmp_path, check_mode):
    new = str(tmp_path / "new")
    for options in ({"directories": [new, str(tmp_path)]}, {"defaults": {"reports": new}}):
        assert usual_result(WRITE, options, check_mode=check_mode) == {"changed": False, **real_write(options)}
    assert usual_result(STAT, {"path": new}, check_mode=check_mode)["stat"] == {"exists": False}
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("path", ["{}/file", "{}/file/a", "{}/link", "{}/$HOME", "{}/\0", "a", "~/a", "s3://bucket/a"])
def test_other_paths_are_left_to_the_module(tmp_path, path):
    (tmp_path / "file").touch()
    (tmp_path / "link").symlink_to("absent")
    path = path.format(tmp_path)
    calls = [
        (STAT, {"path": path}),
        (WRITE, {"directories": [str(tmp_path), path]}),
        (WRITE, {"defaults": {"a": path}}),
    ]
    assert [usual_result(*call, check_mode=False) for call in calls] == [None] * 3


@pytest.mark.parametrize("option", ["files", "records", "repository", "store"])
def test_other_options_are_left_to_the_module(tmp_path, option):
    assert usual_result(WRITE, {"directories": [str(tmp_path)], option: "given"}, check_mode=False) is None
