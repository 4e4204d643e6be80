# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a restored stream in its own cluster of a super-cluster, without changing its configuration.

Servers put a stream whose placement names no cluster into that of the requesting client. So the request gets a
temporary placement, whose removal moves nothing. Every other change of a placement moves the stream again, so a stream
with tags has to be requested through a server of its cluster.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import shlex
import typing as t

from .._base.notes import Note
from .._nats.api import JetStream
from .._nats.connect import connect_once
from .._nats.connection import Connection
from .._nats.errors import NatsError
from .._nats.model import Json, StreamInfo, replicas_of
from .._repository.manifest import Manifest


@dataclasses.dataclass(frozen=True)
class Home:
    """Where a stream belongs. The default leaves that to the servers."""

    #: The cluster that requests are directed to.
    target: str = ""
    #: A server of that cluster, if the requests have to come from there.
    url: str = ""
    #: The stream belongs to this cluster of a super-cluster. Any other one gets a warning.
    expected: str = ""
    #: What is known before the restore.
    notes: tuple[Note, ...] = ()

    def placement(self, config: Json) -> Json:
        """The placement that describes the servers which can get the stream."""
        return {**_placement(config), **({"cluster": self.target} if self.target else {})}

    @contextlib.asynccontextmanager
    async def directed(self, js: JetStream, config: Json) -> t.AsyncIterator[tuple[JetStream, Json]]:
        """The API and the configuration that create the stream there. A later update has to set `config`."""
        if not self.url:
            yield js, {**config, "placement": self.placement(config)} if self.target else config
            return
        async with _connected(js.connection, self.url) as connection:
            other = JetStream(connection) if connection else js
            other.own_subjects = js.own_subjects
            yield other, config

    def notes_after(self, info: StreamInfo) -> list[Note]:
        """A warning if the new stream is elsewhere, and `notes` has not said so."""
        now = _cluster_of(info)
        if not self.expected or now in ("", self.expected):
            return []
        return [_differs(info.name, self.expected, f"the servers placed it in {now}, probably for lack of space")]


async def find_home(js: JetStream, config: Json, live: StreamInfo | None, manifest: Manifest | None) -> Home:
    """The home of the stream with the final configuration `config`. `live`: the stream that it replaces."""
    if _placement(config).get("cluster") or not (js.clustered or js.linked):
        return Home()
    source = manifest.server if manifest else {}
    now, recorded = _cluster_of(live), str(source.get("stream_cluster") or "")
    # A hold or an application can have recreated the stream anywhere.
    cluster = now if live is not None and live.last_seq and now else recorded or now
    connected = "" if js.linked else str(js.connection.info.get("cluster"))
    if cluster and cluster == connected:
        return Home(expected=cluster)
    # Before 1.3.0, a backup recorded only the cluster that it connected to.
    likely = cluster or str(source.get("cluster") or "")
    if manifest and not likely:
        return Home()  # the backup of a standalone server
    await js.servers.find_all()
    several = len(js.servers.clusters) > 1
    home = Home(expected=likely) if likely in ("", connected) else await _toward(js, config, likely)
    if cluster and (several or source.get("super_cluster") or cluster == now):
        return home
    # A guess promises nothing, and the move from one single cluster to another is a migration.
    notes = (_unknown(config["name"], home.target or connected),) if several else ()
    return dataclasses.replace(home, expected="", notes=notes)


async def _toward(js: JetStream, config: Json, cluster: str) -> Home:
    home, name, servers = Home(target=cluster, expected=cluster), config["name"], js.servers
    # A majority can suffice. If that cluster refuses, the restore goes to another.
    if servers.found and len(servers.fitting(home.placement(config))) <= replicas_of(config) // 2:
        return Home(notes=(_differs(name, cluster, "that cluster has too few suitable servers online"),))
    if {one.cluster for one in servers.found.values() if one.fits(_placement(config))} == {cluster}:
        return Home(expected=cluster)
    if config.get("placement") is None:
        return home
    if url := (await asyncio.shield(_urls_by_cluster(js.connection))).get(cluster):
        return dataclasses.replace(home, url=url)
    if js.linked or not servers.found:
        return Home(expected=cluster)
    why = f"with placement tags, it returns only if servers includes a URL of {cluster}"
    return Home(notes=(_differs(name, cluster, why),))


@functools.lru_cache(maxsize=2)
def _urls_by_cluster(connection: Connection) -> asyncio.Future[dict[str, str]]:
    """One of the configured servers for each cluster. All streams of a run share the result."""

    async def entry(url: str) -> tuple[str, str]:
        async with _connected(connection, url) as other:
            same_domain = other is not None and other.info.get("domain") == connection.info.get("domain")
            return str(other.info.get("cluster")) if other and same_domain else "", url

    async def entries() -> dict[str, str]:
        return dict(await asyncio.gather(*map(entry, connection.options.servers)))

    return asyncio.ensure_future(entries())


@contextlib.asynccontextmanager
async def _connected(like: Connection, url: str) -> t.AsyncIterator[Connection | None]:
    """A second connection with the same credentials; `None` if that server is unavailable."""
    connection = None
    with contextlib.suppress(NatsError):
        connection = await connect_once(dataclasses.replace(like.options, servers=(url,)))
    try:
        yield connection
    finally:
        if connection is not None:
            await connection.close()


def _placement(config: Json) -> Json:
    return config.get("placement") or {}


def _cluster_of(info: StreamInfo | None) -> str:
    return str((info.cluster or {}).get("name") or "") if info is not None else ""


def _differs(stream: str, cluster: str, why: str) -> Note:
    text = (
        f"stream {stream} does not return to cluster {cluster}: {why}. To move it later, which adds the cluster to its "
        f"placement, run: nats stream edit {shlex.quote(stream)} --cluster {shlex.quote(cluster)}"
    )
    return Note("cluster_differs", text, stream=stream)


def _unknown(stream: str, cluster: str) -> Note:
    text = (
        f"stream {stream}: the backup does not record the stream's cluster, so it is restored to "
        f"{cluster or 'the nearest one'}. If it belongs elsewhere, move it with nats stream edit --cluster."
    )
    return Note("cluster_unknown", text, stream=stream)
