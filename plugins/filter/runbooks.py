# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Filters for accounts and servers. Those named `runbook_…` are for the roles of this collection only."""

from __future__ import annotations

import typing as t

from ansible.errors import AnsibleFilterError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import (
    account_directory_name,
    main_repository,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json, sentence_of
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import variables


def _account(accounts: t.Any, name: str, system: t.Any = None, ids: t.Any = None) -> Json:
    try:
        return variables.connection_of(accounts, name, system or {}, ids or {})
    except InputError as exc:
        raise AnsibleFilterError(str(exc)) from exc


def _store(copies: t.Any, repository: str) -> t.Any:
    # The runbook backup reports malformed entries. They must not stop a restore.
    entries = [one for one in copies if isinstance(one, t.Mapping)] if isinstance(copies, t.Sequence) else []
    same = (one for one in entries if str(one.get("dest")).rstrip("/") == main_repository(str(repository)))
    store = next(same, {}).get("store") or {}
    return {"environment_fallback": True, **store} if store and isinstance(store, t.Mapping) else store


def _safe_to_stop(after: t.Any, servers: t.Sequence[str]) -> str:
    # Each task that uses any filter of this file would compile that runbook.
    from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import evacuate  # noqa: PLC0415

    return evacuate.safe_to_stop(after, servers)


class FilterModule:
    """Ansible asks for the filters here."""

    def filters(self) -> dict[str, t.Callable[..., t.Any]]:
        """Filters by name."""
        return {
            "account": _account,
            "directory": account_directory_name,
            "runbook_failure": sentence_of,
            "runbook_store": _store,
            "safe_to_stop": _safe_to_stop,
        }
