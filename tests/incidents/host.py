# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup host: runs the runbooks and their printed commands."""

from __future__ import annotations

import collections
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lifetime import processes, runbooks
from lifetime.clock import Clock
from servers import oracle
from servers.server import Endpoint, Server

from . import reports
from .application import read
from .draws import Case
from .reports import Report
from .truth import Messages

ACCOUNT = "APP"
# Reports and accepted losses have times in whole seconds. ansible-playbook takes longer than this to start.
_STARTUP = {"restore": 1.0, "backup": 1.0, "accept": 2.0}


class Host:
    def __init__(self, case: Case, servers: Endpoint, home: Path, log: Callable[[str], None]) -> None:
        self._case, self._servers, self._home, self._log = case, servers, home, log
        self.repository, self._reports = home / "repository", home / "reports"
        self._last_saved = 0.0
        self.cpu = collections.Counter[str]()

    def _module(self, module: str, arguments: dict[str, Any]) -> dict[str, Any]:
        result, counts = processes.run(processes.Call(module, arguments, Clock(), self._home))
        self.cpu[module] += counts["cpu_ms"]
        if result.get("error") == "unexpected":
            raise AssertionError(f"{module} crashed: {result['msg']} {result.get('exception')}")
        return result

    def run(self, verb: str, variables: dict[str, Any] | None = None, *, check: bool = False) -> Report:
        inventory = {
            "jetstream_system": self._servers.connection("sys"),
            "jetstream_accounts": [{"name": ACCOUNT, **self._servers.connection("app")}],
            "jetstream_repository": str(self.repository),
            "jetstream_reports": str(self._reports),
            "jetstream_safety_path": str(self._home / "safety"),
            "jetstream_fetch_path": str(self._home / "fetched"),
            "assess_sample_interval": 0.2,
            "backup_mode": self._case.mode,
            "backup_keep": {"last": 1} if self._case.prunes else {},
            **(variables or {}),
        }
        if not check:
            pause = _STARTUP.get("accept" if f"{verb}_given_up" in inventory else verb, 0)
            time.sleep(max(0, self._last_saved + pause - time.time()))
        began, state = time.time(), self.saved_state()
        report = runbooks.run(verb, inventory, self._module, check_mode=check, saves=True)
        if (verb in _STARTUP and not check) or state != self.saved_state():
            self._last_saved = time.time()
        self._log(f"  {verb}{' --check' * check} {variables or ''} [{time.time() - began:.1f} s]")
        lines = [f"{report['outcome']}: {report['sentence']}"]
        lines += [f"{one['code']}/{one['cause']}: {one['msg']}" for one in report["warning_details"]]
        lines += [f"{one['id']}: {one['detail']}" for one in report["details"].get("findings") or ()]
        lines += [f"next: {one}" for one in report["next"]]
        self._log("\n".join(f"      {line}" for line in lines))
        return report

    def restore(self, variables: dict[str, Any]) -> Report:
        """Run a restore. If it asks for a confirmation, give it."""
        report = self.run("restore", variables)
        consent = reports.consent(report)
        return self.run("restore", {**variables, **consent}) if consent else report

    def saved_state(self) -> int:
        """When assess last saved the cluster state."""
        file = self._reports / "latest-picture.json"
        return file.stat().st_mtime_ns if file.exists() else 0

    def sets(self) -> list[str]:
        """The finished backup sets, the newest last."""
        return sorted(one.stem for one in (self.repository / ACCOUNT).glob("[0-9]*Z.json"))

    def copy(self) -> Path:
        """Another copy of the repository. What a restore records there, the scheduled backups never see."""
        shutil.rmtree(self._home / "copy", ignore_errors=True)
        return shutil.copytree(self.repository, self._home / "copy", symlinks=True)

    def delete_merge_logs(self) -> None:
        for log in [*self._home.glob(f"*/{ACCOUNT}/merges/*.json"), *(self._home / "safety").rglob("merges.json")]:
            log.unlink()

    def content(self, name: str, stream: str, spare: Server, *, damaged: bool) -> Messages | str:
        """What a client reads after a set is restored on the spare server, or the error of that restore."""
        if not (self.repository / ACCOUNT / name / stream).exists():
            return frozenset()
        options = {
            "path": str(self.copy() / ACCOUNT / name / stream),
            **({"replicas": 1} if self._case.replicas else {}),
        }
        try:
            result = self._module("jetstream_stream_restore", {**spare.connection("app"), **options})
            if result.get("failed"):
                return f"{result['error']}: {result['msg']}"
            return read(spare, stream, damaged=damaged).messages
        finally:
            for one in oracle.stream_names(spare):
                oracle.ask(spare, f"STREAM.DELETE.{one}")
