# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which streams get mirrors, and how they are configured."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo, StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.subjects import covers, matches, overlaps
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors import config as mirrors
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors.config import (
    Choices,
    Link,
    check_name_format,
    mirror_name,
)
from hypothesis import given
from hypothesis import strategies as st

MIRROR = Link(domain="A").mirror("S")
subjects = st.lists(st.sampled_from(["a", "b", "*", ">"]), min_size=1, max_size=4).map(
    lambda tokens: ".".join([*(one if one != ">" else "a" for one in tokens[:-1]), tokens[-1]])
)
literal = st.lists(st.sampled_from(["a", "b", "c"]), min_size=1, max_size=5).map(".".join)


@given(subjects, subjects, literal)
def test_a_subject_that_is_covered_matches(wide: str, narrow: str, subject: str) -> None:
    if covers(wide, narrow):
        assert overlaps(wide, narrow)
        assert not matches(subject, narrow) or matches(subject, wide)


@pytest.mark.parametrize(
    ("wide", "narrow", "covered"),
    [(">", "a.>", True), ("a.>", "a", False), ("a.*", "a.>", False), ("a.*", "a.b", True), ("a.b", "a.*", False)],
)
def test_covered_subjects(wide: str, narrow: str, covered: bool) -> None:
    assert covers(wide, narrow) is covered


def config(origin: dict[str, Any], choices: Choices | None = None, *, clustered: bool = False) -> dict[str, Any]:
    own = {"name": "S", "subjects": ["s.>"], "retention": "limits", "discard": "old", "storage": "file", **origin}
    return mirrors.mirror_config(own, "S", MIRROR, choices or Choices(), clustered=clustered)


def test_a_mirror_keeps_flags_and_ages_and_nothing_that_would_act_twice() -> None:
    origin = {
        "allow_rollup_hdrs": True,
        "allow_msg_ttl": True,
        "max_msgs": 5,
        "max_age": 7,
        "num_replicas": 3,
        "republish": {"src": ">", "dest": "x.>"},
        "first_seq": 7,
        "duplicate_window": 5,
        "placement": {"cluster": "A"},
        "metadata": {"a": "b", "_nats.level": "1"},
    }
    found = config(origin)
    assert (found["allow_rollup_hdrs"], found["allow_msg_ttl"], found["max_age"]) == (True, True, 7)
    assert (found["num_replicas"], found["metadata"], found["mirror"]) == (1, {"a": "b"}, MIRROR)
    assert not {"subjects", "republish", "first_seq", "duplicate_window", "placement", "max_msgs"} & found.keys()
    assert config(origin, clustered=True)["num_replicas"] == 3
    assert mirrors.set_at_promotion(origin) == ["max_msgs", "republish"]


@pytest.mark.parametrize("change", [{}, {"discard": "new"}, {"retention": "workqueue"}, {"retention": "interest"}])
def test_a_mirror_has_no_limit_that_drops_or_refuses_what_its_origin_has(change: dict[str, str]) -> None:
    limits = {"max_msgs": 5, "max_bytes": 5, "max_msg_size": 5, "consumer_limits": {"inactive_threshold": 5}}
    found = config({**limits, "max_age": 7, **change})
    assert not limits.keys() & found.keys()
    assert (found["max_age"], found["discard"]) == (7, "old")
    assert found["retention"] == ("workqueue" if change.get("retention") == "workqueue" else "limits")
    assert limits.keys() <= set(mirrors.set_at_promotion(limits))


@pytest.mark.parametrize(
    ("line", "counts", "storage"),
    [
        ("2.10.29", False, "file"),
        ("2.11.17", False, "file"),
        ("2.12.15", False, "memory"),
        ("2.14.10", True, "file"),
        ("2.15.3", True, "memory"),
    ],
)
def test_a_mirror_is_kept_where_it_can_be_promoted(line: str, counts: bool, storage: str) -> None:
    origin = {"storage": "memory", "allow_msg_counter": counts}
    assert mirrors.for_server(config(origin), origin, Line.of(line))["storage"] == storage


def test_an_account_can_demand_a_size_limit() -> None:
    own = {"name": "S", "max_bytes": 5, "max_msgs": 5}
    found = mirrors.mirror_config(own, "S", MIRROR, Choices(), clustered=False, wants_max_bytes=True)
    assert (found["max_bytes"], found.get("max_msgs")) == (5, None)


