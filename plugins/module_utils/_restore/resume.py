# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The first phase of a restore: clears away what an interrupted run or an earlier attempt left on the server."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Note
from .._nats.api import JetStream
from .._nats.model import StreamInfo
from .._nats.unfinished import merging_set, with_own_subjects
from .errors import OccupiedError
from .job import RestoreJob
from .live.delete import delete_probe, discard_probe
from .live.fence import give_subjects_back
from .live.marker import RestoreLock, marker_of, require_other_run_ended
from .live.reservation import Reservation
from .origins.positions import remove_placeholders
from .preflight.relax import TRIALS, probe_name, trial_name

Lock = t.Callable[[], t.Awaitable[RestoreLock]]


async def recover(js: JetStream, job: RestoreJob, reservation: Reservation, lock: Lock, *, again: bool) -> RestoreJob:
    """Returns the job with the live stream as it is afterwards. Check mode changes nothing.

    `again`: this is not the first attempt. Raises LockedError if another run is still restoring the stream.
    """
    streams, name, info = job.target.streams, job.name, job.listed
    merges = job.options.on_conflict == "merge"
    if again or merges or _interrupted(info) or name in streams.silent:
        info = await js.find_stream(name)
    if info is not None and marker_of(info):
        info = await _after_other_run(js, info, check=job.check)
    probes = {probe_name(name), *(trial_name(js, name, number) for number in range(TRIALS))}
    # One on a crashed server cannot show its marker, but a reservation there would still block the subjects.
    silent = probes & streams.silent
    for probe in [*(one.name for one in streams.items if one.name in probes and marker_of(one)), *sorted(silent)]:
        job = dataclasses.replace(job, target=job.target.with_stream(probe, None))
        if job.check:
            continue
        if probe in silent:
            await lock()
            await discard_probe(js, probe)
        else:
            await delete_probe(js, probe)
    if job.check:
        return job.with_live(info)
    if info is not None and not marker_of(info):
        # A merge compares for a long time, and nobody may restore the stream meanwhile.
        if merges or reservation.made or job.target.was_interrupted(name) or _interrupted(info):
            await lock()
        # A merge records its safety backup in a reservation of its own.
        if job.target.was_interrupted(name) or (merges and name in job.target.reserved):
            reservation.adopt()
            others = {one: notes for one, notes in job.target.reserved.items() if one != name}
            job = dataclasses.replace(job, target=dataclasses.replace(job.target, reserved=others))
        await reservation.end(js)
        if _interrupted(info):
            await give_subjects_back(js, info)
            info = await js.find_stream(name)
    await job.replaced.close_note_if_kept(js, info)
    return job.with_live(info)


def notes_on_reopening(job: RestoreJob) -> list[Note]:
    """A warning if an interrupted run has left the old stream behind a fence or a reservation. `recover` ends these."""
    info = job.listed
    if probe_name(job.name) in job.target.streams.silent:
        text = (
            f"stream {job.name}: an interrupted run has reserved its subjects with a stream that does not respond, so "
            "this run deletes that stream. If the interrupted run was a merge on another host, run it there again: "
            "only its safety backup may have the newest messages."
        )
        return [Note("resumed", text, cause="reservation_unreadable", stream=job.name)]
    if info is None or marker_of(info) or not (_interrupted(info) or job.target.was_interrupted(job.name)):
        return []
    merging, _since = merging_set(info.config)
    run = f"the merge of backup set {merging}" if merging else "an earlier restore or merge"
    text = (
        f"stream {job.name}: {run} was interrupted before it restored any messages, and left publishers blocked. "
        "This run restores the subjects to unblock them."
    )
    return [Note("resumed", text, cause="fence_left", stream=job.name)]


def require_recovered(job: RestoreJob, info: StreamInfo | None) -> None:
    """Raise OccupiedError if the stream `info` shows another run, which began after `recover`."""
    if _interrupted(info) and not _interrupted(job.listed):
        raise OccupiedError(f"Another run is restoring stream {job.name}.")


def _interrupted(info: StreamInfo | None) -> bool:
    return info is not None and (bool(marker_of(info)) or with_own_subjects(info.config) is not None)


async def _after_other_run(js: JetStream, info: StreamInfo, *, check: bool) -> StreamInfo | None:
    """The stream after the server has dropped the restore that marked it."""
    await require_other_run_ended(js, info, wait=not check)
    if check:
        return info
    await remove_placeholders(js, info, replicas=1, timeout=0)
    now = await js.find_stream(info.name)
    if marker_of(now) not in ("", marker_of(info)):
        raise OccupiedError(f"Another run is restoring stream {info.name}.")
    return now
