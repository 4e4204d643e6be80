# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An application for the runbooks that stop servers, and the judgement of what it has afterwards."""

from __future__ import annotations

import os
import signal

from integration.cluster import kit
from servers import oracle, wait_for

STREAMS = ("A", "ONE", "JOBS")


def stock(cluster, app, alone):
    """A replicated stream, a work queue, a bucket, and a stream that only `alone` has; each with some work done."""
    app.stream("A", 3)
    app.stream("JOBS", 3, retention="workqueue")
    app.stream("ONE", 1, on=alone)
    config = app.api("STREAM.INFO.ONE")["config"]
    config.pop("placement")
    assert "error" not in app.api("STREAM.UPDATE.ONE", config)
    for name in STREAMS:
        app.fill(name, 30)
        app.consumer(name, "reader")
        app.call(_read(app, name, 10))
    del app.acknowledged["JOBS"][:10]
    app.call(app.js.create_key_value(bucket="B", replicas=3))
    app.call(oracle.store(app.client, "$KV.B.key", b"value"))
    assert kit.server_of(cluster, "ONE") == [alone]


async def _read(app, stream, count):
    reader = await oracle.bind(app.client, stream, "reader")
    for message in await reader.fetch(count, timeout=30):
        await message.ack_sync(30)
    await reader.unsubscribe()


def assert_whole(cluster, app, streams=STREAMS):
    """Every acknowledged message is there, each reader is where it was, and each server has its copies."""
    app.stop_publishing()
    for name in streams:
        app.fill(name, 1)
        assert app.lost(name) == [], name
        assert app.api(f"CONSUMER.INFO.{name}.reader")["ack_floor"]["stream_seq"] == 10, name
    assert app.call(app.call(app.js.key_value("B")).get("key")).value == b"value"
    for name in ("A", "JOBS", "KV_B"):
        assert len(kit.server_of(cluster, name)) == 3, name


def kill_when(run, condition, what):
    """Kill a playbook as soon as something has happened. Its worker is not killed, and must end by itself."""
    wait_for(lambda: condition() or run.poll() is not None, 600, what)
    assert run.poll() is None, run.communicate()[0]
    os.killpg(run.pid, signal.SIGKILL)
    run.communicate()
