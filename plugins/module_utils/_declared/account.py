# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The declared account: all streams, buckets and consumers that an account should have.

It has the same fields as the modules for one object. This is the only place that knows how the file is laid out::

    version: 1              # optional
    purge_unset: true       # optional: what is not declared has its default
    streams:
      - name: ORDERS
        subjects: [orders.>]
        consumers:
          - name: billing
    kv_buckets:
      - bucket: settings
    object_buckets:
      - bucket: files

A stream or a consumer can also be the JSON that the `nats` CLI prints: as an entry, or as a file of its own.
"""

from __future__ import annotations

import dataclasses
import difflib
import re
import typing as t

from .._base import spellings
from .._base.arguments import unquoted
from .._base.choices import InputError
from .._base.notes import Note
from .._base.shapes import VERSION, too_new
from .._base.text import and_more
from .._base.values import entries, whole_number
from .._nats.errors import OptionsError
from .._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS, Field, ambiguous_durations
from .._nats.model import Json
from .._nats.subjects import ILLEGAL_IN_NAMES, check_stream_name
from . import pasted
from .buckets import LISTS, BucketKind, declared_stream
from .declaration import parsed
from .documents import Typed, guessed

_COMPLETE = Field("purge_unset", "flag")
TOP = (*LISTS, _COMPLETE.name)
#: More mistakes than this are not worth reading at once.
_MOST = 10
#: Options that a task has, and a file has not.
_OF_TASKS = frozenset({"state", "force", "recreate", "backup_path", "allow_data_loss"})
#: Fields that the module does not know, with the server's names and units.
_CONFIG = Field("config", "mapping")
_TRUTH = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
_SUBJECTS = ("subjects", "filter_subjects", "filter_subject", "deliver_subject", "src", "dest")
#: Here an empty text does not do what `>` does.
_NEVER_EMPTY = ("subjects", "dest")
_QUOTE_IT = 'Quote a subject that starts with > or *, as in ">".'
_NO_STREAM = "This consumer has no stream_name. Use the complete output of `nats consumer info --json`."
#: How much an unknown name has to be like a known one, from 0 to 1.
_ALIKE = 0.55


@dataclasses.dataclass(frozen=True)
class DeclaredConsumer:
    """A consumer. `declared`: its declared fields with the server's units. `complete`: the others have defaults."""

    name: str
    declared: Json
    complete: bool
    warnings: tuple[Note, ...] = ()


@dataclasses.dataclass(frozen=True)
class DeclaredStream:
    """A stream, or the stream of a bucket.

    `label`: what people call it. `given`: its declared options. `consumers` is `None` if the declaration says
    nothing about them.
    """

    name: str
    label: str
    kind: BucketKind | None
    given: Json
    complete: bool
    consumers: t.Mapping[str, DeclaredConsumer] | None

    def declared(self, live: Json | None) -> Json:
        """The declared fields with the server's units. `live`: the normal form of the live stream.

        Raises OptionsError.
        """
        if self.kind is None:
            return parsed(self.given, STREAM_FIELDS)
        return declared_stream(self.kind, self.given, live, complete=self.complete)


@dataclasses.dataclass(frozen=True)
class DeclaredAccount:
    """All declared streams by name, in the order of the declaration."""

    streams: t.Mapping[str, DeclaredStream]
    warnings: tuple[Note, ...] = ()

    def only(self, wanted: t.Callable[[str], bool]) -> DeclaredAccount:
        """The streams whose names are `wanted`."""
        return DeclaredAccount({name: one for name, one in self.streams.items() if wanted(name)}, self.warnings)


class _Mistake(t.NamedTuple):
    """What is wrong, and in which file, stream or consumer."""

    text: str
    owner: str = ""

    def __str__(self) -> str:
        return f"{self.owner}: {self.text}" if self.owner else self.text


