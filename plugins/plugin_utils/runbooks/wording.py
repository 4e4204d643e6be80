# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sentences of modules name their options. Whoever runs a playbook sets variables, and reads the names of these."""

from __future__ import annotations

import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text

from .shared import restoring

_SERVERS = ("node_loss", "quorum_loss", "salvage")
#: Options that these have as variables of their own.
_OWN = ("placement", "accept_stale", "last_picture", "wait_timeout")
_NAMES = "|".join(sorted({*restoring.OPTIONS, *_OWN, "on_conflict"}))
_ASKED = re.compile(rf"\b([Ss]et) ({_NAMES})\b( to merge\b)?")
# Whichever runbook reports an expiry, the remedy is a run of restore.
_OF_RESTORE = re.compile(r"restore only this stream, and .*? to replace")
# These are for tasks that somebody writes: a runbook has no such variable or result, and needs none.
_WITHOUT = (
    (re.compile(r"then set fenced\. Or set frozen_timeout to 130: "), "then rerun the runbook: "),
    (re.compile(r" If they were deleted, set them to 0 in known_states\."), ""),
    (re.compile(r" The other site is unreachable, so the failover requires confirm: \S+"), ""),
    (re.compile(r'set given_up to "\*"'), 'set backup_given_up to "ACCOUNT > *"'),
)
#: The runbooks that do the work of these modules.
_MODULES = {
    "jetstream_site_mirror": "site_setup",
    "jetstream_site_sync": "site_sync",
    "jetstream_site_info": "site_status",
    "jetstream_site_failover": "site_failover",
    "jetstream_site_switch": "site_switch",
    "jetstream_site_rejoin": "site_failback",
}
_NAMED = re.compile("|".join(_MODULES))
_NEW_SERVER = re.compile(r"\b([Ss]tart|[Aa]dd) a server with a new name")


def on_kubernetes(value: t.Any) -> t.Any:
    """The same texts, lists and dicts for a StatefulSet. Its pods get new names only when there are more of them."""
    return each_text(
        value,
        lambda text: _NEW_SERVER.sub(
            lambda found: f"{'S' if found[1].istitle() else 's'}cale the StatefulSet up", text
        ),
    )


def _variable(verb: str, option: str, *, merges: bool) -> str:
    if verb not in restoring.WITH_DEFAULT:
        return f"{verb}_{option}" if verb in _SERVERS and option in _OWN else option
    if option == "on_conflict":
        # Only restore replaces streams.
        own = verb == "restore" or merges
        return f"{verb}_on_conflict" if own else "restore_on_conflict, of natsops.jetstream.restore,"
    return f"{verb}_{option}"


def in_runbook(verb: str, value: t.Any) -> t.Any:
    """The same texts, lists and dicts, with the variables of a runbook in the place of modules' options."""
    if isinstance(value, str):
        for phrase, instead in _WITHOUT:
            value = phrase.sub(instead, value)
        if verb != "restore":
            value = _OF_RESTORE.sub(lambda found: in_runbook("restore", found[0]), value)
        value = _NAMED.sub(lambda found: _MODULES[found[0]], value)
        return _ASKED.sub(
            lambda found: f"{found[1]} {_variable(verb, found[2], merges=bool(found[3]))}{found[3] or ''}", value
        )
    if isinstance(value, dict):
        return {key: in_runbook(verb, one) for key, one in value.items()}
    return [in_runbook(verb, one) for one in value] if isinstance(value, list) else value
