# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How a runbook asks modules, before it decides and after it has acted."""

from __future__ import annotations

import typing as t

from ..facts import cluster as look
from ..inputs import InputError, connection_of
from ..report import Json, sentence_of

#: The C(error) of a result if the module's collection is not installed.
NO_MODULE = "no_such_module"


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
        """Options without a value are left out. C(login): connection options; by default those of the play.

        C(check): in check mode. C(real): not in check mode, even if the run is.
        """


def must(result: Json) -> Json:
    """The result. Raises InputError with its sentence if the module failed."""
    if look.failed(result):
        raise InputError(sentence_of(result))
    return result


def is_there(ask: Ask, path: str) -> bool:
    """Whether a path exists on the host."""
    return bool(must(ask("ansible.builtin.stat", {"path": path}))["stat"]["exists"])


def each_account(ask: Ask, own: Json, module: str, options: t.Callable[[str], Json], *, check: bool) -> Json:
    """A module's results for each account of the role, as a loop of Ansible registers them."""
    results = []
    for entry in own["accounts"]:
        name = str(entry["name"])
        login = connection_of(own["accounts"], name, own["system"])
        results.append({**ask(module, options(name), login, check=check), "item": name})
    return {"results": results}