def parse_account(documents: t.Sequence[tuple[str, t.Any]]) -> DeclaredAccount:
    """Read an account from the content of one or more files, each with its name.

    Raises OptionsError with all mistakes.
    """
    found: dict[str, DeclaredStream] = {}
    locations: dict[str, str] = {}
    wrong: list[_Mistake] = []
    consumers = [(location, content) for location, content in documents if _is_consumer(content)]
    for location, content in documents:
        if _is_consumer(content):
            continue
        if newer := too_new(content, location or "The account declaration"):
            raise OptionsError(newer, error="newer_version")
        before = len(wrong)
        for stream in _streams({"streams": [content]} if pasted.is_stream(content) else content, wrong):
            if stream.name in found:
                also = f" It is also in {locations[stream.name]}." if locations[stream.name] != location else ""
                wrong.append(_Mistake(f"{stream.label} is declared twice.{also} Remove one of them."))
            found[stream.name], locations[stream.name] = stream, location
        wrong[before:] = [_Mistake(str(one), location) if location else one for one in wrong[before:]]
    for location, content in consumers:
        before = len(wrong)
        _add_consumer(found, content, wrong)
        wrong[before:] = [_Mistake(str(one), location) if location else one for one in wrong[before:]]
    if wrong:
        distinct = list(dict.fromkeys(map(str, wrong)))
        raise OptionsError(" ".join(distinct[:_MOST]) + and_more(len(distinct) - _MOST))
    warnings = [note for one in found.values() for note in ambiguous_durations(one.given, one.label)]
    warnings += [note for one in found.values() for each in (one.consumers or {}).values() for note in each.warnings]
    return DeclaredAccount(found, tuple(warnings))


def declares(content: t.Any) -> bool:
    """Whether the content of a file is meant as a declaration."""
    return _is_pasted(content) or (isinstance(content, dict) and any(name.lower() in TOP for name in content))


def unused_output(documents: t.Sequence[tuple[str, t.Any]]) -> list[str]:
    """The JSON files of the `nats` CLI that repeat the declaration beside them, or fit none of its streams."""
    output = {name: one for name, one in documents if name.lower().endswith(".json") and _is_pasted(one)}
    others = [one for one in documents if one[0] not in output]
    if not (output and any(not _is_pasted(one) for _name, one in others)):
        return []
    declared = parse_account([one for one in others if not _is_consumer(one[1])]).streams
    streams = {
        name: str(pasted.stream_options(one).get("name")) for name, one in output.items() if pasted.is_stream(one)
    }

    def is_unused(consumer: Json) -> bool:
        stream = str(consumer.get("stream_name"))
        if stream in declared:
            return str(consumer.get("name")) in (declared[stream].consumers or ())
        return stream not in streams.values()

    return [name for name, one in output.items() if (streams[name] in declared if name in streams else is_unused(one))]


def _is_pasted(content: t.Any) -> bool:
    return pasted.is_stream(content) or _is_consumer(content)


def _is_consumer(content: t.Any) -> bool:
    """Whether it is the document of a consumer, or its configuration."""
    if pasted.is_info(content):
        return "stream_name" in content
    return isinstance(content, t.Mapping) and content.keys() >= {"ack_policy", "deliver_policy", "replay_policy"}


def _add_consumer(found: dict[str, DeclaredStream], content: t.Mapping[str, t.Any], wrong: list[_Mistake]) -> None:
    """Add a consumer that has a file of its own to its stream."""
    name = str(content.get("stream_name") or "")
    if name not in found:
        text = f"This consumer belongs to stream {name}, which is not declared. Declare the stream too."
        wrong.append(_Mistake(text if name else _NO_STREAM))
        return
    stream = found[name]
    consumers = dict(stream.consumers or {})
    _consumers({"consumers": [content]}, stream.complete, stream.label, f"consumer {name}", wrong, consumers)
    found[name] = dataclasses.replace(stream, consumers=consumers)


