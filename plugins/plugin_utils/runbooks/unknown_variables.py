# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Variables that a person has set for a runbook, and that it does not read. Ansible itself says nothing of them."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import importlib
import re
import typing as t

from ansible.errors import AnsibleError
from ansible.parsing.splitter import split_args
from ansible_collections.natsops.jetstream.plugins.module_utils._base.connection_options import CONNECTION

from .engine import HARMLESS, VERBS
from .shared import restoring
from .synonyms import suggestion

#: The variables that all runbooks share.
SHARED = (
    *(
        f"jetstream_{name}"
        for name in (
            *("account_files", "accounts", "commands", "copies", "copies_file", "declared", "fetch_path", "hooks"),
            *("identity_command", "identity_file", "kubernetes", "last_picture", "metrics", "notifications", "origin"),
            *("origin_domain", "reports", "repository", "safety_path", "salvage_path", "save_path", "server_binary"),
            *("site", "store", "system", "credentials_dir", "ignore_accounts"),
        )
    ),
    "natsops_hosts",
    "natsops_pack_modules",
)
# Variables of the servers' hosts and of the rulebooks, and those added after 1.2.0. A name that resembles one of these
# never stops a run, because it did not in earlier releases.
_LENIENT = tuple(
    f"jetstream_{name}"
    for name in (
        "backups",
        "credentials_dir",
        "ignore_accounts",
        "max_backup_age",
        "server_name",
        "service",
        "store_dir",
    )
)
# Ansible's own collections of variables.
_MAGIC = ("ansible_facts", "groups", "hostvars", "vars")
# A harmless runbook only warns, but these rules say which backups are removed.
_RETENTION = "backup_keep"
# What the variables of the collection begin with.
_OWNERS = (*VERBS, "jetstream", "natsops")
_MODULES_PACKAGE = "ansible_collections.natsops.jetstream.plugins.module_utils._ansible"
#: The modules with which each runbook changes streams or servers.
_MODULES = {
    "cluster_loss": ("account_restore",),
    "evacuate": ("peer_evacuate",),
    "node_loss": ("peer_evacuate", "peer_remove", "account_recover"),
    "quorum_loss": ("meta_rescue", "peer_remove", "account_recover"),
    "replace_disks": ("peer_evacuate",),
    "restore": ("account_restore",),
    "salvage": ("salvage", "peer_remove", "account_recover"),
    "scale_down": ("peer_evacuate", "peer_remove"),
    "site_failback": ("site_rejoin", "site_switch"),
    "site_failover": ("site_failover",),
    "site_setup": ("site_mirror",),
    "site_switch": ("site_switch",),
    "site_sync": ("site_sync",),
    "state": ("account_apply",),
}
_NAME = re.compile(r"([\w-]+)=")


@dataclasses.dataclass(frozen=True)
class Unknown:
    """`refusal`: why the runbook must not go on; empty if it may."""

    warnings: list[str]
    refusal: str


@dataclasses.dataclass(frozen=True)
class Extra:
    """The names of the extra variables. `typed`: those that are not in a file, which can serve several runbooks.

    `alone`: whether the command runs only this runbook's playbook, so that no task of the user can read them.
    """

    names: t.Collection[str] = ()
    typed: t.Collection[str] = ()
    alone: bool = False


def unknown_variables(
    verb: str,
    options: t.Collection[str],
    variables: t.Mapping[str, t.Any],
    extra: Extra,
    in_hooks: t.Collection[str] = (),
) -> Unknown:
    """What to say about them. `variables`: all of the task, not templated. `in_hooks`: the words in hooks."""
    known = [*options, *SHARED, *_LENIENT]
    # A survey has its answers in these, and a module calls a server a peer.
    answers = {f"{name}_text" for name in options}.difference(() if variables.get("common_job") else extra.typed)
    aliases = {*answers, *([f"{verb}_peer"] if f"{verb}_server" in options else [])}
    prefixes = tuple(f"{one}_" for one in VERBS)
    of_other_roles = [one for one in map(str, variables) if one.startswith(prefixes) and not _is_own(verb, one)]
    used = {*known, *in_hooks, *_used([*known, *of_other_roles], variables)}
    lenient = {*_LENIENT, *(f"{verb}_{one}" for one in restoring.without_default(verb))}
    referenced = functools.cache(lambda: _referenced(variables))
    warnings: list[str] = []
    refusals: list[str] = []
    for name in sorted(map(str, variables.keys() - aliases - used)):
        prefix = verb if _is_own(verb, name) else "jetstream" if name.startswith("jetstream_") else ""
        if not (prefix or name in extra.names or name.startswith("natsops_")) or _is_result(variables[name]):
            continue
        meant = _misspelt(name, known) if prefix or name in extra.typed or name.startswith("natsops_") else ""
        stops = bool(meant) and meant not in lenient and (verb not in HARMLESS or meant.startswith(_RETENTION))
        advice = _advice_for_extra(verb, name, known, extra) if name in extra.names and not stops else ""
        if not (prefix or meant or advice) or (not stops and _is_among(name, referenced())):
            continue
        # Only these are surely meant for this run.
        stops |= bool(advice) and verb not in HARMLESS and (prefix == verb or (extra.alone and name in extra.typed))
        # The meaning comes first: backup_include is two letters from backup_exclude.
        nearest = (prefix and suggestion(prefix, name.removeprefix(f"{prefix}_").lower(), known)) or meant
        owner = "collection" if prefix == "jetstream" else f"{verb} runbook"
        listed = "docs/setup.md#the-variables" if prefix == "jetstream" else f"roles/{verb}/README.md"
        advice = advice or (f"Did you mean {nearest}?" if nearest else f"It is ignored. See {listed}.")
        (refusals if stops else warnings).append(f"The {owner} has no variable {name}. {advice}")
    remedy = " Correct the name, or rename the variable if it is your own. Nothing was changed."
    return Unknown(warnings, " ".join(refusals) + remedy if refusals else "")


