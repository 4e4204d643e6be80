# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What -v prints about the modules that a runbook calls."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import describe_call


def test_a_call_has_its_module_its_mode_and_its_options() -> None:
    options = {"peer": "n2", "accounts": [{"name": "APP", "user": "app", "password": "s3cret"}]}
    assert describe_call("m", options, check_mode=True) == 'call m in check mode: {"peer": "n2", "accounts": ["APP"]}'
    assert describe_call("m", {}, check_mode=False) == "call m: {}"


@pytest.mark.parametrize(
    "options",
    [
        {"system": {"user": "s3cret"}},
        {"origin": {"credentials": "s3cret"}},
        {"store": {"access_key": "s3cret"}},
        {"servers": ["s3cret@n1"]},
        {"argv": ["sshpass", "-p", "s3cret"]},
        {"identity_command": "echo s3cret"},
        {"encryption_key": "s3cret"},
        {"kubeconfig": {"users": [{"client-key-data": "s3cret"}]}},
        {"path": "nats://user:s3cret@host/bucket"},
        {"config": {"metadata": {"token": "s3cret"}}},
    ],
    ids=lambda options: next(iter(options)),
)
def test_a_call_has_no_secret(options: dict[str, Any]) -> None:
    line = describe_call("m", options, check_mode=False)
    assert "HIDDEN" in line
    assert "s3cret" not in line


def test_a_name_cannot_control_the_terminal() -> None:
    assert describe_call("m", {"peer": "\x1b[2J\u202e\n"}, check_mode=False).isprintable()
