# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tables of fields against a real server: what it stores, and what an update may change."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import (
    parsed,
    request,
    wanted_consumer,
    wanted_stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import (
    unsupported_consumer_fields,
    unsupported_stream_fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.normal import (
    changes,
    normal_consumer,
    normal_stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

from integration.state.samples import CONSUMER, STREAM, Sample, filled
from servers import Server, oracle

pytestmark = pytest.mark.lines


def names(samples: tuple[Sample, ...]) -> list[str]:
    return [f"{one.field}-{index}" for index, one in enumerate(samples)]


@pytest.fixture(scope="module")
def origin(server: Server) -> None:
    oracle.ask(server, "$JS.API.STREAM.CREATE.ORIGIN", {"name": "ORIGIN", "subjects": ["origin.>"]})
    oracle.ask(server, "$JS.API.STREAM.CREATE.READ", {"name": "READ", "subjects": ["s.>"]})


def test_every_field_has_a_sample() -> None:
    missing = {one.name for one in STREAM_FIELDS} - {one.field for one in STREAM}
    # Two need a cluster, and nobody can take back a seal.
    assert missing == {"num_replicas", "placement", "sealed"}
    assert {one.name for one in CONSUMER_FIELDS} - {one.field for one in CONSUMER} == {"pause_until"}


@pytest.mark.parametrize("sample", STREAM, ids=names(STREAM))
def test_stream(server: Server, server_version: str, origin: None, sample: Sample) -> None:
    line = Line.of(server_version)
    name = f"F{STREAM.index(sample)}"
    one, other = (
        parsed(filled({**sample.more, sample.field: value}, name), STREAM_FIELDS)
        for value in (sample.one, sample.other)
    )
    first = wanted_stream(name, one, None, line)
    second = wanted_stream(name, other, first, line)
    if unsupported_stream_fields(request(second), line) or unsupported_stream_fields(request(first), line):
        assert sample.field in {
            str(each.path) for each in unsupported_stream_fields(request({**second, **first}), line)
        } | {each.path for each in unsupported_stream_fields(request(second), line)}
        return
    created = oracle.request(server, f"$JS.API.STREAM.CREATE.{name}", request(first))
    assert "error" not in created, created
    assert changes(normal_stream(created["config"], line), first, STREAM_FIELDS) == []
    found = changes(first, second, STREAM_FIELDS)
    assert sample.field in {each.name for each in found}
    updated = oracle.request(server, f"$JS.API.STREAM.UPDATE.{name}", request(second))
    refused = [each.name for each in found if each.refusal(line) and each.field and each.field.update != "birth"]
    assert bool(refused) == ("error" in updated), (refused, updated)
    if not refused:
        assert changes(normal_stream(updated["config"], line), second, STREAM_FIELDS) == []
    oracle.ask(server, f"$JS.API.STREAM.DELETE.{name}")


@pytest.mark.parametrize("sample", CONSUMER, ids=names(CONSUMER))
def test_consumer(server: Server, server_version: str, origin: None, sample: Sample) -> None:
    line = Line.of(server_version)
    name = f"c{CONSUMER.index(sample)}"
    one, other = (
        parsed(filled({**sample.more, sample.field: value}, name), CONSUMER_FIELDS)
        for value in (sample.one, sample.other)
    )
    first, second = wanted_consumer(name, one, None), wanted_consumer(name, other, wanted_consumer(name, one, None))
    if unsupported_consumer_fields(second, line) or unsupported_consumer_fields(first, line):
        assert sample.field.startswith("priority")
        return

    def ask(config: dict[str, Any], action: str) -> dict[str, Any]:
        body = {"stream_name": "READ", "config": {**request(config), "durable_name": name}, "action": action}
        return oracle.request(server, f"$JS.API.CONSUMER.CREATE.READ.{name}", body)

    created = ask(first, "create")
    assert "error" not in created, created
    assert changes(normal_consumer(created["config"]), first, CONSUMER_FIELDS) == []
    found = changes(first, second, CONSUMER_FIELDS)
    assert sample.field in {each.name for each in found}
    updated = ask(second, "update")
    refused = [each.name for each in found if each.refusal(line)]
    if sample.field != "mem_storage" or line.version >= (2, 14, 0):  # older servers take it, and keep the old storage
        assert bool(refused) == ("error" in updated), (refused, updated)
    if not refused:
        assert changes(normal_consumer(updated["config"]), second, CONSUMER_FIELDS) == []
    oracle.ask(server, f"$JS.API.CONSUMER.DELETE.READ.{name}")
