# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Key-value and object buckets as the streams that the official clients and the `nats` command line create.

ADR-8, ADR-20 and ADR-57 of NATS say what such a stream looks like.
"""

from __future__ import annotations

import dataclasses
import re
import typing as t

from .._base.times import SECOND
from .._nats.errors import OptionsError
from .._nats.fields import STREAM_FIELDS, Field
from .._nats.model import Json
from .._nats.normal import WINDOW, Change, changes, normal_stream
from .._nats.release_lines import Line
from .declaration import parsed

_NAME = re.compile(r"[A-Za-z0-9_-]+")
#: The most revisions of a key. Clients refuse more.
MOST_HISTORY = 64
#: No field of a bucket has another normal form on an older release line.
_ANY_LINE = Line.of("2.15.0")
_STREAM = {field.name: field for field in STREAM_FIELDS}
_DOMAIN = Field("domain", "text")
_COMPRESSION = Field("compression", "flag", False)
#: Option to stream field, where the names differ.
STREAM_NAMES = {
    "history": "max_msgs_per_subject",
    "ttl": "max_age",
    "limit_marker_ttl": "subject_delete_marker_ttl",
    "max_value_size": "max_msg_size",
    "max_bucket_size": "max_bytes",
    "replicas": "num_replicas",
}
_PREFIX = "KV_"
_DOMAIN_API = re.compile(r"\$JS\.([^.]+)\.API")
_OPTIONS = {stream: option for option, stream in STREAM_NAMES.items()}
#: Stream fields that follow from an option of a bucket.
_FOLLOWS = {
    "duplicate_window": "ttl",
    "allow_msg_ttl": "limit_marker_ttl",
    "subjects": "mirror",
    "mirror_direct": "mirror",
}


def _option(name: str, **other: t.Any) -> Field:
    return dataclasses.replace(_STREAM[STREAM_NAMES.get(name, name)], name=name, **other)


_KV_OPTIONS = (
    _option("description"),
    _option("history", kind="number", default=1),
    _option("ttl"),
    _option("limit_marker_ttl"),
    _option("max_value_size"),
    _option("max_bucket_size"),
    _option("storage"),
    _option("replicas"),
    _option("placement"),
    _COMPRESSION,
    _option("mirror", fields=(*_STREAM["mirror"].fields, _DOMAIN)),
    _option("sources", fields=(*_STREAM["sources"].fields, _DOMAIN)),
    _option("republish"),
    _option("metadata"),
)
_COMMON = ("description", "ttl", "max_bucket_size", "storage", "replicas", "placement", "compression", "metadata")
_OBJECT_OPTIONS = tuple(one for one in _KV_OPTIONS if one.name in _COMMON)


@dataclasses.dataclass(frozen=True)
class BucketKind:
    """What all buckets of a kind have in common.

    `word`: `kv` or `object`. `prefix`: how the names of their streams begin. `subjects`: with the bucket's name
    as `{0}`. `always`: stream fields that no option changes.
    """

    word: str
    title: str
    prefix: str
    subjects: tuple[str, ...]
    options: tuple[Field, ...]
    always: t.Mapping[str, t.Any]

    def stream(self, bucket: str) -> str:
        """The name of a bucket's stream. Raises OptionsError for a name that clients refuse."""
        if not _NAME.fullmatch(bucket):
            raise OptionsError(f"{bucket!r} is not a valid {self.title} name. Use only ASCII letters, digits, - and _.")
        return self.prefix + bucket

    def own_subjects(self, bucket: str) -> list[str]:
        """The subjects of a bucket. A mirror has none."""
        return [subject.format(bucket) for subject in self.subjects]


KV = BucketKind(
    "kv",
    "key-value bucket",
    "KV_",
    ("$KV.{0}.>",),
    _KV_OPTIONS,
    {"discard": "new", "deny_delete": True, "allow_rollup_hdrs": True, "allow_direct": True},
)
OBJECT = BucketKind(
    "object",
    "object bucket",
    "OBJ_",
    ("$O.{0}.C.>", "$O.{0}.M.>"),
    _OBJECT_OPTIONS,
    {"discard": "new", "allow_rollup_hdrs": True, "allow_direct": True},
)


