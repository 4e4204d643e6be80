# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options of a lock across hosts, and work done under it."""

from __future__ import annotations

import math
import re
import typing as t

from ..._base.paths import LOCK_BUCKET
from ..._nats.errors import OptionsError
from ..module import Context

T = t.TypeVar("T")
LOCK: dict[str, t.Any] = {
    "lock": {"type": "str", "choices": ["file", "kv"], "default": "file"},
    "lock_bucket": {"type": "str", "default": LOCK_BUCKET},
    "lock_key": {"type": "str", "default": "backup", "no_log": False},
    "lock_expiry": {"type": "float", "default": 60.0},
    "lock_wait": {"type": "float", "default": 0.0},
}
# Under this a slow answer would already end the work.
_SHORTEST = 3.0


def lock_streams(params: t.Mapping[str, t.Any]) -> tuple[str, ...]:
    """The stream of the lock. It changes in every run, and a restored lock would belong to a run that has ended."""
    if params["lock"] != "kv":
        return ()
    from ..._nats.kv import stream_of  # noqa: PLC0415  few runs lock across hosts

    return (stream_of(params["lock_bucket"]),)


async def under_lock(context: Context, work: t.Callable[[], t.Awaitable[T]]) -> T:
    """Do `work`, with `lock=kv` while an entry of the bucket is held. Check mode changes nothing and takes none."""
    params = context.params
    if params["lock"] != "kv":
        return await work()
    for name, least in (("lock_expiry", _SHORTEST), ("lock_wait", 0.0)):
        if not least <= params[name] < math.inf:
            raise OptionsError(f"{name} must be a finite number of at least {least:g}, not {params[name]}.")
    if not params["lock_key"] or any(char in params["lock_key"] for char in " *>\t\r\n"):
        raise OptionsError(
            f"lock_key {params['lock_key']!r} is invalid: it must not be empty or contain whitespace, '*' or '>'."
        )
    if context.check_mode:
        return await work()
    from ..._repository.locks import KeyValueLock, LockOptions  # noqa: PLC0415  few runs lock across hosts

    key = params["lock_key"]
    if params.get("shard_host"):
        # Hosts that share the streams work at the same time, each in its own directory.
        key += "." + re.sub(r"[^A-Za-z0-9_-]", lambda found: f"={found[0].encode().hex()}", params["shard_host"])
    options = LockOptions(params["lock_bucket"], key, params["lock_expiry"], params["lock_wait"])
    return await KeyValueLock(context.connection, options).guard(work)
