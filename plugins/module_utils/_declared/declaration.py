# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What people declare, as the configuration that a server gets."""

from __future__ import annotations

import json
import typing as t

from .._nats.errors import OptionsError
from .._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS, Field
from .._nats.metadata import closed_subjects
from .._nats.model import Json
from .._nats.normal import EMPTY, normal_consumer, normal_stream
from .._nats.release_lines import Line


def parsed(given: t.Mapping[str, t.Any], fields: t.Sequence[Field]) -> Json:
    """The declared fields with the server's units. `given`: by option; `None` means not declared.

    `config` in it holds fields that the module does not know, with the server's names and units. Raises OptionsError.
    """
    extra = dict(given.get("config") or {})
    names = {field.name for field in fields}
    twice = sorted(name for name in extra if name in names)
    if twice:
        raise OptionsError(
            f"config must not contain fields that have their own option: {', '.join(twice)}. Use the option instead."
        )
    declared = {field.name: field.parsed(given[field.name]) for field in fields if given.get(field.name) is not None}
    return {**extra, **declared}


def wanted_stream(name: str, declared: Json, live: Json | None, line: Line, *, complete: bool = False) -> Json:
    """The whole configuration that a stream should have, in the normal form and with its name.

    `live`: its configuration now. What is not declared stays, unless `complete`. Raises OptionsError if the declared
    fields contradict each other.
    """
    base: Json = {} if live is None or complete else dict(live)
    if base.get("subjects") == closed_subjects(name):
        base.update(subjects=None, duplicate_window=None)  # a killed run left it before it had its consumers
    if declared.get("mirror"):
        base.pop("subjects", None)
    if "duplicate_window" not in declared and base.get("duplicate_window"):
        # A server refuses a window that is longer than the new max_age.
        base["duplicate_window"] = min(base["duplicate_window"], declared.get("max_age") or base["duplicate_window"])
    found = normal_stream({**base, **declared, "name": name}, line)
    _need_no_contradiction(f"stream {name}", declared, normal_stream({**declared, "name": name}, line), found)
    return with_live_starts({**found, "name": name}, live or {})


def with_live_starts(wanted: Json, live: Json) -> Json:
    """The normal form `wanted`, but a source that starts later in the normal form `live` keeps that start.

    Restores and promotions move the start of a source behind what the stream has copied. With an earlier start, the
    stream would copy those messages again when its server restarts.
    """

    def origin(source: Json) -> Json:
        return {key: value for key, value in source.items() if key not in ("opt_start_seq", "opt_start_time")}

    def kept(source: Json) -> Json:
        there = (one for one in live.get("sources") or () if origin(one) == origin(source))
        return next((one for one in there if one.get("opt_start_seq", 0) > source.get("opt_start_seq", 0)), source)

    return {**wanted, "sources": sorted(map(kept, wanted["sources"]), key=lambda one: json.dumps(one, sort_keys=True))}


def wanted_consumer(
    name: str, declared: Json, live: Json | None, *, complete: bool = False, limits: Json | None = None
) -> Json:
    """The same for a consumer. `limits`: the stream's `consumer_limits`."""
    base: Json = {} if live is None or complete else dict(live)
    if "filter_subjects" in declared:
        base.pop("filter_subject", None)
    if declared.get("ack_policy") == "none" and base.get("ack_policy") != "none":
        base.pop("max_ack_pending", None)
    if "backoff" not in declared and "ack_wait" in declared:
        base.pop("backoff", None)
    if declared.get("deliver_policy", base.get("deliver_policy")) != base.get("deliver_policy"):
        base = {key: value for key, value in base.items() if key not in ("opt_start_seq", "opt_start_time")}
    return {**normal_consumer({**base, **declared}, limits), "name": name}


def _need_no_contradiction(what: str, declared: Json, alone: Json, together: Json) -> None:
    for name in declared:
        if name == "mirror_direct" or name not in alone or alone[name] == together[name]:
            continue
        raise OptionsError(
            f"{what}: {name} {declared[name]!r} conflicts with other fields, and the server would change it to "
            f"{together[name]!r}. Declare that value, or change the conflicting fields."
        )


def request(config: Json) -> Json:
    """The configuration without fields that say nothing, because older servers do not know all of them."""
    limits = {field.name for field in (*STREAM_FIELDS, *CONSUMER_FIELDS) if field.kind in ("limit", "size")}
    return {
        name: value for name, value in config.items() if (name in limits and value is not None) or value not in EMPTY
    }


def consumer_request(config: Json, left: t.Container[str] = ()) -> Json:
    """The same for a durable consumer. A single filter is sent in the way that all clients understand.

    `left`: fields that the server is to fill in.
    """
    found = {name: value for name, value in request(config).items() if name not in left}
    found["durable_name"] = config["name"]
    if len(found.get("filter_subjects") or []) == 1:
        found["filter_subject"] = found.pop("filter_subjects")[0]
    return found