@dataclasses.dataclass(frozen=True)
class Bucket:
    """A bucket as people declare it. `options`: those that differ from their default, and `bucket`."""

    kind: BucketKind
    options: Json


def declared_stream(kind: BucketKind, given: t.Mapping[str, t.Any], live: Json | None, *, complete: bool) -> Json:
    """The declared options of a bucket as the declared fields of its stream, for `wanted_stream`.

    `given`: by option; `None` means not declared. `live`: the stream's configuration. A new bucket gets everything
    that clients set. Of an existing one, only declared options count, unless `complete`. Raises OptionsError.
    """
    bucket = str(given["bucket"])
    kind.stream(bucket)
    options = parsed({field.name: given.get(field.name) for field in kind.options}, kind.options)
    _check(kind, options)
    found: Json = {}
    for name, value in options.items():
        found[STREAM_NAMES.get(name, name)] = _stream_value(name, value, bucket)
    if live is None or complete:
        found = {**_unset(kind, bucket, found), **found}
        if live and live.get("allow_msg_ttl"):
            found["allow_msg_ttl"] = True  # no server switches it off, and some clients always set it
    _with_companions(kind, bucket, found, live if not complete else None)
    return found


def _check(kind: BucketKind, options: Json) -> None:
    history, marker = options.get("history", 1), options.get("limit_marker_ttl", 0)
    if not 1 <= history <= MOST_HISTORY:
        raise OptionsError(f"history must be 1 to {MOST_HISTORY} revisions per key, not {history}.")
    if 0 < marker < SECOND:
        raise OptionsError("limit_marker_ttl must be at least 1s.")
    if options.get("mirror") and options.get("sources"):
        raise OptionsError(f"The {kind.title} can have a mirror or sources, but not both.")


def _stream_value(name: str, value: t.Any, bucket: str) -> t.Any:
    if name == "compression":
        return "s2" if value else "none"
    if name == "mirror":
        return origin(value, "") if value else {}
    if name == "sources":
        return [origin(one, bucket) for one in value]
    return value


def _unset(kind: BucketKind, bucket: str, found: Json) -> Json:
    """What clients set for a bucket without options."""
    history = {"max_msgs_per_subject": 1} if kind is KV else {}
    subjects = {} if found.get("mirror") else {"subjects": kind.own_subjects(bucket)}
    return {**kind.always, **history, **subjects}


def _with_companions(kind: BucketKind, bucket: str, found: Json, live: Json | None) -> None:
    """Add the stream fields that clients derive from an option. Of a live stream, only if the option changes."""
    age = found.get("max_age", 0)
    if live is None or ("max_age" in found and age != live.get("max_age", 0)):
        found["duplicate_window"] = min(WINDOW, age or WINDOW)
    if found.get("subject_delete_marker_ttl"):
        found["allow_msg_ttl"] = True
    if found.get("mirror") and (live is None or not live.get("mirror")):
        found["mirror_direct"] = True
    if live is not None and live.get("mirror") and found.get("mirror") == {}:
        found.update(subjects=kind.own_subjects(bucket), mirror_direct=False)


def why_no_bucket(kind: BucketKind, config: Json) -> str:
    """Why clients could not use a stream as a bucket, as the end of a sentence. Empty if they can."""
    bucket = str(config["name"])[len(kind.prefix) :]
    if not config.get("mirror") and not set(kind.own_subjects(bucket)) <= set(config.get("subjects") or ()):
        return f"its subjects are {', '.join(config.get('subjects') or ()) or 'missing'}"
    if kind is KV and config.get("max_msgs_per_subject", 0) < 1:
        return "it has no per-subject message limit"
    return ""


