# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options that make errors of warnings."""

from __future__ import annotations

import typing as t

from .._nats.errors import OptionsError
from .._text.choices import InputError, one_of
from .._text.note import KINDS, Critical

ALL = "all"
CRITICAL: dict[str, t.Any] = {
    "critical_warnings": {"type": "list", "elements": "str", "default": []},
    "accept_warnings": {"type": "list", "elements": "str", "default": []},
}


def critical(params: t.Mapping[str, t.Any]) -> Critical:
    """The kinds of warnings that count as errors. Raises OptionsError for a word that is none."""
    for option, known in (("critical_warnings", (ALL, *KINDS)), ("accept_warnings", KINDS)):
        for word in params[option]:
            try:
                one_of(word, known, option)
            except InputError as exc:
                raise OptionsError(str(exc)) from None
    wanted = KINDS if ALL in params["critical_warnings"] else params["critical_warnings"]
    return Critical(frozenset(wanted) - frozenset(params["accept_warnings"]))
