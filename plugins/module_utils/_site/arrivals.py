# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the subjects under which a stream can store messages, and those that no consumer takes. Pure functions."""

from __future__ import annotations

import itertools
import re
import typing as t

from .._archive.subjects import covers, filters_of, overlaps
from .._nats.model import Json

_FUNCTION = re.compile(r"\{\{\s*(\w+)\s*\(\s*(\d*).*\)\s*\}\}|\$(\d+)")
# More partitions than this count as a wildcard.
_MOST_PARTS = 1024


def arriving(config: Json, others: t.Mapping[str, Json]) -> list[str]:
    """The subjects, with wildcards, under which a stream can store new messages. Rather too many than too few.

    C(others): the streams of its account that it copies from. One that is not among them can have any subject. A
    schedule can store only under the subjects of its stream, so it adds none.
    """
    others = {name: one for name, one in others.items() if name != config.get("name")}
    found = list(config.get("subjects") or ())
    for source in copied_from(config):
        other = None if source.get("external") else others.get(str(source.get("name")))
        theirs = arriving(other, others) if other else [">"]
        for transform in source.get("subject_transforms") or [{"src": source.get("filter_subject")}]:
            found += [one for subject in theirs for one in _transformed(subject, transform)]
    transform = config.get("subject_transform")
    if transform:
        untouched = [one for one in found if not covers(transform.get("src") or ">", one)]
        found = [*untouched, *(one for subject in found for one in _transformed(subject, transform))]
    return list(dict.fromkeys(found))


def copied_from(config: Json) -> list[Json]:
    """The sources of a stream, or what it mirrors."""
    return [*(config.get("sources") or ()), *filter(None, [config.get("mirror")])]


def uncovered(subjects: t.Iterable[str], consumers: t.Iterable[Json]) -> list[str]:
    """The subjects that consumers with these configurations do not take as a whole."""
    filters = [one for consumer in consumers for one in filters_of(consumer)]
    return [subject for subject in subjects if not _covered(subject, filters)]


def _covered(subject: str, filters: t.Sequence[str]) -> bool:
    if any(covers(one, subject) for one in filters):
        return True
    # Together, a.* and a.*.> take all of a.>.
    deeper = subject.rpartition(".")[2] == ">" and any(one.count(".") > subject.count(".") for one in filters)
    return deeper and all(_covered(subject[:-1] + end, filters) for end in ("*", "*.>"))


def _both(subject: str, pattern: str) -> list[str]:
    """The tokens of the subjects that match two patterns which overlap."""
    left, right = subject.split("."), pattern.split(".")
    tokens: list[str] = []
    for at, (mine, theirs) in enumerate(zip(left, right)):
        if ">" in (mine, theirs):
            return tokens + (right if mine == ">" else left)[at:]
        tokens.append(theirs if mine == "*" else mine)
    return tokens


def _transformed(subject: str, transform: Json) -> list[str]:
    """What a transform makes of those messages of a subject that it matches."""
    source = str(transform.get("src") or ">")
    if not overlaps(subject, source):
        return []
    tokens, wanted = _both(subject, source), source.split(".")
    if not transform.get("dest"):
        return [".".join(tokens)]
    wildcards = [token for token, one in zip(tokens, wanted) if one == "*"]
    rest = ".".join(tokens[len(wanted) - 1 :])
    choices: list[list[str]] = []
    size = 1
    for part in str(transform["dest"]).split("."):
        choices.append([rest] if part == ">" else _values(part, wildcards, _MOST_PARTS // size))
        size *= len(choices[-1])
        if choices[-1] == [">"]:
            break
    return [".".join(one) for one in itertools.product(*choices)]


def _values(token: str, wildcards: t.Sequence[str], most: int) -> list[str]:
    """What a token of a transform's destination can become."""
    call = _FUNCTION.search(token)
    if call is None or (call[3] and call[0] != token):
        return [token]
    function, number = (call[1] or "wildcard").lower(), int(call[2] or call[3] or 0)
    if function == "wildcard" and 0 < number <= len(wildcards):
        return [wildcards[number - 1]]
    if function in ("partition", "random"):
        return [str(part) for part in range(number)] if 0 < number <= most else ["*"]
    # The other functions can make several tokens of one.
    return ["*"] if function in ("left", "right") else [">"]
