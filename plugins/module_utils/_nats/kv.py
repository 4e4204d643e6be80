# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A key-value bucket that keeps the newest value of each key. The command `nats kv` shows it.

Each change states the revision that it replaces. So two runs cannot both succeed.
"""

from __future__ import annotations

import re
import typing as t

from .._base.shapes import count, record
from .._base.waiting import retried
from .account_limits import tiers_of
from .api import JetStream
from .errors import (
    STREAM_LIMITS,
    ApiError,
    ConnectionLostError,
    NatsError,
    NoRespondersError,
    OptionsError,
    with_remedy,
)
from .model import Json, StoredMessage
from .shapes import read_answer

#: The header with the revision that a write replaces, 0 for a new key.
EXPECTED = "Nats-Expected-Last-Subject-Sequence"
#: The key has another revision. In a cluster: another write of it is not stored yet.
WRONG_REVISION, IN_FLIGHT = 10071, 10164
# A size limit reserves quota that the account's own streams need. So it is a hundredth of the quota, or so many bytes.
_SHARE, _LEAST = 100, 256 * 1024
# Seconds until every server knows who listens for a bucket that is new, or has a new leader.
_SPREAD = 5.0
_STORED = record({"seq": count})
#: The errors of a server or account that has no room for three replicas.
_FEWER_REPLICAS = ("replicas_unsupported", "no_suitable_peers", "insufficient_resources")


class StaleError(NatsError):
    """The entry has another revision than expected, because somebody else changed it."""

    error = "locked"


class Bucket:
    """One bucket, over one connection. `size`: its largest limit in bytes, for accounts that require one."""

    def __init__(self, js: JetStream, name: str, *, description: str, size: int) -> None:
        check_bucket_name(name)
        self.js = js
        self.stream = stream_of(name)
        self.prefix = prefix_of(name)
        self._description = description
        self._size = size

    async def ensure(self) -> None:
        """Create the bucket if it is missing, with three replicas if the servers and the account allow that."""
        if await self.js.find_stream(self.stream):
            return
        config: Json = {
            "name": self.stream,
            "subjects": [f"{self.prefix}.>"],
            "max_msgs_per_subject": 1,
            "discard": "new",
            "allow_rollup_hdrs": True,
            "deny_delete": True,
            "description": self._description,
        }
        account = await self.js.call("INFO", what="JetStream account info")
        choices = _choices(account, self._size, clustered=self.js.clustered)
        for choice in choices:
            try:
                await self.js.create_stream({**config, **choice})
            except ApiError as exc:
                if exc.error == "stream_exists":
                    return  # another run made it at the same time
                if choice is choices[-1] or not (exc.error in _FEWER_REPLICAS or exc.err_code in STREAM_LIMITS):
                    raise with_remedy(
                        exc, f'This run requires that key-value bucket ("{self._description}").'
                    ) from None
            else:
                return

    async def newest(self, key: str) -> StoredMessage | None:
        """Return the newest revision of a key from the bucket's leader, also if it is a deletion."""
        return await self.js.message(self.stream, last_of=f"{self.prefix}.{key}")

    async def put(self, key: str, value: bytes | None, revision: int) -> int:
        """Store a value and return its revision. `None` deletes the value.

        `revision` is the expected present revision, 0 if the key is new. Raises StaleError if it differs. After
        another error, the value may or may not be stored.
        """
        headers = {EXPECTED: str(revision)}
        if value is None:
            headers["KV-Operation"] = "DEL"
        subject = f"{self.prefix}.{key}"
        if self.js.linked and self.js.connection.info.get("jetstream") and not self.js.imported:
            # Between two domains, servers pass this subject on only below the prefix of the API.
            subject = f"{self.js.prefix}.{subject}"

        async def send() -> t.Any:
            return await retried(
                lambda: self.js.connection.request(subject, value or b"", headers=headers),
                lambda exc: isinstance(exc, NoRespondersError),
                _SPREAD,
                pause=0.05,
            )

        try:
            message = await send()
        except ConnectionLostError:
            found = await self.newest(key)
            if found is not None and found.sequence > revision and found.data == (value or b""):
                return found.sequence
            # The expected revision keeps the server from storing it twice.
            message = await send()
        try:
            return int(read_answer(message.data, f"key {key}", subject, _STORED)["seq"])
        except ApiError as exc:
            if exc.err_code == WRONG_REVISION:
                raise StaleError(exc.message) from exc
            raise


def _choices(account: Json, size: int, *, clustered: bool) -> list[Json]:
    """The replicas and size limits that a new bucket can have in an account, the best first."""
    tiers = account.get("tiers") or {}
    order = (3, 5, 4, 2, 1) if clustered else (1, 3, 5, 4, 2)
    offered = {one: tiers[f"R{one}"] for one in order if one in tiers_of(account)}
    choices = []
    for replicas, tier in (offered or dict.fromkeys((3, 1) if clustered else (1,), account)).items():
        limits, choice = tier.get("limits") or {}, {"num_replicas": replicas}
        if limits.get("max_bytes_required"):
            quota, most = (int(limits.get(key) or -1) for key in ("max_storage", "storage_max_stream_bytes"))
            share = max(quota // _SHARE, _LEAST) if quota > 0 else size
            choice["max_bytes"] = min(size, share, most if most > 0 else size)
        choices.append(choice)
    return choices


def deleted(message: StoredMessage) -> bool:
    """Return whether this revision says that the key was deleted."""
    return b"KV-Operation:" in message.headers


def stream_of(bucket: str) -> str:
    """Return the name of the stream that holds a bucket."""
    return f"KV_{bucket}"


def prefix_of(bucket: str) -> str:
    """Return the subject below which a bucket stores its keys."""
    return f"$KV.{bucket}"


def write_subject(js: JetStream, bucket: str) -> str:
    """Return the subject below which this connection writes the keys of a bucket, as the clients of NATS do.

    Without the prefix of the API, a write to another domain or account would go to this one's bucket of that name.
    """
    elsewhere = js.imported or (js.linked and js.prefix != "$JS.API")
    return f"{js.prefix}.{prefix_of(bucket)}" if elsewhere else prefix_of(bucket)


def check_bucket_name(name: str) -> None:
    """Raise OptionsError unless `name` can be a bucket's name."""
    if not re.fullmatch(r"[A-Za-z0-9_-]+", name):
        raise OptionsError(f"{name!r} is not a valid bucket name. Use only letters, digits, '_' and '-'.")
