# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The declared account: what is read, what each mistake says, and what a comparison finds."""

from __future__ import annotations

from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.account import parse_account
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import (
    consumer_request,
    parsed,
    wanted_consumer,
    wanted_stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.drift import differences
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.export import FoundStream, exported, written
from ansible_collections.natsops.jetstream.plugins.module_utils._nats import metadata
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

from integration.state.samples import CONSUMER, STREAM, filled
from unit.mentions import Mentions

LINES = [Line.of(version) for version in ("2.10.29", "2.12.15", "2.14.10", "2.15.3")]


def declared(text: str) -> Any:
    return parse_account([("account.yml", yaml.safe_load(text))])


def every_stream(line: Line) -> dict[str, FoundStream]:
    """A stream for each sample value, as a server has it, and one with a consumer for each."""
    found: dict[str, FoundStream] = {}
    for index, sample in enumerate(STREAM):
        for value in (sample.one, sample.other):
            name = f"S{index}-{len(found)}"
            words = filled({**sample.more, sample.field: value}, name)
            found[name] = FoundStream(wanted_stream(name, parsed(words, STREAM_FIELDS), None, line))
    consumers: dict[str, Any] = {}
    for index, sample in enumerate(CONSUMER):
        for value in (sample.one, sample.other):
            name = f"c{index}-{len(consumers)}"
            words = filled({**sample.more, sample.field: value}, name)
            consumers[name] = wanted_consumer(name, parsed(words, CONSUMER_FIELDS), None)
    found["READ"] = FoundStream(wanted_stream("READ", {"sealed": True}, None, line), consumers)
    return found


@pytest.mark.parametrize("line", LINES, ids=str)
def test_what_is_exported_has_no_difference(line: Line) -> None:
    found = every_stream(line)
    text = written(exported(found.values(), line))
    account = declared(text)
    assert differences(account, found, line) == []
    # Without a live stream to fill the gaps, the declaration makes the same one.
    for name, entry in account.streams.items():
        again = wanted_stream(name, entry.declared(None), None, line)
        assert again == wanted_stream(name, {}, found[name].config, line), name


def test_defaults_are_left_out() -> None:
    plain = FoundStream(wanted_stream("ORDERS", {"max_age": 60 * 10**9, "num_replicas": 3}, None, LINES[0]))
    assert exported([plain], LINES[0]) == {
        "purge_unset": True,
        "streams": [{"name": "ORDERS", "num_replicas": 3, "max_age": "1m"}],
    }


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("streams: [{name: A, max_mgs: 5}]", Mentions("stream A:", "'max_mgs'", "max_msgs?")),
        ("streams: [{name: A, replicas: 5}]", Mentions("'replicas'", "num_replicas?")),
        ("stream: []", Mentions("'stream'", "streams?")),
        ("streams: [{subjects: [a]}]", Mentions("streams[0]", "name")),
        ("streams: [{name: A.B}]", Mentions("'A.B'", "stream name")),
        ("streams: [{name: A, max_age: soon}]", Mentions("stream A: max_age:", "'soon'", "duration")),
        ("streams: [{name: A, max_msgs: many}]", Mentions("stream A: max_msgs", "'many'", "integer")),
        ("streams: [{name: A, storage: flie}]", Mentions("'flie'", "file, memory", "file?")),
        ("streams: [{name: A, allow_direct: maybe}]", Mentions("allow_direct", "'maybe'", "true or false")),
        (
            "streams: [{name: A, metadata: {on call: yes}}]",
            Mentions("metadata.on call:", "boolean", "true, yes"),
        ),
        ("streams: [{name: A, mirror: {nmae: B}}]", Mentions("mirror", "'nmae'", "name,")),
        ("streams: [{name: A, state: absent}]", Mentions("stream A: state", "task option")),
        ("streams: [{name: A}, {name: A}]", Mentions("stream A", "twice")),
        ("streams: [{name: KV_a}]\nkv_buckets: [{bucket: a}]", Mentions("key-value bucket a", "twice")),
        ("kv_buckets: [{bucket: a b}]", Mentions("'a b'", "key-value bucket name")),
        ("kv_buckets: [{bucket: a, history: 65}]", Mentions("key-value bucket a: history", "65")),
        ("streams: [{name: A, consumers: [{name: c, ack_wiat: 5s}]}]", Mentions("consumer A > c:", "'ack_wiat'")),
        ("streams: [{name: A, consumers: [{name: c}, {name: c}]}]", Mentions("consumer A > c", "twice")),
        ("streams: {A: {}}", Mentions("streams", "list")),
        ("- name: A", Mentions("mapping", "streams, kv_buckets, object_buckets")),
    ],
)
def test_a_mistake_names_the_object_and_the_field(text: str, sentence: Mentions) -> None:
    with pytest.raises(OptionsError) as caught:
        declared(text)
    assert str(caught.value) == sentence
    assert str(caught.value).startswith("account.yml: ")


