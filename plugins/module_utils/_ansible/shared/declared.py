# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Options of the modules that declare streams and consumers. Each field of a table has an option of its name."""

from __future__ import annotations

import typing as t

from ..._declared.apply.model import Rules
from ..._nats.fields import Field
from ..._repository.local.directory import normal_path
from ..._restore.safety_root import SafetyRoot
from ..argspec import Spec

_TYPES = {
    "flag": "bool",
    "number": "int",
    "limit": "int",
    "mapping": "dict",
    "labels": "dict",
    "texts": "list",
    "durations": "list",
    "mappings": "list",
}
_ELEMENTS = {"texts": "str", "durations": "str", "mappings": "dict"}

#: What a declared object and its deletion may cost; documented in the fragment `desired`.
DESIRED: Spec = {
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "purge_unset": {"type": "bool", "default": False},
    "allow_data_loss": {"type": "bool", "default": False},
    "recreate": {"type": "str", "choices": ["never", "backup"], "default": "never"},
    "backup_path": {"type": "path"},
    "force": {"type": "bool", "default": False},
    "wait_timeout": {"type": "float", "default": 600.0},
}


def options_of(fields: t.Iterable[Field]) -> Spec:
    """The options for these fields. None has a default: an option that is not given says nothing."""
    found: Spec = {}
    for field in fields:
        option: Spec = {"type": _TYPES.get(field.kind, "str")}
        if field.kind in _ELEMENTS:
            option["elements"] = _ELEMENTS[field.kind]
        if field.choices:
            option["choices"] = list(field.choices)
        if field.fields:
            option["options"] = options_of(field.fields)
        found[field.name] = option
    return found


def rules_of(params: t.Mapping[str, t.Any], root: SafetyRoot | None = None) -> Rules:
    """What the options of `DESIRED` allow."""
    return Rules(
        complete=params["purge_unset"],
        allow_data_loss=params["allow_data_loss"],
        recreate=params["recreate"],
        safety=root or SafetyRoot(normal_path(params["backup_path"]) if params["backup_path"] else ""),
        saves_deleted=bool(params["backup_path"]),
        force=params["force"],
        wait_timeout=params["wait_timeout"],
    )
