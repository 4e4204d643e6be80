# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a plan for a bucket's stream says, in the words of the bucket."""

from __future__ import annotations

import re
import typing as t

from .buckets import KV, STREAM_NAMES, BucketKind, option_value
from .compare import Change

_OPTIONS = {stream: option for option, stream in STREAM_NAMES.items()}
#: Stream fields that follow from an option of a bucket.
_FOLLOWS = {
    "duplicate_window": "ttl",
    "allow_msg_ttl": "limit_marker_ttl",
    "subjects": "mirror",
    "mirror_direct": "mirror",
}


def bucket_changes(kind: BucketKind, bucket: str, found: t.Sequence[Change]) -> list[Change]:
    """Changes of a stream as changes of its bucket's options.

    What follows from another change is left out. A change that belongs to no option keeps the stream's word.
    """
    options = {field.name: field for field in kind.options}
    changed = {option_of(one.name) for one in found}
    result = []
    for one in found:
        name = option_of(one.name)
        if name in options:
            before, after = option_value(name, one.before, bucket), option_value(name, one.after, bucket)
            result.append(Change(name, before, after, options[name]))
        elif _FOLLOWS.get(one.name) not in changed:
            result.append(one)
    return result


def option_of(stream_field: str) -> str:
    """The option of a bucket for a field of its stream, or the field itself."""
    return _OPTIONS.get(stream_field, stream_field)


def in_bucket_words(kind: BucketKind, bucket: str, text: str) -> str:
    """A sentence about a bucket's stream as one about the bucket."""
    name = f"{kind.title} {bucket}"
    text = re.sub(rf"\bstream {re.escape(kind.prefix + bucket)}(?![\w-])", lambda _found: name, text)
    text = re.sub(r"\b([Tt])he stream\b", r"\1he bucket", text)
    if kind is KV:
        text = re.sub(r"\b([\d,]+) message(s?)\b", r"\1 revision\2", text).replace("of each subject", "of each key")
    known = {field.name for field in kind.options}
    names = {stream: option for stream, option in _OPTIONS.items() if option in known}
    return re.sub(rf"\b({'|'.join(names)})\b", lambda match: names[match[1]], text)
