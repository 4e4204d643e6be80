# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sentences of modules name their options. Whoever runs a playbook sets variables, and reads the names of these."""

from __future__ import annotations

import functools
import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text

from .shared import restoring

#: The options that messages name, and that some runbook has as a variable.
_OPTIONS = (
    *restoring.OPTIONS,
    *("accept_stale", "as_of", "encryption_key", "given_up", "identity_command", "identity_file"),
    *("last_picture", "on_conflict", "origin_domain", "recreate", "republish_to", "sample_interval", "wait_timeout"),
)
_WORDS = "|".join(one for one in _OPTIONS if "_" not in one)
_COMPOUNDS = "|".join(one for one in _OPTIONS if "_" in one)
# A single word is an option only after "set", or with its value after "with" or "add". "Remove" has other objects too.
_ASKED = re.compile(
    rf"(?:(?<=\b[Ss]et )(?<!backup set )(?:{_WORDS})|(?:(?<=\bwith )|(?<=\badd ))(?:{_WORDS})(?=: )"
    rf"|(?<=\bremove )redeliver|(?<![^\s(])(?:{_COMPOUNDS}))(?![\w/=-])"
    r"(?P<merge>(?::| to) merge\b)?"
)
# Whichever runbook reports an expiry, the remedy is a run of restore.
_OF_RESTORE = re.compile(r"restore only this stream, and .*? to replace")
#: Passages for people who write tasks, and what they mean for somebody who runs a runbook.
_PASSAGES = tuple(
    (re.compile(passage), instead)
    for passage, instead in (
        (r"then set fenced\. Or set frozen_timeout to 130: ", "then rerun the runbook: "),
        (r" If they were deleted, set them to 0 in known_states\.", ""),
        (r" The other site is unreachable, so the failover requires confirm: \S+", ""),
        (r'set given_up to "\*"', 'set backup_given_up to "ACCOUNT > *"'),
        (r"(?<![^\s(])reset_consumers\b", "restore_consumers"),
        (r"\bsince or until\.", "restore_since or restore_until."),
        (r"credentials to accounts\b", "credentials to jetstream_accounts"),
        (r"a saved cluster state in last_picture", "a saved cluster state"),
        (r"a saved jetstream_cluster_info result", "a cluster state that assess has saved"),
        (r"jetstream_meta_rescue, then jetstream_peer_remove for each of them", "quorum_loss"),
        (r"jetstream_peer_remove with the stream option", "nats stream cluster peer-remove"),
        (r"jetstream_leader_stepdown with preferred", "nats server cluster step-down --host"),
        (r"jetstream_leader_stepdown first,", "nats server cluster step-down,"),
        (r"jetstream_account_recover first, or run ", ""),
        (r" with jetstream_salvage(?: and replicated: true|(?=, and all other))", ""),
        (r"jetstream_backup_fetch with as_of", "restore with restore_as_of"),
    )
)
#: The runbooks that do the work of these modules.
_MODULES = {
    "jetstream_account_recover": "node_loss",
    "jetstream_cluster_info": "assess",
    "jetstream_meta_rescue": "quorum_loss",
    "jetstream_peer_evacuate": "evacuate",
    "jetstream_peer_remove": "node_loss",
    "jetstream_site_mirror": "site_setup",
    "jetstream_site_sync": "site_sync",
    "jetstream_site_info": "site_status",
    "jetstream_site_failover": "site_failover",
    "jetstream_site_switch": "site_switch",
    "jetstream_site_rejoin": "site_failback",
}
# Only where a message says to run it. Others say which module has failed.
_NAMED = re.compile(rf"(?:(?<=\b[Rr]un )|(?<=\bwith )|(?<=\bwhen )|(?<=\bbecause ))(?:{'|'.join(_MODULES)})\b")
_NEW_SERVER = re.compile(r"\b([Ss]tart|[Aa]dd) a server with a new name")


def on_kubernetes(value: t.Any) -> t.Any:
    """The same texts, lists and dicts for a StatefulSet. Its pods get new names only when there are more of them."""
    return each_text(
        value,
        lambda text: _NEW_SERVER.sub(
            lambda found: f"{'S' if found[1].istitle() else 's'}cale the StatefulSet up", text
        ),
    )


def _variable(verb: str, variables: t.Container[str], found: re.Match[str]) -> str:
    merge = found["merge"] or ""
    option = found[0].removesuffix(merge)
    if option == "on_conflict" and not (merge and verb == "cluster_loss"):
        # Only restore replaces streams.
        return f"restore_{found[0]}"
    if option in variables or option in restoring.without_default(verb):
        return f"{verb}_{found[0]}"
    return found[0]


def in_runbook(verb: str, variables: t.Container[str], value: t.Any) -> t.Any:
    """The same texts, lists and dicts, with runbooks and their variables in the place of modules and their options.

    `variables`: those of the runbook, without its name before them.
    """

    def reworded(text: str) -> str:
        if " " not in text:
            return text  # a code or a name
        for passage, instead in _PASSAGES:
            text = passage.sub(instead, text)
        if verb != "restore":
            text = _OF_RESTORE.sub(lambda found: in_runbook("restore", (), found[0]), text)
        text = _NAMED.sub(lambda found: _MODULES[found[0]], text)
        return _ASKED.sub(functools.partial(_variable, verb, variables), text)

    return each_text(value, reworded)
