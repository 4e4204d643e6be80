# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The calls of a module for many accounts as one run of that module (`module_utils/_base/batch.py`)."""

from __future__ import annotations

import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.batch import CALLS
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import with_evidence

from .report import Json
from .shared.modules import Call

# The action plugin reads these, so they are options of the whole batch.
_SHARED = ("progress", "progress_file")


def arguments(calls: t.Sequence[Call], options: t.Sequence[Json]) -> Json:
    """The arguments of the task. `options`: of each call, with its login."""
    entries, seen = [], set[str]()
    for call, own in zip(calls, options):
        # Two entries with one login are the same account. They would compete for its locks and its streams.
        login = json.dumps(call.login, sort_keys=True, default=str)
        entries.append(
            {"account": call.account, "alone": call.alone or (bool(call.login) and login in seen), "options": own}
        )
        seen.add(login)
    return {**{name: options[0][name] for name in _SHARED if name in options[0]}, CALLS: entries}


def results(module: str, result: Json, count: int) -> list[Json]:
    """The result of each call. If the module as a whole has failed, that is the result of each."""
    if result.get("error") or len(result.get("results") or ()) != count:
        return [with_evidence(module, result if result.get("error") else {})] * count
    return [with_evidence(module, one) for one in result["results"]]
