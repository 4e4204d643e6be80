# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds what makes a restore impossible before anything is changed."""

from __future__ import annotations

import asyncio
import functools
import typing as t

from ..._base.notes import Note
from ..._base.text import count
from ..._nats import known_fields
from ..._nats.account_limits import Allowance
from ..._nats.api import JetStream
from ..._nats.hops import is_far
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.own_subjects import spellings
from ..._nats.servers import PING, Server, ping
from ..._nats.stream_shapes import wrong_in_config
from ..._nats.subjects import overlaps
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord
from ..._snapshot.reader import open_snapshot

# What a file's name can have.
_LONGEST_NAME = 255
_LOOKS = 2
SILENT = "none of its servers responds"
_START = "Start a matching server, then run again"
_DEAD = "Start them, or repair their loss with the node_loss runbook, also if they are already removed"
_REMEDY = "Set placement, or start a matching server, then run again."


class Servers:
    """The live servers. They are asked when needed, and a second time before the answer is that none fits.

    The meta group counts a dead server for minutes, so it cannot say that.
    """

    def __init__(self, js: JetStream) -> None:
        self._js = js
        self._found: dict[str, Server] = {}
        self._looks = 0
        self._lock = asyncio.Lock()

    async def choose(self, own: Json | None, given: Json | None) -> tuple[Json | None, str]:
        """Choose a placement: `None` if a server fits `own`, else `given`. Also returns why no server fits either.

        If no server answers, this user may not ask. Then `own` counts as fitting, and a trial finds out later.
        """
        while True:
            async with self._lock:
                looked = self._looks
            chosen, why = self._chosen(own or {}, given or {})
            if looked and not (why or chosen):
                return None, ""
            if looked >= _LOOKS:
                return chosen, why
            await self._look(looked)

    async def silence(self, own: Json | None) -> str:
        """Why none of the servers of a stream with the placement `own` answers, and what to do."""
        while self._looks < _LOOKS and not self._any_fits(own or {}):
            await self._look(self._looks)
        if self._found and not self._any_fits(own or {}):
            return f"{SILENT}, and no online server matches its placement ({placement_text(own or {})}). {_START}"
        return f"{SILENT}: they are down or still electing a leader. {_DEAD}"

    async def count(self, placement: Json, wanted: int) -> int | None:
        """How many servers fit a placement; `None` if this user may not ask. Asks again if fewer than `wanted` do."""
        while True:
            found = sum(server.fits(placement) for server in self._found.values())
            if found >= wanted or self._looks >= _LOOKS:
                return found if self._found else None
            await self._look(self._looks)

    def _any_fits(self, placement: Json) -> bool:
        return any(server.fits(placement) for server in self._found.values())

    def _chosen(self, own: Json, given: Json) -> tuple[Json | None, str]:
        if not self._found and given:
            return (
                None,
                f"the placement check got no response on {PING}. Allow this user to publish to that subject",
            )
        if not self._found or self._any_fits(own):
            return None, ""
        why = f"no online server matches its placement ({placement_text(own)})"
        if not given:
            return None, f"{why}. {_REMEDY}"
        if self._any_fits(given):
            return given, ""
        return None, f"{why} or the requested placement ({placement_text(given)}). {_REMEDY}"

    async def _look(self, looked: int) -> None:
        async with self._lock:
            if self._looks == looked:
                js = self._js
                self._found.update(await js.connection.repeated(lambda: ping(js.connection, js.domain)))
                self._looks += 1


# All streams of a run share one count.
_servers_of = functools.lru_cache(maxsize=2)(Servers)


def check_shape(config: Json) -> None:
    """Refuse a configuration with invalid fields. Raises RestoreError that names the field."""
    wrong = wrong_in_config(config)
    if wrong:
        raise RestoreError(
            f"Cannot restore stream {config['name']}: the configuration is invalid: {wrong}. Correct the config "
            "option.",
            error="invalid_config",
        )


