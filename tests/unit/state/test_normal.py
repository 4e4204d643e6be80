# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two configurations differ only if a server treats them differently."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import STREAM_FIELDS, ambiguous_durations
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.normal import (
    as_declared,
    consumer_changes,
    normal_consumer,
    normal_stream,
    stream_changes,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

from unit.state.defaults import CONSUMER_DEFAULTS, SECOND, STREAM_DEFAULTS

LINE = Line.of("2.15.3")
A, B = {"name": "A"}, {"name": "B"}


@pytest.mark.parametrize(("requested", "stored"), STREAM_DEFAULTS)
def test_stream_defaults(requested, stored):
    assert normal_stream({"name": "S", **requested}, LINE).items() >= stored.items()


@pytest.mark.parametrize(("requested", "stored"), CONSUMER_DEFAULTS)
def test_consumer_defaults(requested, stored):
    assert normal_consumer(requested).items() >= stored.items()


def test_sealing_disables_every_way_to_remove_messages():
    normal = normal_stream({"sealed": True, "max_age": SECOND, "allow_rollup_hdrs": True}, LINE)
    stored = {"deny_delete": True, "deny_purge": True, "discard": "new", "max_age": 0, "allow_rollup_hdrs": False}
    assert normal.items() >= stored.items()


def test_consumer_limits_of_the_stream_are_defaults():
    limits = {"max_ack_pending": 7, "inactive_threshold": SECOND}
    assert normal_consumer({"ack_policy": "explicit"}, limits).items() >= limits.items()


def test_a_value_of_the_wrong_type_is_left_unchanged():
    assert normal_stream({"sources": "ORDERS"}, LINE)["sources"] == "ORDERS"


def test_a_declaration_gets_no_defaults():
    assert as_declared({"subjects": ["b", "a"]}, STREAM_FIELDS) == {"subjects": ["a", "b"]}


@pytest.mark.parametrize(
    ("live", "wanted", "changed"),
    [
        ({"template_owner": "a"}, {"template_owner": "b"}, []),
        ({"metadata": {"a": "1", "_nats.ver": "2.15.3"}}, {"metadata": {"a": "1"}}, []),
        ({"metadata": {"a": "1"}}, {"metadata": {"a": "2"}}, ["metadata"]),
        ({"placement": {"cluster": "", "tags": ["b", "a"]}}, {"placement": {"tags": ["a", "b"]}}, []),
        ({"sources": [A]}, {"sources": [B]}, ["sources"]),
        ({"sources": [A, {**B, "filter_subject": "b"}]}, {"sources": [{"filter_subject": "b", **B}, A]}, []),
        ({"mirror": A}, {"mirror": A, "duplicate_window": SECOND}, []),
        ({"mirror": A, "duplicate_window": SECOND}, {"mirror": A}, ["duplicate_window"]),
        ({}, {"future_field": False}, []),
        ({}, {"future_field": True}, ["future_field"]),
        ({"future_field": -1}, {}, []),
        ({"future_field": 5}, {}, ["future_field"]),
    ],
)
def test_stream_differences(live, wanted, changed):
    assert [one.name for one in stream_changes(live, wanted)] == changed


@pytest.mark.parametrize(("metadata", "default"), [({}, 120 * SECOND), ({"_nats.ver": "2.14.10"}, 0)])
def test_the_default_duplicate_window_with_sources_depends_on_the_server_version(metadata, default):
    (change,) = stream_changes({"sources": [A], "duplicate_window": SECOND, "metadata": metadata}, {"sources": [A]})
    assert (change.name, change.after) == ("duplicate_window", default)


@pytest.mark.parametrize(
    ("live", "wanted", "changed"),
    [
        ({"filter_subject": "a"}, {"filter_subjects": ["a"]}, []),
        ({"durable_name": "a"}, {}, ["durable_name"]),
        ({"durable_name": ""}, {}, []),
        ({"pause_until": "2001-01-01T00:00:00Z"}, {}, []),
        ({"pause_until": "2200-01-01T00:00:00Z"}, {}, ["pause_until"]),
        ({"opt_start_time": "2026-01-01T01:00:00+01:00"}, {"opt_start_time": "2026-01-01T00:00:00Z"}, []),
    ],
)
def test_consumer_differences(live, wanted, changed):
    assert [one.name for one in consumer_changes(live, wanted)] == changed


def test_a_duration_that_deletes_is_named_if_its_unit_is_in_doubt() -> None:
    doubtful = 500_000_000
    options = {"ack_wait": doubtful, "max_age": 60, "consumer_limits": {"inactive_threshold": doubtful}}
    for owner, start in (("", "inactive_threshold: "), ("stream S", "stream S: inactive_threshold: ")):
        (note,) = ambiguous_durations(options, owner)
        assert note.startswith(start)
