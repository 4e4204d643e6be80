# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the saved cluster state, and finds the changes that it shows since the backups."""

from __future__ import annotations

import base64
import contextlib
import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import decoded, why
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, Note, details, located
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_account_id, is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import not_json, too_new
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import and_more
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import SECOND
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import (
    current_names,
    definitions_in,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import of_entry, server_time_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.definition import ConsumerDefinition, Definition
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import time_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import Evidence, judge

from . import accounts, comparison, files, records, restoring
from .loss import Key, LossFacts
from .modules import Ask, FatalError
from .results import Backup, Picture
from .variables import ClusterVariables

_MOST_CHANGES = 10


def read(ask: Ask, own: ClusterVariables) -> Picture:
    """The state in `last_picture`, or else the newest state that assess has saved; empty if none. Raises InputError."""
    default, named = comparison.picture_path(own), own.get("last_picture")
    if named and is_address(named) and named != own["repository"]:
        other: ClusterVariables = {**own, "repository": named}
        return t.cast("Picture", records.read(ask, other))
    path = named if named and not is_address(named) else default
    content = files.read(ask, path).get("content") or "e30="
    try:
        state: Picture = json.loads(decoded(base64.b64decode(content), path))
        if newer := too_new(state, path, "schema"):
            raise InputError(newer)
        definitions_in(state)
        for one in state.get("streams") or ():
            of_entry(one)
        taken = server_time_of(state)
    except InputError:
        raise
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as exc:
        cause = not_json(exc) if isinstance(exc, json.JSONDecodeError) else why(exc)
        raise InputError(
            f"The saved cluster state {path} is damaged ({cause}). Move the file away, and rerun the runbook."
        ) from exc
    with contextlib.suppress(InputError):  # the comparison after a repair reports it
        stored = records.read(ask, own) if path == default else {}
        if server_time_of(stored) > taken:
            return t.cast("Picture", stored)
    return state


def read_if_usable(ask: Ask, own: ClusterVariables) -> tuple[Picture, str]:
    """`read` for a plan that can do without it, with the reason if it has to. Raises FatalError."""
    try:
        return read(ask, own), ""
    except FatalError:
        raise
    except InputError as exc:
        return {}, str(exc)


def read_for_repair(ask: Ask, own: ClusterVariables, facts: LossFacts) -> Picture:
    """The state, if usable, with current account names. Adds `saved_streams`, from which a repair counts losses."""
    state = read_if_usable(ask, own)[0] if facts["last_picture"] else {}
    if state:
        ids = state.get("account_ids") or {}
        name = current_names(ids, accounts.index_of(facts).with_former(ids.items()))
        state = {**state, "streams": [{**one, "account": name(one["account"])} for one in state.get("streams") or ()]}
        state["account_ids"] = {key: name(one) for key, one in ids.items()}
    now = int(server_time_of(facts["cluster"]) * SECOND)
    facts["saved_streams"] = {}
    for one in map(of_entry, state.get("streams") or ()):
        account = facts["saved_streams"].setdefault(one.account, {})
        account[one.stream] = {"last_seq": one.last_seq, "messages": judge(one, None, Evidence(now)).retained}
    return state


def changes_since(backups: t.Mapping[Key, Backup], state: Picture) -> dict[Key, list[str]]:
    """The changes to each stream since its backup, if the state is the newer one."""
    saved, ids, found = definitions_in(state), state.get("account_ids") or {}, {}
    for (account, stream), backup in backups.items():
        owner = accounts.stored_id(backup)
        new = saved.get((ids.get(owner, owner) if ids and is_account_id(owner) else account, stream))
        taken = time_ns(backup.get("current_at") or backup.get("started_at"))
        if new is not None and 0 < taken < new.taken:
            # Of a backup outside of a set, only the consumer names are listed.
            named = {name: one.config for name, one in new.consumers.items() if name in backup["consumers"]}
            consumers = {name: ConsumerDefinition(one) for name, one in backup.get("durable_consumers", named).items()}
            old = Definition(dict(backup["config"]), consumers, taken=taken)
            found[account, stream] = new.differences(old)
    return {key: changes for key, changes in found.items() if changes}


def reverted(facts: restoring.RestoreFacts, state: Picture) -> list[Detail]:
    """A warning for each stream that a planned restore gives an outdated configuration. A merge keeps the live one."""
    stored = {one["path"]: one for info in facts["infos"]["results"] for one in info.get("backups") or ()}
    backups = {
        (run["source"]["into"], one["stream"]): stored[one["path"]]
        for run in facts.get("previews") or ()
        if not run["source"].get("stream_name")
        for one in restoring.streams_of(run)
        if one["status"] in ("would_create", "would_replace") and one.get("path") in stored
        if run["source"]["account"] == run["source"]["into"]
        or accounts.stored_id(stored[one["path"]]) == run["result"].get("account")
    }
    return details(_note(" > ".join(key), changes) for key, changes in changes_since(backups, state).items())


def _note(label: str, changes: t.Sequence[str]) -> Note:
    text = (
        f"{label} gets the configuration and consumers of its backup. The saved cluster state shows later changes: "
        f"{'; '.join(changes[:_MOST_CHANGES])}{and_more(len(changes) - _MOST_CHANGES)}. Apply them again before "
        "publishers resume."
    )
    return Note("configuration_changed", text, cause="newer_than_backup", **located(label))
