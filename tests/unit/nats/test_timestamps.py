# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A response with an invalid timestamp is a protocol error, before any decision depends on it."""

from __future__ import annotations

import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import ZERO
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ProtocolError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.shapes import read_answer, shape_of

STREAM, CONSUMER = {"config": {"name": "S"}}, {"name": "c"}
REQUIRED = [
    ("STREAM.INFO.S", "created", lambda fields: STREAM | fields),
    ("STREAM.LIST", "created", lambda fields: {"streams": [STREAM | fields]}),
    ("CONSUMER.INFO.S.c", "created", lambda fields: CONSUMER | fields),
    ("CONSUMER.LIST.S", "created", lambda fields: {"consumers": [CONSUMER | fields]}),
    ("STREAM.MSG.GET.S", "time", lambda fields: {"message": {"seq": 1, "subject": "s", **fields}}),
]


def read(subject, response):
    return read_answer(json.dumps(response).encode(), "request", subject, shape_of(subject))


@pytest.mark.parametrize(("subject", "field", "response"), REQUIRED)
def test_required_timestamps(subject, field, response):
    for valid in (ZERO, "2026-01-01T01:00:00.123456789+01:00"):
        assert read(subject, response({field: valid})) == response({field: valid})
    for invalid in ({}, {field: None}, {field: ""}, {field: "9999-99-99T00:00:00Z"}):
        with pytest.raises(ProtocolError, match=field):
            read(subject, response(invalid))


def test_the_optional_time_of_the_response():
    with pytest.raises(ProtocolError, match=r"\bts\b.*noon"):
        read("STREAM.INFO.S", {**STREAM, "created": ZERO, "ts": "noon"})
