# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup host: its inventory, keys and repositories, and the modules that it runs."""

from __future__ import annotations

import collections
import dataclasses
from pathlib import Path
from typing import Any

import pyrage

from . import processes
from .clock import HOUR, Clock
from .judge import Finding
from .processes import Call, Fault, KilledError, Pause, Result
from .report import Report
from .storage import ACCOUNT, Bucket, Directory

#: Whether the host has a local repository, and the kind of its object store.
LAYOUTS = {
    "directory": (True, ""),
    "diskless-file": (False, "file"),
    "copy-file": (True, "file"),
    "diskless-s3": (False, "s3"),
    "copy-s3": (True, "s3"),
}
#: Consecutive seeds take turns. A life on S3 takes twice as long as another.
ROTATION = [
    name
    for s3 in ("diskless-s3", "copy-s3")
    for name in ("directory", "diskless-file", "copy-file", s3, "diskless-file")
]


@dataclasses.dataclass(frozen=True)
class PlannedFault:
    """A fault for the next run of `module`, after this share of the fault points that its last run had."""

    module: str
    kind: str
    share: float


class Host:
    def __init__(self, home: Path, report: Report, plant: str, *, metadata_key: bool) -> None:
        self.clock, self.report, self._home, self._plant = Clock(), report, home, plant
        self._metadata_key = pyrage.x25519.Identity.generate() if metadata_key else None
        self.keys: list[Any] = []
        self.take_over = ""
        self.planned: PlannedFault | None = None
        #: The counts of the last run of each module.
        self.counts = collections.defaultdict[str, collections.Counter[str]](collections.Counter)
        self.scratch = home / "scratch"
        self.scratch.mkdir()

    def add_key(self) -> None:
        self.keys.append(pyrage.x25519.Identity.generate())

    def _key_file(self, name: str, keys: list[Any]) -> str:
        (self._home / name).write_text("\n".join(map(str, keys)), encoding="utf-8")
        return str(self._home / name) if self.keys else ""

    def recipients(self) -> dict[str, list[str]]:
        keys = {"recipients": self.keys[-1], "metadata_recipients": self._metadata_key} if self.keys else {}
        return {name: [str(key.to_public())] for name, key in keys.items() if key}

    def access(self, storage: Directory | Bucket, *, newest_key: bool = False) -> dict[str, Any]:
        """The options with which a module reads a repository."""
        options: dict[str, Any] = {"path": f"{storage.address}/{ACCOUNT}", "store": storage.options}
        if "://" in storage.address:
            options["identity_file"] = self._key_file("reader-keys", self.keys[-1:] if newest_key else self.keys)
        return {name: value for name, value in options.items() if value}

    def inventory(self, storages: list[Directory | Bucket], keep: dict[str, Any]) -> dict[str, Any]:
        """The variables of docs/copies.md. The first of `storages` is the repository."""
        entry = {"keep": keep, **self.recipients(), **({"take_over": self.take_over} if self.take_over else {})}
        job_key = self._key_file("job-keys", [self._metadata_key] if self._metadata_key else self.keys)
        return {
            "jetstream_repository": storages[0].address,
            "jetstream_copies": [
                {"dest": one.address, "store": one.options, **entry} for one in storages if "://" in one.address
            ],
            "jetstream_identity_file": self._key_file("keys", self.keys),
            "jetstream_reports": str(self.scratch / "reports"),
            "jetstream_fetch_path": str(self.scratch / "fetched"),
            "archive_identity_file": job_key,
            "backup_identity_file": job_key,
            "backup_keep": keep,
        }

    def run(self, module: str, arguments: dict[str, Any], pause: Pause | None = None) -> Result:
        """Run a module with the fault that is planned for it. Raises KilledError."""
        fault, report = None, self.report
        if self.planned and self.planned.module == module:
            fault = Fault(self.planned.kind, int(self.planned.share * (self.counts[module][self.planned.kind] or 8)))
            self.planned = None
        shown = {name: arguments[name] for name in ("path", "set", "before", "verify") if name in arguments}
        try:
            result, counts = processes.run(Call(module, arguments, self.clock, self.scratch, fault, self._plant), pause)
        except KilledError:
            report.log(f"{module} {shown}: {fault}")
            report.events["kill"] += 1
            self.clock.age_store(HOUR / 3)
            raise
        self.counts[module] = counts
        report.cpu[module] += counts["cpu_ms"]
        if fault and counts[f"injected {fault.kind}"]:
            report.log(f"{module}: {fault}")
            report.events[fault.kind] += 1
            self.clock.age_store(HOUR / 3)
        report.log(f"{module} {shown}: {result.get('error', 'ok')}: {result.get('msg')} {result.get('removed', '')}")
        for one in result.get("warning_details", ()):
            report.log(f"    {one['code']}/{one['cause']}: {one['msg']}")
        if result.get("error") == "unexpected":
            report.add([Finding("crash", f"{module}: {result['msg']} {result.get('exception')}")])
        return result
