# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores and declarations agree with a real server, and so with each other, on which configurations are equal."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import ConsumerInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks import compare
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import ConsumerRecord

from integration.state.samples import filled
from servers import Server, oracle

pytestmark = pytest.mark.lines

Json = dict[str, Any]
_A, _B = {"name": "A"}, {"name": "B"}
#: What is sent. The server stores something else.
FILLED_IN = {
    "defaults": {},
    "window_of_max_age": {"max_age": 10**10},
    "window_of_sources": {"sources": [_A]},
    "republish_source": {"subjects": ["{name}.>"], "republish": {"dest": "r.>"}},
    "mirror_direct_of_origin": {"mirror": _A},
    "zero_limits": {"max_msgs": 0, "max_bytes": 0, "num_replicas": 0},
}
#: Two ways to write the same thing. The server stores each as it is written.
SPELLINGS = {
    "subjects": ({"subjects": ["{name}.a", "{name}.b"]}, {"subjects": ["{name}.b", "{name}.a"]}),
    "sources": ({"sources": [_A, _B]}, {"sources": [_B, _A]}),
    "time_zone": (
        {"sources": [{**_A, "opt_start_time": "2026-01-01T12:00:00+02:00"}]},
        {"sources": [{**_A, "opt_start_time": "2026-01-01T10:00:00Z"}]},
    ),
    "first_seq": ({"first_seq": 1}, {}),
}
#: Metadata that looks like an unset field.
LABELS = {"empty": {"owner": ""}, "like_a_default": {"compression": "none"}}


@pytest.fixture(scope="module", autouse=True)
def _origins(server: Server) -> None:
    for name in ("A", "B"):
        stored(server, {"name": name, "subjects": [f"{name}.>"], "allow_direct": True}, keep=True)


def stored(server: Server, config: Json, *, keep: bool = False) -> Json:
    found = oracle.ask(server, f"$JS.API.STREAM.CREATE.{config['name']}", config)["config"]
    if not keep:
        oracle.ask(server, f"$JS.API.STREAM.DELETE.{config['name']}")
    return found


@pytest.mark.parametrize("case", FILLED_IN)
def test_what_a_server_fills_in_is_no_difference(server: Server, case: str) -> None:
    sent = {"name": case, **filled(FILLED_IN[case], case)}
    assert compare.config_differences(sent, stored(server, sent)) == []


@pytest.mark.parametrize("case", SPELLINGS)
def test_another_spelling_is_no_difference(server: Server, case: str) -> None:
    one, other = (stored(server, {"name": case, **filled(each, case)}) for each in SPELLINGS[case])
    assert compare.config_differences(one, other) == compare.config_differences(other, one) == []


@pytest.mark.parametrize("case", LABELS)
def test_metadata_that_a_server_keeps_is_a_difference(server: Server, case: str) -> None:
    one, other = (stored(server, {"name": case, "metadata": labels}) for labels in (LABELS[case], {}))
    assert LABELS[case].items() <= one["metadata"].items()
    assert [line.partition(":")[0] for line in compare.config_differences(one, other)] == ["metadata"]


def test_a_window_that_someone_gave_a_sourcing_stream_is_a_difference_if_the_server_had_none(server: Server) -> None:
    plain, given = (
        stored(server, {"name": "W", "sources": [_A], "duplicate_window": window}) for window in (0, 120 * 10**9)
    )
    differs = plain.get("duplicate_window") != given["duplicate_window"]
    assert bool(compare.config_differences(plain, given)) == bool(compare.config_differences(given, plain)) == differs


@pytest.mark.parametrize(
    ("one", "other", "fields"),
    [
        ({"filter_subject": "A.x"}, {"filter_subjects": ["A.x"]}, []),
        ({"filter_subjects": ["A.x", "A.y"]}, {"filter_subjects": ["A.y", "A.x"]}, []),
        ({"filter_subject": "A.x"}, {"filter_subject": "A.y"}, ["filter_subjects"]),
        ({"metadata": {"owner": ""}}, {}, ["metadata"]),
        ({"inactive_threshold": 10**12}, {"inactive_threshold": 10**12, "durable_name": ""}, ["durable_name"]),
    ],
)
def test_consumers(server: Server, one: Json, other: Json, fields: list[str]) -> None:
    def created(config: Json) -> ConsumerInfo:
        body = {"stream_name": "A", "config": {"name": "c", "durable_name": "c", "ack_policy": "explicit", **config}}
        info = ConsumerInfo.parse(oracle.ask(server, "$JS.API.CONSUMER.CREATE.A.c", body))
        oracle.ask(server, "$JS.API.CONSUMER.DELETE.A.c")
        return info

    lines, _absent = compare.consumer_differences(
        [ConsumerRecord.of(created(one), in_archive=True)], [created(other)], 1
    )
    assert [line.split(": ")[1] for line in lines] == fields
