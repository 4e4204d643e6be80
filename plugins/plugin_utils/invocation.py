# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How this run of ansible-playbook was started."""

from __future__ import annotations

import os
import typing as t

from ansible import constants, context
from ansible.parsing.splitter import parse_kv
from ansible.parsing.yaml.loader import AnsibleLoader
from ansible_collections.natsops.jetstream.plugins.module_utils._report.paste import Call
from ansible_collections.natsops.jetstream.plugins.module_utils._report.report import Json, plain

# Options with a value, and those without one. No one of them holds a secret.
_VALUES = {
    "subset": "--limit",
    "vault_ids": "--vault-id",
    "vault_password_files": "--vault-password-file",
    "connection": "-c",
    "remote_user": "-u",
    "private_key_file": "--private-key",
}
_FLAGS = {"ask_vault_pass": "--ask-vault-password", "become": "-b", "become_ask_pass": "-K"}
_DEFAULTS = {"connection": "DEFAULT_TRANSPORT", "remote_user": "DEFAULT_REMOTE_USER", "become": "DEFAULT_BECOME"}


def call_of(verb: str, task_vars: t.Mapping[str, t.Any]) -> Call:
    """The command line of this run, for the commands in its report."""
    args = context.CLIARGS
    playbooks = args.get("args") or ()
    playbook = str(playbooks[0]) if isinstance(playbooks, (list, tuple)) and playbooks else f"natsops.jetstream.{verb}"
    words: list[str] = []
    if list(args.get("inventory") or ()) != list(constants.DEFAULT_HOST_LIST):
        for one in args.get("inventory") or ():
            words += ["-i", _near(str(one))]
    for name, option in _VALUES.items():
        value = args.get(name)
        if value and not _is_default(name, value):
            for one in value if isinstance(value, (list, tuple)) else [value]:
                words += [option, _near(str(one))]
    words += [option for name, option in _FLAGS.items() if args.get(name) and not _is_default(name, args.get(name))]
    variables: Json = {}
    for one in args.get("extra_vars") or ():
        if str(one).startswith("@"):
            words += ["-e", f"@{_near(str(one)[1:])}"]
        else:
            variables.update(_parsed(str(one)))
    controller = "awx_job_id" in task_vars or "tower_job_id" in task_vars
    return Call(verb, _near(playbook), tuple(words), variables, controller)


def _is_default(name: str, value: t.Any) -> bool:
    return name in _DEFAULTS and value == getattr(constants, _DEFAULTS[name], None)


def _near(path: str) -> str:
    """A path below the current directory without that directory. Ansible makes all paths absolute."""
    here = os.getcwd() + os.sep
    return path.removeprefix(here)


def _parsed(text: str) -> Json:
    """Variables as ansible-playbook takes them: YAML, JSON, or name=value."""
    if text.lstrip().startswith(("{", "[")):
        return dict(plain(AnsibleLoader(text).get_single_data()))
    return dict(plain(parse_kv(text)))
