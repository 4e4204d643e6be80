# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Values of a file that people edit, as the options of the modules take them.

Ansible checks the options of a task. Nobody checked a file: here each mistake gets a sentence that names the field.
"""

from __future__ import annotations

import difflib
import typing as t

from .._nats.errors import OptionsError
from .field import Field

_TRUTH = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
#: How much an unknown name has to be like a known one, from 0 to 1.
_ALIKE = 0.55


def suggestion(name: str, known: t.Iterable[str]) -> str:
    """The end of a sentence about an unknown name. Empty if no known name is like it."""
    near = difflib.get_close_matches(name.lower(), list(known), 1, _ALIKE)
    return f" Did you mean {near[0]}?" if near else ""


def checked(field: Field, value: t.Any, where: str = "") -> t.Any:
    """C(value) with the type that the field's option has. Raises OptionsError. C(where): path of the field's parent."""
    name = f"{where}{field.name}"
    if field.kind == "flag":
        return _flag(value, name)
    if field.kind in ("number", "limit"):
        return _number(value, name)
    if field.kind == "mapping":
        return _mapping(field, value, name)
    if field.kind in ("mappings", "texts", "durations"):
        return _list(field, value, name)
    if field.kind == "labels":
        if not isinstance(value, t.Mapping):
            raise OptionsError(f"{name} must have names with values, not {_short(value)}.")
        return {str(key): _text("" if one is None else one, f"{name}.{key}") for key, one in value.items()}
    text = _text(value, name)
    if field.choices and text not in field.choices:
        hint = suggestion(text, field.choices)
        raise OptionsError(f"{name} is {_short(text)}. It must be one of: {', '.join(field.choices)}.{hint}")
    return text


def _flag(value: t.Any, name: str) -> bool:
    if isinstance(value, bool):
        return value
    found = _TRUTH.get(str(value).lower())
    if found is None:
        raise OptionsError(f"{name} is {_short(value)}. It must be true or false.")
    return found


def _number(value: t.Any, name: str) -> int:
    if isinstance(value, bool) or not isinstance(value, (int, str)):
        raise OptionsError(f"{name} is {_short(value)}. It must be a whole number.")
    try:
        return int(value)
    except ValueError:
        raise OptionsError(f"{name} is {_short(value)}. It must be a whole number.") from None


def _text(value: t.Any, name: str) -> str:
    if isinstance(value, bool):
        raise OptionsError(f'{name} is {str(value).lower()}, which is not a text. Put it in quotes, for example "yes".')
    if isinstance(value, (t.Mapping, list, tuple)):
        raise OptionsError(f"{name} must be a text, not {_short(value)}.")
    return str(value)


def _list(field: Field, value: t.Any, name: str) -> list[t.Any]:
    if isinstance(value, (str, int)) and not isinstance(value, bool) and field.kind != "mappings":
        value = [part.strip() for part in str(value).split(",") if part.strip()]  # as Ansible reads a list
    if not isinstance(value, (list, tuple)):
        raise OptionsError(f"{name} must be a list, not {_short(value)}.")
    if field.kind == "mappings":
        return [_mapping(field, one, f"{name}[{index}]") for index, one in enumerate(value)]
    return [_text(one, f"{name}[{index}]") for index, one in enumerate(value)]


def _mapping(field: Field, value: t.Any, name: str) -> dict[str, t.Any]:
    if not isinstance(value, t.Mapping):
        raise OptionsError(f"{name} must have {', '.join(one.name for one in field.fields)}, not {_short(value)}.")
    known = {one.name: one for one in field.fields}
    if not known:
        return dict(value)
    unknown = [str(key) for key in value if key not in known]
    if unknown:
        hint = suggestion(unknown[0], known)
        raise OptionsError(f"{name} has no field {_short(unknown[0])}. It has: {', '.join(known)}.{hint}")
    return {key: checked(known[key], one, f"{name}.") for key, one in value.items() if one is not None}


def _short(value: t.Any) -> str:
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."
