# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The entries of the bucket about the sites: what is written is read back, and anything else is refused."""

from __future__ import annotations

import dataclasses
import json
import re
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.errors import SiteRecordError
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.records import (
    CarriedConsumer,
    Origin,
    Promotion,
    StreamRecord,
    key_of,
    parse,
    stream_of,
    to_bytes,
)
from hypothesis import given
from hypothesis import strategies as st

AT = "2026-11-27T10:00:00.123456789Z"
ORIGIN = Origin("ORDERS", "A", AT, {"name": "ORDERS", "subjects": ["orders.>"]}, 1, 20, AT, "A")
LOOK = StreamRecord("ORDERS", ORIGIN, AT, (CarriedConsumer("c", {"durable_name": "c"}, 7, 5, 2),))
PROMOTION = Promotion("ORDERS", "promoting", AT, 20, 22, "subjects", ORIGIN)


@pytest.mark.parametrize("record", [LOOK, PROMOTION, dataclasses.replace(LOOK, stream="Bestellungen=ü")])
def test_a_record_is_read_back(record: Any) -> None:
    assert parse(key_of(record.kind, record.stream), to_bytes(record)) == record


@given(st.text(st.characters(exclude_characters=" .*>/\\", exclude_categories=["C", "Z"]), min_size=1, max_size=60))
def test_each_name_has_one_legal_key(name: str) -> None:
    key = key_of("stream", name)
    assert re.fullmatch(r"[-/_=.a-zA-Z0-9]+", key)
    assert stream_of(key) == name


@pytest.mark.parametrize(("behind", "counts"), [(None, [5, 0, 0]), (((16, 17), (19, 19)), [3, 0, 0])])
def test_only_listed_messages_count_as_behind_a_mirror(behind: Any, counts: list[int]) -> None:
    record = parse("stream.ORDERS", to_bytes(dataclasses.replace(LOOK, behind=behind)))
    assert [record.messages_behind(last_seq) for last_seq in (15, 20, 30)] == counts


def test_a_plain_name_stays_readable_and_is_never_taken_for_an_encoded_one() -> None:
    assert key_of("stream", "ORDERS-1_a") == "stream.ORDERS-1_a"
    assert key_of("promoted", "b32") == "promoted.b32"
    assert stream_of("promoted.b32") == "b32"


def test_what_a_newer_version_adds_is_ignored() -> None:
    body = json.loads(to_bytes(LOOK))
    body["new"] = body["origin"]["new"] = body["consumers"][0]["new"] = 1
    assert parse("stream.ORDERS", json.dumps(body).encode()) == LOOK


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"stream": "OTHER"}, "stream 'OTHER'"),
        ({"consumers": [{"name": "a.*", "config": {}, "delivered": 1, "ack_floor": 1}]}, "'a.*'"),
        ({"seen": "yesterday"}, "seen is 'yesterday'"),
        ({"origin": {}}, "origin.name"),
        ({"consumers": [{"name": "c", "config": {"ack_wait": "long"}, "delivered": 1, "ack_floor": 1}]}, "ack_wait"),
        ({"consumers": [{"name": "c", "config": {}, "delivered": -1, "ack_floor": 1}]}, "delivered"),
        ({"origin": {**dataclasses.asdict(ORIGIN), "config": {"subjects": "x"}}}, "subjects"),
    ],
)
def test_a_damaged_record_is_refused(change: dict[str, Any], why: str) -> None:
    body = {**json.loads(to_bytes(LOOK)), **change}
    with pytest.raises(SiteRecordError, match=re.escape(why)):
        parse("stream.ORDERS", json.dumps(body).encode())


@pytest.mark.parametrize(("key", "value"), [("other.X", b"{}"), ("stream.X", b"no JSON"), ("stream.b32.1", b"{}")])
def test_an_entry_of_something_else_is_refused(key: str, value: bytes) -> None:
    with pytest.raises(SiteRecordError, match="set bucket") as caught:
        parse(key, value)
    assert caught.value.error == "site_record_invalid"
