# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the YAML or JSON of a declaration, and keeps each value as it was typed.

YAML by itself makes 8 of `010`, 1.1 of `1.10` and false of `no`. Only the field knows what is meant, so the types come
later, in `account.py`.
"""

from __future__ import annotations

import dataclasses
import json
import re
import typing as t

from .._base.shapes import MOST_DEPTH, not_json
from .._nats.errors import MissingLibraryError, OptionsError

_STANDARD = "tag:yaml.org,2002:"
#: With the first, the export keeps Ansible from taking a text for a template.
_TEXT_TAGS = ("!unsafe", "!", f"{_STANDARD}str")
_OTHER_TAGS = tuple(f"{_STANDARD}{name}" for name in ("int", "float", "bool", "null", "timestamp", "seq", "map"))
_NOTHING = ("", "~", "null")
#: Aliases of aliases can make a small file stand for any number of values.
_MOST_REPEATED = 5_000_000
_BLANK = "\u00a0\u2007\u202f\u3000\u200b\ufeff"
_CURLY = "\u201c\u201d\u201e\u2018\u2019"
_FREE = ("description", "metadata")
_INVISIBLE = "The line contains a non-breaking space or another invisible character. Use plain spaces."
_ARROW = 'An unquoted > starts a YAML block scalar. Quote it, as in ">".'
_STAR = 'A leading * starts a YAML alias. Quote the value, as in "*.new".'
_TEMPLATE = (
    "Declaration files are not templated. Replace the expression with its value, or quote it if it is meant literally."
)
_VALUE = r"(?:^\s*|[-:]\s+|[\[,]\s*)"
#: What a line that YAML refuses may look like, and the cause and remedy then.
_CAUSES = (
    (r"^ *(?:- *)?\t|:\t", "The line contains a tab. Use spaces."),
    (f"^[ -]*[{_BLANK}]|:[{_BLANK}]", _INVISIBLE),
    (r"^(?:<{7}|={7}|>{7})", "The line is a merge conflict marker. Resolve the conflict."),
    (r"^```", "The line is a Markdown code fence. Remove it."),
    (rf"{_VALUE}\*", _STAR),
    (rf"{_VALUE}>", _ARROW),
    (rf"{_VALUE}\{{[{{%]", _TEMPLATE),
    (rf"{_VALUE}[@`%|]", "Quote values that start with @, `, % or |."),
    (r'"[^"]*\\', "Inside double quotes, write each backslash twice, or use single quotes."),
    (r"^[^\[{#]*: [^\[{\"'#]*:(?: |$)", "Quote values that contain a colon followed by a space."),
)


class Typed(str):
    """A value as it stands in a file. `bare`: it has no quotes, so it may also be a number or a truth value."""

    __slots__ = ("bare",)
    bare: bool


def _typed(text: str, *, bare: bool = True) -> Typed:
    found = Typed(text)
    found.bare = bare
    return found


def guessed(value: t.Any) -> t.Any:
    """A value whose field nobody knows: without quotes, `true`, `false` and whole numbers are what they look like."""
    if isinstance(value, t.Mapping):
        return {str(key): guessed(one) for key, one in value.items()}
    if isinstance(value, (list, tuple)):
        return [guessed(one) for one in value]
    if not isinstance(value, Typed):
        return value
    if value.bare and value in ("true", "false"):
        return value == "true"
    return int(value) if value.bare and re.fullmatch("0|-?[1-9][0-9]{0,100}", value) else str(value)


def documents(text: str, path: str) -> list[t.Any]:
    """The documents of a file that are not empty: mappings, lists, `Typed` and `None`. Raises OptionsError."""
    no_json, named_json = "", path.lower().endswith(".json")
    if named_json or text.lstrip().startswith(("{", "[")):
        # YAML reads most JSON, but neither every tab nor a character that is written as two escapes.
        try:
            return [_of_json(json.loads(text, parse_int=_typed, parse_float=_typed, object_pairs_hook=tuple), path)]
        except json.JSONDecodeError as exc:
            no_json = not_json(exc)
        except RecursionError:
            raise _too_deep(path) from None
    try:
        return [one for one in _Reader(text, path).documents() if one is not None]
    except OptionsError:
        if named_json:
            raise OptionsError(f"{path} is {no_json}. Correct the file.") from None
        raise


def _too_deep(path: str) -> OptionsError:
    return OptionsError(f"{path} is nested more than {MOST_DEPTH} levels deep. Check that it is a declaration file.")


def _of_json(value: t.Any, path: str, depth: int = 0) -> t.Any:
    """`value` has a tuple of pairs for each object."""
    if depth > MOST_DEPTH:
        raise _too_deep(path)
    if isinstance(value, list):
        return [_of_json(one, path, depth + 1) for one in value]
    if isinstance(value, tuple):
        found = {}
        for key, one in value:
            if key in found:
                raise OptionsError(f"{path}: duplicate key {key}. Remove one occurrence.")
            found[key] = _of_json(one, path, depth + 1)
        return found
    if value is None or isinstance(value, Typed):
        return value
    return _typed(value, bare=False) if isinstance(value, str) else _typed(json.dumps(value))


@dataclasses.dataclass
class _Reader:
    """Makes values of the parser's events. `anchors`: each value with the number of its parts, which `parts` sums."""

    text: str
    path: str
    events: t.Iterator[t.Any] = dataclasses.field(init=False)
    anchors: dict[str, tuple[t.Any, int]] = dataclasses.field(default_factory=dict)
    parts: int = 0

    def documents(self) -> list[t.Any]:
        try:
            import yaml  # noqa: PLC0415  a host may have none, and only this function needs it
        except ImportError:
            raise MissingLibraryError("PyYAML is not installed", "PyYAML") from None
        self.events = yaml.parse(self.text, getattr(yaml, "CSafeLoader", yaml.SafeLoader))
        try:
            return [self._value(next(self.events), 0) for event in self.events if _is(event, "DocumentStart")]
        except yaml.MarkedYAMLError as exc:
            raise self._explained(exc.problem_mark, exc.context_mark) from None
        except yaml.reader.ReaderError as exc:
            line = self.text.partition(chr(exc.character))[0].count("\n")
            raise self._wrong(line, "The line contains a control character. Remove it.") from None

    def _wrong(self, line: int, text: str) -> OptionsError:
        return OptionsError(f"{self.path}, line {line + 1}: {text}")

    def _explained(self, problem: t.Any, context: t.Any) -> OptionsError:
        """The two parsers of PyYAML have different words, and none that help. So this looks at the lines itself."""
        lines = [*re.split("[\n\x85\u2028\u2029]", self.text), ""]
        # A quote or a bracket that is never closed shows only at a later place.
        opening = lines[context.line][context.column : context.column + 1] if context else ""
        for line in (problem.line, *([context.line] if context else [])):
            cause = next((text for pattern, text in _CAUSES if re.search(pattern, lines[line])), "")
            if cause and (opening not in ("'", '"') or line == context.line):
                return self._wrong(line, f"Invalid YAML. {cause}")
        # After a colon, such a space joins the line with the next one.
        if problem.line and re.search(f":[{_BLANK}]", lines[problem.line - 1]):
            return self._wrong(problem.line - 1, f"Invalid YAML. {_INVISIBLE}")
        if opening and opening in "\"'[{":
            cause = f"The {opening} in column {context.column + 1} is not closed, or a value inside it must be quoted."
            return self._wrong(context.line, f"Invalid YAML. {cause}")
        cause = (
            "Check the indentation, the quotes, and the space after each colon and dash, on this line and the "
            "previous one."
        )
        return self._wrong(min(problem.line, self.text.rstrip().count("\n")), f"Invalid YAML. {cause}")

    def _value(self, event: t.Any, depth: int, key: str = "") -> t.Any:
        line, before = event.start_mark.line, self.parts
        if _is(event, "Alias"):
            return self._alias(event.anchor, line)
        if depth > MOST_DEPTH:
            raise _too_deep(self.path)
        if event.tag == "!vault":
            raise self._wrong(
                line, "Only Ansible can decrypt !vault values. Load the file with include_vars, and set declared."
            )
        if event.tag not in (None, *_TEXT_TAGS, *_OTHER_TAGS):
            raise self._wrong(line, "A leading ! starts a YAML tag. Quote the value.")
        self.parts += 1
        if _is(event, "Scalar"):
            found: t.Any = self._scalar(event, key)
        else:
            found = self._mapping(depth, key) if _is(event, "MappingStart") else self._list(depth)
        if event.anchor:
            self.anchors[event.anchor] = (found, self.parts - before)
        return found

    def _alias(self, name: str, line: int) -> t.Any:
        if name not in self.anchors:
            raise self._wrong(line, _STAR)
        found, parts = self.anchors[name]
        self.parts += parts
        if self.parts > _MOST_REPEATED:
            raise self._wrong(line, "YAML aliases expand to too many values. Use fewer aliases.")
        return found

    def _scalar(self, event: t.Any, key: str) -> Typed | None:
        text, line = event.value, event.start_mark.line
        bare = event.tag in _OTHER_TAGS or not (event.style or event.tag)
        if bare and text in _NOTHING:
            return None
        if event.style == ">" and not text.strip() and key != "description":
            raise self._wrong(line, _ARROW)
        # A name or a subject may have these. But people who mean them can use quotes, as the export does.
        if bare and key not in _FREE and text.startswith(tuple(_CURLY)):
            raise self._wrong(
                line, f"{text} has typographic quotes, which YAML treats as part of the value. Use straight quotes."
            )
        if bare and key not in _FREE and text != text.strip(_BLANK):
            raise self._wrong(line, _INVISIBLE)
        return _typed(text, bare=bare)

    def _list(self, depth: int) -> list[t.Any]:
        found = []
        while not _is(event := next(self.events), "SequenceEnd"):
            found.append(self._value(event, depth + 1))
            if found[-1] is None:
                remedy = "Quote it if it is a string" if getattr(event, "value", "") else "Add a value"
                raise self._wrong(event.start_mark.line, f"A list item is empty. {remedy}, or remove the item.")
        return found

    def _mapping(self, depth: int, key: str) -> dict[str, t.Any]:
        found: dict[str, t.Any] = {}
        merged: dict[str, t.Any] = {}
        while not _is(event := next(self.events), "MappingEnd"):
            line = event.start_mark.line
            name = self._value(event, depth + 1)
            name = event.value if name is None and _is(event, "Scalar") else name
            if not isinstance(name, str):
                raise self._wrong(line, _TEMPLATE)  # To YAML, {{ x }} is a mapping whose key is one too.
            value = self._value(next(self.events), depth + 1, key if key == "metadata" else name)
            if name == "<<" and getattr(name, "bare", False):
                for other in value if isinstance(value, list) else [value]:
                    if not isinstance(other, dict):
                        raise self._wrong(
                            line, "The merge key << requires a mapping or an alias of one, such as *defaults."
                        )
                    merged = {**other, **merged}
            elif name in found:
                raise self._wrong(
                    line, f"Duplicate key {name}. Remove one occurrence, or add a dash to start a new list item."
                )
            else:
                found[str(name)] = value
        return {**merged, **found}


def _is(event: t.Any, kind: str) -> bool:
    return type(event).__name__ == f"{kind}Event"
