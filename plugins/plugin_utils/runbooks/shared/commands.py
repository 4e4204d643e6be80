# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The user's commands for servers and hooks. Each has a timeout, and cannot ask a question."""

from __future__ import annotations

import math
import typing as t

from ansible.module_utils.common.validation import check_type_list

from ..report import sentence_of
from .results import Command

# Seconds. A low wait_timeout must not interrupt a server that is stopping, and a store can take hours to copy.
_LEAST = {"copy": 6 * 3600, "fetch": 6 * 3600}
_LEAST_OF_OTHERS = 60
#: timeout(1) exits with 124, or with 137 if the command ignored the first signal.
TIMED_OUT = (124, 137)
_LONGEST = 200
# Without a terminal, ssh would ask in a window, unless the user has given it a program that answers.
_NO_INPUT = 'export SSH_ASKPASS_REQUIRE="${SSH_ASKPASS_REQUIRE:-never}"; exec "$@" </dev/null'


def unattended(argv: t.Iterable[object], timeout: float, environment: t.Mapping[str, str] | None = None) -> list[str]:
    """A command line that runs `argv` without a terminal, and ends it and its children after `timeout` seconds.

    A module has a terminal unless Ansible uses pipelining. ssh and sudo would ask there, where nobody sees it.
    """
    variables = [f"{name}={value}" for name, value in (environment or {}).items()]
    limit = ["timeout", "-k", "5", str(math.ceil(timeout))]
    return ["env", *variables, "setsid", "/bin/sh", "-c", _NO_INPUT, "sh", *limit, *map(str, argv)]


def timeout_of(verb: str, wait_timeout: float) -> float:
    """The seconds that a command of `jetstream_commands` may take."""
    return max(float(wait_timeout), _LEAST.get(verb, _LEAST_OF_OTHERS))


def options_of(verb: str, argv: t.Iterable[object], wait_timeout: float) -> dict[str, object]:
    """The options of ansible.builtin.command for a command of `jetstream_commands`."""
    return {"argv": unattended(check_type_list(argv), timeout_of(verb, wait_timeout))}


def failure_of(verb: str, server: str, result: Command, wait_timeout: float) -> str:
    """Why a command failed; empty if it succeeded. It never repeats the command, which may have a password in it."""
    if result.get("rc") == 0:
        return ""
    name = f"The {verb} command for {server}"
    if result.get("rc") in TIMED_OUT:
        return (
            f"{name} timed out after {timeout_of(verb, wait_timeout):g} s. Fix the command, or raise the runbook's "
            "wait_timeout."
        )
    why = str(result.get("stderr") or sentence_of(result))[-_LONGEST:].strip().rstrip(".")
    return f"{name} failed: {why}. Fix the cause, and rerun the runbook."
