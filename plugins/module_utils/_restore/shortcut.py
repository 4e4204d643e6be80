# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides whether a V2 snapshot is converted to V1 on its way. A server loads small messages much faster from V1.

The plan, its checks and its warnings remain those of V2. So the conversion is used only where it gives the same stream,
and V2 follows if it fails. The package's README lists the differences between the formats.
"""

from __future__ import annotations

import json
import time
import typing as t

from .._base.progress import meter
from .._base.threads import to_its_end
from .._nats.account_limits import reserved_by
from .._nats.api import JetStream
from .._nats.model import Json, StreamState, is_queue, replicas_of
from .._repository.checks.backup import Backup
from .._snapshot.codec.s2 import encode_stored, snappy
from .._snapshot.errors import FormatError
from .._snapshot.rewrite.small_blocks import Read, as_read
from .._snapshot.v1.encode import meta_members, tar_files
from .._snapshot.v2.reader import MAGIC, STATE_NAME, write_entry
from .delivery import Delivery
from .errors import UnconvertedError
from .job import RestoreJob
from .model import Plan
from .origins.identity import fits_v1
from .preflight.probe_restore import restore_probe
from .preflight.relax import TRIALS
from .preflight.sizing import written

if t.TYPE_CHECKING:
    from .._snapshot.check.engine import Engine

#: Messages from which the conversion saves the time that it takes to load the kernels, and to compile them.
_WORTH_LOADING, _WORTH_COMPILING = 150_000, 4_000_000
# Average bytes of a message. A server's cost for V2 is by message, and that of the conversion by byte.
_LARGEST = 512
# Bytes in a second. V1 is half as large again, so a slower link would take longer than the server does for V2.
_SLOWEST = 24 << 20
# With these, a server begins to remove or add messages as soon as it opens the files of V1, before it has consumers.
_ACTIVE = ("mirror", "sources", "allow_msg_ttl", "allow_msg_schedules")


def is_alike(backup: Backup, config: Json) -> bool:
    """Whether a standalone server makes the same stream of both formats, as far as its settings show."""
    state = backup.state
    if not fits_v1(backup, config) or is_queue(config) or replicas_of(config) > 1 or any(map(config.get, _ACTIVE)):
        return False
    # The formats apply exceeded limits in another order.
    limits = (("max_msgs", state.messages), ("max_bytes", state.bytes))
    return (
        not any(0 < int(config.get(key) or 0) < used for key, used in limits)
        and int(config.get("first_seq") or 0) <= state.first_seq
    )


async def conversion_for(
    js: JetStream, job: RestoreJob, plan: Plan, config: Json, delivery: Delivery
) -> t.Callable[[Json], Read] | None:
    """How to read the snapshot as V1, given the configuration in the request; `None` if it is sent as it is.

    Call it right before the request, with the job's slot. Raises ConnectionLostError and InvalidBackupError.
    """
    backup, state, speed = plan.backup, plan.backup.state, js.connection.flow.speed
    # In a cluster, a probe can end up on another server than the stream.
    possible = backup.format == "V2" and js.line.restores_formats_alike and not (js.clustered or js.linked)
    if not (possible and job.options.may_convert and is_alike(backup, plan.config) and is_alike(backup, config)):
        return None
    engine = await to_its_end(lambda _stop: _engine(state)) if _pays(state, speed.rate if speed else None) else None
    if engine is None:
        return None
    from .._snapshot.rewrite.convert import Conversion, InexactError  # noqa: PLC0415  it loads slowly

    source = _counted((await delivery.data(config)).read, plan.name, 1)
    try:
        conversion = await to_its_end(lambda _stop: Conversion(source, engine))
    except (InexactError, FormatError):
        return None
    tar = written("V1", config, state, backup.consumers).tar
    if not (await _has_room(js, job, state.bytes, reserved_by(config) + tar) and await _is_unencrypted(js, job)):
        return None

    def blocks(sent: Json) -> t.Iterator[bytes]:
        try:
            yield from conversion.blocks(sent)
        except (InexactError, FormatError) as exc:
            raise UnconvertedError(f"Cannot convert the snapshot of stream {plan.name}: {exc}.") from exc

    # Progress is in bytes of the backup, and the sender counts those of V1.
    return lambda sent: _counted(as_read(blocks(sent)), plan.name, -1)


def _pays(state: StreamState, rate: float | None) -> bool:
    fast = rate is None or rate >= _SLOWEST
    return fast and state.messages >= _WORTH_LOADING and state.bytes <= state.messages * _LARGEST


def _engine(state: StreamState) -> Engine | None:
    from .._snapshot.check.engine import accelerated  # noqa: PLC0415  as above

    return accelerated(may_compile=state.messages >= _WORTH_COMPILING) if snappy() else None


def _counted(read: Read, stream: str, sign: int) -> Read:
    def counting(size: int) -> bytes:
        data = read(size)
        meter.moved(stream, sign * len(data))
        return data

    return counting


async def _has_room(js: JetStream, job: RestoreJob, size: int, reservation: int) -> bool:
    """Whether the account and the server have room for `size` bytes of messages, and for the reservation of V1.

    Only for V2 does a server compare its usage with its limits. It goes by the size that the snapshot declares.
    """
    state = json.dumps({"bytes": size}).encode()
    snapshot = MAGIC + write_entry(STATE_NAME, time.time_ns(), 0, b"", state) + write_entry(b"", 0, 0, b"", b"")
    probed = await restore_probe(
        js, job, TRIALS - 3, {"max_bytes": reservation}, lambda _config: [encode_stored(snapshot)]
    )
    return probed is not None


async def _is_unencrypted(js: JetStream, job: RestoreJob) -> bool:
    """A server unpacks V1 to its disk before it encrypts the files. No response shows whether it encrypts.

    The probe has one message, in a block with an empty key file. A server that needs this key drops the block.
    """
    from .._snapshot.v1.writer import signed_record  # noqa: PLC0415  as above

    def chunks(config: Json) -> list[bytes]:
        name, now = config["name"], time.time_ns()
        block = [("msgs/1.blk", signed_record(name, 1, now, name.encode())), ("msgs/1.key", b"")]
        return [encode_stored(tar_files([*meta_members("", name, config), *block], now) + bytes(1024))]

    probed = await restore_probe(js, job, TRIALS - 4, {"max_bytes": 64 * 1024}, chunks)
    return probed is not None and probed.info is not None and probed.info.state.messages == 1
