# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A value that must be one of a list, and the error that names the nearest choice."""

from __future__ import annotations

import difflib
import typing as t

#: How much a misspelt name has to be like the right one, from 0 to 1.
_ALIKE = 0.5
Corrected = t.Mapping[str, tuple[t.Any, t.Any]]


class InputError(ValueError):
    """A variable that is wrong; the message names it and what it may be.

    `corrected`: the wrong value of a variable, and the one that was probably meant.
    """

    def __init__(self, message: str, corrected: Corrected | None = None) -> None:
        super().__init__(message)
        self.corrected = dict(corrected or {})


def one_of(value: t.Any, choices: t.Iterable[t.Any], name: str) -> str:
    """`value` if it is one of the choices. Raises InputError with all of them, and the nearest one first."""
    known = [str(choice) for choice in choices]
    if str(value) in known:
        return str(value)
    near = _nearest(str(value), known)
    hint = f" Did you mean {near}?" if near else ""
    raise InputError(
        f"{name} is {str(value)!r}; it must be one of: {', '.join(known) or '(none available)'}.{hint}",
        {name: (str(value), near)} if near else None,
    )


def _nearest(value: str, known: t.Sequence[str]) -> str:
    """The choice that is most like a value; empty if none is, or if two are: n9 may mean n1 or n2."""
    alike = sorted(((difflib.SequenceMatcher(None, value, one).ratio(), one) for one in set(known)), reverse=True)
    if not alike or alike[0][0] < _ALIKE or (len(alike) > 1 and alike[0][0] == alike[1][0]):
        return ""
    return alike[0][1]
