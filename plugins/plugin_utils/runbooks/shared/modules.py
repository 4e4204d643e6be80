# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How a runbook calls modules, and what every result of a module says."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._text.choices import InputError

from ..report import Json, sentence_of
from .variables import connection_of

#: The `error` of a result if the module's collection is not installed.
NO_MODULE = "no_such_module"
BACKUP_INFO, CLUSTER_INFO, PEER_EVACUATE = "jetstream_backup_info", "jetstream_cluster_info", "jetstream_peer_evacuate"


class Ask(t.Protocol):
    """Runs a module on the host and returns its result, also if the module failed."""

    def __call__(
        self,
        module: str,
        options: t.Mapping[str, t.Any],
        login: Json | None = None,
        *,
        check: bool = False,
        real: bool = False,
    ) -> Json:
        """Options without a value are left out. `login`: connection options; by default those of the play.

        `check`: in check mode. `real`: not in check mode, even if the run is.
        """


def checked(result: Json) -> Json:
    """The result. Raises InputError with its sentence if the module failed."""
    if has_failed(result):
        raise InputError(sentence_of(result))
    return result


def path_exists(ask: Ask, path: str) -> bool:
    """Whether a path exists on the host."""
    return bool(checked(ask("ansible.builtin.stat", {"path": path}))["stat"]["exists"])


def each_account(ask: Ask, own: Json, module: str, options: t.Callable[[str], Json], *, check: bool) -> Json:
    """A module's results for each account of the role, as a loop of Ansible registers them."""
    results = []
    for entry in own["accounts"]:
        name = str(entry["name"])
        login = connection_of(own["accounts"], name, own["system"])
        results.append({**ask(module, options(name), login, check=check), "item": name})
    return {"results": results}


def result_of(facts: t.Mapping[str, t.Any], name: str) -> Json:
    """A module's result among the facts; empty if it did not run."""
    value = facts.get(name)
    return dict(value) if isinstance(value, t.Mapping) and not value.get("skipped") else {}


def has_failed(result: t.Mapping[str, t.Any]) -> bool:
    """Whether a module failed, also if the play went on. Its message is the sentence for people."""
    return any(result.get(key) for key in ("failed", "error", "exception", "module_stderr"))


def status_of(result: t.Mapping[str, t.Any]) -> str:
    """The result of a module in one word: `failed`, `done`, `unchanged`."""
    return "failed" if has_failed(result) else "done" if result.get("changed") else "unchanged"


def refusal_words(result: t.Mapping[str, t.Any]) -> set[str]:
    """Every reason of a refusal, as stable words."""
    own = {str(result["error"])} if result.get("error") else set()
    return own | {str(one["word"]) for one in result.get("refusals") or ()}
