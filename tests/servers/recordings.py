# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real answers of each server line, in the folder `recorded`. `make recordings` writes them anew."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import Cluster, Options, oracle
from .binaries import LINES

FOLDER = Path(__file__).with_name("recorded")
#: Servers leave these out while they are 0, or they depend on who leads.
NOW_AND_THEN = (
    "lag",
    "inflight",
    "pending",
    "snapshot",
    "desired",
    "ha_assets",
    "traffic_account",
    "system_account",
    "streams_leader",
    "consumers_leader",
)
STREAM = {"name": "A", "subjects": ["a"], "num_replicas": 3}
DETAILS = dict.fromkeys(("accounts", "streams", "consumer", "config", "raft"), True)


async def answers(cluster: Cluster) -> dict[str, Any]:
    """Send each kind of request that the collection relies on; return the answers by subject."""
    clients = {user: await oracle.connect(cluster, user) for user in ("app", "sys")}
    found = {}

    async def ask(subject: str, body: Any = None, user: str = "app") -> None:
        found[subject] = await oracle.connection_reader(cluster, clients[user]).ask(subject, body, check=False)

    await ask("STREAM.CREATE.A", STREAM)
    for _message in range(3):
        await oracle.store(clients["app"], "a", b"text", {"Name": "value"})
    await ask("STREAM.MSG.DELETE.A", {"seq": 2})
    await ask(
        "CONSUMER.DURABLE.CREATE.A.one", {"stream_name": "A", "config": {"durable_name": "one", "ack_policy": "all"}}
    )
    await ask("STREAM.UPDATE.A", {**STREAM, "max_msgs": 10})
    await ask("STREAM.INFO.A", {"deleted_details": True})
    await ask("STREAM.MSG.GET.A", {"seq": 1})
    for subject in ("INFO", "STREAM.LIST", "STREAM.NAMES", "CONSUMER.LIST.A", "CONSUMER.INFO.A.one"):
        await ask(subject)
    for missing in ("STREAM.INFO.NONE", "CONSUMER.INFO.A.none"):
        await ask(missing)
    await ask("$SYS.REQ.SERVER.PING.JSZ", {**DETAILS, "server_name": cluster.wait_meta_leader().name}, "sys")
    found["$SYS.REQ.SERVER.PING.JSZ"]["data"]["config"]["store_dir"] = "store"
    await ask("SERVER.REMOVE", {"peer": "none"}, "sys")
    await ask("STREAM.SNAPSHOT.A", {"deliver_subject": "nobody"})
    other = {**found["STREAM.SNAPSHOT.A"]["config"], "name": "B", "subjects": ["b"], "num_replicas": 1}
    await ask("STREAM.RESTORE.B", {"config": other, "state": found["STREAM.SNAPSHOT.A"]["state"]})
    for client in clients.values():
        await client.close()
    return found


def fields(value: Any, at: str = "") -> Iterator[str]:
    """Each field with its type. Kinds of answers and codes of errors have their value instead."""
    if isinstance(value, dict):
        for key in value.keys() - set(NOW_AND_THEN):
            yield from fields(value[key], f"{at}/{key}")
    elif isinstance(value, list):
        for one in value:
            yield from fields(one, f"{at}[]")
    else:
        yield f"{at}: {value if at.endswith(('/type', '/err_code')) else type(value).__name__}"


def recorded(version: str) -> dict[str, Any]:
    """The recording of a version's line, or the newest one."""
    own = [line for line in LINES if line.split(".")[:2] == version.split(".")[:2]]
    return json.loads((FOLDER / f"{(own or LINES)[-1]}.json").read_text(encoding="utf-8"))


if __name__ == "__main__":
    for _version in LINES:
        with Cluster(Options(version=_version)) as _cluster:
            _lines = (f"{json.dumps(key)}: {json.dumps(one)}" for key, one in oracle.run(answers(_cluster)).items())
            (FOLDER / f"{_version}.json").write_text("{\n" + ",\n".join(_lines) + "\n}\n", encoding="utf-8")
