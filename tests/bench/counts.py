# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares counts that do not depend on the machine's speed with those in counts.json. `--record` writes that file."""

from __future__ import annotations

import asyncio
import json
import sys
import tempfile
from pathlib import Path
from typing import Any

from bench import aged, replicated, small_messages, tenants
from bench.counting import READS_AND_WRITES, SNAPSHOT_CALLS
from bench.link import Link
from bench.measuring import Bench, measure_module
from bench.scale import add_history, fill
from servers import Cluster, Options, Server, oracle
from servers.ansible import ModuleProcess

RECORDED = Path(__file__).with_name("counts.json")
PRELUDE = str(Path(__file__).with_name("counting.py"))
STREAMS, SETS, MESSAGES, TENANTS = 100, 30, 50_000, 40
Counts = dict[str, dict[str, int]]


def counted() -> Counts:
    """Run each kind of work once."""
    found: Counts = {}
    with Server() as server, tempfile.TemporaryDirectory() as root:
        path, file = f"{root}/backups/APP", Path(root, "counts")
        env = {"NATSOPS_PRELUDE": PRELUDE, "NATSOPS_COUNTS": str(file)}

        def count(title: str, module: str, **options: Any) -> None:
            link = Link(server.port)
            through = {"servers": [link.url]} if "servers" in options else {}
            running = ModuleProcess(f"jetstream_{module}", {**options, **through}, env=env)
            link.carry(running.process)
            result = running.wait()
            assert not result.get("failed"), result["msg"]
            found[title] = {**json.loads(file.read_text(encoding="utf-8")), **link.counts}
            file.unlink()

        backup = {**server.connection(), "path": path, "sets": True, "mode": "auto"}
        asyncio.run(fill(server, "app", STREAMS))
        count("first backup", "account_backup", **backup)
        add_history(Path(path), SETS)
        count("backup, nothing changed", "account_backup", **backup)
        asyncio.run(fill(server, "app", 1, create=False))
        count("backup, one stream changed", "account_backup", **backup)
        count("newest backups", "backup_info", path=path, newest_only=True)
        count("restore", "account_restore", **server.connection("other"), path=path, set="latest")
        count("report", "backup_report", path=path, dest=f"{root}/page.html")
        count("prune", "backup_prune", path=path, keep_last=SETS + 1)
        aged.counts(server, f"{root}/aged", count)
    return found


def of_small_messages() -> Counts:
    """Polling makes the other counts of these operations depend on the server's speed."""
    found: Counts = {}
    for form, version in small_messages.FORMATS.items():
        with Server(Options(version=version)) as server, tempfile.TemporaryDirectory() as root:
            bench, file = Bench(server, Path(root)), Path(root, "counts")
            env = {"NATSOPS_PRELUDE": PRELUDE, "NATSOPS_COUNTS": str(file), "NATSOPS_COUNT_CALLS": "1"}
            for one in small_messages.operations(bench, MESSAGES):
                one.prepare()
                before = server.monitor("/varz")
                result = ModuleProcess(f"jetstream_{one.module}", one.options, env=env).wait()
                assert not result.get("failed"), result["msg"]
                counts, after = json.loads(file.read_text(encoding="utf-8")), server.monitor("/varz")
                found[f"{form}: {one.title}"] = {
                    **{name: counts[name] for name in (SNAPSHOT_CALLS, "KiB allocated")},
                    "KiB transferred": sum(after[name] - before[name] for name in ("in_bytes", "out_bytes")) // 1024,
                }
    return found