def _streams(content: t.Any, wrong: list[_Mistake]) -> t.Iterator[DeclaredStream]:
    if not isinstance(content, t.Mapping):
        what = "empty" if content is None else "a list" if isinstance(content, (list, tuple)) else "a string"
        wrong.append(
            _Mistake(f"An account declaration must be a mapping (keys: {', '.join(LISTS)}), but this is {what}.")
        )
        return
    for name, value in content.items():
        if name == "version":
            if str(value) != str(VERSION):
                wrong.append(_Mistake(f"version is {_short(value)}. It must be {VERSION} or omitted."))
        elif name not in TOP:
            hint = suggestion(str(name), TOP)
            wrong.append(_Mistake(f"Unknown key {name!r}. An account declaration supports: {', '.join(TOP)}.{hint}"))
    complete = _complete(content, False, "", wrong)
    for name, kind in LISTS.items():
        for label, entry in _entries(content.get(name), name, wrong):
            stream = _stream(kind, entry, complete, wrong, label)
            if stream:
                yield stream


def _entries(
    value: t.Any, name: str, wrong: list[_Mistake], owner: str = ""
) -> t.Iterator[tuple[str, t.Mapping[str, t.Any]]]:
    if value is not None and not isinstance(value, (list, tuple)):
        wrong.append(_Mistake(f"{name} must be a list.", owner))
        return
    for index, entry in enumerate(value or ()):
        if isinstance(entry, t.Mapping):
            yield f"{name}[{index}]", entry
        else:
            wrong.append(
                _Mistake(f"{name}[{index}] must be a mapping with fields such as name, not {entry!r:.60}.", owner)
            )


def _complete(entry: t.Mapping[str, t.Any], default: bool, label: str, wrong: list[_Mistake]) -> bool:
    value = entry.get(_COMPLETE.name)
    found = _options({} if value is None else {_COMPLETE.name: value}, (_COMPLETE,), label, wrong)
    return bool(found.get(_COMPLETE.name, default))


def _options(entry: t.Mapping[str, t.Any], fields: t.Iterable[Field], label: str, wrong: list[_Mistake]) -> Json:
    """The declared options with the right types. Mistakes are added to `wrong`."""
    known = {field.name: field for field in fields}
    found: Json = {}
    for name, value in entry.items():
        if name in _OF_TASKS:
            wrong.append(_Mistake(f"{name} is a task option. Remove it from the declaration.", label))
        elif name not in known:
            hint = suggestion(str(name), known) or " Put fields of newer server versions under config."
            wrong.append(_Mistake(f"unknown field {name!r}.{hint}", label))
        elif value is not None:
            try:
                found[name] = checked(known[name], value)
                if name != "config":
                    known[name].parsed(found[name])
            except (OptionsError, InputError) as exc:
                wrong.append(_Mistake(str(exc), label))
    return found


def _name(entry: t.Mapping[str, t.Any], key: str, location: str) -> str:
    """The name of a stream, bucket or consumer. Raises OptionsError."""
    if entry.get(key) in (None, ""):
        hint = " If the name is literally null, quote it." if key in entry else ""
        near = next((one for one in entry if one != key and suggestion(str(one), [key])), "")
        raise OptionsError(f"{location} requires a {key} field.{hint or (near and f' Found {near!r} instead.')}")
    return _text(entry[key], f"{location}.{key}")


def _stream(
    kind: BucketKind | None, entry: t.Mapping[str, t.Any], complete: bool, wrong: list[_Mistake], location: str
) -> DeclaredStream | None:
    key = "bucket" if kind else "name"
    if not kind:
        # In a task, the domain of a document is a connection option.
        own = {name: value for name, value in entry.items() if name != "domain" or not pasted.is_info(entry)}
        entry = pasted.stream_options(own)
    try:
        given = _name(entry, key, location)
    except OptionsError as exc:
        wrong.append(_Mistake(str(exc)))
        return None
    label = f"{kind.title if kind else 'stream'} {given}"
    fields = kind.options if kind else (*STREAM_FIELDS, _CONFIG)
    complete = _complete(entry, complete, label, wrong)
    own = {name: value for name, value in entry.items() if name not in (key, "consumers", _COMPLETE.name)}
    options = _options(own, fields, label, wrong)
    consumers = _consumers(entry, complete, label, label if kind else f"consumer {given}", wrong, {})
    if kind:
        options["bucket"] = given
    try:
        name = kind.stream(given) if kind else given
        check_stream_name(name)
        found = DeclaredStream(name, label, kind, options, complete, consumers)
        found.declared(None)
    except OptionsError as exc:
        if not any(one.owner == label for one in wrong):
            wrong.append(_Mistake(str(exc), label))
        return None
    return found


