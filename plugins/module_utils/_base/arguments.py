# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads what a person gave for the options of a module or a role, before Ansible converts it to their types.

Ansible keeps the spaces in `A, B`, makes the text `True` of `yes` and `None` of an empty entry, and knows no units.
An option means the same in every module and role, so its name says how it is read.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import typing as t

from . import spellings, values
from .choices import InputError
from .notes import Note
from .times import SECOND

Spec = t.Mapping[str, t.Any]

_MOMENTS = ("before", "as_of", "take_over")
#: A sequence or a moment.
_BOUNDS = ("since", "until")
_SIZES = ("max_bytes", "max_msg_size", "max_bucket_size", "max_value_size")
_BYTES = ("chunk_size", "window_size")
#: Numbers that are large enough for people to group their thousands.
_LARGE = (
    *("max_msgs", "max_msgs_per_subject", "max_ack_pending", "max_batch", "max_waiting", "max_consumers"),
    *("first_seq", "opt_start_seq", "rate_limit_bps"),
)
_NAMES = (
    *("name", "stream", "stream_name", "consumer", "bucket", "account", "into", "server", "peer", "preferred"),
    *("cluster", "domain", "origin_domain", "deliver_group", "deliver_subject", "filter_subject", "src", "dest"),
    "key",
)
_FREE_TEXTS = ("description", "reason", "title")
_SUBJECTS = ("subjects", "exclude_subjects", "filter_subjects", "keys")
#: Commas and spaces are part of their entries.
_CONTENT = ("headers", "exclude_headers", "payload_match", "exclude_payload_match")
#: The entries of these lists are written `ACCOUNT > STREAM`.
_LABELS = ("given_up", "replace_confirm", "accept_loss_of")


@dataclasses.dataclass
class Arguments:
    """`read`: the options, in forms that Ansible converts without a loss. Only without `errors` are all of them."""

    read: dict[str, t.Any] = dataclasses.field(default_factory=dict)
    errors: list[str] = dataclasses.field(default_factory=list)
    warnings: list[Note] = dataclasses.field(default_factory=list)


def read_options(spec: Spec, given: t.Mapping[str, t.Any], prefix: str = "") -> Arguments:
    """Read `given` by an argument specification. `prefix`: what the variables of a role begin with."""
    found = Arguments()
    found.read = _Reader(found, prefix).options(spec, given, "")
    return found


def list_text(variable: str, entries: t.Sequence[str]) -> str:
    """A list of a role as one text; empty if `read_options` would not read the same entries from it."""
    name = next((one for one in (*_CONTENT, *_SUBJECTS, *_LABELS) if variable.endswith(f"_{one}")), variable)
    text = ",".join(one.replace(" > ", ">") if name in _LABELS else one for one in entries)
    found = read_options({name: {"type": "list", "elements": "str"}}, {name: text})
    return text if not found.errors and found.read[name] == list(entries) else ""


def is_number(value: object) -> bool:
    """Whether it is a number and no truth value. On the controller, Ansible has its own subclasses for numbers."""
    return isinstance(value, (int, float)) and not isinstance(value, bool)


def unit_of(name: str, option: Spec) -> str:
    """The unit of a bare number, if an option takes a duration that the code gets as a number; else empty.

    Such an option of a role has the type raw and a number as its default: Ansible checks a role's variables before
    any of its tasks can read them.
    """
    of_role = option.get("type") == "raw" and is_number(option.get("default"))
    if of_role or name in ("timeout", "settle_timeout") or (option.get("type") == "float" and name != "fraction"):
        return "d" if name.endswith("_days") else "s"
    return ""


