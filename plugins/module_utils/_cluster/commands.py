# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Commands that a person can paste: what to run next.

Advice never confirms a destructive step. A runbook first prints its plan, and the `nats` CLI asks.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import typing as t

from .._base.paths import account_of

PLAYBOOK = "ansible-playbook natsops.jetstream."
_MODULE = "ansible localhost -m natsops.jetstream."
_SET = re.compile(r"\d{8}T\d{6}Z")
#: How Ansible marks a text in JSON that is not a template.
UNSAFE = "__ansible_unsafe"
_TEMPLATE = re.compile(r"\{[{%#]")
_PLAIN = re.compile(r"[\w.,:@/+-]+", re.ASCII)


def run(verb: str, variables: t.Mapping[str, t.Any]) -> str:
    """The command that runs a playbook with variables."""
    return " ".join([f"{PLAYBOOK}{verb}", *map(shlex.quote, words_for(literal(variables)))])


def module(name: str, options: t.Mapping[str, t.Any]) -> str:
    """The command that runs one module on this host."""
    return f"{_MODULE}{name} -a {shlex.quote(json.dumps(literal(options)))}"


def literal(value: t.Any) -> t.Any:
    """The same value for JSON on a command line, where Ansible would take names such as `{{x}}` for templates."""
    if isinstance(value, dict):
        return {key: literal(one) for key, one in value.items()}
    if isinstance(value, (list, tuple)):
        return [literal(one) for one in value]
    return {UNSAFE: value} if isinstance(value, str) and _TEMPLATE.search(value) else value


def words_for(variables: t.Mapping[str, t.Any]) -> list[str]:
    """The options of ansible-playbook for variables: `name=value` if that is enough, else JSON."""
    plain = {name: value for name, value in variables.items() if isinstance(value, str) and _PLAIN.fullmatch(value)}
    others = {name: value for name, value in variables.items() if name not in plain and value not in ("", None, [], {})}
    words = [word for name, value in plain.items() for word in ("-e", f"{name}={value}")]
    if len(others) == 1 and min(others).endswith("_planned_sets"):
        return ["-e", json.dumps(others), *words]  # people and programs look for the confirmation at the end
    return [*words, "-e", json.dumps(others)] if others else words


def restore_beside(path: str, account: str) -> str:
    """The command that restores a salvaged backup under another name, because its stream has new messages."""
    name = f"{os.path.basename(path)}_SALVAGED"
    options = shlex.quote(json.dumps(literal({"path": path, "stream": name, "config": {"subjects": [name]}})))
    return f"{_MODULE}jetstream_stream_restore -a {options}   # with NATS_URL and credentials of {account}"


def finish(account: str, stream: str) -> str:
    """The command that ends an interrupted restore of a stream, and changes nothing else."""
    return run("restore", {"restore_account": account, "restore_streams": [stream], "restore_on_conflict": "skip"})


def accept_loss(label: str, *, release: bool) -> str:
    """The command that accepts the loss of a stream. With `release`, retention may then delete its last backup."""
    verb = "backup" if release else "assess"
    return run(verb, {f"{verb}_given_up": [label]})


def rebuild_replicas(stream: str, replicas: int) -> str:
    """The commands that discard all replicas of a stream but the leader's, and copy that one."""
    edit = f"nats stream edit {shlex.quote(stream)} --replicas"
    # The server responds before the other replicas are gone, and an early scale-up would keep them.
    return f"{edit} 1 && sleep 10 && {edit} {replicas}"


def in_set(path: str) -> bool:
    """Whether the backup of a stream is in a set of a repository."""
    return bool(_SET.fullmatch(os.path.basename(os.path.dirname(path))))


def restore_from(backups: t.Mapping[str, str], into: str = "", before: str = "") -> list[str]:
    """The commands that bring streams back: one for each set, or directory of backups, and value of on_conflict.

    `backups`: that value by the path of each backup. It is empty for a missing stream, which either command restores.
    If a stream has several, the newest comes first: each merge then puts its messages in front of the stream.
    `into`: the account of the streams, for backups outside of a set. Their directory can have any name.
    `before`: the recovery point to restore instead of the set.
    """
    merging = {os.path.dirname(path) for path, how in backups.items() if how == "merge"}
    sets: dict[tuple[str, str], list[str]] = {}
    for path, how in backups.items():
        place, stream = os.path.split(path)
        sets.setdefault((place, how or ("merge" if place in merging else "replace")), []).append(stream)
    commands = []
    names = {(os.path.dirname(os.path.dirname(path)), os.path.basename(path)) for path in backups}
    for (place, how), streams in sorted(sets.items(), reverse=len(names) < len(backups)):
        directory, name = os.path.split(place) if _SET.fullmatch(os.path.basename(place)) else (place, "")
        repository, account = os.path.dirname(directory), account_of(os.path.basename(directory))
        variables = {
            "restore_repository": repository,
            "restore_account": account,
            "restore_into": "" if name or into == account else into,
            "restore_set": "" if before else name,
            "restore_before": before,
            "restore_streams": sorted(streams),
            "restore_on_conflict": how,
        }
        commands.append(run("restore", variables))
    return commands
