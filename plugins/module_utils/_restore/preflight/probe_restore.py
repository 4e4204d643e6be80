# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores a small probe stream, to learn what no response of a server shows."""

from __future__ import annotations

import dataclasses
import time
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ConnectionLostError, NatsError
from ..._nats.model import Json, StreamInfo
from ..._nats.shapes import STREAM, read_answer
from ..._repository.checks.compare import MARKER
from ..live.delete import discard_probe
from .permissions import may_restore
from .relax import may_create, probe_name, trial_name

if t.TYPE_CHECKING:
    from ..job import RestoreJob


@dataclasses.dataclass(frozen=True)
class Probed:
    """`seconds`: until the response to each chunk. `info`: the stream, if the transfer has created it."""

    seconds: tuple[float, ...]
    info: StreamInfo | None


async def send_probe(js: JetStream, config: Json, chunks: t.Iterable[bytes]) -> Probed:
    """Send one chunk at a time. An empty one ends the transfer, and without that it is aborted. Raises NatsError."""
    name, seconds, info = config["name"], [], None
    subject = await js.restore(name, {"config": config, "state": {}}, timeout=js.connection.options.request_timeout)
    try:
        for chunk in chunks:
            began = time.monotonic()
            answer = (await js.connection.request(subject, chunk)).data
            seconds.append(time.monotonic() - began)
            if answer:
                info = StreamInfo.parse(read_answer(answer, f"restore of {name}", subject, STREAM))
    finally:
        if info is None:
            await js.abort_restore(subject)  # a standalone server cannot run two restores at once
    return Probed(tuple(seconds), info)


async def restore_probe(
    js: JetStream, job: RestoreJob, number: int, settings: Json, chunks: t.Callable[[Json], t.Iterable[bytes]]
) -> Probed | None:
    """Restore the job's trial stream `number`, and delete it. `None` if that is not allowed, or fails.

    `chunks` gets the stream's configuration. Call it with the job's slot. Raises ConnectionLostError.
    """
    name = trial_name(js, job.name, number)
    is_taken = name == probe_name(job.name) and job.replaced.reservation.made
    if is_taken or not (may_create(js, name) and may_restore(js, name)):
        return None
    config = {"name": name, "storage": "file", "subjects": [name], "metadata": {MARKER: name}, **settings}
    try:
        probed = await send_probe(js, config, [*chunks(config), b""])
    except ConnectionLostError:
        raise
    except NatsError:
        probed = None
    await discard_probe(js, name)
    return probed
