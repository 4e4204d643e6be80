# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognise secrets by their form, so that they are never printed."""

from __future__ import annotations

import re
import typing as t

HIDDEN = "(hidden)"

# A seed is S, a letter for its kind, and base32. A pasted seed may lack a few characters.
_SEED = r"(?<![A-Z0-9])S[ACNOUX][A-Z2-7]{38,}={0,6}"
_JWT = r"eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]{8,}(?:\.[A-Za-z0-9_-]*)?"
# PEM blocks and credentials files: up to the closing line, or to the end of the text if that line is missing.
_BLOCK = r"-{3,} ?BEGIN [A-Z0-9 ]{3,60}-{3,}.*?(?:-{3,} ?END [A-Z0-9 ]{3,60}-{3,}|\Z)"
# Keys of age, which open encrypted backups.
_AGE = r"AGE-(?:SECRET-KEY|PLUGIN)-[A-Z0-9-]{16,}"
_SECRET = re.compile(f"{_BLOCK}|{_JWT}|{_SEED}|{_AGE}", re.DOTALL)


def without_secrets(text: str) -> str:
    """Replace every seed, JWT, PEM block and age key in a text."""
    return _SECRET.sub(HIDDEN, text)


def secrets_in(value: t.Any) -> set[str]:
    """Return every secret in the strings of a JSON-like value."""
    if isinstance(value, str):
        return {match[0] for match in _SECRET.finditer(value)}
    if isinstance(value, dict):
        return {secret for pair in value.items() for one in pair for secret in secrets_in(one)}
    if isinstance(value, (list, tuple)):
        return {secret for one in value for secret in secrets_in(one)}
    return set()