@dataclasses.dataclass(frozen=True)
class _Reader:
    found: Arguments
    prefix: str

    def options(self, spec: Spec, given: t.Mapping[str, t.Any], where: str) -> dict[str, t.Any]:
        read = dict(given)
        for name, option in spec.items():
            for key in (name, *option.get("aliases", ())):
                if given.get(key) is None or option.get("no_log"):
                    continue
                own = name.removeprefix(self.prefix)
                try:
                    read[key] = self._value(own, option, given[key], f"{where}{key}")
                except InputError as exc:
                    self.found.errors.append(str(exc))
                    if unit_of(own, option) or option.get("type") == "int":
                        del read[key]  # or Ansible would fail first, with a sentence about types
        return read

    def _value(self, name: str, option: Spec, value: t.Any, label: str) -> t.Any:
        kind, inner = option.get("type", "str"), option.get("options")
        if inner and isinstance(value, dict):
            return self.options(inner, value, f"{label}.")
        if inner and isinstance(value, list):
            return [
                self.options(inner, one, f"{label}[{index}].") if isinstance(one, dict) else one
                for index, one in enumerate(value)
            ]
        if name == "tls_first" or kind == "bool" or option.get("choices"):
            return _spelled(name, option, value, label)
        if kind == "list" and name in _CONTENT:
            return _content_filters(name, value, label)
        if kind == "list" and option.get("elements") != "dict":
            return _list(name, value, label)
        if unit := unit_of(name, option):
            return _number_of(unit, value, label, whole=kind == "int")
        if name in ("metadata", "declared"):
            return self._free_texts(name, value, label)
        if kind == "int":
            return _integer(name, value, label)
        return self._text(name, value, label) if kind == "str" else value

    def _text(self, name: str, value: t.Any, label: str) -> t.Any:
        if name in _FREE_TEXTS:
            return self._free_text(value, label)
        if name in _NAMES:
            return _name(value, label)
        if name in _SIZES:
            values.size(value, label)  # As a text, it no longer shows that YAML has read a fraction.
        if isinstance(value, datetime.date):
            value = value.isoformat()
        if name in _MOMENTS and value != "":
            values.moment(value, label)
        if name in _BOUNDS and values.looks_like_time(str(value).strip()):
            text = (
                f"{label}: {value} is interpreted as a sequence number. For a time, use the form 2026-11-22T10:15:00Z."
            )
            self.found.warnings.append(Note("option_ambiguous", text, cause="sequence"))
        if name in ("keep_within", "keep_recovery_window") and (warning := values.period(value, label).warning):
            self.found.warnings.append(Note("option_ambiguous", warning, cause="months"))
        return str(value) if is_number(value) else value

    def _free_texts(self, name: str, value: t.Any, label: str) -> t.Any:
        """Metadata, and the texts in a declaration. Its other fields have a reader of their own."""
        if isinstance(value, list):
            return [self._free_texts("", one, f"{label}[{index}]") for index, one in enumerate(value)]
        if not isinstance(value, dict):
            return self._free_text(value, label) if name in _FREE_TEXTS else value
        if name == "metadata":
            return {key: "" if one is None else self._free_text(one, f"{label}.{key}") for key, one in value.items()}
        return {key: self._free_texts(key, one, f"{label}.{key}") for key, one in value.items()}

    def _free_text(self, value: t.Any, label: str) -> t.Any:
        """Not refused: most numbers come through whole, and playbooks rely on that."""
        if not isinstance(value, (bool, float)):
            return value
        text = str(value).lower()
        self.found.warnings.append(
            Note(
                "option_ambiguous",
                f"{unquoted(value, label)} It is stored as {text}. Quote the value.",
                cause="unquoted",
            )
        )
        return text


def unquoted(value: bool | float, label: str) -> str:
    """A sentence about what is lost of a text that YAML has read as a truth value or a fraction."""
    if isinstance(value, bool):
        words = "true, yes or on" if value else "false, no or off"
        return f"{label}: YAML parsed the value as a boolean, so the original spelling ({words}) is lost."
    return f"{label}: YAML parsed the value as the number {value}, so any trailing zeros are lost."


