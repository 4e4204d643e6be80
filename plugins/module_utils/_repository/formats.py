# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The fields and types of all JSON files of a repository.

Add a new field here as an optional one, because earlier files do not have it.
"""

from __future__ import annotations

import typing as t

from .._base import shapes as s
from .._base.shapes import MOST_COST, parse_json, too_new, unstamped
from .._nats.model import Json
from .._nats.stream_shapes import wrong_in_config, wrong_in_consumer, wrong_in_state
from .errors import NewerVersionError
from .local.directory import STREAM_FILES


def _config(value: t.Any, at: str) -> None:
    s.mapping(value, at)
    s.name(value.get("name"), f"{at}.name")
    _none_wrong(wrong_in_config(value), at)


def _state(value: t.Any, at: str) -> None:
    s.mapping(value, at)
    _none_wrong(wrong_in_state(value), at)


def _consumer_config(value: t.Any, at: str) -> None:
    s.mapping(value, at)
    _none_wrong(wrong_in_consumer(value), at)


def _none_wrong(wrong: str, at: str) -> None:
    if wrong:
        raise ValueError(f"{at}.{wrong}")


def _or_nothing(each: s.Shape) -> s.Shape:
    """Accept the shape, or null."""

    def shape(value: t.Any, at: str) -> None:
        if value is not None:
            each(value, at)

    return shape


#: Each stream takes more memory in a stored set than in a set file. What can be copied must also come back.
MOST_STORED = 4 * MOST_COST
SHA256 = s.matching("[0-9a-f]{64}", "a hexadecimal SHA-256 checksum")
_PAIR = s.record({"consumer_seq": s.count, "stream_seq": s.count})
_FILE_FIELDS = {"name": s.one_of(*sorted(STREAM_FILES)), "size": s.count, "sha256": SHA256}
FILE = s.record(_FILE_FIELDS, only=True)
_CONSUMER = s.record(
    {
        "name": s.name,
        "config": _consumer_config,
        "delivered": _PAIR,
        "ack_floor": _PAIR,
        "num_ack_pending": s.count,
        "num_redelivered": s.count,
        "created": s.text,
        "in_archive": s.flag,
    },
    {"num_pending": s.count, "given_up": s.listed(s.count)},
    only=True,
)
_SOURCES = s.listed(s.record({"key": s.text, "seq": s.count, "at": s.count, "behind": s.flag}, only=True))
_SERVER = s.record(
    {},
    {
        "version": s.text,
        "server_name": s.text,
        "cluster": s.text,
        "domain": s.text,
        "unchanged_since": s.moment,
        "stream_cluster": s.text,
    },
)
_MEMBER = s.record(
    {"status": s.one_of("current", "carried", "skipped", "failed")},
    {"digest": s.text, "reason": s.text, "current_at": s.moment_or_nothing, "suspect": s.flag},
    only=True,
)
_SUSPECT = s.record({"kind": s.name, "count": s.count, "of": s.count, "sequences": s.listed(s.text)}, only=True)
_CHAIN = s.record(
    {"after": s.count, "since": s.moment, "moments": s.count, "last_at": s.count},
    {"consumers": s.listed(_CONSUMER), "sources": _SOURCES, "time_ns": s.count, "deltas": s.flag, "linked": s.flag},
    only=True,
)

BACKUP_JSON: s.Shape = s.record({"config": _config, "state": _state})
MANIFEST: s.Shape = s.record(
    {
        "stream": s.name,
        "account": s.text,
        "format": s.one_of("V1", "V2"),
        "files": s.listed(s.record(_FILE_FIELDS, {"crc32c": s.count}, only=True)),
        "config": _config,
        "state": _state,
        "exact": s.flag,
        "created": s.text,
        "consumers": s.listed(_CONSUMER),
        "with_consumers": s.flag,
        "server": _SERVER,
        "started_at": s.moment,
        "finished_at": s.moment,
        "verified": s.one_of("none", "quick", "full"),
        "max_payload": s.count,
    },
    {
        "suspect": _or_nothing(_SUSPECT),
        "kept_all": s.flag,
        "chain": _CHAIN,
        "merged": SHA256,
        "deleted": s.listed(s.listed(s.count)),
        "sources": _SOURCES,
    },
    only=True,
)
_SET_NAME = s.matching(r"\d{8}T\d{6}Z", "a backup set name")
_VANISHED = s.record(
    {"set": _SET_NAME, "since": s.moment},
    {"given_up": s.moment_or_nothing, "exists": s.flag, "others": s.listed(_SET_NAME)},
    only=True,
)
TIMING: s.Shape = s.record({}, {"clock_offset": s.whole, "since": s.moment, "continuous_at": s.moment})
SET: s.Shape = s.record(
    {"account": s.text, "finished_at": s.moment, "complete": s.flag, "streams": s.mapped(_MEMBER)},
    {
        "checked": s.moment_or_nothing,
        "account_name": s.text,
        "vanished": s.mapped(_VANISHED),
        "vanished_causes": s.mapped(s.text),
        "vanished_later": s.mapped(s.mapped(s.moment)),
        "replaces": _SET_NAME,
        "merging": s.listed(_SET_NAME),
        "consistent": s.flag,
        "timing": TIMING,
        "backups": s.count,
        "streams_crc32": s.count,
    },
)
CHECKED: s.Shape = s.record(
    {"identity": s.name, "time": s.moment, "valid": s.flag, "problems": s.listed(s.text)},
    {"engine": s.text, "suspect": _SUSPECT},
    only=True,
)
DRILLED: s.Shape = s.record(
    {"identity": s.name, "time": s.moment, "status": s.name},
    {"seconds": s.seconds, "messages": s.count, "server": s.text},
    only=True,
)
PIN: s.Shape = s.record({"reason": s.text, "until": s.moment_or_nothing, "at": s.moment}, only=True)
HELD: s.Shape = s.record(
    {
        "stream": s.name,
        "account": s.text,
        "cluster": s.text,
        "phase": s.one_of("left", "changed", "deleted", "restored"),
        "set": s.matching(r"\.|\d{8}T\d{6}Z", "a backup set name or '.'"),
        "digest": SHA256,
        "config": _config,
        "consumers": s.listed(s.record({"name": s.name, "config": _consumer_config}, only=True)),
        "placement": _or_nothing(s.mapping),
        "at": s.moment,
    },
    only=True,
)


def document(content: bytes, most: int = MOST_COST) -> Json:
    """The object in a file. `most`: memory that it may need, in bytes. Raises ValueError."""
    body = parse_json(content, most)
    s.mapping(body, "")
    return t.cast("Json", body)


def require_known(body: t.Any, place: str, key: str = "version", newest: int = s.VERSION) -> None:
    """Raise NewerVersionError for a document of a newer version."""
    if sentence := too_new(body, place, key, newest):
        raise NewerVersionError(sentence)


def read_note(content: bytes, form: s.Shape, place: str) -> Json:
    """As `read`, for what `stamped` made. Raises NewerVersionError too."""
    body = document(content)
    require_known(body, place)
    return t.cast("Json", s.check(unstamped(body), form))


def read(content: bytes, form: s.Shape, most: int = MOST_COST) -> Json:
    """The object in a file. Raises ValueError that names the field if it does not have the given shape."""
    return t.cast("Json", s.check(document(content, most), form))
