# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbook state looks at: each declared account, and what a change of the live one would do."""

from __future__ import annotations

from ..._files.names import directory_of
from ..inputs import InputError, connection_of, one_of
from ..report import Json
from ..verbs import state as states
from .asking import Ask, must
from .backups import account_names

_DIFF, _APPLY = "jetstream_account_diff", "jetstream_account_apply"


def look(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook state, and its decision."""
    names = account_names(ask, own, "state_accounts")
    if own["account"]:
        names = [one_of(own["account"], names, "state_account")]
    facts.update(accounts=names, **{key: own[key] for key in ("against", "fail_on", "confirm", "prune")})
    facts["seen"] = [_seen(ask, own, name, _place(ask, own, name, len(names) == 1)) for name in names]
    return states.decide(facts)


def _place(ask: Ask, own: Json, account: str, alone: bool) -> str:
    """The file or directory with the declaration of an account. Raises InputError if there is none."""
    root = str(own["declared"]).rstrip("/")
    name = f"{root}/{directory_of(account)}"
    places: list[str] = [f"{name}.yml", name, *([root] if alone else ())]
    for path in places:
        if must(ask("ansible.builtin.stat", {"path": path}))["stat"]["exists"]:
            return path
    raise InputError(
        f"There is no declaration of the account {account}: neither {name}.yml nor the directory {name} exists. Correct"
        " state_declared, or write the declaration with jetstream_account_export."
    )


def _seen(ask: Ask, own: Json, account: str, path: str) -> Json:
    login = connection_of(own["accounts"], account, {}) if own["accounts"] else None
    chosen = {"path": path, "streams": own["streams"], "exclude": own["exclude"]}
    if own["against"] == "backup":
        backup = f"{own['repository']}/{directory_of(account)}"
        found = must(ask(_DIFF, {**chosen, "backup": backup}, login))
        return {"account": account, "found": found, "planned": {}}
    found = must(ask(_DIFF, chosen, login))
    allowed = {key: own[key] for key in ("prune", "allow_data_loss", "recreate", "backup_path", "wait_timeout")}
    options = {**chosen, **{key: value for key, value in allowed.items() if value not in ("", None)}}
    planned: Json = {} if found["as_declared"] else ask(_APPLY, options, login, check=True)
    if planned.get("error") == "prune_not_confirmed":
        # The plan is there, and this run decides what is confirmed.
        planned = {"steps": planned["steps"], "confirm": planned["confirm"], "warnings": planned.get("warnings")}
    return {"account": account, "found": found, "planned": planned, "options": options}


def applied(facts: Json, done: Json) -> None:
    """Add C(runs): what was done to each account."""
    applies = (facts.get("decision") or {}).get("applies") or ()
    facts["runs"] = [{"account": one["account"], "result": result} for one, result in zip(applies, done["applied"])]