def supported_config(
    config: Json, consumers: t.Iterable[ConsumerRecord], js: JetStream, drop: bool
) -> tuple[Json, list[Note]]:
    """The configuration without fields that this server version does not know, and a warning that names them.

    Without `drop`, raises RestoreError that names these fields.
    """
    config = known_fields.without_unused(config, js.line)
    unknown = known_fields.unsupported_stream_fields(config, js.line)
    of_consumers = [
        field for record in consumers for field in known_fields.unsupported_consumer_fields(record.config, js.line)
    ]
    if not unknown and not of_consumers:
        return config, []
    names = ", ".join(str(field) for field in (*unknown, *of_consumers))
    if not drop:
        raise RestoreError(
            f"Cannot restore stream {config['name']}: nats-server {js.line} does not support {names}. Restore to a "
            "newer server. To omit unsupported fields instead, set drop_unsupported, or set them to null in config.",
            error="unsupported_by_server",
        )
    whole = {field.path for field in unknown}
    kept = {key: value for key, value in config.items() if key not in whole}
    for field in unknown:
        place, _dot, name = field.path.partition(".")
        if name:
            kept[place.partition("[")[0]] = _without(kept[place.partition("[")[0]], name)
    return kept, [
        Note(
            "configuration_changed",
            f"stream {config['name']}: the restore omits {names}, which nats-server {js.line} does not support.",
            cause="unsupported_fields",
            stream=config["name"],
        )
    ]


def _without(entries: t.Any, name: str) -> t.Any:
    if isinstance(entries, list):
        return [_without(entry, name) for entry in entries]
    return {key: value for key, value in entries.items() if key != name}


def check_storage(config: Json, js: JetStream) -> None:
    """Refuse storage in memory before 2.15. Raises RestoreError."""
    if config.get("storage") == "memory" and not js.line.writes_v2:
        raise RestoreError(
            f"Cannot restore stream {config['name']} to memory storage: nats-server {js.line} would leave it empty. "
            "Set storage to file, or restore to 2.15 or later.",
            error="storage_unsupported",
        )


async def check_replicas(config: Json, js: JetStream, members: int | None = None) -> None:
    """Refuse more replicas than there are servers. Raises RestoreError.

    With `members`, the least size that the cluster is known to have, a minority of the replicas may be offline. No
    response shows an ordinary account the size itself.
    """
    name, replicas = config["name"], int(config.get("num_replicas") or 1)
    info, options = js.connection.info, js.connection.options
    if not 1 <= replicas <= 5:
        raise RestoreError(
            f"stream {name} cannot have {replicas} replicas. Set replicas to a number from 1 to 5.",
            error="replicas_unsupported",
        )
    if options.domain or options.api_prefix:
        return  # other servers hold the stream than those we are connected to
    if replicas > 1 and not js.clustered:
        raise RestoreError(
            f"stream {name} cannot have {replicas} replicas on a standalone server. Set replicas to 1.",
            error="replicas_unsupported",
        )
    placement = (config.get("placement") or {}).get("cluster") or js.placement.get("cluster")
    if placement not in (None, "", info.get("cluster")) or not 0 < len(info.get("connect_urls") or ()) < replicas:
        return
    # Too few addresses prove nothing: servers behind a load balancer all advertise the same one.
    servers = await fitting({"cluster": info.get("cluster")}, replicas, js)
    if not servers or servers >= replicas:
        return
    # Clusters have an odd size, so an even number of servers suggests that one is down.
    if members is None or servers <= replicas // 2 or replicas > max(members, servers | 1):
        raise RestoreError(
            f"stream {name} cannot have {replicas} replicas: cluster {info.get('cluster')} has only "
            f"{count(servers, 'responding server')}. Start the missing servers, or set replicas to at most {servers}.",
            error="replicas_unsupported",
        )


def known_members(js: JetStream, backup: Backup, streams: t.Iterable[StreamInfo]) -> int:
    """The most replicas that a stream of this cluster has, or had in the backup."""
    own = backup.manifest is None or backup.manifest.server.get("cluster") == js.connection.info.get("cluster")
    return max((replicas_of(backup.config) if own else 1, *(replicas_of(one.config) for one in streams)))


async def fitting(placement: Json, replicas: int, js: JetStream) -> int | None:
    """How many live servers fit a placement, counted up to `replicas` at least. `None` if that cannot be known."""
    return await _servers_of(js).count(placement, replicas)


