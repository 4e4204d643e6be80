# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways to restore a stream, in their order. The tests of full quotas compare them with real servers."""

from __future__ import annotations

import io

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.account_limits import Need
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.relax import Requests
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.sizing import ways, written
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.blocks import files_size

from unit.archive import samples
from unit.repository.makers import record

NEW, OLD = Line.of("2.15.3"), Line.of("2.14.10")
MIXED = Line.spanning([NEW.version, OLD.version])


def found(config, need=None, line=NEW, consumers=(), *, is_origin=False):
    base = Requests(config, config, need or Need("V2", 10))
    return ways(base, StreamState(messages=1), consumers, line, is_origin=is_origin)


@pytest.mark.parametrize(
    ("config", "need", "limits", "peaks"),
    [
        ({}, Need("V1", 90, 100), [None], [101]),
        ({"max_bytes": 1000}, Need("V1", 90, 100), [1000, 900, -1, 100], [1100, 1000, 1000, 1000]),
        ({"max_bytes": 1000}, Need("V1", 790, 800), [1000, 800, -1], [1800, 1600, 1000]),
        ({"max_bytes": 1000}, Need("V1", 1000, 1010), [1000, -1], [2010, 1011]),
        ({"max_bytes": 1000, "allow_msg_schedules": True}, Need("V1", 90, 100), [1000, -1], [1100, 1000]),
        ({"max_bytes": 1000}, Need("V2", 90), [1000, -1, 109], [1000, 1000, 1000]),
    ],
)
def test_max_bytes_is_relaxed_step_by_step(config, need, limits, peaks):
    assert [(one.restore.get("max_bytes"), one.peak) for one in found(config, need)] == list(zip(limits, peaks))
    assert all(one.final == config for one in found(config, need))


def test_a_smaller_limit_pushes_no_message_out():
    smaller = [one.restore for one in found({"max_bytes": 1000, "discard": "old"}, Need("V1", 90, 100))]
    assert [one["discard"] for one in smaller] == ["old", "new", "old", "new"]


@pytest.mark.parametrize(
    ("line", "is_origin", "own_replicas", "order"),
    [
        (NEW, False, 0, [(3, False), (1, False)]),
        (NEW, True, 0, [(1, False), (3, True)]),
        (NEW, True, 3, [(3, True)]),
        (OLD, True, 0, [(3, False), (1, False)]),
        (MIXED, True, 0, [(3, True)]),
    ],
)
def test_replicas_of_an_origin(line, is_origin, own_replicas, order):
    consumers = [record(num_replicas=own_replicas)]
    each = found({"num_replicas": 3}, line=line, consumers=consumers, is_origin=is_origin)
    assert [(one.restore["num_replicas"], one.identity_splits) for one in each] == order


@pytest.mark.parametrize("path", samples.BACKUPS, ids=lambda path: f"{path.parent.name}-{path.name}")
def test_the_estimate_is_never_below_what_is_written(path, tmp_path):
    backup, file = inspect(str(path), "full"), io.BytesIO()
    done = rewrite(open_snapshot(backup.data), Selection(), "move", file, 0, v1=StreamMeta(backup.config, "T" * 35))
    (tmp_path / "data").write_bytes(file.getvalue())
    need = written("V1", backup.config, done.state, backup.consumers)
    assert files_size(str(tmp_path / "data")) <= need.tar
    assert len(file.getvalue()) <= need.sent
