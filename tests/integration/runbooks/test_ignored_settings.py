# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs warn if the inventory or the environment does not have the effect that its author expects."""

import json

import pytest

from integration.runbook import Runbooks
from servers.samples import make_streams
from unit.mentions import Mentions

pytestmark = pytest.mark.slow


def test_only_the_unused_variable_causes_a_warning(make_server, tmp_path):
    server = make_server()
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection("app")}])
    runbooks.hosts = {"n1": {"ansible_connection": "local", "max_memory": "{{ jetstream_max_memory }}"}}
    (tmp_path / "hook.yml").write_text(json.dumps([{"ansible.builtin.debug": {}, "when": "jetstream_frozen"}]))
    ran = runbooks.run(
        "backup",
        jetstream_hooks=[{"name": "freeze", "at": "before_restore", "tasks": "hook.yml"}],
        jetstream_frozen=False,
        jetstream_max_memory=1,
        jetstream_copy=[{"dest": f"file://{tmp_path}/nas"}],
    )
    assert (ran.code, ran.report["warnings"]) == (0, [Mentions("jetstream_copy", "jetstream_copies")]), ran.output
