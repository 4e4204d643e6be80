# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes of the verbs that take backups, or work on them."""

from __future__ import annotations

import contextlib
import json
from functools import partial
from pathlib import Path
from typing import Any

from chaos.scenes import STREAMS, Scene, Stage, content, run, same
from integration import faults
from servers import oracle, wait_for


def backup(stage: Stage, size: int = 1, module: str = "account_backup", **options: Any) -> Scene:
    """One stream has changed since the last backup, and one has not."""
    sets = options.get("sets", True)
    endpoint, old = stage.sets(2, size, sets=sets, mode=options.get("mode", "full"))
    faults.publish(endpoint, "A", 3, 100, "new")
    oracle.ask(endpoint, "STREAM.MSG.DELETE.A", {"seq": 7, "no_erase": True})
    wait_for(lambda: oracle.consumers(endpoint, "A")["two"]["num_pending"] == 16, 10, "the consumers")
    holds = partial(stage.holds, stage.account / "latest" if sets else stage.account, content(endpoint))
    options = {**endpoint.connection(), "path": str(stage.account), **options}
    earlier = list(stage.account.glob("2*Z*"))

    def done() -> None:
        holds()
        assert all(one.exists() for one in earlier), "an earlier set is gone"

    return Scene(module, options, done, partial(holds, old), endpoint)


def prune(stage: Stage, *, copies: bool = False) -> Scene:
    """Two of three sets go. The newest builds on their files."""
    _server, wanted = stage.sets(3, mode="incremental")
    if copies:
        run("backup_copy", path=stage.account, dest=stage.place, sets="all")
    holds = partial(stage.place_holds, wanted) if copies else partial(stage.holds, stage.account / "latest", wanted)

    def done() -> None:
        holds()
        left = list(stage.root.glob("place/APP/sets/*" if copies else "backups/APP/2*Z"))
        assert len(left) == 1, f"{len(left)} sets are left"

    path = f"{stage.place}/APP" if copies else str(stage.account)
    return Scene("backup_prune", {"path": path, "keep_last": 1}, done, holds)


def copy(stage: Stage) -> Scene:
    """The place is one set behind."""
    server, old = stage.sets(1)
    options = {"path": str(stage.account), "dest": stage.place}
    run("backup_copy", **options)
    faults.publish(server, "A", 3, 100, "new")
    run("account_backup", **server.connection(), path=stage.account, sets=True)
    holds = partial(stage.place_holds, content(server))
    return Scene("backup_copy", options, holds, partial(holds, old))


def fetch(stage: Stage) -> Scene:
    """The newest copy comes back into a directory."""
    _server, wanted = stage.sets(1)
    run("backup_copy", path=stage.account, dest=stage.place)
    options = {"source": f"{stage.place}/APP", "path": f"{stage.root}/fetched"}
    return Scene("backup_fetch", options, partial(stage.holds, stage.root / "fetched/latest", wanted))


def rekey(stage: Stage) -> Scene:
    """The copies get a new key. At any time, one of the two opens them."""
    from pyrage import x25519

    _server, wanted = stage.sets(1)
    old, new = x25519.Identity.generate(), x25519.Identity.generate()
    for name, text in {"old": old, "new": new, "both": f"{old}\n{new}"}.items():
        (stage.root / name).write_text(f"{text}\n")
    run("backup_copy", path=stage.account, dest=stage.place, recipients=[str(old.to_public())])
    options = {"path": f"{stage.place}/APP", "identity_file": f"{stage.root}/old", "recipients": [str(new.to_public())]}
    done, always = (partial(stage.place_holds, wanted, identity_file=stage.root / name) for name in ("new", "both"))
    return Scene("backup_rekey", options, done, always)


def merge(stage: Stage) -> Scene:
    """A chain becomes a full backup."""
    _server, wanted = stage.sets(3, mode="incremental")
    options = {"path": str(stage.account), "dest": f"{stage.root}/merged"}
    return Scene("backup_merge", options, partial(stage.holds, stage.root / "merged", wanted))


def salvage(stage: Stage) -> Scene:
    """The streams of a stopped server are saved. Its disk never changes."""
    server = stage.filled()
    wanted = content(server)
    server.stop()
    disk = faults.tree(server.store)
    options = {"store_dir": str(server.store), "path": f"{stage.root}/saved", "server_binary": str(server.program)}
    done = partial(stage.holds, stage.root / "saved/APP", wanted)
    return Scene("salvage", options, done, lambda: same(faults.tree(server.store), disk))


def drill(stage: Stage) -> Scene:
    """A set is rehearsed. The backups stay as they are, and the private server goes with its store."""
    server, wanted = stage.sets(2, mode="incremental")
    temporary, holds = stage.root / "temporary", partial(stage.holds, stage.account / "latest", wanted)
    temporary.mkdir()

    def nothing_left() -> None:
        holds()
        notes = [json.loads((stage.account / "latest" / name / "drill.json").read_bytes()) for name in STREAMS]
        assert all(note["status"] == "identical" for note in notes), f"a good backup counts as bad: {notes}"
        # A run that is killed before its marks are whole, or while it removes them, leaves only these.
        left = [one.name for one in temporary.glob("*/[!.]*") if one.name not in ("natsops.lock", "pid")]
        assert not left, f"files of a private server are left: {left}"
        for process in Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                assert bytes(temporary) not in process.read_bytes(), "a private server still runs"

    options = {"path": str(stage.account), "server_binary": str(server.program), "temp_path": str(temporary)}
    return Scene("backup_drill", {**options, "stall_timeout": 5, "timeout": 30}, holds, holds, None, nothing_left)


def pin(stage: Stage) -> Scene:
    """The pin of the oldest set gets no end. At no time may a prune take that set."""
    _server, _content = stage.sets(2)
    oldest = min(stage.account.glob("2*Z*/"))
    options = {"path": str(stage.account), "set": oldest.name, "reason": "audit"}
    run("backup_pin", **options, until="2099-01-01T00:00:00Z")

    def stays() -> None:
        run("backup_prune", path=stage.account, keep_last=1)
        assert oldest.is_dir(), "the pinned set is gone"

    def done() -> None:
        stays()
        assert not json.loads((stage.account / f"{oldest.name}.pin").read_bytes()).get("until")

    return Scene("backup_pin", options, done, stays)


def backup_stream(stage: Stage) -> Scene:
    """The backup of one stream takes the place of an older one."""
    server = stage.filled()
    options = {**server.connection(), "stream": "A", "path": str(stage.account / "A")}
    run("stream_backup", **options)
    old = content(server)["A"]
    faults.publish(server, "A", 3, 100, "new")
    holds = partial(stage.holds, stage.account, {"A": content(server)["A"]})
    return Scene("stream_backup", options, holds, partial(holds, {"A": old}), server)


def verify(stage: Stage) -> Scene:
    """A full check leaves its notes. No fault may give a good backup a bad name."""
    _server, wanted = stage.sets(1)
    for note in stage.account.glob("2*Z*/*/checked.json"):
        note.unlink()

    def good() -> None:
        assert run("backup_info", path=stage.account, verify="quick")["valid"], "a good backup counts as bad"

    def noted() -> None:
        stage.holds(stage.account / "latest", wanted)
        assert len(list(stage.account.glob("latest/*/checked.json"))) == len(STREAMS), "a note is missing"

    return Scene("backup_info", {"path": str(stage.account), "verify": "full"}, good, good, None, noted)
