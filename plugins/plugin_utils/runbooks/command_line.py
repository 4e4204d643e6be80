# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Commands that run when pasted: with the inventory and the variables of this run. For AWX, what to launch."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import re
import shlex
import typing as t

from ansible import constants, context
from ansible.parsing.quoting import unquote
from ansible.parsing.splitter import parse_kv
from ansible.parsing.yaml.loader import AnsibleLoader
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text, secrets_in
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import (
    PLAYBOOK,
    PUNCTUATION,
    words_for,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.relative_paths import is_relative

from .report import Json, Report, plain
from .survey import launch

# Options with a value, and those without one. No one of them is meant for a secret.
_VALUES = {
    "subset": "--limit",
    "vault_ids": "--vault-id",
    "vault_password_files": "--vault-password-file",
    "connection": "-c",
    "remote_user": "-u",
    "private_key_file": "--private-key",
    "connection_password_file": "--connection-password-file",
    "timeout": "-T",
    "ssh_common_args": "--ssh-common-args",
    "ssh_extra_args": "--ssh-extra-args",
    "sftp_extra_args": "--sftp-extra-args",
    "scp_extra_args": "--scp-extra-args",
    "become_user": "--become-user",
    "become_method": "--become-method",
    "become_password_file": "--become-password-file",
    "module_path": "-M",
    "forks": "-f",
}
_FLAGS = {"ask_vault_pass": "--ask-vault-password", "ask_pass": "-k", "become": "-b", "become_ask_pass": "-K"}
# These choose tasks of the user's playbook. In another one, they would skip everything.
_TAGS = {"tags": "--tags", "skip_tags": "--skip-tags"}
_DEFAULTS = {
    "connection": "DEFAULT_TRANSPORT",
    "remote_user": "DEFAULT_REMOTE_USER",
    "become": "DEFAULT_BECOME",
    "become_method": "DEFAULT_BECOME_METHOD",
    "forks": "DEFAULT_FORKS",
}
_SSHPASS = re.compile(r"(sshpass\s+-p\s*)\S+")
_WORD = r"""(?:'[^']*'|"[^"]*"|[^\s'"])+"""
_COMMAND = re.compile(rf"{re.escape(PLAYBOOK)}(?P<verb>[a-z_]+)(?P<given>(?: -e {_WORD})*)(?P<check> --check)?")
_AD_HOC = re.compile(r"""ansible localhost (-m natsops\.jetstream\.\w+) -a ('(?:[^']|'"'"'|'\\'')*')?""")
# The options with which such a command opens an object store. Ansible fills them in, so no report has a secret.
_OPENS = {
    "store": "{{ jetstream_store | default(none) or jetstream_copies | default([])"
    " | natsops.jetstream.runbook_store(jetstream_repository | default(none)) or omit }}",
    "identity_file": "{{ jetstream_identity_file | default(omit, true) }}",
    "identity_command": "{{ jetstream_identity_command | default(omit, true) }}",
}
# The address of a webhook is its secret. client_key is a path, and lock_key a name.
_SECRET = re.compile("pass|token|seed|secret|^vault_|(?<!client)(?<!lock)_key$|webhook(?!_format)", re.IGNORECASE)
# People also write / and @ into passwords, without encoding them.
_LOGIN_IN_URL = re.compile(r"(?<=://)(?!/)(?:(?!://)\S)+(?=@)")
# The address of a server needs no scheme.
_LOGIN_OF_SERVER = re.compile(r"(?<![^\s,])(?!\w+://)[^\s,]+(?=@)")
HIDDEN = "HIDDEN"
# Variables that mean the same in every runbook, after its name, and the runbooks that have a variable for a first try.
_SHARED = ("repository", "accounts", "system", "reports", "identity_file", "identity_command", "fetch_path")
# These mean the same in the runbooks about two sites, and in assess.
_OF_SITES = ("site", "origin")
_WITH_PATH = ("assess", "backup", "drill", "history", "restore", "verify")
_WITH_PAST = ("cluster_loss", "drill", "history", "restore", "verify")
_CONSENT = re.compile("_confirm|(?:^|_)accept_(?!warnings)")
_NOTE = f"# Replace {HIDDEN} with your own values."


@dataclasses.dataclass(frozen=True)
class Call:
    """How this run was started. `playbook`: as it was named. `words`: options, as a shell takes them.

    `variables`: those given on the command line, without files. `controller`: whether AWX or a controller started it.
    `selection`: further playbooks and tags, which belong only to this playbook. `host`: where the run's modules ran.
    """

    verb: str
    playbook: str
    words: tuple[str, ...] = ()
    variables: Json = dataclasses.field(default_factory=dict)
    controller: bool = False
    selection: tuple[str, ...] = ()
    host: str = "localhost"


def call_of(verb: str, task_vars: t.Mapping[str, t.Any], paths: t.Mapping[str, str] | None = None) -> Call:
    """The command line of this run, for the commands in its report. `paths`: those of the plan."""
    args = context.CLIARGS
    given = args.get("args")
    playbooks = [_near(str(one)) for one in given] if isinstance(given, (list, tuple)) else []
    own = f"natsops.jetstream.{verb}"
    # The role backup_host tests a configuration with an internal playbook.
    playbooks = [one for one in playbooks if not one.endswith("backup_host/files/trial.yml")]
    playbook, *others = [own] if own in playbooks or not playbooks else playbooks
    words: list[str] = []
    if list(args.get("inventory") or ()) != list(constants.DEFAULT_HOST_LIST):
        for one in args.get("inventory") or ():
            words += ["-i", _near(str(one))]
    words += _options(_VALUES)
    words += [option for name, option in _FLAGS.items() if args.get(name) and not _is_default(name, args.get(name))]
    variables: Json = {}
    for one in args.get("extra_vars") or ():
        if str(one).startswith("@"):
            words += ["-e", f"@{_near(str(one)[1:])}"]
        else:
            variables.update(_parsed(str(one)))
    for name, value in variables.items():
        # Only what the plan has resolved in this way: backups inside the collection are found by their relative path.
        if name.startswith((f"{verb}_", "jetstream_")) and is_relative(value):
            resolved = (paths or {}).get(name.removeprefix(f"{verb}_").removeprefix("jetstream_"))
            variables[name] = resolved if resolved == os.path.abspath(value) else value
    controller = "awx_job_id" in task_vars or "tower_job_id" in task_vars
    host = str(task_vars.get("inventory_hostname") or "localhost")
    return Call(verb, playbook, tuple(words), variables, controller, (*others, *_options(_TAGS)), host)


def _options(known: t.Mapping[str, str]) -> list[str]:
    """The words for those of these options that the run was given."""
    words = []
    for name, option in known.items():
        given = context.CLIARGS.get(name)
        if not given or _is_default(name, given) or (name, list(_each(given))) == ("tags", ["all"]):
            continue
        for value in _each(given):
            text = _SSHPASS.sub(rf"\1{HIDDEN}", _LOGIN_IN_URL.sub(HIDDEN, _near(value)))
            # argparse would take a value with a leading dash for an option.
            words += [f"{option}={text}"] if text.startswith("-") and option.startswith("--") else [option, text]
    return words


def _each(given: object) -> t.Iterator[str]:
    return map(str, given if isinstance(given, (list, tuple)) else [given])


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


def commands_in(text: str) -> list[str]:
    """The runbook commands in a message that has not been completed."""
    return [match[0].rstrip(PUNCTUATION) for match in _COMMAND.finditer(text)]


def is_confirmation(name: str) -> bool:
    """Whether a variable confirms one plan, and so belongs to no other."""
    return "_confirm" in name or name.endswith("_planned_sets")


def complete(report: Report, call: Call) -> Report:
    """The report with every command in it completed."""

    def completed(text: str) -> str:
        text = _COMMAND.sub(lambda match: _completed(match, call), text)
        return text if call.controller else _AD_HOC.sub(lambda match: _ad_hoc(match[1], match[2] or "", call), text)

    found: Report = each_text(report, completed)
    if any(HIDDEN in command for command in found["next"]):
        found["next"] = [_NOTE, *found["next"]]
    return found


def _ad_hoc(module: str, quoted: str, call: Call) -> str:
    """A command that runs one module on the same host, as the same user. `quoted`: its options."""
    wanted = []
    with contextlib.suppress(ValueError, LookupError, TypeError):  # somebody else wrote this text
        options = json.loads(shlex.split(quoted)[0])
        if is_address(options["path"]):
            quoted = shlex.quote(json.dumps({**options, **_OPENS}))
            wanted = [f"jetstream_{name}" for name in (*_OPENS, "copies", "repository")]
    shared = {_name_for("jetstream", name, call): without_logins(name, one) for name, one in call.variables.items()}
    kept = {name: one for name, one in shared.items() if name.startswith("ansible_") or name in wanted}
    start = shlex.join(["ansible", call.host, *module.split(), *call.words, *words_for(kept), "-a"])
    return f"{start} {quoted}"


def _completed(match: re.Match[str], call: Call) -> str:
    words = match["given"].rstrip(PUNCTUATION)
    try:
        given = _variables(words)
    except ValueError:
        return match[0]  # Somebody else wrote this text.
    # A controller's workflow begins with its plan.
    check = "" if call.controller else match["check"] or ""
    return _command(match["verb"], given, call) + match["given"][len(words) :] + check


def _command(verb: str, given: Json, call: Call) -> str:
    if verb != call.verb:
        given = _without_consent(given)
    if call.controller:
        return launch(verb, given)
    names = {name: _name_for(verb, name, call) for name in call.variables}
    kept = {new: without_logins(name, call.variables[name]) for name, new in names.items() if new}
    if isinstance(options := kept.get(f"{verb}_options"), dict):
        # Even if nothing remains of it, it hides the dictionary of the inventory, as it did in this run.
        kept[f"{verb}_options"] = {key: one for key, one in options.items() if f"{verb}_{key}" not in given}
    playbook = [call.playbook, *call.selection] if verb == call.verb else [f"natsops.jetstream.{verb}"]
    return shlex.join(["ansible-playbook", *playbook, *call.words, *words_for({**kept, **given})])


def _without_consent(variables: Json) -> Json:
    """The variables without those that allow a loss. Only the runbook that has shown what is at stake prints them."""
    return {
        name: _without_consent(value) if isinstance(value, dict) else value
        for name, value in variables.items()
        if not _CONSENT.search(name)
    }


def _variables(text: str) -> Json:
    """The variables in the words of a command, as `commands.run` writes them."""
    found: Json = {}
    for word in shlex.split(text)[1::2]:
        if word.startswith("{"):
            found.update(json.loads(word))
        else:
            name, _equal, value = word.partition("=")
            found[name] = unquote(value)
    return found


def _name_for(verb: str, name: str, call: Call) -> str:
    """What a variable of this run is called in the next one; empty if it does not belong there."""
    if is_confirmation(name) or name.endswith("_peer"):
        return ""
    if verb == call.verb or not name.startswith(f"{call.verb}_"):
        return name
    own = name[len(call.verb) + 1 :]
    if own == "path" and call.verb in _WITH_PATH:
        return f"{verb}_{'path' if verb in _WITH_PATH else 'repository'}"
    if (call.verb, own) == ("salvage", "store"):
        return ""  # there it is the directory of a dead server
    if own in ("store", "repository_store"):
        return "salvage_repository_store" if verb == "salvage" else f"{verb}_store"
    if own == "as_of":
        return f"{verb}_{own}" if verb in _WITH_PAST else ""
    of_sites = own in _OF_SITES and (verb.startswith("site_") or verb == "assess")
    return f"{verb}_{own}" if own in _SHARED or of_sites else ""


def without_logins(name: str, value: t.Any) -> t.Any:
    """A variable without its secrets."""
    if value and _SECRET.search(name):
        return HIDDEN
    if isinstance(value, dict):
        return {key: without_logins(str(key), inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [without_logins(name, inner) for inner in value]
    if not isinstance(value, str):
        return value
    if secrets_in(value):
        return HIDDEN
    text = _LOGIN_IN_URL.sub(HIDDEN, value)
    return _LOGIN_OF_SERVER.sub(HIDDEN, text) if name.endswith("servers") else text
