# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of a run, as its report repeats it."""

from __future__ import annotations

import os
import shlex
from typing import Any

import pytest
from ansible import constants, context
from ansible.cli.playbook import PlaybookCLI
from ansible.module_utils.common.collections import ImmutableDict
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import call_of, complete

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


def parsed(*words):
    """The options of a command, as ansible-playbook itself reads them."""
    cli = PlaybookCLI(["ansible-playbook", *words])
    cli.init_parser()
    return vars(cli.post_process_args(cli.parser.parse_args(words)))


def next_after(monkeypatch, words, command, **more):
    monkeypatch.setattr(context, "CLIARGS", ImmutableDict(parsed(*words)))
    call = call_of("backup", {"inventory_hostname": "keeper"}, **more)
    return shlex.split(complete({"next": [command]}, call)["next"][-1])


WHO_AND_WHERE = (
    *("-i", "hosts", "--limit", "keepers", "-u", "op", "-c", "paramiko", "-T", "5", "-f", "1", "--private-key", "id"),
    *("-b", "--become-user", "backup", "--become-method", "su", "--become-password-file", "sudo.txt", "-k"),
    *("--ssh-common-args=-oProxyJump=bastion", "--ssh-extra-args", "-o Port=22", "--sftp-extra-args=-l1"),
    *("--scp-extra-args=-O", "-M", "library", "--vault-id", "a@prompt", "-e", "ansible_port=2222"),
)


def test_the_next_command_has_the_same_options(monkeypatch):
    words = ("first.yml", "second.yml", *WHO_AND_WHERE, "--tags", "nats", "--skip-tags", "slow")
    assert parsed(*next_after(monkeypatch, words, commands.run("backup", {}))[1:]) == parsed(*words)
    other = next_after(monkeypatch, words, commands.run("assess", {}))
    assert parsed(*other[1:]) == parsed("natsops.jetstream.assess", *WHO_AND_WHERE)


def test_a_single_module_runs_on_the_same_host_as_the_same_user(monkeypatch):
    command = commands.module("jetstream_salvage", {"path": "/p"})
    words = next_after(monkeypatch, ("natsops.jetstream.backup", *WHO_AND_WHERE), command)
    assert words[:4] == ["ansible", "keeper", "-m", "natsops.jetstream.jetstream_salvage"]
    assert words[-2:] == ["-a", '{"path": "/p"}']
    assert parsed("p.yml", *words[4:-2]) == parsed("p.yml", *WHO_AND_WHERE)


def test_the_next_command_has_absolute_paths_and_no_password(monkeypatch):
    words = ("natsops.jetstream.backup", "-e", "backup_path=./b", "--ssh-common-args=-oProxyCommand=sshpass -p s3cret")
    command = next_after(monkeypatch, words, commands.run("backup", {}), paths={"path": f"{os.getcwd()}/b"})
    assert command[-1] == f"backup_path={os.getcwd()}/b"
    assert "s3cret" not in " ".join(command)
