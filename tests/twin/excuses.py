# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The only way in which a warning excuses a difference: by its code, a precondition and a bound.

    RULES = Rules()

    @RULES.rule("messages_redelivered", "given_up", excuses="work_again")
    def _(scene, warning):
        return scene.delivered(warning.stream, warning.consumer)

A rule looks at what the judge has observed itself (`scene`), and returns its bound: the sequences, keys or fields that
may differ. If that is empty, the precondition does not hold, and the warning is a fault. So is a warning without a
rule. A rule that excuses nothing only returns whether the warning is true.
"""

from __future__ import annotations

from dataclasses import dataclass, fields

from .case import Fault


@dataclass(frozen=True)
class Warned:
    """An entry of `warning_details`. It lacks the message, so that no rule can read it."""

    code: str
    cause: str | None = None
    stream: str | None = None
    consumer: str | None = None
    origin: str | None = None
    first_seq: int | None = None
    last_seq: int | None = None
    messages: int | None = None

    def __str__(self):
        return " ".join(f"{name}={value}" for name, value in vars(self).items() if value is not None)

    def covers(self, item):
        """Whether a sequence is in its range. Keys and fields have no range."""
        return not isinstance(item, int) or (self.first_seq or 0) <= item <= (self.last_seq or item)


def warnings_of(result):
    """Releases without `warning_details` have no warnings for the judge, and so no excuses."""
    names = [one.name for one in fields(Warned)]
    return [Warned(**{name: one.get(name) for name in names}) for one in result.get("warning_details") or ()]


class Rules(dict):
    """The warnings that one operation may give. `Rules(other)` begins with the rules of another."""

    def rule(self, code, *causes, excuses=None):
        """Without `causes`, for all causes that have no rule of their own. `excuses`: a kind of fault."""

        def register(observe):
            self.update({(code, cause): (excuses, observe) for cause in causes or [None]})
            return observe

        return register


@dataclass(frozen=True)
class Excuse:
    kind: str
    warning: Warned
    bound: frozenset


class Excuses:
    """The excuses that are in force. `used`: the warnings that have excused something, for the summary."""

    def __init__(self):
        self._granted, self.used = [], set()

    def admit(self, rules, result, scene):
        """Judge each warning of a result, and grant what it excuses."""
        needless = []
        for warning in warnings_of(result):
            kind, observe = rules.get((warning.code, warning.cause)) or rules.get((warning.code, None)) or (None, None)
            if not (bound := observe and observe(scene, warning)):
                needless.append(str(warning))
            elif kind:
                self._granted.append(Excuse(kind, warning, frozenset(filter(warning.covers, bound))))
        if needless:
            raise Fault("needless_warning", f"the judge sees no reason for {'; '.join(needless)}")

    def granted(self, kind, stream, consumer=None, origin=None):
        """A warning that names no consumer, or no origin, is about all of its stream."""
        return [
            one
            for one in self._granted
            if (one.kind, one.warning.stream) == (kind, stream)
            and (consumer is None or one.warning.consumer in (None, consumer))
            and (origin is None or one.warning.origin in (None, origin))
        ]

    def unexcused(self, kind, stream, items, consumer=None, origin=None):
        """The items beyond all bounds. A warning that counts too few messages excuses none."""
        left = set(items)
        for one in self.granted(kind, stream, consumer, origin):
            covered = left & one.bound
            if covered and (one.warning.messages is None or len(covered) <= one.warning.messages):
                left -= covered
                self.used.add(one.warning)
        return left

    def require(self, kind, stream, items, text, consumer=None, origin=None):
        """Raise the fault `kind` unless all `items` are excused."""
        if left := self.unexcused(kind, stream, items, consumer, origin):
            raise Fault(kind, f"{text}; no warning excuses {sorted(left)}")

    def revoke(self, kind):
        """What a warning announced has happened, and must not happen again."""
        self._granted = [one for one in self._granted if one.kind != kind]
