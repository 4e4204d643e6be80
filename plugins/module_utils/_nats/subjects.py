# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Subjects: how their wildcards match, and which ones may be sent."""

from __future__ import annotations

import json
import re
import typing as t

from .._base.text import shown
from .errors import NatsError, OptionsError
from .model import Json

# A subject ends at white space, and a command at the end of a line.
_BROKEN = re.compile(r"[\x00-\x20\x7f]")
_OWN_DOMAIN = re.compile(r"^\$JS\.[^.]+\.API\.")
#: What no name of a stream or consumer may contain.
ILLEGAL_IN_NAMES = re.compile(r"[ .*>/\\\x00-\x1f\x7f]")


# ------------------------------------------------------------
# Compare NATS subjects with wildcards: * for one token, > for one or more tokens at the end.


def overlaps(one: str, other: str) -> bool:
    """Return whether a subject exists that matches both patterns."""
    left, right = one.split("."), other.split(".")
    for mine, theirs in zip(left, right):
        if ">" in (mine, theirs):
            return True
        if mine != theirs and "*" not in (mine, theirs):
            return False
    return len(left) == len(right)


def matches(subject: str, pattern: str) -> bool:
    """Return whether the subject matches the pattern. In the subject itself, * is a normal character."""
    if pattern == ">":
        return True
    tokens, wanted = subject.split("."), pattern.split(".")
    if wanted[-1] == ">":
        wanted.pop()
        if len(tokens) <= len(wanted):
            return False
        tokens = tokens[: len(wanted)]
    return len(tokens) == len(wanted) and all(two in ("*", one) for one, two in zip(tokens, wanted))


def matching(subjects: set[bytes], pattern: str) -> set[bytes]:
    """`matches` for many subjects at once."""
    *tokens, last = (encoded := pattern.encode("utf-8", "surrogateescape")).split(b".")
    if b"*" not in tokens and last not in (b"*", b">"):
        return subjects & {encoded}
    parts = [b"[^.]*" if token == b"*" else re.escape(token) for token in (*tokens, last)]
    regex = rb"\.".join((*parts[:-1], b".*" if last == b">" else parts[-1]))
    return set(filter(re.compile(regex, re.DOTALL).fullmatch, subjects))


def covers(wide: str, narrow: str) -> bool:
    """Return whether every subject that matches `narrow` also matches `wide`."""
    mine, theirs = wide.split("."), narrow.split(".")
    for position, wanted in enumerate(mine):
        if wanted == ">":
            return len(theirs) > position
        if position >= len(theirs) or theirs[position] == ">" or wanted not in ("*", theirs[position]):
            return False
    return len(mine) == len(theirs)


def may_publish(permissions: Json, subject: str) -> bool:
    """Whether permissions, as a server reports them, allow to publish to a subject without wildcards."""
    allow, deny = _patterns(permissions.get("publish"))
    return (not allow or any(matches(subject, one) for one in allow)) and not any(matches(subject, one) for one in deny)


def may_subscribe(permissions: Json, subject: str) -> bool:
    """Whether they allow to receive all messages of a subject, which can have the wildcard `*`."""
    allow, deny = _patterns(permissions.get("subscribe"))
    return any(matches(subject, one) for one in allow or [">"]) and not any(overlaps(subject, one) for one in deny)


def _patterns(rules: t.Any) -> t.Iterator[list[str]]:
    for kind in ("allow", "deny"):
        found = rules.get(kind) if isinstance(rules, dict) else None
        yield [one for one in found if isinstance(one, str)] if isinstance(found, list) else []


def filters_of(config: t.Mapping[str, t.Any]) -> tuple[str, ...]:
    """The filters of a consumer or a source. Without one, it takes all subjects."""
    transformed = [one.get("src") or ">" for one in config.get("subject_transforms") or ()]
    return tuple(transformed or config.get("filter_subjects") or [config.get("filter_subject") or ">"])


def takes(config: t.Mapping[str, t.Any], subject: str) -> bool:
    """Whether a consumer with this configuration gets the messages of a subject."""
    return any(matches(subject, one) for one in filters_of(config))


# ------------------------------------------------------------
# Check subjects and the names in them before they are sent.
#
# Names from servers and files could inject protocol commands. A fence keeps publishers out of a stream.


def _is_name(name: str) -> bool:
    return 0 < len(name.encode("utf-8", "replace")) <= 255 and not ILLEGAL_IN_NAMES.search(name)


def check_stream_name(name: str) -> None:
    """Raise OptionsError unless `name` can be a stream's name."""
    if not _is_name(name):
        raise OptionsError(
            f"{name!r} is not a valid stream name. It must be 1 to 255 bytes long, without whitespace, '.', '*', '>', "
            "'/' or '\\'.",
            error="invalid_stream_name",
        )


def check_consumer_name(name: str) -> None:
    """Raise OptionsError unless `name` can be a consumer's name."""
    if not _is_name(name):
        raise OptionsError(
            f"{name!r} is not a valid consumer name. It must be 1 to 255 bytes long, without whitespace, '.', '*', "
            "'>', '/' or '\\'."
        )


def checked_as(requested: str, denied: str) -> str:
    """Return the subject that a server denied, if that is about this request; else an empty text.

    `denied`: as in the server's message, in lower case. For its own domain, a server checks `$JS.API` instead.
    """
    names = (requested, _OWN_DOMAIN.sub("$JS.API.", requested))
    return next((name for name in names if name.lower() == denied.lower()), "")


def require_sendable(*subjects: str) -> None:
    """Raise NatsError for a subject that the protocol cannot carry. An empty subject is accepted."""
    for subject in subjects:
        if _BROKEN.search(subject):
            raise NatsError(
                f"Subject '{shown(subject)[:200]}' contains whitespace or control characters, which are invalid in "
                "stream and consumer names. Nothing was sent. Check where the name came from, or use another backup.",
                error="name_refused",
            )


class Fence(t.NamedTuple):
    """Gives a stream one subject that nobody uses. What it had is noted as JSON in its metadata, under the key."""

    key: str
    prefix: str

    def subjects(self, stream: str) -> list[str]:
        """The subjects of a stream behind this fence."""
        return [f"{self.prefix}.{stream}"]

    def note(self, config: Json) -> t.Any:
        """What is noted; None if nothing is, or if somebody damaged it."""
        try:
            return json.loads((config.get("metadata") or {})[self.key])
        except (KeyError, TypeError, ValueError):
            return None

    def noted(self, config: Json, note: t.Any) -> Json:
        """The configuration with this note."""
        return {**config, "metadata": {**(config.get("metadata") or {}), self.key: json.dumps(note)}}

    def close(self, config: Json) -> Json:
        """The configuration behind the fence, with a note of its subjects. An earlier note stays."""
        if self.key not in (config.get("metadata") or {}):
            config = self.noted(config, config.get("subjects") or [])
        return {**config, "subjects": self.subjects(config["name"])}

    def lift(self, config: Json, **taken: t.Any) -> Json:
        """The configuration with the fields that were taken, and without the note."""
        found = {**config, **taken}
        metadata = {name: text for name, text in found.pop("metadata").items() if name != self.key}
        return {**found, "metadata": metadata} if metadata else found