def _consumers(
    entry: t.Mapping[str, t.Any],
    complete: bool,
    label: str,
    prefix: str,
    wrong: list[_Mistake],
    found: dict[str, DeclaredConsumer],
) -> dict[str, DeclaredConsumer] | None:
    """Add the consumers of an entry to `found`, and return that."""
    if entry.get("consumers") is None:
        return {} if complete else None
    for location, given in _entries(entry["consumers"], "consumers", wrong, label):
        one = _consumer_options(given)
        try:
            name = _name(one, "name", location)
        except OptionsError as exc:
            wrong.append(_Mistake(str(exc), label))
            continue
        if ILLEGAL_IN_NAMES.search(name):
            wrong.append(
                _Mistake(f"The name of {location} must not contain whitespace, '.', '*', '>', '/' or '\\'.", label)
            )
            continue
        own = f"{prefix} > {name}"
        if name in found:
            wrong.append(_Mistake(f"{own} is declared twice. Remove one of them."))
        whole = _complete(one, complete, own, wrong)
        options = {key: value for key, value in one.items() if key not in ("name", _COMPLETE.name)}
        options = _options(options, (*CONSUMER_FIELDS, _CONFIG), own, wrong)
        try:
            found[name] = DeclaredConsumer(
                name, parsed(options, CONSUMER_FIELDS), whole, tuple(ambiguous_durations(options, own))
            )
        except OptionsError as exc:
            wrong.append(_Mistake(str(exc), own))
    return found


def _consumer_options(given: t.Mapping[str, t.Any]) -> Json:
    found = pasted.consumer_options(given)
    if "stream" not in given:
        found.pop("stream", None)  # the place of the entry says it
    if found.get("filter_subject") and not found.get("filter_subjects"):
        found["filter_subjects"] = [found.pop("filter_subject")]
    return found


# ------------------------------------------------------------
# Values of a file that people edit, as the options of the modules take them.
#
# Ansible checks the options of a task. Nobody checked a file: here each mistake gets a sentence that names the field.
# A value is `Typed` if it comes from a file. Any other has been through Ansible's YAML, which may have changed it.


def suggestion(name: str, known: t.Iterable[str]) -> str:
    """The end of a sentence about an unknown name. Empty if no known name is like it."""
    near = difflib.get_close_matches(name.lower(), list(known), 1, _ALIKE)
    return f" Did you mean {near[0]}?" if near else ""


def checked(field: Field, value: t.Any, where: str = "") -> t.Any:
    """`value` with the type that the field's option has. Raises OptionsError. `where`: path of the field's parent."""
    name = f"{where}{field.name}"
    if field.kind == "flag":
        return _flag(spellings.switch(field.name, value), name)
    if field.kind in ("number", "limit"):
        return _number(value, name)
    if field.kind == "mapping":
        return _mapping(field, value, name)
    if field.kind in ("mappings", "texts", "durations"):
        return _list(field, value, name)
    if field.kind == "labels":
        if not isinstance(value, t.Mapping):
            raise OptionsError(f"{name} must be a mapping, not {_short(value)}.")
        return {str(key): _text("" if one is None else one, f"{name}.{key}") for key, one in value.items()}
    if field.kind == "size" and isinstance(value, float):
        whole_number(value, name)  # It refuses what YAML makes of 500.000.
    if (chosen := spellings.choice(field.name, value, field.choices)) in field.choices:
        return chosen
    text = _text(value, name, fraction=field.kind in ("size", "duration"))
    if field.name in _SUBJECTS:
        return _subject(field, value, name)
    if field.choices:
        hint = suggestion(text, field.choices)
        raise OptionsError(f"{name} is {_short(text)}. It must be one of: {', '.join(field.choices)}.{hint}")
    return text


