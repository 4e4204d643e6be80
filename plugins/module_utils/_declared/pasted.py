# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Turns the JSON of `nats stream info --json` and `nats consumer info --json` into the options of a declaration.

It may be the whole document or only its configuration, in place of the options or as the option `config`. Nothing is
checked here: a value that is not understood stays as it is, and the option's own check refuses it.
"""

from __future__ import annotations

import contextlib
import json
import typing as t

from .._nats import units
from .._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS, Field
from .._nats.metadata import NOTES, declared_start
from .._nats.model import Json

#: What a document has beside `config`. Some of these names are options too, but here they describe the state.
_STATE = frozenset(
    "type created ts cluster mirror sources alternates total offset limit delivered ack_floor num_ack_pending"
    " num_redelivered num_waiting num_pending push_bound paused pause_remaining priority_groups".split()
)
#: Fields of a configuration that nobody declares.
_INTERNAL = ("durable_name", "template_owner", "direct", "sourcing")
_FILTERS = ("filter_subject", "filter_subjects")
#: The CLI prints these for every stream, even if they are false. People do not write all of them.
_ALWAYS = frozenset(("sealed", "deny_delete", "deny_purge", "allow_rollup_hdrs", "mirror_direct", "max_consumers"))
_SERVER_LABELS = frozenset(("_nats.level", "_nats.req.level", "_nats.ver"))


def is_info(value: t.Any) -> bool:
    """Whether this is a whole document about a stream or a consumer."""
    if not isinstance(value, t.Mapping) or not isinstance(value.get("config"), t.Mapping):
        return False
    return "created" in value or isinstance(value.get("state"), t.Mapping)


def is_stream(value: t.Any) -> bool:
    """Whether this is the document of a stream, or its configuration."""
    if is_info(value):
        return "stream_name" not in value
    return isinstance(value, t.Mapping) and value.keys() >= {"name", "retention", "storage", "max_consumers"}


def stream_options(given: t.Mapping[str, t.Any]) -> Json:
    """The options that declare a stream. Options beside a pasted configuration override it."""
    found = _options(given, STREAM_FIELDS)
    if found.get("stream") is not None and given.get("name") is None:
        found.pop("name", None)  # the alias has it
    return found


def consumer_options(given: t.Mapping[str, t.Any]) -> Json:
    """The same for a consumer. `stream` is among them if a document names it."""
    found = _options(given, CONSUMER_FIELDS)
    if found.get("consumer") is not None and given.get("name") is None:
        found.pop("name", None)
    stream = found.pop("stream_name", None)
    return found if stream is None or found.get("stream") is not None else {**found, "stream": stream}


def _options(given: t.Mapping[str, t.Any], fields: t.Sequence[Field]) -> Json:
    found, config = dict(given), _decoded(given.get("config"))
    if is_info(given):
        found = {name: value for name, value in given.items() if name not in _STATE}
        if isinstance(found.get("state"), t.Mapping):
            del found["state"]
    elif is_info(config):
        found = {name: config[name] for name in ("stream_name",) if name in config} | found
        config = config["config"]
    if _is_configuration(found, fields):
        found = _declared(found, fields, exact=False)
    if not isinstance(config, t.Mapping) or not (config.get("name") or config.get("durable_name")):
        return found
    pasted = _declared(config, fields, exact=True)
    if any(found.get(name) is not None for name in _FILTERS):
        pasted = {name: value for name, value in pasted.items() if name not in _FILTERS}
    known = {"name", "filter_subject", *(field.name for field in fields)}
    options = {name: value for name, value in pasted.items() if name in known and found.get(name) is None}
    return {**found, **options, "config": {name: value for name, value in pasted.items() if name not in known}}


def _decoded(config: t.Any) -> t.Any:
    """The output of a command is a text."""
    if isinstance(config, str):
        with contextlib.suppress(ValueError, RecursionError):
            return json.loads(config)
    return config


def _is_configuration(options: Json, fields: t.Sequence[Field]) -> bool:
    """Whether the options were pasted from a configuration: they have something that only servers write."""
    labels = options.get("metadata")
    durations = (options.get(field.name) for field in fields if field.kind in ("duration", "durations"))
    return (
        "durable_name" in options
        or all(options.get(name) is not None for name in _ALWAYS)
        or (isinstance(labels, t.Mapping) and not _SERVER_LABELS.isdisjoint(labels))
        or any(units.is_nanoseconds(one) for value in durations for one in _listed(value))
    )


def _listed(value: t.Any) -> t.Sequence[t.Any]:
    return value if isinstance(value, (list, tuple)) else (value,)


def _declared(config: t.Mapping[str, t.Any], fields: t.Sequence[Field], *, exact: bool) -> Json:
    """`exact`: every number of a duration is nanoseconds. Among options, people may have added seconds."""
    found = dict(config)
    if found.get("durable_name") and not found.get("name"):
        found["name"] = found["durable_name"]
    if isinstance(found.get("metadata"), t.Mapping):
        found = declared_start(found)
        found["metadata"] = {name: text for name, text in found["metadata"].items() if not str(name).startswith(NOTES)}
    known = {field.name: field for field in fields}
    return {
        name: _value(known[name], value, exact) if name in known else value
        for name, value in found.items()
        if name not in _INTERNAL
    }


def _value(field: Field, value: t.Any, exact: bool) -> t.Any:
    if field.kind in ("durations", "mappings") and isinstance(value, (list, tuple)):
        return [_value(field, one, exact) for one in value]
    if field.kind in ("duration", "durations"):
        number = units.bare_number(value)
        return f"{number}ns" if number and (exact or units.is_milliseconds(number)) else value
    if not field.fields or not isinstance(value, t.Mapping):
        return value
    known = {one.name: one for one in field.fields}
    # Servers print empty texts, which a declaration takes for a mistake. A preferred leader is not kept.
    kept = {name: one for name, one in value.items() if one != "" and name != "preferred"}
    return {name: _value(known[name], one, exact) if name in known else one for name, one in kept.items()}
