# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of a run, as its report repeats it."""

from __future__ import annotations

import os
from typing import Any

import pytest
from ansible import constants, context
from ansible.module_utils.common.collections import ImmutableDict
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import call_of

DEFAULTS: dict[str, Any] = {
    "args": ("natsops.jetstream.backup",),
    "inventory": list(constants.DEFAULT_HOST_LIST),
    "connection": constants.DEFAULT_TRANSPORT,
    "remote_user": constants.DEFAULT_REMOTE_USER,
    "become": constants.DEFAULT_BECOME,
    "extra_vars": (),
}


@pytest.mark.parametrize(
    ("given", "words", "variables"),
    [
        ({}, (), {}),
        (
            {"inventory": [f"{os.getcwd()}/hosts.ini", "a,b"], "subset": "keepers"},
            ("-i", "hosts.ini", "-i", "a,b", "--limit", "keepers"),
            {},
        ),
        (
            {"vault_ids": ["dev@prompt"], "ask_vault_pass": True},
            ("--vault-id", "dev@prompt", "--ask-vault-password"),
            {},
        ),
        ({"become": True, "become_ask_pass": True, "remote_user": "op"}, ("-u", "op", "-b", "-K"), {}),
        (
            {"extra_vars": ("@vars.yml", "a=1 b='x y'", '{"c": ["d"]}', "{e: f}")},
            ("-e", "@vars.yml"),
            {"a": "1", "b": "x y", "c": ["d"], "e": "f"},
        ),
        ({"extra_vars": ("", "a=1")}, (), {"a": "1"}),
    ],
)
def test_what_was_given_is_repeated(
    monkeypatch: pytest.MonkeyPatch, given: dict[str, Any], words: tuple[str, ...], variables: dict[str, Any]
) -> None:
    monkeypatch.setattr(context, "CLIARGS", ImmutableDict({**DEFAULTS, **given}))
    call = call_of("backup", {})
    assert (call.playbook, call.words, call.variables) == ("natsops.jetstream.backup", words, variables)
    assert not call.controller
    assert call_of("backup", {"awx_job_id": 7}).controller
