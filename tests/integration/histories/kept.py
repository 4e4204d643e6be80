# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup of a history: every moment that it holds is compared with what another reader saw."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path
from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup, inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.chain import chained, open_backup
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.merge import Wanted, merge
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import tails_of
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import StreamResult
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.model import RestoreOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.stream import restore_stream
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.reader import Moment, read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot

from integration.histories.steps import STREAM
from integration.histories.watch import Witness
from integration.tail.kit import seen
from servers.oracle import Message, Reader
from servers.server import Endpoint

# A restored stream must not drop anything before it is compared.
KEEP = {"retention": "limits", "max_age": 0, "max_msgs": -1, "max_msgs_per_subject": -1, "max_bytes": -1}


class Kept:
    """The directory of a backup, and the states of the stream at each of its moments."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.newest = Witness((), False)
        self._moments: dict[int, Witness] = {}
        self._base: Witness | None = None

    def check(self, result: StreamResult, witness: Witness) -> None:
        """Check the newest moment. Raises AssertionError."""
        if result.status == "unchanged":
            return
        self.newest = witness
        backup = self._inspect()
        if chained(backup):
            moment = self._all_moments(backup)[-1]
            self._moments[moment.time_ns] = witness
            self._compare(backup, moment)
            self._consumers(moment, witness)
        else:
            self._moments, self._base = {}, witness
            self._compare(backup, None)

    def check_all(self) -> None:
        """Check every moment that can be restored."""
        backup = self._inspect()
        if not chained(backup):
            self._compare(backup, None)
            return
        for moment in self._all_moments(backup):
            self._compare(backup, moment)

    def _inspect(self) -> Backup:
        backup = inspect(str(self.path), "full")
        assert backup.valid, backup.problems
        return backup

    def _all_moments(self, backup: Backup) -> list[Moment]:
        assert backup.manifest
        assert backup.manifest.chain
        after, found = backup.manifest.chain["after"], []
        for name in tails_of(backup.manifest):
            found += [one for one in read_tail(self.path / name, after) if isinstance(one, Moment)]
            after = found[-1].last_seq
        assert len(found) == backup.manifest.chain["moments"]
        assert found[-1].state == backup.state
        return found

    def _compare(self, backup: Backup, moment: Moment | None) -> None:
        if moment is None:
            assert self._base
            # V1 archives may have a part of what came later. The first increment has all of it.
            archive, last = open_snapshot(backup.data, None, backup.known_bytes), int(backup.state["last_seq"])
            wrong = self._base.against((one for one in self._read(archive) if one.seq <= last), last)
        else:
            chain = open_backup(backup, backup.data, moment.time_ns)
            assert chain.exact
            wrong = self._moments[moment.time_ns].against(self._read(chain), moment.last_seq)
        assert not wrong, (moment and (moment.time_ns, moment.state), backup.state, wrong[:5], len(wrong))

    @staticmethod
    def _read(archive: Any) -> list[Message]:
        found = [seen(message) for message in archive.messages()]
        assert [one.seq for one in found] == sorted({one.seq for one in found})
        return found

    @staticmethod
    def _consumers(moment: Moment, witness: Witness) -> None:
        one, other = witness.states[0].consumers, witness.states[-1].consumers
        if len(witness.states) == 2 and one == other:
            found = {each["name"]: (each["config"], each["ack_floor"]) for each in moment.consumers}
            wanted = {name: (each["config"], each["ack_floor"]) for name, each in one.items()}
            assert found == wanted, (found, wanted)

    async def restore(self, server: Endpoint, reader: Reader, *, merged: bool) -> dict[str, Any]:
        """Restore the newest moment in place of the live stream. Returns its state."""
        loop = asyncio.get_running_loop()
        path = self.path
        if (merged or server.line < (2, 15)) and chained(inspect(str(path), "none")):
            path = self.path.with_name("merged")
            shutil.rmtree(path, ignore_errors=True)
            path.mkdir()
            await loop.run_in_executor(None, merge, Wanted(str(self.path)), str(path))
        backup = inspect(str(path), "full")
        assert backup.valid, backup.problems
        await reader.ask(f"STREAM.DELETE.{STREAM}", check=False)
        async with Session(make_options(server.connection("app"))) as session:
            await restore_stream(session, backup, RestoreOptions(config=KEEP))
        return backup.state