def test_all_mistakes_are_named_at_once() -> None:
    with pytest.raises(OptionsError) as caught:
        declared("streams: [{name: A, max_age: x, max_msgs: y}, {name: B, z: 1}]")
    assert str(caught.value).count("account.yml: ") == 3


def test_differences_have_the_declared_words() -> None:
    line = LINES[-1]
    found = {
        name: FoundStream(wanted_stream(name, config, None, line), consumers)
        for name, config, consumers in (
            ("OLD", {}, {}),
            ("ORDERS", {"max_age": 3600 * 10**9, "max_msgs": 7}, {"old": {"ack_policy": "explicit"}}),
        )
    }
    text = "streams: [{name: ORDERS, max_age: 7d, consumers: [{name: new}]}, {name: NEW, max_bytes: 1GiB}]"
    shown = [(one.kind, one.label, one.before, one.after) for one in differences(declared(text), found, line)]
    assert shown == [
        ("missing", "stream NEW", {}, {"max_bytes": "1GiB"}),
        ("extra", "stream OLD", {"name": "OLD"}, {}),
        ("drifted", "stream ORDERS", {"max_age": "1h"}, {"max_age": "7d"}),
        ("missing", "consumer ORDERS > new", {}, {}),
        ("extra", "consumer ORDERS > old", {}, {}),
    ]
    # A complete declaration also sets what it leaves out.
    complete = differences(declared(f"purge_unset: true\n{text}"), found, line)
    assert complete[2].before == {"max_msgs": 7, "max_age": "1h"}


@pytest.mark.parametrize(
    ("field", "words"),
    [
        ("metadata: [a]", Mentions("metadata", "mapping", "['a']")),
        ("max_msgs: 1.5", Mentions("max_msgs", "1.5", "integer")),
        ("description: {a: b}", Mentions("description", "string", "{'a': 'b'}")),
        ("sources: ORDERS", Mentions("sources", "list", "'ORDERS'")),
        ("placement: east", Mentions("placement", "cluster, tags", "'east'")),
        ("max_bytes: much", Mentions("max_bytes", "'much'", "size")),
        ("max_age: 300y", Mentions("max_age", "'300y'", "exceeds")),
        ("config: {max_age: 1}", Mentions("config", "own option", "max_age")),
    ],
)
def test_a_value_of_another_kind_is_named(field: str, words: Mentions) -> None:
    with pytest.raises(OptionsError) as refused:
        differences(declared(f"streams: [{{name: S, {field}}}]"), {"S": FoundStream({"name": "S"})}, LINES[-1])
    assert refused.value.message == words


def test_a_file_takes_the_short_forms_that_a_task_takes() -> None:
    account = declared("streams: [{name: S, subjects: 'a, b', deny_purge: 'yes', max_bytes: -1, max_age: -1}]")
    live = wanted_stream("S", {"subjects": ["a", "b"], "deny_purge": True}, None, LINES[-1])
    assert differences(account, {"S": FoundStream(live)}, LINES[-1]) == []


def test_a_consumer_that_drifted_shows_only_what_differs() -> None:
    account = declared("streams: [{name: S, consumers: [{name: c, max_deliver: 5, description: same}]}]")
    live = {"c": wanted_consumer("c", {"max_deliver": 3, "description": "same"}, None)}
    (one,) = differences(account, {"S": FoundStream(wanted_stream("S", {}, None, LINES[-1]), live)}, LINES[-1])
    assert (one.label, one.before, one.after) == ("consumer S > c", {"max_deliver": 3}, {"max_deliver": 5})


def test_one_filter_is_sent_as_every_client_reads_it() -> None:
    one, two = (consumer_request({"name": "c", "filter_subjects": subjects}) for subjects in (["a"], ["a", "b"]))
    assert one == {"name": "c", "durable_name": "c", "filter_subject": "a"}
    assert two == {"name": "c", "durable_name": "c", "filter_subjects": ["a", "b"]}


def test_a_consumer_that_was_created_again_at_its_position_is_still_as_declared() -> None:
    wanted = {"name": "c", "deliver_policy": "new"}
    live = metadata.starting_at(wanted, 8)
    assert metadata.declared_start(live)["deliver_policy"] == "new"
    # An update must not try to change the policy back.
    assert metadata.live_start(wanted, live) == {"name": "c", "deliver_policy": "by_start_sequence", "opt_start_seq": 8}
    spoilt = {**live, "metadata": {metadata.START: '{"opt_start_seq": "x"}'}}
    assert (metadata.declared_start(spoilt), metadata.live_start(wanted, spoilt)) == (spoilt, wanted)
