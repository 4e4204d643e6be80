# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Buckets as streams and back. The stream configurations here are what `nats kv add` and `nats object add` created."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.buckets import (
    KV,
    OBJECT,
    BucketKind,
    bucket_changes,
    bucket_of,
    declared_stream,
    in_bucket_words,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import wanted_stream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.normal import changes, normal_stream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from hypothesis import given, settings
from hypothesis import strategies as st

LINE = Line.of("2.15.3")
SECOND = 1_000_000_000
COMMON = {
    "retention": "limits",
    "max_consumers": -1,
    "max_msgs": -1,
    "max_bytes": -1,
    "max_age": 0,
    "max_msg_size": -1,
    "discard": "new",
    "storage": "file",
    "num_replicas": 1,
    "duplicate_window": 120 * SECOND,
    "compression": "none",
    "allow_direct": True,
    "mirror_direct": False,
    "allow_rollup_hdrs": True,
    "metadata": {"_nats.level": "5", "_nats.req.level": "0", "_nats.ver": "2.15.3"},
}


def kv(bucket: str, **more: Any) -> dict[str, Any]:
    found = {**COMMON, "max_msgs_per_subject": 1, "deny_delete": True, "subjects": [f"$KV.{bucket}.>"]}
    return {**found, "name": f"KV_{bucket}", **more}


def stored_objects(name: str, **more: Any) -> dict[str, Any]:
    subjects = [f"$O.{name}.C.>", f"$O.{name}.M.>"]
    return {**COMMON, "max_msgs_per_subject": -1, "subjects": subjects, "name": f"OBJ_{name}", **more}


def renamed(source: str, into: str) -> list[dict[str, str]]:
    return [{"src": f"$KV.{source}.>", "dest": f"$KV.{into}.>"}]


HUB = {"api": "$JS.hub.API", "deliver": ""}
KNOWN: list[tuple[BucketKind, dict[str, Any], dict[str, Any]]] = [
    (KV, {"bucket": "A"}, kv("A")),
    (
        KV,
        {
            "bucket": "T",
            "description": "x",
            "history": 5,
            "ttl": "1m",
            "max_value_size": "1KiB",
            "max_bucket_size": "1MiB",
            "storage": "memory",
            "placement": {"cluster": "c", "tags": ["t"]},
            "compression": True,
            "metadata": {"a": "b"},
        },
        kv(
            "T",
            description="x",
            max_bytes=1 << 20,
            max_age=60 * SECOND,
            max_msgs_per_subject=5,
            max_msg_size=1024,
            storage="memory",
            duplicate_window=60 * SECOND,
            placement={"cluster": "c", "tags": ["t"]},
            compression="s2",
            metadata={"a": "b", "_nats.ver": "2.15.3"},
        ),
    ),
    (
        KV,
        {"bucket": "L", "ttl": "1h", "limit_marker_ttl": "10m"},
        kv("L", max_age=3600 * SECOND, allow_msg_ttl=True, subject_delete_marker_ttl=600 * SECOND),
    ),
    (
        KV,
        {"bucket": "R", "republish": {"src": ">", "dest": "r.>", "headers_only": True}},
        kv("R", republish={"src": ">", "dest": "r.>", "headers_only": True}),
    ),
    (
        KV,
        {"bucket": "M", "mirror": {"name": "A"}},
        kv("M", subjects=None, mirror={"name": "KV_A"}, mirror_direct=True),
    ),
    (
        KV,
        {"bucket": "A", "mirror": {"name": "A", "domain": "hub"}},
        kv("A", subjects=None, mirror={"name": "KV_A", "external": HUB}, mirror_direct=True),
    ),
    (
        KV,
        {"bucket": "S", "sources": [{"name": "A"}, {"name": "T"}]},
        kv(
            "S",
            sources=[
                {"name": "KV_A", "subject_transforms": renamed("A", "S")},
                {"name": "KV_T", "subject_transforms": renamed("T", "S")},
            ],
        ),
    ),
    (
        KV,
        {
            "bucket": "S",
            "sources": [{"name": "EVENTS", "subject_transforms": [{"src": "events.>", "dest": "$KV.S.>"}]}],
        },
        kv("S", sources=[{"name": "EVENTS", "subject_transforms": [{"src": "events.>", "dest": "$KV.S.>"}]}]),
    ),
    (OBJECT, {"bucket": "O"}, stored_objects("O")),
    (
        OBJECT,
        {"bucket": "O", "ttl": "1m", "storage": "memory", "compression": True, "max_bucket_size": "1MiB"},
        stored_objects(
            "O",
            max_age=60 * SECOND,
            duplicate_window=60 * SECOND,
            storage="memory",
            compression="s2",
            max_bytes=1 << 20,
        ),
    ),
]
IDS = [f"{kind.word}-{index}" for index, (kind, _options, _config) in enumerate(KNOWN)]