def _spelled(name: str, option: Spec, value: t.Any, label: str) -> t.Any:
    if name == "tls_first":
        return spellings.tls_first(value, label)
    if option.get("type") == "bool":
        return spellings.switch(name, value)
    if option.get("type") == "list" and isinstance(value := _list(name, value, label), list):
        return [spellings.choice(name, one, option["choices"]) for one in value]
    return spellings.choice(name, value, option["choices"])


def _name(value: t.Any, label: str) -> t.Any:
    if isinstance(value, (bool, float)):
        raise InputError(f"{unquoted(value, label)} Quote the name.")
    return str(value).strip() if isinstance(value, (str, int, datetime.date)) else value


def _list(name: str, value: t.Any, label: str) -> t.Any:
    given = value if isinstance(value, list) else [value]
    if name in _SUBJECTS and any(one is None or not str(one).strip() for one in given):
        raise InputError(
            f"{label} has an empty entry. YAML parses a lone - or an unquoted > as empty. Remove the entry, or quote "
            'the subject, as in ">".'
        )
    if name == "mail_to":
        return values.mail_addresses((str(one) for one in given if one is not None), label)
    if isinstance(value, str) and value.strip():
        given = values.entries(value)
    elif not isinstance(value, (list, int, float, datetime.date)):
        return value
    # Some empty lists mean "all" or "not encrypted". So an entry that may be an unset variable is not just dropped.
    kept = [one for one in given if one is not None]
    if len(kept) < len(given) and name != "exclude" and (name.endswith("recipients") or not kept):
        raise InputError(f"{label} has an empty entry, such as a lone - or an unset variable. Fill it in or remove it.")
    if not kept and isinstance(value, str) and value.strip() != "[]":
        raise InputError(f"{label} contains only separators. Add a value, or omit the option.")
    found = [one if name == "backoff" else _name(one, label) for one in kept]
    if name in _SUBJECTS:
        return [part for one in found for part in (_words(one) if isinstance(one, str) else [one])]
    if name in _LABELS:
        # Without spaces, each arrow separates, as in APP>ORDERS>worker. With them, an account's name can have one.
        parts = (str(one).rsplit(">", 1 if " > " in str(one) else -1) for one in found)
        return [" > ".join(part.strip() for part in one) for one in parts]
    return found


def _content_filters(name: str, value: t.Any, label: str) -> list[str]:
    """Headers or regular expressions. YAML reads `Name: value` as a dictionary, and `[a-z]` as a list."""
    found = []
    for one in value if isinstance(value, list) else [value]:
        is_header = name.endswith("headers")
        for parts in one.items() if is_header and isinstance(one, dict) else [(one,)]:
            for part in parts:
                if isinstance(part, (bool, float)):
                    raise InputError(f"{unquoted(part, label)} Quote the value.")
                if not isinstance(part, (str, int)) or not (part != "" or len(parts) > 1):
                    raise InputError(f"{label} has an entry that is empty or not a string. Quote it, or remove it.")
            text = ":".join(map(str, parts))
            found += values.entries(text) or [text] if is_header and ":" not in text else [text]
    return found


def _words(entry: str) -> list[str]:
    """A subject can have a comma, but no space. So only `a, b` is surely two of them."""
    parts = values.entries(entry)
    return parts if len(parts) == len(entry.split()) else [entry]


def _number_of(unit: str, value: t.Any, label: str, *, whole: bool) -> t.Any:
    """A duration as a number of `unit`. What is a number already is left to the checks of its option."""
    if not isinstance(value, bool):
        with contextlib.suppress(TypeError, ValueError):
            number = float(value)
            return number if isinstance(value, str) and not whole else value
    found = values.duration(value, label)
    return -(-found // SECOND) if whole else found / values.UNITS[unit]


def _integer(name: str, value: t.Any, label: str) -> t.Any:
    if name in _BYTES and not isinstance(value, int):
        return values.size(value, label)
    number = values.whole_number(value, label) if name in _LARGE else None
    return value if number is None else number
