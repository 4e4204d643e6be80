# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Advice for a run that reaches no server: the two ways on, and what the second one costs."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import run

from .shared import modules
from .shared.modules import Ask
from .shared.repository import newest_sets, stored_backups, time_span, unreadable
from .shared.variables import BaseVariables

#: The modules with which a plan first connects to the cluster.
_CONNECTING = (modules.CLUSTER_INFO, modules.INFO, modules.ACCOUNT_RESTORE, modules.STREAM_RESTORE)

_RESTART = (
    "# No server responds. If they are running, check the network and the server addresses. Otherwise restart them "
    "with their disks, which loses nothing. Then:"
)
# Seconds by which the backups of one run can differ in age.
_SAME_RUN = 600


class Connections:
    """Runs modules like `ask`, and notes whether any has reached a server."""

    def __init__(self, ask: Ask) -> None:
        self._ask = ask
        self._errors: set[str | None] = set()

    def __call__(self, module: t.Any, *words: t.Any, **named: t.Any) -> t.Any:
        result = self._ask(module, *words, **named)
        if module in _CONNECTING:
            self._errors.update(one.get("error") for one in modules.results_in(result))
        return result

    @property
    def all_failed(self) -> bool:
        """Whether there was an attempt, and no server accepted any. A rejected login proves that a server runs."""
        return self._errors == {"connection_failed"}


def steps(ask: Ask, own: BaseVariables) -> list[str]:
    """The lines under next."""
    found = [_RESTART, run("assess", {})]
    if dict(own).get("site"):
        found += ["# If they cannot return in time, fail over to the standby site:", run("site_failover", {})]
    # The facts of the runbook may have no backups yet, or only those of an older set.
    stored = stored_backups(ask, own) if own.get("repository") else {}
    ages = sorted(age for one in newest_sets({"backups": stored}).values() if (age := one.get("age")) is not None)
    if ages:
        backups = f"The newest backup is {time_span(ages[0])} old"
        backups += f", but in one account {time_span(ages[-1])}" if ages[-1] - ages[0] > _SAME_RUN else ""
    elif not stored:
        backups = "This run has not looked at the backups"
    elif unreadable(stored):
        backups = f"The backups in {own['repository']} could not be read"
    else:
        backups = f"There is no backup set in {own['repository']}"
    # cluster_loss needs the system account and a list of accounts.
    verb = "cluster_loss" if own.get("system", True) and own.get("accounts") else "restore"
    lost = f"# If their disks are lost, start empty servers with the same accounts, and restore. {backups}:"
    return [*found, lost, run(verb, {})]