def _flag(value: t.Any, name: str) -> bool:
    if isinstance(value, bool):
        return value
    found = _TRUTH.get(str(value).lower())
    if found is None:
        raise OptionsError(f"{name} is {_short(value)}. It must be true or false.")
    return found


def _number(value: t.Any, name: str) -> int:
    number = None if isinstance(value, (bool, float)) else whole_number(str(value).strip().removeprefix("+"), name)
    if number is None:
        raise OptionsError(f"{name} is {_short(value)}. It must be an integer.")
    return number


def _text(value: t.Any, name: str, *, fraction: bool = False) -> str:
    """`fraction`: a number such as 1.5 means the same in every spelling."""
    if isinstance(value, bool) or (isinstance(value, float) and not fraction):
        raise OptionsError(f"{unquoted(value, name)} Quote the value.")
    if value is None:
        raise OptionsError(f"{name} is empty. Remove it, or quote the value.")
    if isinstance(value, (t.Mapping, list, tuple)):
        raise OptionsError(f"{name} must be a string, not {_short(value)}. If the value is meant literally, quote it.")
    return str(value)


def _subject(field: Field, value: t.Any, name: str, *, listed: bool = False) -> str:
    """YAML makes an empty text of a `>` without quotes, or a text of the lines below it."""
    text = _text(value, name)
    if not text and (listed or (field.name in _NEVER_EMPTY and not isinstance(value, Typed))):
        raise OptionsError(f"{name} is empty. {_QUOTE_IT} For no subject, omit it.")
    # A function of a transform may have spaces, as in {{ wildcard(1) }}.
    if re.search(r"\s", re.sub(r"\{\{[^{}]*\}\}", "", text), re.ASCII):
        raise OptionsError(f"{name} is {_short(text)}, but a subject cannot contain whitespace. {_QUOTE_IT}")
    return text


def _list(field: Field, value: t.Any, name: str) -> list[t.Any]:
    if not isinstance(value, (t.Mapping, list, tuple)) and field.kind != "mappings":
        if value == "" and field.name in _SUBJECTS:
            _subject(field, value, name)
        if field.kind == "texts" and isinstance(value, Typed) and value.bare and value.startswith("-"):
            raise OptionsError(f"{name} is {_short(value)}. Add a space after the dash, or quote the value.")
        value = entries(_text(value, name, fraction=field.kind == "durations"))
    if not isinstance(value, (list, tuple)):
        raise OptionsError(f"{name} must be a list, not {_short(value)}.")
    named = [(one, f"{name}[{index}]") for index, one in enumerate(value)]
    if field.kind == "mappings":
        return [_mapping(field, one, own) for one, own in named]
    if field.name in _SUBJECTS:
        return [_subject(field, one, own, listed=True) for one, own in named]
    return [_text(one, own, fraction=field.kind == "durations") for one, own in named]


def _mapping(field: Field, value: t.Any, name: str) -> dict[str, t.Any]:
    if not isinstance(value, t.Mapping):
        names = ", ".join(one.name for one in field.fields)
        raise OptionsError(f"{name} must be a mapping{f' (fields: {names})' if names else ''}, not {_short(value)}.")
    known = {one.name: one for one in field.fields}
    if not known:
        texts = ("name", "deliver_subject") if field.name == "consumer" else ()
        return {**guessed(value), **{key: _text(value[key], f"{name}.{key}") for key in texts if value.get(key)}}
    unknown = [str(key) for key in value if key not in known]
    if unknown:
        hint = suggestion(unknown[0], known)
        raise OptionsError(f"{name} has no field {_short(unknown[0])}. Supported fields: {', '.join(known)}.{hint}")
    return {key: checked(known[key], one, f"{name}.") for key, one in value.items() if one is not None}


def _short(value: t.Any) -> str:
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."