@pytest.mark.parametrize(("kind", "options", "config"), KNOWN, ids=IDS)
def test_both_ways(kind: BucketKind, options: dict[str, Any], config: dict[str, Any]) -> None:
    declared = declared_stream(kind, options, None, complete=False)
    wanted = wanted_stream(config["name"], declared, None, LINE)
    assert changes(normal_stream(config, LINE), wanted, STREAM_FIELDS) == []
    if config.get("mirror"):
        assert wanted["mirror_direct"] is True
    found = bucket_of(config)
    assert found is not None
    assert (found.kind, found.options) == (kind, options)


@pytest.mark.parametrize(
    "config",
    [
        kv("A", subjects=["$KV.A.>", "orders"]),
        kv("A", subjects=["orders"]),
        kv("A", allow_direct=False),
        kv("A", allow_msg_ttl=True),
        kv("A", discard="old"),
        kv("A", deny_delete=False),
        kv("A", deny_purge=True),
        kv("A", max_msgs=5),
        kv("A", max_msgs_per_subject=65),
        kv("A", max_msgs_per_subject=-1),
        kv("A", duplicate_window=SECOND),
        kv("A", retention="interest"),
        kv("A", first_seq=7),
        kv("A", subject_transform={"src": "a", "dest": "b"}),
        kv("A", sources=[{"name": "KV_B"}]),
        kv("A", a_field_of_tomorrow=True),
        kv("A", name="KV_"),
        kv("A", name="KV_a b"),
        kv("A", name="ORDERS"),
        kv("A", name="OBJ_A"),
        kv("A", subjects=None, mirror={"name": "ORDERS"}),
        stored_objects("O", max_msgs_per_subject=1),
        stored_objects("O", subjects=["$O.O.C.>"]),
        stored_objects("O", sealed=True),
        stored_objects("O", mirror={"name": "OBJ_P"}, subjects=None),
    ],
)
def test_what_is_nearly_a_bucket_is_none(config: dict[str, Any]) -> None:
    assert bucket_of(config) is None


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"bucket": "a.b"}, r"'a\.b' .*key-value bucket name"),
        ({"bucket": "a\n"}, "bucket name"),
        ({"bucket": ""}, "bucket name"),
        ({"bucket": "ä"}, "bucket name"),
        ({"bucket": "a", "history": 65}, r"history .*1 to 64 revisions.* 65"),
        ({"bucket": "a", "history": 0}, "1 to 64"),
        ({"bucket": "a", "ttl": "soon"}, r"ttl: 'soon' .*duration"),
        ({"bucket": "a", "limit_marker_ttl": "10ms"}, "at least 1s"),
        ({"bucket": "a", "mirror": {"name": "b"}, "sources": [{"name": "c"}]}, "not both"),
        ({"bucket": "a", "mirror": {"domain": "hub"}}, "mirror: name is missing"),
        ({"bucket": "a", "sources": [{"name": "b", "filter_subject": "$KV.b.x"}]}, "subject_transforms"),
        ({"bucket": "a", "mirror": {"name": "b", "domain": "x", "external": {"api": "y"}}}, "domain or external"),
    ],
)
def test_refused(options: dict[str, Any], text: str) -> None:
    with pytest.raises(OptionsError, match=text):
        declared_stream(KV, options, None, complete=False)


def update(live: dict[str, Any], complete: bool = False, **options: Any) -> dict[str, Any]:
    """The fields that an existing bucket would get."""
    now = normal_stream(live, LINE)
    bucket = live["name"].partition("_")[2]
    declared = declared_stream(KV, {"bucket": bucket, **options}, now, complete=complete)
    wanted = wanted_stream(live["name"], declared, now, LINE, complete=complete)
    return {one.name: one.after for one in changes(now, wanted, STREAM_FIELDS)}


