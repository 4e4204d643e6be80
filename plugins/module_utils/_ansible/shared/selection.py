# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options that select a part of a backup's messages."""

from __future__ import annotations

import typing as t

from ..._base import values
from ..._base.choices import InputError
from ..._base.notes import Note
from ..._nats.errors import OptionsError
from ..._nats.model import BUCKETS
from ..._snapshot.rewrite import content_filters
from ..._snapshot.rewrite.content_filters import ContentFilter
from ..._snapshot.rewrite.selection import Selection

_SUBJECTS = ("subjects", "exclude_subjects")
#: The filters are documented in the fragment `filters`.
SELECTION: dict[str, t.Any] = {
    "until": {"type": "str"},
    "since": {"type": "str"},
    **{name: {"type": "list", "elements": "str", "default": []} for name in (*_SUBJECTS, *content_filters.OPTIONS)},
}
_MOST = 1 << 64
_DELETE_MARKER = b"NATS/1.0\r\nKV-Operation: DEL\r\n\r\n"


def selection(params: t.Mapping[str, t.Any]) -> Selection:
    """Parse the options of `SELECTION`. Raises OptionsError and NeedsLibraryError."""
    bounds: dict[str, t.Any] = {}
    for name in ("since", "until"):
        text = (params[name] or "").strip()
        sequence, time_ns = _moment(name, text) if text else (None, None)
        bounds[f"{name}_seq"], bounds[f"{name}_ns"] = sequence, time_ns
    for kind in ("seq", "ns"):
        since, until = bounds[f"since_{kind}"], bounds[f"until_{kind}"]
        if since is not None and until is not None and since > until:
            raise OptionsError(f"since ({params['since']}) must not be later than until ({params['until']}).")
    for name in _SUBJECTS:
        for subject in params[name]:
            check_subject(name, subject)
    try:
        content = tuple(ContentFilter.of(name, text) for name in content_filters.OPTIONS for text in params[name])
    except InputError as exc:
        raise OptionsError(str(exc)) from None
    return Selection(
        **bounds, subjects=tuple(params["subjects"]), exclude=tuple(params["exclude_subjects"]), content=content
    )


def _moment(name: str, text: str) -> tuple[int | None, int | None]:
    if text.isascii() and text.isdigit():
        if not 0 < int(text) < _MOST:
            raise OptionsError(f"{name}: {text} is not a valid sequence number. Sequences start at 1.")
        return int(text), None
    try:
        return None, values.moment(text, name)
    except InputError as exc:
        raise OptionsError(f"{exc} A sequence number is also accepted.") from None


def check_subject(option: str, subject: str, noun: str = "subject") -> None:
    """Raise OptionsError unless it is a subject or a key, with or without wildcards."""
    tokens = subject.split(".")
    if not all(tokens) or ">" in tokens[:-1] or any(character.isspace() for character in subject):
        raise OptionsError(
            f"{option}: {subject!r} is not a valid {noun}. The wildcards are * for one token and > at the end."
        )


def unmatched_filters(idle: t.Container[str], chosen: Selection, noun: str) -> list[Note]:
    """A warning for each option with entries among the `idle` ones of `Selection.filters`."""
    entries = {
        option: [one for one in given if one in idle]
        for option, given in zip(_SUBJECTS, (chosen.subjects, chosen.exclude))
    }
    for one in chosen.content:
        entries.setdefault(one.option, []).extend([one.text] * (one.key in idle))
    return [
        Note(
            "option_unmatched",
            f"{option}: no {noun} matches {', '.join(map(repr, texts))}. Check the spelling.",
            cause=option,
        )
        for option, texts in entries.items()
        if texts
    ]


def notes_on_bucket(stream: str, chosen: Selection) -> list[Note]:
    """A warning if the header and payload filters drop messages that give the others of a bucket their meaning."""
    if not (chosen.content and stream.startswith(BUCKETS)):
        return []
    if stream.startswith("OBJ_"):
        text = "header and payload filters apply to single chunks, so objects can be incomplete. Read each one back."
        return [Note("not_compared", f"stream {stream}: {text}", cause="filtered_objects", stream=stream)]
    if any(content_filters.passing(chosen.content, [_DELETE_MARKER], [b""])):
        return []
    text = "the filters omit delete markers, so deleted keys can have their earlier values. Use excluding filters."
    return [Note("deleted_messages_back", f"stream {stream}: {text}", cause="filtered_markers", stream=stream)]
