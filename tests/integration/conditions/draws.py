# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws production conditions: server settings, the state of the cluster, its streams and its traffic."""

from __future__ import annotations

import dataclasses
import random

from integration.restore.quotas import MIXES, VERSIONS
from servers import Cluster, Options, Server
from servers.binaries import DEFAULT_SERVER
from servers.config import merge

KIB, MIB = 1 << 10, 1 << 20
#: Options from the server's opts.go: the first release series that has each, and values that operators use.
SETTINGS = {
    "jetstream.sync_interval": ((2, 10), ("always", "always", "always", "1s")),
    "jetstream.cipher": ((2, 10), ("aes", "chacha")),
    "jetstream.domain": ((2, 10), ("hub",)),
    "jetstream.strict": ((2, 11), (True, False)),
    "jetstream.max_buffered_msgs": ((2, 11), (5000,)),
    "jetstream.max_buffered_size": ((2, 11), (MIB,)),
    "jetstream.request_queue_limit": ((2, 10), (1000,)),
    "jetstream.info_queue_limit": ((2, 14), (1000,)),
    "jetstream.max_concurrent_io": ((2, 12), (4,)),
    "jetstream.limits.max_ack_pending": ((2, 10), (100,)),
    "jetstream.limits.max_request_batch": ((2, 10), (10,)),
    "jetstream.limits.duplicate_window": ((2, 10), ("10s",)),
    "jetstream.limits.default_max_consumers": ((2, 15), (10,)),
    "max_payload": ((2, 10), (16 * KIB, 64 * KIB, 8 * MIB)),
    "max_pending": ((2, 10), (MIB, 8 * MIB)),
    "max_control_line": ((2, 10), (512,)),
    "max_subscriptions": ((2, 10), (10,)),
    "max_subscription_tokens": ((2, 10), (12,)),
    "write_deadline": ((2, 10), ("2s",)),
    "ping_interval": ((2, 10), ("5s",)),
    "no_fast_producer_stall": ((2, 10), (True,)),
}
CLUSTER_SETTINGS = {
    "jetstream.unique_tag": ((2, 10), ("az:",)),
    "jetstream.max_outstanding_catchup": ((2, 10), (MIB,)),
    "jetstream.meta_compact": ((2, 11), (10,)),
    "jetstream.meta_compact_sync": ((2, 12), (True,)),
    "jetstream.limits.max_ha_assets": ((2, 10), (12,)),
    "cluster.compression": ((2, 10), ("s2_auto", "s2_best")),
    "cluster.pool_size": ((2, 10), (-1, 1)),
    "cluster.no_advertise": ((2, 10), (True,)),
}
STATES = ("healthy", "killed", "stopped", "catching up", "election", "lame duck")


@dataclasses.dataclass(frozen=True)
class Case:
    """The fields from `replicas` on describe the stream S. The account also has a bucket."""

    versions: tuple[str, ...] = (DEFAULT_SERVER,)
    settings: tuple[tuple[str, object], ...] = ()
    spare_assets: int = 0
    state: str = "healthy"
    #: Three clients each create and delete a consumer of S, once a second.
    short_lived_consumers: bool = False
    #: A stream captures the account's advisories.
    advisories: bool = False
    replicas: int = 1
    retention: str = "limits"
    storage: str = "file"
    compression: str = "none"
    #: 200 "blobs" of 4 kB, 20,000 JSON "events", or 170,000 "readings" of a few bytes.
    messages: str = "blobs"
    #: Another stream sources from it.
    sourced: bool = False
    #: How the stream restore finds S: deleted ("create"), or partly purged. "rollback" is a replacement that fails.
    operation: str = "create"

    @property
    def clustered(self):
        return len(self.versions) > 1


def _series(version):
    return tuple(map(int, version.split(".")[:2]))


def draw(seed, *, clustered=False, versions=VERSIONS):
    """Three of four cases have a cluster, and half have the newest version."""
    chance = random.Random(seed)
    clustered = clustered or chance.random() < 0.75
    mixes = [mix[: 3 if clustered else 1] for mix in MIXES if set(mix) <= set(versions)]
    mix = chance.choice(mixes) if chance.random() < 0.5 else (versions[-1],) * (3 if clustered else 1)
    oldest = min(map(_series, mix))
    settings = {
        name: chance.choice(values)
        for name, (since, values) in {**SETTINGS, **(CLUSTER_SETTINGS if clustered else {})}.items()
        if chance.random() < (0.4 if name == "jetstream.sync_interval" else 0.2) and oldest >= since
    }
    if "max_pending" in settings and settings.get("max_payload", MIB) > settings["max_pending"]:
        del settings["max_payload"]  # no server starts with that
    memory = oldest >= (2, 15) and chance.random() < 0.2
    retention = chance.choice(("limits", "limits", "interest", "interest", "workqueue"))
    return Case(
        versions=mix,
        settings=tuple(settings.items()),
        spare_assets=chance.randrange(3),
        state=chance.choice(STATES) if clustered else "healthy",
        short_lived_consumers=chance.random() < 0.4,
        advisories=chance.random() < 0.3,
        replicas=chance.choice((1, 3, 3)) if clustered else 1,
        retention=retention,
        storage="memory" if memory else "file",
        compression=chance.choice(("none", "none", "s2")) if not memory else "none",
        messages=chance.choice(("blobs", "blobs", "events", "readings" if retention == "limits" else "blobs")),
        sourced=retention == "limits" and chance.random() < 0.4,
        operation=chance.choice(("create", "create", "replace", "merge", "rollback")),
    )


def servers_of(case):
    """Servers with the settings of a case. They are not started yet."""
    settings, extra = dict(case.settings), {"lame_duck_duration": "10m", "lame_duck_grace_period": "9m"}
    own = {"encryption": settings.pop("jetstream.cipher", None), "domain": settings.pop("jetstream.domain", None)}
    for name, value in settings.items():
        nested = value
        for key in reversed(name.split(".")):
            nested = {key: nested}
        extra = merge(extra, nested)
    if not case.clustered:
        return Server(Options(version=case.versions[0], extra=extra, **own))
    versions = {f"n{number + 1}": one for number, one in enumerate(case.versions)}
    tags = {name: [f"az:{name}"] for name in versions}
    return Cluster(Options(version=case.versions[0], versions=versions, tags=tags, extra=extra, **own))
