# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Variables that a person has set for a runbook, and that it does not read. Ansible itself says nothing of them."""

from __future__ import annotations

import dataclasses
import difflib
import re
import typing as t

from ansible.parsing.splitter import split_args

from .engine import HARMLESS, VERBS

#: The variables that all runbooks share.
SHARED = (
    *(
        f"jetstream_{name}"
        for name in (
            *("account_files", "accounts", "commands", "copies", "copies_file", "declared", "fetch_path", "hooks"),
            *("identity_command", "identity_file", "kubernetes", "last_picture", "metrics", "notifications", "origin"),
            *("origin_domain", "reports", "repository", "safety_path", "salvage_path", "save_path", "server_binary"),
            *("site", "store", "system"),
        )
    ),
    "natsops_hosts",
    "natsops_pack_modules",
)
# A harmless runbook only warns, but these rules say which backups are removed.
_RETENTION = "backup_keep"
_NAME = re.compile(r"([\w-]+)=")


@dataclasses.dataclass(frozen=True)
class Unknown:
    """`refusal`: why the runbook must not go on; empty if it may."""

    warnings: list[str]
    refusal: str


def unknown_variables(
    verb: str, options: t.Collection[str], variables: t.Mapping[str, t.Any], typed: t.Collection[str]
) -> Unknown:
    """What to say about them. `variables`: all of the task, not templated. `typed`: those of the command line."""
    known = [*options, *SHARED]
    # A survey has its answers in these, and a module calls a server a peer.
    aliases = {*(f"{name}_text" for name in options), *([f"{verb}_peer"] if f"{verb}_server" in options else [])}
    used = _used(known, variables)
    warnings: list[str] = []
    refusals: list[str] = []
    for name in sorted(map(str, variables.keys() - aliases - used)):
        own = name.startswith(f"{verb}_") and not (verb == "backup" and name.startswith("backup_host_"))
        if not (own or name in typed or name.startswith(("jetstream_", "natsops_"))) or _is_result(variables[name]):
            continue
        meant = _misspelt(name, known)
        nearest = meant or (_nearest(name, options) if own else _without_prefix(verb, name, options, typed))
        if not (own or nearest):
            continue
        sentence = f"The {verb} runbook has no variable {name}.{f' Did you mean {nearest}?' if nearest else ''}"
        harms = verb not in HARMLESS or meant.startswith(_RETENTION)
        (refusals if meant and harms else warnings).append(sentence)
    remedy = " Correct the name, or rename the variable if it is your own. Nothing was changed."
    return Unknown(warnings, " ".join(refusals) + remedy if refusals else "")


def _used(known: t.Iterable[str], variables: t.Mapping[str, t.Any]) -> set[str]:
    """The known variables, and the user's own ones that they are made of."""
    found, waiting = set(known), list(known)
    while waiting:
        templates = " ".join(_templates(variables.get(waiting.pop())))
        new = (set(re.findall(r"\w+", templates)) & variables.keys()) - found - {"hostvars", "vars"}
        found |= new
        waiting += new
    return found


def _templates(value: object) -> list[str]:
    """The expressions in a value. A value from a vault is no str, so it stays closed."""
    if isinstance(value, (dict, list)):
        return [one for inner in (value.values() if isinstance(value, dict) else value) for one in _templates(inner)]
    return re.findall(r"\{[{%].*?[%}]\}", value, re.DOTALL) if isinstance(value, str) else []


def _is_result(value: object) -> bool:
    """Whether an earlier task has registered it."""
    return isinstance(value, t.Mapping) and "changed" in value


def _misspelt(name: str, known: t.Iterable[str]) -> str:
    """The known name that differs only by case and a slip of the hand, or by two in a long word; else empty."""
    plain = name.lower().replace("-", "_")
    slips, nearest = min((_slips(plain, one), one) for one in known)
    return nearest if slips <= (2 if len(nearest.partition("_")[2]) > 6 else 1) else ""


def _slips(typed: str, known: str) -> int:
    """How many letters are missing, added, wrong or swapped (optimal string alignment)."""
    rows = [list(range(len(known) + 1))]
    for i, letter in enumerate(typed, 1):
        row = [i]
        for j, other in enumerate(known, 1):
            ways = [rows[-1][j] + 1, row[-1] + 1, rows[-1][j - 1] + (letter != other)]
            if i > 1 and j > 1 and letter == known[j - 2] and typed[i - 2] == other:
                ways.append(rows[-2][j - 2] + 1)
            row.append(min(ways))
        rows.append(row)
    return rows[-1][-1]


def _nearest(name: str, options: t.Collection[str]) -> str:
    return next(iter(difflib.get_close_matches(name, options, 1, 0)), "")


def _without_prefix(verb: str, name: str, options: t.Collection[str], typed: t.Collection[str]) -> str:
    """The variable that `-e before=…` or `-e restore_before=…` stands for, if the command does not have that too."""
    if name not in typed:
        return ""
    meant = (f"{verb}_{name.removeprefix(f'{other}_')}" for other in VERBS)
    return next((one for one in meant if one in options and one not in typed), "")


def cut_values(verb: str, arguments: t.Iterable[str]) -> str:
    """A refusal if `-e "name=A, B"` has lost words: Ansible ends the value at the first space. Else empty."""
    for argument in arguments:
        words = [] if argument.lstrip().startswith(("@", "{", "[")) else split_args(argument)
        for word, after in zip(words, words[1:]):
            name = _NAME.match(word)
            if name and not _NAME.match(after) and (name[1].startswith(f"{verb}_") or name[1] in SHARED):
                return (
                    f"Ansible truncates the value of {name[1]} at its first space. Quote the value: -e "
                    f"\"{name[1]}='…'\". Nothing was changed."
                )
    return ""
