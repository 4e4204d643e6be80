# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract with nats-server: a server still says all that was recorded, and the collection reads each recording."""

from __future__ import annotations

import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats import errors, shapes

from servers import oracle
from servers.binaries import LINES
from servers.fixtures import MakeCluster
from servers.recordings import answers, fields, recorded


@pytest.mark.lines
def test_no_field_went_or_changed_its_type(make_cluster: MakeCluster, server_version: str) -> None:
    wanted = set(fields(recorded(server_version)))
    assert "/STREAM.INFO.A/state/deleted[]: int" in wanted
    # Only leaders list the other replicas, and the meta leader need not lead the stream.
    wanted = {one for one in wanted if not ("stream_detail" in one and "/cluster/" in one)}
    assert wanted - set(fields(oracle.run(answers(make_cluster())))) == set()


@pytest.mark.parametrize("version", LINES)
def test_the_collection_reads_the_recordings(version: str) -> None:
    refused = {}
    for subject, answer in recorded(version).items():
        try:
            assert shapes.read_answer(json.dumps(answer).encode(), "", subject, shapes.shape_of(subject)) == answer
        except errors.ApiError as error:
            refused[subject] = error.err_code
    assert refused == {
        "STREAM.INFO.NONE": 10059,
        "CONSUMER.INFO.A.none": errors.CONSUMER_NOT_FOUND,
        "SERVER.REMOVE": 10044,
    }