def test_flags_of_older_clients_are_no_drift() -> None:
    old = kv("A", allow_direct=False, discard="old", allow_msg_ttl=True, duplicate_window=SECOND)
    assert update(old, history=1, ttl=0) == {}
    assert update(old, history=3) == {"max_msgs_per_subject": 3}
    # A complete declaration says what the bucket is to be, but nobody switches off allow_msg_ttl.
    assert update(old, complete=True) == {"discard": "new", "duplicate_window": 120 * SECOND, "allow_direct": True}


def test_an_option_brings_its_companions() -> None:
    assert update(kv("A"), ttl="1m") == {"max_age": 60 * SECOND, "duplicate_window": 60 * SECOND}
    short = kv("A", max_age=60 * SECOND, duplicate_window=60 * SECOND)
    assert update(short, ttl="1h") == {"max_age": 3600 * SECOND, "duplicate_window": 120 * SECOND}
    assert update(kv("A"), limit_marker_ttl=60) == {
        "subject_delete_marker_ttl": 60 * SECOND,
        "allow_msg_ttl": True,
    }
    copy = kv("A", subjects=None, mirror={"name": "KV_A", "external": HUB}, mirror_direct=True)
    assert update(copy, mirror={"name": "A", "domain": "hub"}) == {}
    assert update(copy, mirror={}) == {"subjects": ["$KV.A.>"], "mirror": {}, "mirror_direct": False}


def test_a_plan_speaks_of_the_bucket() -> None:
    now = normal_stream(kv("A"), LINE)
    options = {"bucket": "A", "history": 3, "ttl": 60, "compression": True, "sources": [{"name": "B"}]}
    wanted = wanted_stream("KV_A", declared_stream(KV, options, now, complete=False), now, LINE)
    found = bucket_changes(KV, "A", changes(now, wanted, STREAM_FIELDS))
    assert {one.name: one.shown for one in found} == {
        "history": (1, 3),
        "ttl": (0, "1m"),
        "compression": (False, True),
        "sources": ([], [{"name": "B"}]),
    }
    text = "stream KV_A: max_msgs_per_subject is 5. stream KV_A-2 has max_age."
    assert in_bucket_words(KV, "A", text) == "key-value bucket A: history is 5. stream KV_A-2 has ttl."


NAMES = st.text("ABab01-_", min_size=1, max_size=6)
DURATIONS = st.sampled_from(["1s", "30s", "2m", "2m1s", "7d"])
ORIGINS = st.fixed_dictionaries(
    {"name": NAMES}, optional={"domain": NAMES, "opt_start_seq": st.integers(1, 9), "consumer": st.just({"name": "c"})}
)
OPTIONS = st.fixed_dictionaries(
    {"bucket": NAMES},
    optional={
        "description": st.text(min_size=1, max_size=5),
        "history": st.integers(1, 64),
        "ttl": DURATIONS,
        "limit_marker_ttl": DURATIONS,
        "max_value_size": st.integers(1, 1 << 31),
        "max_bucket_size": st.integers(1, 1 << 40),
        "storage": st.sampled_from(["file", "memory"]),
        "replicas": st.integers(1, 5),
        "compression": st.booleans(),
        "metadata": st.dictionaries(NAMES, NAMES, max_size=2),
    },
)


@settings(max_examples=40)
@given(OPTIONS, st.one_of(st.none(), ORIGINS), st.lists(ORIGINS, max_size=3))
def test_every_declared_bucket_comes_back(
    options: dict[str, Any], mirror: dict[str, Any] | None, sources: list[dict[str, Any]]
) -> None:
    full = {**options, **({"mirror": mirror} if mirror else {"sources": sources})}

    def stream(declared: Any) -> dict[str, Any]:
        name = KV.stream(declared["bucket"])
        return wanted_stream(name, declared_stream(KV, declared, None, complete=False), None, LINE)

    found = bucket_of(stream(full))
    assert found is not None
    assert stream(found.options) == stream(full)
    assert found.options["bucket"] == options["bucket"]
