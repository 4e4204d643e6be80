# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores a small probe stream, to learn what no response of a server shows."""

from __future__ import annotations

import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ConnectionLostError, NatsError
from ..._nats.model import Json
from ..._repository.checks.compare import MARKER
from ..job import RestoreJob
from ..live.delete import discard_probe
from .permissions import may_restore
from .relax import may_create, probe_name, trial_name
from .trial import Probed, send_probe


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
