# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The engine without Ansible, as a process to be measured: what the modules do between their start and their result.

usage: engine.py increment URL PATH STREAM               (only the new messages)
       engine.py {full_set,incremental_set} URL PATH     (a set of the account)
       engine.py {grow,restore_chain} URL PATH STREAM    (100 increments; the restore of them)
       engine.py drill BINARY PATH
       engine.py merge PATH TARGET
       engine.py verify PATH {python,numba}
"""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401  first, as in modules  # pylint: disable=unused-import

# isort: split
import asyncio
import json
import os
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session


async def backup(session: Session, path: str, stream: str) -> None:
    """What jetstream_stream_backup does."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.stream import backup_stream

    print((await backup_stream(session, stream, path, BackupOptions(), check=False)).status)


async def increment(session: Session, path: str, stream: str) -> None:
    """What jetstream_stream_backup does with `mode=incremental`."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.stream import backup_stream

    done = await backup_stream(session, stream, path, BackupOptions(mode="incremental"), check=False)
    assert done.new_messages, done
    print(json.dumps({"bytes": done.bytes, "messages": done.new_messages}))


async def grow(session: Session, path: str, stream: str) -> None:
    """Add a backup and 100 increments of 1 MB each."""
    import nats

    client = await nats.connect(sys.argv[2], user="app", password=os.environ["BENCH_PASSWORD"])
    await backup(session, path, stream)
    for _increment in range(100):
        for _message in range(999):
            await client.publish(f"{stream.lower()}.new", os.urandom(500) + bytes(500))
        await client.jetstream(timeout=30).publish(f"{stream.lower()}.new", os.urandom(1000))
        await increment(session, path, stream)
    await client.close()


async def back_up_set(session: Session, path: str, mode: str) -> None:
    """What jetstream_account_backup does with `sets=true`."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.account import AccountOptions
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
    from ansible_collections.natsops.jetstream.plugins.module_utils._backup.sets import SetBackup
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.repository import (
        DirectoryRepository,
    )

    run = SetBackup(session, DirectoryRepository(path), AccountOptions(stream=BackupOptions(mode=mode)), check=False)
    results, _warnings = await run.run()
    assert all(result.failure is None for result in results), [r.reason for r in results if r.failure]
    print(json.dumps({"changed": sum(result.changed for result in results), "streams": len(results)}))


async def restore_chain(session: Session, path: str, stream: str) -> None:
    """What jetstream_stream_restore does with a backup that may have increments."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
    from ansible_collections.natsops.jetstream.plugins.module_utils._restore.model import RestoreOptions
    from ansible_collections.natsops.jetstream.plugins.module_utils._restore.stream import restore_stream

    done = await restore_stream(session, inspect(path), RestoreOptions())
    assert done.stream == stream, done
    print(done.status)


def merge(path: str, target: str) -> None:
    """What jetstream_backup_merge does."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.merge import Wanted, merge

    os.mkdir(target)
    print(merge(Wanted(path), target).state["messages"])


async def drill(binary: str, path: str) -> None:
    """Restore a backup into a private server and read it back."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.reader import BackupReader, Query
    from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox.drill import DrillOptions, DrillRun

    (done,) = await DrillRun(DrillOptions(binary)).run({path: BackupReader(Query())})
    assert done.status == "identical", (done.reason, done.differences)
    print(done.status)


async def run(verb: str, url: str, path: str, stream: str) -> None:
    """Do it; any failure ends the process with a traceback."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
    from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session

    options = make_options({**json.loads(os.environ["BENCH_LOGIN"]), "servers": [url]})
    async with Session(options) as session:
        if verb.endswith("_set"):
            await back_up_set(session, path, verb.partition("_")[0])
            return
        await {"increment": increment, "grow": grow, "restore_chain": restore_chain}[verb](session, path, stream)


def verify(path: str, engine: str) -> None:
    """Check a backup in full."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect

    if engine == "python":
        sys.modules["numba"] = None  # type: ignore[assignment]
    found = inspect(path, "full")
    found.require_valid()
    assert found.report
    assert str(found.report.engine).startswith(engine)


if __name__ == "__main__":
    if sys.argv[1] == "verify":
        verify(sys.argv[2], sys.argv[3])
        sys.exit()
    if sys.argv[1] == "merge":
        merge(sys.argv[2], sys.argv[3])
        sys.exit()
    if sys.argv[1] == "drill":
        asyncio.run(drill(sys.argv[2], sys.argv[3]))
        sys.exit()
    asyncio.run(run(sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[4] if len(sys.argv) > 4 else ""))
