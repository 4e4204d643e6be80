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

from .._base.arguments import list_text
from .._base.paths import account_of

PLAYBOOK = "ansible-playbook natsops.jetstream."
_MODULE = "ansible localhost -m natsops.jetstream."
_SET = re.compile(r"\d{8}T\d{6}Z")
#: How Ansible marks a text in JSON that is not a template.
UNSAFE = "__ansible_unsafe"
_TEMPLATE = re.compile(r"\{[{%#]|^#jinja2:")
#: What can follow a command in a sentence.
PUNCTUATION = ".,;:)"


def run(verb: str, variables: t.Mapping[str, t.Any]) -> str:
    """The command that runs a playbook with variables of its role, which reads lists, numbers and booleans as text."""
    texts = {name: _as_text(name, value) for name, value in variables.items()}
    return " ".join([f"{PLAYBOOK}{verb}", *map(_for_shell, words_for(literal(texts)))])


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
    """The options of ansible-playbook for variables. Each keeps its type, so only a text can be `name=value`."""
    given = {name: value for name, value in variables.items() if value not in ("", None, [])}
    plain = {name: text for name, value in given.items() if isinstance(value, str) and (text := _for_ansible(value))}
    others = {name: value for name, value in given.items() if name not in plain}
    words = [word for name, text in plain.items() for word in ("-e", f"{name}={text}")]
    return [*words, "-e", json.dumps(others)] if others else words


def _as_text(name: str, value: t.Any) -> t.Any:
    """The text that a role reads as this value; the value itself if there is none."""
    if isinstance(value, (bool, int, float)):
        return json.dumps(value)
    if isinstance(value, (list, tuple)) and all(isinstance(one, str) for one in value):
        text = list_text(name, value)
        return text if _for_ansible(text) else list(value)
    return value


def _for_ansible(text: str) -> str:
    """A value for Ansible's name=value parser, which splits at spaces and decodes escapes; empty if it cannot be."""
    if not text.isprintable() or "\\" in text or _TEMPLATE.search(text):
        return ""
    if not set(text) & set(" '\""):
        return text
    return next((f"{quote}{text}{quote}" for quote in "\"'" if quote not in text), "")


def _for_shell(word: str) -> str:
    """A command can end a sentence, so its own punctuation is quoted too."""
    quoted = shlex.quote(word)
    return f"'{word}'" if quoted.endswith(tuple(PUNCTUATION)) else quoted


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
        variables = {**_backups_in(place, into, before), "restore_streams": sorted(streams), "restore_on_conflict": how}
        commands.append(run("restore", variables))
    return commands


def reset_consumers(backups: t.Mapping[str, t.Iterable[str]], into: str = "") -> list[str]:
    """The commands that return consumers to their backed-up positions: one for each set, or directory of backups.

    `backups`: the names of the consumers, by the path of their stream's backup. `into`: as for `restore_from`.
    """
    sets: dict[str, dict[str, list[str]]] = {}
    for path, names in sorted(backups.items()):
        sets.setdefault(os.path.dirname(path), {})[os.path.basename(path)] = sorted(names)
    commands = []
    for place, streams in sets.items():
        chosen = {"restore_consumers": [f"{stream} > {name}" for stream, names in streams.items() for name in names]}
        if len(streams) == 1:
            chosen = {"restore_streams": list(streams), "restore_consumers": next(iter(streams.values()))}
        commands.append(run("restore", {**_backups_in(place, into), **chosen}))
    return commands


def _backups_in(place: str, into: str, before: str = "") -> dict[str, str]:
    """The variables of the restore runbook that select a set, or a directory of backups."""
    directory, name = os.path.split(place) if _SET.fullmatch(os.path.basename(place)) else (place, "")
    repository, account = os.path.dirname(directory), account_of(os.path.basename(directory))
    return {
        "restore_repository": repository,
        "restore_account": account,
        "restore_into": "" if name or into == account else into,
        "restore_set": "" if before else name,
        "restore_before": before,
    }
