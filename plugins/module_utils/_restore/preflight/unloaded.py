# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a restore from deleting the files of a stream that its server has not loaded.

The system account sees such files in the server's health check. For other accounts, no request reveals them without a
change. But a standalone server that creates a stream loads the messages in its directory, where a restore deletes them.
So without the system account, the restore first creates the stream, and looks whether it is empty.
"""

from __future__ import annotations

import contextlib
import typing as t

from ..._backup.continuity import has_restarted
from ..._base.changes import tracker
from ..._base.text import count
from ..._cluster.findings.unloadable import configure
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.model import Json, StreamInfo
from ..._nats.space import lacks_ha_assets
from ..._repository.checks.compare import MARKER, state_of
from ..._repository.errors import RestoreError
from ..job import RestoreJob
from ..live.delete import delete_leftover
from ..live.reservation import DISPOSABLE, Reservation
from ..verify.restored import published_since
from .relax import may_create, probe_name

_STORE_FAILED, _MAX_BYTES_REQUIRED = 10049, 10113
# No update can change these later, and none of them removes a message.
_FIXED = ("max_consumers", "allow_msg_counter", "persist_mode")


def _is_accepted(job: RestoreJob, *accounts: str) -> bool:
    entries = {entry for account in accounts for entry in (account, f"{account} > {job.name}")}
    return job.options.discards or not entries.isdisjoint(job.options.accept_loss_of)


def refuse_unloadable(job: RestoreJob) -> None:
    """Raise RestoreError if the system account has seen unloaded files of the stream, unless their loss is accepted."""
    seen = job.options.strays.unloadable(job.name, job.backup.address) if job.options.strays else None
    if seen is None or _is_accepted(job, seen["account"], seen["account_id"]):
        return
    raise RestoreError(
        f"A restore of stream {job.name} would delete messages that may be in no backup. {seen['detail']} "
        f"{seen['remedy']} To accept their loss instead, add '{seen['name']}' to accept_loss_of.",
        error="stream_unloadable",
        values={"unloadable_streams": [seen]},
    )


def _may_have_files(js: JetStream, job: RestoreJob) -> bool:
    """A server loads its streams when it starts. So the process that served the backup has no unloaded files of it."""
    options, manifest = job.options, job.backup.manifest
    if not options.probes_files or js.clustered or js.linked or job.rolls_back or job.replaced.gone:
        return False
    if options.strays and options.strays.sees_server:
        return False
    served = manifest is not None and has_restarted(js, state_of(manifest)) is False
    return not (served and job.name == job.backup.stream)


async def probe_for_files(js: JetStream, job: RestoreJob, wanted: Json, marker: str) -> None:
    """Create and delete the missing stream. Raises RestoreError, and keeps it, if it has more than the backup.

    It has no limits, and no subject of the application. With the `marker` of a restore, the next run removes it if this
    one is killed, by the same rule.
    """
    name, session = job.name, job.replaced.session
    if not (_may_have_files(js, job) and may_create(js, name)) or _is_accepted(
        job, session.account, session.account_name
    ):
        return
    config = {key: wanted[key] for key in _FIXED if key in wanted}
    config.update(name=name, storage="file", subjects=[probe_name(name)], metadata={MARKER: marker})
    config.update({"retention": "workqueue"} if wanted.get("retention") == "workqueue" else {})
    async with _reserved(js, job, wanted):
        info = await _create(js, config, wanted)
        if info is None:
            return
        if not published_since(job.backup, info):
            await delete_leftover(js, info, is_change=bool(info.last_seq))
            return
    tracker.record()
    edit = configure("nats stream edit", name, job.backup.address)
    raise RestoreError(
        f"Did not restore stream {name}: the server had not loaded its files, which have messages that are not in "
        f"the backup. This run has loaded its {count(info.state.messages, 'message')}, but it has no subjects or "
        f"limits yet. Give it its configuration: {edit}. Then restart the "
        "server to load the consumers. To restore the backup instead, set on_conflict to replace.",
        error="stream_unloadable",
        changed=True,
    )


@contextlib.asynccontextmanager
async def _reserved(js: JetStream, job: RestoreJob, wanted: Json) -> t.AsyncIterator[None]:
    """Otherwise an application that updates its stream would take the probe for it, and publish there."""
    reservation = Reservation(job.name)
    reservation.notes = {DISPOSABLE: "yes"}
    try:
        if job.target.may_reserve and not job.replaced.reservation.made:
            await reservation.make(js, wanted, wanted, needs_leader=False)
        yield
    finally:
        await reservation.end(js)


async def _create(js: JetStream, config: Json, wanted: Json) -> StreamInfo | None:
    """`None` if the server refuses for a reason that says nothing about files. The restore then reports that."""
    with contextlib.suppress(PermissionDeniedError):
        try:
            return await js.create_stream(config, wait=0)
        except ApiError as exc:
            if exc.err_code == _MAX_BYTES_REQUIRED and "max_bytes" not in config:
                return await _create(js, {**config, "max_bytes": wanted.get("max_bytes") or -1}, wanted)
            if exc.err_code == _STORE_FAILED and not lacks_ha_assets(exc):
                raise RestoreError(
                    f"Did not restore stream {config['name']}: the server cannot open the stream's directory "
                    f"({exc.description}). It may hold messages under another encryption key. Find the cause in the "
                    "server log. If the files are beyond repair, move the directory out of the store, and run again.",
                    error="stream_unloadable",
                ) from exc
    return None
