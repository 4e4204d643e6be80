# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the secrets in a module's options, and masks them in the same way on every ansible-core.

Ansible knows only the options with `no_log`. From 2.22 on, it masks even those only in what it displays, so they would
reach the reports of the runbooks.
"""

from __future__ import annotations

import os
import typing as t

from .._base.text import secrets_in
from .._nats.options import context_path, looks_like_path, secrets_in_addresses

_FILES = ("credentials", "nkey_seed", "ca_cert", "client_cert", "client_key")
# Shorter secrets would be masked in the middle of every other word.
_SHORTEST = 4
# The marks of ansible-core before 2.22: for a whole value, and for a part of one.
_WHOLE, _PART = "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER", "********"


class Secrets:
    """The secrets of a task: its `no_log` values, logins in addresses, and what was pasted where a path belongs."""

    def __init__(self, params: dict[str, t.Any], no_log: t.Collection[str]) -> None:
        found, logins, private = secrets_in(params), set[str](), set(no_log)
        for options in _dictionaries(params):
            logins |= secrets_in_addresses(_addresses(options))
            found.update(_pasted(options))
            # A user without a password is a token, and a command can have a password in it.
            private.add(options.get("user", "") if options.get("password") is None else "")
            private.add(options.get("identity_command", ""))
        found |= {part.strip() for value in found for part in value.splitlines()}
        distinct = {one for one in (*found, *logins, *no_log) if len(one) >= _SHORTEST}
        distinct |= {f"{before}{one}@" for one in logins - distinct for before in ":/"}
        self._distinct = _longest_first(distinct)
        self._all = _longest_first({*distinct, *private} - {""})

    def masked(self, value: t.Any) -> t.Any:
        """A result, which playbooks go on to use. It keeps words that merely equal a short password or a user."""
        return _masked(value, self._distinct)

    def masked_for_storage(self, value: t.Any) -> t.Any:
        """What goes into a log or a file, with every possible secret masked."""
        return _masked(value, self._all)


def no_log_values(spec: t.Mapping[str, t.Any], params: t.Mapping[str, t.Any]) -> set[str]:
    """The values of the options with `no_log`, at any depth. Ansible tells them only for the options of a task."""
    found = set[str]()
    for name, option in spec.items():
        value = params.get(name)
        for one in value if isinstance(value, list) else [value]:
            if option.get("no_log") and one not in (None, ""):
                found.add(str(one))
            elif isinstance(one, dict):
                found |= no_log_values(option.get("options", {}), one)
    return found


def _dictionaries(value: t.Any) -> t.Iterator[dict[str, t.Any]]:
    """The options, and those of each further connection, such as `origin` or an entry of `accounts`."""
    if isinstance(value, dict):
        yield {name: one for name, one in value.items() if isinstance(one, str) or name in ("servers", "password")}
        value = list(value.values())
    for one in value if isinstance(value, list) else ():
        yield from _dictionaries(one)


def _addresses(options: dict[str, t.Any]) -> list[str]:
    servers = options.get("servers") or []
    others = (one for name, one in options.items() if name != "servers" and isinstance(one, str) and "://" in one)
    return [*(servers if isinstance(servers, list) else [servers]), *others]


def _pasted(options: dict[str, t.Any]) -> t.Iterator[str]:
    yield from (options[name] for name in _FILES if name in options and not looks_like_path(options[name]))
    context = options.get("context")
    if context and not looks_like_path(context) and not _is_context(context):
        yield context


def _is_context(name: str) -> bool:
    try:
        return context_path(name, os.environ).is_file()
    except (OSError, ValueError):
        return False


def _longest_first(secrets: t.Iterable[str]) -> list[str]:
    """One secret can contain another."""
    return sorted(secrets, key=len, reverse=True)


def _masked(value: t.Any, secrets: list[str]) -> t.Any:
    """Parts without a secret are not copied, because a result can have 50 MiB."""
    if not secrets:
        return value
    new = value
    if isinstance(value, str):
        for secret in secrets:
            new = new.replace(secret, _PART)
        return _WHOLE if value in secrets else new
    if isinstance(value, dict):
        new = {key: _masked(one, secrets) for key, one in value.items()}
    elif isinstance(value, (list, tuple)):
        new = [_masked(one, secrets) for one in value]
    return value if new == value else new