def check_subjects(config: Json, others: t.Iterable[StreamInfo]) -> None:
    """Refuse subjects that another stream already has. Raises RestoreError that names both."""
    for info in others:
        if info.name == config["name"]:
            continue
        for one in config.get("subjects") or []:
            for other in info.config.get("subjects") or []:
                if overlaps(one, other) and not (spellings(one) or spellings(other)):
                    raise RestoreError(
                        f"stream {config['name']}: its subject {one} overlaps with subject {other} of "
                        f"stream {info.name}. Change the subjects of either stream, or delete stream {info.name}.",
                        error="subject_overlap",
                    )


def notes_on_quota(config: Json, allow: Allowance, size: int) -> list[Note]:
    """A warning if a stream of `size` bytes takes the account over its quota."""
    left, wanted = allow.left(), size * allow.replicas
    if left is None or wanted <= left:
        return []
    return [_over(config["name"], allow.kind, wanted, max(left, 0))]


def _over(name: str, kind: str, wanted: int, left: int) -> Note:
    return Note(
        "limit_exceeded",
        f"stream {name} needs {count(wanted, 'byte')} of {kind}, but the account limit leaves only "
        f"{count(left, 'byte')}. The server restores the stream but then rejects new messages. Raise the account "
        "limit.",
        cause="account_storage",
        stream=name,
    )


async def check_message_size(backup: Backup, js: JetStream) -> None:
    """Refuse a backup with a message that is larger than the server's max_payload. Raises RestoreError.

    The snapshot is read to find its largest message only if the stream's total size and the max_payload during the
    backup leave that possible.
    """
    if is_far(js):
        return  # another server stores the stream than the one we are connected to
    limit = js.connection.server_max_payload
    stored = backup.manifest.max_payload if backup.manifest else 0
    bounds = [backup.state.bytes, stored or limit + 1]
    # A plan has no data of a backup at a place. The restore itself looks before it changes anything.
    if backup.format != "V2" or min(bounds) <= limit or not backup.data:
        return

    content = (backup.report.content if backup.report else None) or {}

    def largest() -> tuple[int, int]:
        if content:
            return content["largest"], content["largest_seq"]
        batches = open_snapshot(backup.data, known=backup.known_bytes).batches()
        return max((one.totals().largest for one in batches), default=(0, 0))

    size, sequence = await asyncio.get_running_loop().run_in_executor(None, largest)
    if size > limit:
        raise RestoreError(
            f"Cannot restore stream {backup.stream}: message {sequence} is {size} bytes, which exceeds the server's "
            f"max_payload of {limit} bytes. Raise max_payload in the server configuration.",
            error="message_too_large",
        )


def check_name(backup: Backup, existing: StreamInfo | None, js: JetStream) -> None:
    """Refuse to replace a stream with the longest possible name. Raises RestoreError."""
    if existing is not None and backup.format == "V2":
        require_removable(existing, js)


def require_removable(existing: StreamInfo, js: JetStream) -> None:
    """Refuse a stream whose files a server cannot remove, because its name is too long. Raises RestoreError."""
    name = existing.name
    if (
        js.line_of(existing).writes_v2
        and existing.config.get("storage") != "memory"
        and len(name.encode()) >= _LONGEST_NAME
    ):
        raise RestoreError(
            f"Cannot replace stream {name}: the server cannot delete the files of a stream whose name is "
            f"{_LONGEST_NAME} bytes long. Use the stream option to restore it under another name.",
            error="invalid_stream_name",
        )


def check_interest(config: Json, backup: Backup) -> None:
    """Refuse a stream with interest retention and no consumers: servers drop its messages. Raises RestoreError."""
    messages = backup.state.messages
    if config.get("retention") == "interest" and messages and not backup.consumers:
        raise RestoreError(
            f"Cannot restore stream {config['name']}: it has interest retention, but backup {backup.address} has no "
            f"consumers. The server would discard its {count(messages, 'message')}. To prevent that, set retention to "
            "limits in config.",
            error="consumers_missing",
        )


def placement_text(placement: Json) -> str:
    """A placement as a part of a sentence."""
    cluster = [f"cluster {placement['cluster']}"] if placement.get("cluster") else []
    return ", ".join([*cluster, *(f"tag {tag}" for tag in placement.get("tags") or ())]) or "none"