@pytest.mark.parametrize(
    ("limits", "consumers", "line", "why"),
    [
        ({"consumer_limits": {"max_ack_pending": 5}}, 0, "2.15.3", "max_ack_pending"),
        ({"consumer_limits": {"inactive_threshold": 9 * 10**9}}, 0, "2.15.3", "10 seconds"),
        ({"consumer_limits": {"inactive_threshold": 10**10}}, 0, "2.15.3", ""),
        ({"max_consumers": 2}, 2, "2.14.10", "--max-consumers=3"),
        ({"max_consumers": 2}, 2, "2.15.3", ""),
        ({"max_consumers": 2}, 1, "2.10.29", ""),
        ({"max_consumers": -1}, 1, "2.10.29", ""),
    ],
)
def test_limits_that_refuse_the_consumer_of_a_mirror(
    limits: dict[str, Any], consumers: int, line: str, why: str
) -> None:
    origin = StreamInfo({"name": "S", **limits}, StreamState({"consumer_count": consumers}), "")
    found = mirrors.why_no_consumer(origin, Line.of(line))
    assert why in found
    assert bool(why) is bool(found)


def test_an_update_changes_only_what_differs_and_keeps_the_place() -> None:
    wanted = config({"max_age": 5})
    existing = {
        **wanted,
        "num_replicas": 3,
        "placement": {"cluster": "B"},
        "max_bytes": -1,
        "metadata": {"_nats.x": "1"},
    }
    assert mirrors.updated_config(existing, wanted, Choices()) is None
    changed = mirrors.updated_config(existing, {**wanted, "max_age": 6}, Choices())
    assert changed is not None
    assert (changed["max_age"], changed["num_replicas"], changed["placement"]) == (6, 3, {"cluster": "B"})
    moved = mirrors.updated_config(existing, config({"max_age": 5}, Choices(replicas=1)), Choices(replicas=1))
    assert moved is not None
    assert moved.get("num_replicas", 1) == 1


def test_a_mirror_of_this_site_is_known() -> None:
    back = {"name": "S", "mirror": {"name": "S", "external": {"api": "$JS.B.API"}}}
    assert [mirrors.mirrors_site(back, api) for api in ("$JS.B.API", "$JS.C.API")] == [True, False]


@pytest.mark.parametrize(("retention", "limit"), [("limits", 5), ("workqueue", None), ("interest", None)])
def test_finished_jobs_count_for_no_limit_of_a_mirror(retention: str, limit: int | None) -> None:
    origin = {"retention": retention, "max_msgs_per_subject": 5}
    assert config(origin).get("max_msgs_per_subject") == limit
    assert mirrors.set_at_promotion(origin) == ([] if limit else ["max_msgs_per_subject"])


@pytest.mark.parametrize(
    ("existing", "why"),
    [
        ({"mirror": MIRROR}, ""),
        ({"mirror": {**MIRROR, "opt_start_seq": 1}}, ""),
        ({"subjects": ["s"]}, "not a mirror"),
        ({"mirror": {"name": "S"}}, "S at this site"),
        ({"mirror": Link(domain="C").mirror("S")}, "S at $JS.C.API"),
        ({"mirror": {**MIRROR, "filter_subject": "s.a"}}, "only some"),
        ({"mirror": {**MIRROR, "opt_start_seq": 5}}, "only some"),
    ],
)
def test_what_is_in_the_way(existing: dict[str, Any], why: str) -> None:
    assert why in mirrors.wrong_existing(existing, MIRROR)
    assert bool(why) is bool(mirrors.wrong_existing(existing, MIRROR))


def test_names() -> None:
    assert mirror_name("ORDERS") == "ORDERS"
    assert [mirror_name(one, "b-{stream}") for one in ("ORDERS", "KV_cfg", "OBJ_f")] == [
        "b-ORDERS",
        "KV_b-cfg",
        "OBJ_b-f",
    ]
    for wrong in ("x", "{stream}.b", "{stream}{stream}", "a b{stream}", "{stream}{x}"):
        with pytest.raises(OptionsError, match="name_format"):
            check_name_format(wrong)


@pytest.mark.parametrize(
    "wrong",
    [{"domain": "A.B"}, {"domain": "A", "api_prefix": "X"}, {"deliver_prefix": "x"}, {"api_prefix": "a..b"}],
)
def test_impossible_links(wrong: dict[str, str]) -> None:
    with pytest.raises(OptionsError):
        Link(**wrong)