def of_replicated() -> Counts:
    """The restore of an account with three replicas. It polls until they are current, so reads are not counted."""
    names = [f"EVENTS{number:02}" for number in range(replicated.STREAMS)]
    with Cluster(Options()) as cluster, tempfile.TemporaryDirectory() as root:
        bench, file = Bench(cluster, Path(root)), Path(root, "counts")
        options = {**cluster.connection(), "path": replicated.back_up(bench, names, MESSAGES // 50)}
        env = {"NATSOPS_PRELUDE": PRELUDE, "NATSOPS_COUNTS": str(file), "NATSOPS_COUNT_CALLS": "1"}
        bench.delete(*names)

        async def changes() -> int:
            client = await oracle.connect(cluster)
            kinds = ("CREATE", "RESTORE", "UPDATE", "DELETE")
            heard = [await client.subscribe(f"$JS.API.*.{kind}.>") for kind in kinds]
            await client.flush()
            result = await asyncio.to_thread(ModuleProcess("jetstream_account_restore", options, env=env).wait)
            assert "replicated_at" in result, result["msg"]
            await client.close()
            return sum(one.delivered for one in heard)

        requests = asyncio.run(changes())
        counts = json.loads(file.read_text(encoding="utf-8"))
    own = {name: counts[name] for name in (SNAPSHOT_CALLS, "KiB allocated", "file operations")}
    return {"restore with three replicas": {**own, "requests that change streams": requests}}


def of_tenants() -> Counts:
    """Whole runbooks on many accounts. Starts of a module and traffic must not grow faster than the accounts do."""
    found: Counts = {}
    with tempfile.TemporaryDirectory() as root:
        python, starts = Path(root, "python"), Path(root, "starts")
        python.write_text(f'#!/bin/sh\necho >> {starts}\nexec {sys.executable} "$@"\n')
        python.chmod(0o700)

        def count(server: Server, verb: str, **variables: Any) -> None:
            starts.write_text("")
            before = server.monitor("/varz")
            tenants.runbook(Bench(server, Path(root)), verb, ansible_python_interpreter=str(python), **variables)
            after = server.monitor("/varz")
            found[f"playbook {verb}, {TENANTS} accounts"] = {
                "starts of a module": len(starts.read_text()),
                "connections": after["total_connections"] - before["total_connections"],
                "KiB transferred": sum(after[name] - before[name] for name in ("in_bytes", "out_bytes")) // 1024,
            }

        with Server(tenants.options(TENANTS)) as server:
            tenants.fill(server)
            count(server, "backup", backup_keep={"last": 1})
            for verb in ("assess", "verify", "history"):
                count(server, verb)
        with Server(tenants.options(TENANTS)) as empty:
            count(empty, "cluster_loss", cluster_loss_confirm=empty.name)
    return found


def of_start() -> Counts:
    """The collection's files that the simplest backup and restore load."""
    found: Counts = {}
    with Server() as server, tempfile.TemporaryDirectory() as root:
        asyncio.run(fill(server, "app", 1))
        for module, user, more in (("stream_backup", "app", {"stream": "S00000"}), ("stream_restore", "other", {})):
            log, options = Path(root, "log"), {**server.connection(user), "path": f"{root}/backup", **more}
            measure_module(module, options, log, PYTHONPROFILEIMPORTTIME="1")
            found[f"start of {module}"] = {"files loaded": log.read_text().count(" ansible_collections.natsops.")}
    return found


def grown(before: Counts, now: Counts) -> list[str]:
    """A line for each operation without recorded counts, and for each count that has grown too much."""
    unknown = [
        f"{title}: {RECORDED.name} has no counts. Record them with `make bench-check BENCH_ARGS=--record`."
        for title in now
        if title not in before
    ]
    return unknown + [
        f"{title}: {value:,} {name}, and {was:,} were recorded"
        for title, counts in now.items()
        if title in before
        for name, value in counts.items()
        for was in [before[title].get(name, 0)]
        if value > _allowed(name, was)
    ]


def _allowed(name: str, recorded: int) -> float:
    """Counts may grow by a tenth."""
    if name == "KiB allocated":
        return recorded * 1.5 + 4096  # it also depends on Python's version, and on how threads take turns
    # The C library reads files of the machine, such as /etc/passwd.
    return recorded * 1.1 + (50 if name in (READS_AND_WRITES, "KiB transferred") else 0)


def main() -> str | None:
    """Entry point."""
    now = {**counted(), **of_small_messages(), **of_replicated(), **of_tenants(), **of_start()}
    for title, counts in now.items():
        print(f"{title}: {', '.join(f'{value:,} {name}' for name, value in sorted(counts.items()))}")
    if "--record" in sys.argv:
        RECORDED.write_text(json.dumps(now, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    return "\n".join(grown(json.loads(RECORDED.read_text(encoding="utf-8")), now)) or None


if __name__ == "__main__":
    sys.exit(main())
