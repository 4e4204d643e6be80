# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is known of one field of a configuration: its kind, its default, and what an update may do to it.

The tables L(stream_fields) and L(consumer_fields) are made of these. The options of the modules, the comparison, the
plan, the documentation and the tests come from the tables.
"""

from __future__ import annotations

import dataclasses
import typing as t

from . import units

Kind = t.Literal[
    "text",
    "flag",
    "number",
    "limit",
    "size",
    "duration",
    "durations",
    "texts",
    "choice",
    "mapping",
    "mappings",
    "labels",
    "time",
]

#: What an update may do to a field.
Update = t.Literal[
    "free",  # it changes in place
    "fixed",  # it never changes
    "on",  # it can be switched on, and never off
    "retention",  # it changes between limits and interest only
    "remove",  # it can be removed, and neither set nor changed
    "birth",  # it counts when the object is created, and never again
]


@dataclasses.dataclass(frozen=True)
class Field:
    """A field of a configuration. The option has the same name.

    C(kind): C(limit) is a number and C(size) are bytes, both with -1 for none. C(duration) is in nanoseconds at the
    server. C(texts) are a list whose order means nothing. C(labels) are free names and values. C(time) is RFC 3339.
    C(default): what a field that is left out means. C(loses): a smaller value can delete messages.
    """

    name: str
    kind: Kind
    default: t.Any = None
    update: Update = "free"
    choices: tuple[str, ...] = ()
    fields: tuple[Field, ...] = ()
    loses: bool = False

    def parsed(self, value: t.Any, where: str = "") -> t.Any:
        """A declared value as the server keeps it. Raises OptionsError."""
        name = f"{where}{self.name}"
        if self.kind == "duration":
            return units.duration(value, name)
        if self.kind == "durations":
            return [units.duration(one, name) for one in value]
        if self.kind == "size":
            return units.size(value, name)
        if self.kind == "time":
            return units.instant(value, name)
        if self.kind == "mapping":
            return self._parsed_mapping(value, name)
        if self.kind == "mappings":
            return [self._parsed_mapping(one, f"{name}[{index}]") for index, one in enumerate(value)]
        if self.kind == "labels":
            return {str(key): str(one) for key, one in value.items()}
        return value

    def _parsed_mapping(self, value: t.Mapping[str, t.Any], name: str) -> dict[str, t.Any]:
        known = {one.name: one for one in self.fields}
        return {
            key: known[key].parsed(one, f"{name}.") if key in known else one
            for key, one in value.items()
            if one is not None
        }

    def shown(self, value: t.Any) -> t.Any:
        """A value of the server as people declare it. L(parsed) reads it back."""
        if value is None:
            return None
        if self.kind == "duration":
            return units.as_duration(value)
        if self.kind == "durations":
            return [units.as_duration(one) for one in value]
        if self.kind == "size":
            return units.as_size(value)
        if self.kind == "mapping":
            return self._shown_mapping(value)
        if self.kind == "mappings":
            return [self._shown_mapping(one) for one in value]
        if self.kind == "labels":
            return dict(sorted(value.items()))
        return value

    def _shown_mapping(self, value: t.Mapping[str, t.Any]) -> dict[str, t.Any]:
        found = {one.name: one.shown(value[one.name]) for one in self.fields if one.name in value}
        return {**found, **{key: value[key] for key in sorted(value.keys() - found.keys())}}
