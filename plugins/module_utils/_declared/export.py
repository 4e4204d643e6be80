# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A live account as people would declare it: sorted, and without what a server adds by itself. Pure functions."""

from __future__ import annotations

import dataclasses
import re
import typing as t

from .._nats.errors import OptionsError
from .._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS, Field
from .._nats.metadata import is_stand_in
from .._nats.model import Json
from .._nats.normal import EMPTY, declared_words, normal_consumer, normal_stream
from .._nats.release_lines import Line
from .buckets import LISTS, bucket_of
from .declaration import parsed, wanted_consumer, wanted_stream

#: Texts that need no quotes: words that begin with a letter, as subjects and names do; durations and sizes.
_PLAIN = re.compile(r"[A-Za-z$/][\w$./*>@+-]*(?: [\w$./*>@+(),'-]+)*|(?:\d+(?:ns|us|ms|[smhd]|[KMGT]iB))+", re.ASCII)
#: Words that some readers take for a truth value or for nothing.
_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})
#: What Ansible evaluates if it loads the file as variables. Whoever can create a stream chooses such texts.
_TEMPLATE = re.compile(r"\{[{%#]|#jinja2:")
#: A reader takes a longer key only in the form with a question mark.
_LONGEST_KEY = 500


@dataclasses.dataclass(frozen=True)
class FoundStream:
    """A stream as a server or a backup has it: its configuration, and those of its durable consumers by name.

    `unfinished`: the consumers whose change a run has begun and not ended. An empty name stands for the stream.
    """

    config: Json
    consumers: t.Mapping[str, Json] = dataclasses.field(default_factory=dict)
    unfinished: frozenset[str] = frozenset()

    @property
    def name(self) -> str:
        return str(self.config["name"])


def is_declared(consumer: Json) -> bool:
    """Whether a consumer belongs into a declaration.

    Clients create ephemeral consumers by themselves, and servers those of sourcing streams. A run of this collection
    creates some for a moment.
    """
    by_itself = consumer.get("sourcing") or consumer.get("direct") or is_stand_in(consumer)
    return bool(consumer.get("durable_name")) and not by_itself


def exported(streams: t.Iterable[FoundStream], line: Line) -> Json:
    """The content of a declared account. It says that it is complete: what it leaves out has its default."""
    lists: dict[str, list[Json]] = {name: [] for name in LISTS}
    for stream in sorted(streams, key=lambda one: one.name):
        name, entry = exported_stream(stream, line)
        lists[name].append(entry)
    return {"purge_unset": True, **{name: found for name, found in lists.items() if found}}


def exported_stream(stream: FoundStream, line: Line) -> tuple[str, Json]:
    """The entry of one stream, and the list that it belongs to: a bucket is a bucket if it is exactly that."""
    bucket = bucket_of(stream.config)
    if bucket is None:
        place, entry = "streams", {"name": stream.name, **stream_words(stream.config, line)}
    else:
        place, entry = next(name for name, kind in LISTS.items() if kind is bucket.kind), dict(bucket.options)
    if stream.consumers:
        limits = stream.config.get("consumer_limits")
        entry["consumers"] = [
            {"name": name, **consumer_words(name, config, limits)} for name, config in sorted(stream.consumers.items())
        ]
    return place, entry


def stream_words(config: Json, line: Line) -> Json:
    """The fewest declared fields that make the same stream on a server of that release line."""
    name, normal = str(config["name"]), normal_stream(config, line)

    def same(words: Json) -> bool:
        return wanted_stream(name, parsed(words, STREAM_FIELDS), None, line) == {**normal, "name": name}

    return _fewest(_words(normal, STREAM_FIELDS), same)


def stream_options(config: Json, line: Line) -> Json:
    """Declared fields that make the same stream, with its name. They are not the fewest, but found in no time."""
    words = _words(normal_stream(config, line), STREAM_FIELDS)
    return {"name": str(config["name"]), **{name: value for name, value in words.items() if value not in EMPTY}}


def consumer_words(name: str, config: Json, limits: Json | None) -> Json:
    """The same for a consumer. `limits`: `consumer_limits` of its stream."""
    normal = normal_consumer(config, limits)

    def same(words: Json) -> bool:
        return wanted_consumer(name, parsed(words, CONSUMER_FIELDS), None, limits=limits) == {**normal, "name": name}

    return _fewest(_words(normal, CONSUMER_FIELDS), same)


def _words(normal: Json, fields: t.Sequence[Field]) -> Json:
    found = declared_words(normal, fields, {field.name: field.default for field in fields})
    known = {field.name for field in fields}
    # Of a newer server than the tables.
    newer = {name: value for name, value in sorted(normal.items()) if name not in known}
    return {**found, "config": newer} if newer else found


def _fewest(words: Json, same: t.Callable[[Json], bool]) -> Json:
    """`words` without each one that makes no difference."""
    for name in reversed(list(words)):
        fewer = {key: value for key, value in words.items() if key != name}
        try:
            if same(fewer):
                words = fewer
        except OptionsError:
            pass  # the others need it
    return words


# ------------------------------------------------------------
# Writes YAML that every reader understands alike, without a library: a host may have none.
#
# The text depends only on the value, so files in git change only where the account does.


def written(value: t.Any) -> str:
    """A mapping as YAML. It has mappings, lists, texts, numbers, truth values and nothing else."""
    return "".join(f"{line}\n" for line in _lines(value))


def _lines(value: t.Any) -> t.Iterator[str]:
    if isinstance(value, dict) and value:
        for key, one in value.items():
            yield from _entry(_text(str(key)), one)
    elif isinstance(value, (list, tuple)) and value:
        for one in value:
            first, *rest = _lines(one)
            yield f"- {first}"
            yield from (f"  {line}" for line in rest)
    else:
        yield _scalar(value)


def _entry(key: str, value: t.Any) -> t.Iterator[str]:
    if len(key) > _LONGEST_KEY:
        yield f"? {key}"
        key = ""
    first, *rest = _lines(value)
    if isinstance(value, (dict, list, tuple)) and value:
        yield f"{key}:"
        yield from (f"  {line}" for line in (first, *rest))
    else:
        yield f"{key}: {first}"


def _scalar(value: t.Any) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, (dict, list, tuple)):
        return "{}" if isinstance(value, dict) else "[]"
    return _text(str(value))


def _text(text: str) -> str:
    if _PLAIN.fullmatch(text) and text.lower() not in _WORDS:
        return text
    quoted = f'"{"".join(map(_quoted, text))}"'
    return f"!unsafe {quoted}" if _TEMPLATE.search(text) else quoted


def _quoted(character: str) -> str:
    if character in '"\\':
        return f"\\{character}"
    if character == "\n":
        return "\\n"
    if character == " " or character.isprintable():
        return character
    number = ord(character)
    if 0xD800 <= number < 0xE000:
        number = 0xFFFD  # half a character: servers read it as this one
    if number < 0x100:
        return f"\\x{number:02x}"
    return f"\\u{number:04x}" if number < 0x10000 else f"\\U{number:08x}"
