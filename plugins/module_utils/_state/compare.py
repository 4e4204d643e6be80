# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The differences between a live configuration and the declared one, and what an update can do about each."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.model import Json
from .._nats.release_lines import Line
from .field import Field

_ORDER = ("limits", "interest")


@dataclasses.dataclass(frozen=True)
class Change:
    """A field that has to change. The values are those of the normal form. C(field) is C(None) for an unknown one."""

    name: str
    before: t.Any
    after: t.Any
    field: Field | None

    @property
    def shown(self) -> tuple[t.Any, t.Any]:
        """Both values as people declare them."""
        if self.field is None:
            return self.before, self.after
        return self.field.shown(self.before), self.field.shown(self.after)

    def refusal(self, line: Line) -> str:
        """Why no update can do it, as a sentence. Empty if one can."""
        rule = self.field.update if self.field else "free"
        before, after = self.shown
        if line.never_updates(self.name) and not (rule == "remove" and self.after):
            return f"{self.name} is {before!r}. nats-server {line} does not change it to {after!r}. Newer ones do."
        if rule == "fixed":
            return f"{self.name} is {before!r} for good. The server does not change it to {after!r}."
        if rule == "on" and self.before:
            return f"{self.name} is on for good. The server does not switch it off."
        if rule == "retention" and not {self.before, self.after} <= set(_ORDER):
            return f"retention is {before!r}. The server does not change it to {after!r}."
        if rule == "remove" and self.after:
            what = "become a mirror" if not self.before else "copy from another origin"
            return f"mirror: an existing stream cannot {what}."
        if rule == "birth" and self.after:
            return f"{self.name} counts only when the stream is created. Now it would do nothing."
        return ""

    @property
    def can_lose(self) -> bool:
        """Whether the server deletes what no longer fits."""
        if self.field is None or not self.field.loses:
            return False
        if self.name == "retention":
            return bool(self.after == "interest")
        return bool(self.after > 0 and (self.before <= 0 or self.after < self.before))


def changes(live: Json, wanted: Json, fields: t.Sequence[Field]) -> list[Change]:
    """The fields in which two normal forms differ, in the order of the table."""
    known = {field.name: field for field in fields}
    names = [*known, *sorted({*live, *wanted} - known.keys() - {"name"})]
    # The server takes this field from the origin, whatever is declared, unless it cannot see the origin.
    taken = {"mirror_direct"} if wanted.get("mirror") and not wanted["mirror"].get("external") else set()
    return [
        Change(name, live.get(name), wanted.get(name), known.get(name))
        for name in names
        if name not in taken and live.get(name) != wanted.get(name)
    ]


def difference(found: t.Sequence[Change]) -> Json:
    """C(before) and C(after) for Ansible's diff, in the declared words."""
    sides: Json = {"before": {}, "after": {}}
    for one in found:
        sides["before"][one.name], sides["after"][one.name] = one.shown
    return sides


def declared_words(normal: Json, fields: t.Sequence[Field], defaults: Json) -> Json:
    """A normal form as people declare it, in the order of the table. C(defaults), another normal form, is left out."""
    found = {}
    for field in fields:
        value = normal.get(field.name)
        if value is not None and value != defaults.get(field.name):
            found[field.name] = field.shown(value)
    return found