def bucket_of(config: Json) -> Bucket | None:
    """The bucket whose stream has exactly this configuration, `None` if there is none.

    `declared_stream` makes the same configuration of it again.
    """
    normal, name = normal_stream(config, _ANY_LINE), str(config["name"])
    for kind in (KV, OBJECT):
        if not name.startswith(kind.prefix):
            continue
        bucket = name[len(kind.prefix) :]
        options = {"bucket": bucket, **bucket_words(kind, bucket, normal)}
        try:
            again = declared_stream(kind, options, None, complete=True)
        except OptionsError:
            return None
        same = not changes(normal, normal_stream({**again, "name": name}, _ANY_LINE), STREAM_FIELDS)
        return Bucket(kind, options) if same else None
    return None


def bucket_words(kind: BucketKind, bucket: str, normal: Json) -> Json:
    """The options of a bucket as people declare them, from the normal form of its stream. Defaults are left out."""
    found = {}
    for field in kind.options:
        value = option_value(field.name, normal.get(STREAM_NAMES.get(field.name, field.name)), bucket)
        if value and value != field.default:
            found[field.name] = field.shown(value)
    return found


def option_value(option: str, value: t.Any, bucket: str) -> t.Any:
    """The value of a stream field as its bucket's option has it, still with the server's units."""
    if option == "compression":
        return value == "s2"
    if option == "mirror" and value:
        return declared_origin(value, "")
    if option == "sources" and value:
        return [declared_origin(one, bucket) for one in value]
    return value


#: The lists of an account, each with the kind of its buckets.
LISTS: dict[str, BucketKind | None] = {"streams": None, "kv_buckets": KV, "object_buckets": OBJECT}


# ------------------------------------------------------------
# Where a key-value bucket copies from, as people declare it and as its stream has it (ADR-57 of NATS).


def origin(declared: t.Mapping[str, t.Any], into: str) -> Json:
    """An entry of `sources`, or `mirror`, for the stream. `into`: the sourcing bucket, empty for a mirror.

    A name without `KV_` is that of a bucket. An entry with `subject_transforms` stays as it is, because its name can
    be that of any stream.
    """
    found = dict(declared)
    name, domain = str(found.get("name") or ""), found.pop("domain", None)
    where = "sources" if into else "mirror"
    if not name:
        raise OptionsError(f"{where}: name is missing. Specify the name of the origin bucket.")
    if domain and found.get("external"):
        raise OptionsError(f"{where} {name}: use domain or external, not both.")
    if not into or not found.get("subject_transforms"):
        found["name"] = name if name.startswith(_PREFIX) else _PREFIX + name
    bucket = found["name"].removeprefix(_PREFIX)
    if into and not found.get("subject_transforms") and not (found.get("external") and bucket == into):
        if found.get("filter_subject"):
            raise OptionsError(
                f"sources {name}: filter_subject is not supported for this bucket source. Use subject_transforms, for "
                f"example src $KV.{bucket}.orders.> and dest $KV.{into}.orders.>."
            )
        found["subject_transforms"] = [{"src": f"$KV.{bucket}.>", "dest": f"$KV.{into}.>"}]
    if domain:
        found["external"] = {"api": f"$JS.{domain}.API"}
    return found


def declared_origin(found: Json, into: str) -> Json:
    """The reverse of `origin`: the shortest declaration of `found`."""
    name = str(found.get("name") or "")
    bucket = name.removeprefix(_PREFIX)
    domain = _DOMAIN_API.fullmatch(str((found.get("external") or {}).get("api", "")))
    plain = {key: value for key, value in found.items() if key != "subject_transforms"} if into else found
    candidates = [{**plain, "name": bucket}, {**found, "name": bucket}, plain]
    if domain:
        near = [{key: value for key, value in one.items() if key != "external"} for one in candidates]
        candidates = [{**one, "domain": domain[1]} for one in near] + candidates
    for one in candidates:
        try:
            if origin(one, into) == found:
                return one
        except OptionsError:
            continue
    return found


# ------------------------------------------------------------
# What a plan for a bucket's stream says, in the words of the bucket.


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