def _advice_for_extra(verb: str, name: str, known: t.Collection[str], extra: Extra) -> str:
    """What to do about an extra variable that names an option of the runbook or of its modules. Else empty."""
    is_own = _is_own(verb, name)
    owner = verb if is_own else next((one for one in _OWNERS if name.startswith(f"{one}_")), "")
    if owner and not is_own and name not in extra.typed:
        return ""
    option = name.removeprefix(f"{owner}_").lower().replace("-", "_")
    forms = (option, f"{option}s", option.removesuffix("s"), option.removesuffix("_text"))
    meant = next((f"{verb}_{one}" for one in forms if f"{verb}_{one}" in known), "")
    if is_own:
        meant = meant or suggestion(verb, option, known) or _misspelt(name, known)
    elif meant in extra.names:
        return ""
    if meant:
        return f"Did you mean {meant}?"
    if verb in HARMLESS or (owner and not is_own) or option not in _module_options(verb):
        return ""
    if option in CONNECTION:
        return f"{option} is a connection option. Set it in jetstream_accounts or jetstream_system."
    return f"The runbook does not pass {option} on to its modules. See roles/{verb}/README.md."


def _module_options(verb: str) -> set[str]:
    """Ansible compiles each import anew, so only a run with an unknown extra variable loads these."""
    homes = (importlib.import_module(f"{_MODULES_PACKAGE}.{one}") for one in _MODULES[verb])
    specs = (getattr(one, "argument_spec", ()) for home in homes for one in vars(home).values())
    return {*CONNECTION, *(name for spec in specs if isinstance(spec, t.Mapping) for name in spec)}


def _is_own(verb: str, name: str) -> bool:
    return name.startswith(f"{verb}_") and not (verb == "backup" and name.startswith("backup_host_"))


def _used(known: t.Iterable[str], variables: t.Mapping[str, t.Any]) -> set[str]:
    """The variables that the known ones are made of."""
    found, waiting = set[str](), list(known)
    while waiting:
        new = (_words(variables.get(waiting.pop())) & variables.keys()).difference(found, _MAGIC)
        found |= new
        waiting += new
    return found


def _referenced(variables: t.Mapping[str, t.Any]) -> set[str]:
    """The words in the templates of all variables. The servers' hosts can use a variable of the group `all`."""
    scopes = [variables]
    for host in variables.get("groups", {}).get("all", ()):
        with contextlib.suppress(AnsibleError):  # The variables of other hosts may be in a vault that is closed.
            scopes.append(variables["hostvars"].raw_get(host))
    values = (value for scope in scopes for name, value in scope.items() if not _is_builtin(str(name)))
    return _words([value for value in values if not _is_result(value)])


def _is_builtin(name: str) -> bool:
    """Whether Ansible or the shared role defines it. The templates of that role have words such as `accounts`."""
    return name in _MAGIC or name in ("common_accounts", "common_options", "common_done")


def _is_among(name: str, words: t.Collection[str]) -> bool:
    """A template can also build the name, as in `lookup('vars', 'backup_url_' ~ stage)`."""
    return name in words or any(one.endswith("_") and one.count("_") > 1 and name.startswith(one) for one in words)


def _words(value: object) -> set[str]:
    return set(re.findall(r"\w+", " ".join(_templates(value))))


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
