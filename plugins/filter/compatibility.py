# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Filters of 0.1.0 that the roles do not use. They stay supported for existing playbooks."""

from __future__ import annotations

import functools
import typing as t

from ansible.errors import AnsibleFilterError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import with_both_names, with_long_names
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import markdown
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import (
    Json,
    Report,
    ReportError,
    make_report,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import variables

Filter = t.Callable[..., t.Any]


def _accounts(accounts: t.Any, name: str = "accounts", needed: bool = True) -> list[str]:
    names = [entry["name"] for entry in variables.check_accounts(accounts, name)]
    if needed and not names:
        raise InputError(f"{name} is empty. Add one entry per account, with name and connection options.")
    return names


def _connection(options: t.Any, name: str = "connection") -> Json:
    return variables.check_connection(options, name)


def _report(parts: Json, finished: str = "") -> Report:
    return make_report(with_long_names(parts), finished)


def _report_markdown(whole: Json) -> str:
    return markdown(with_both_names(whole))


def _with_ansibles_errors(function: Filter) -> Filter:
    @functools.wraps(function)
    def filtered(*args: t.Any, **kwargs: t.Any) -> t.Any:
        try:
            return function(*args, **kwargs)
        except (InputError, ReportError) as exc:
            raise AnsibleFilterError(str(exc)) from exc

    return filtered


class FilterModule:
    """Ansible asks for the filters here."""

    def filters(self) -> dict[str, Filter]:
        """Filters by name."""
        own: dict[str, Filter] = {
            "accounts": _accounts,
            "connection": _connection,
            "report": _report,
            "report_lines": terminal,
            "report_markdown": _report_markdown,
        }
        return {name: _with_ansibles_errors(function) for name, function in own.items()}
