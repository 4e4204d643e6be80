# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One backup, and one set, as the report page shows them."""

from __future__ import annotations

import typing as t

from ..._base.times import with_both_names
from ..._nats.model import Json
from ..._snapshot.report import ERROR
from ..local.sets import BackupSet
from .backup import Backup
from .records import checked_json, drilled_json, last_check, last_drill, why_suspect


def describe(backup: Backup) -> Json:
    """One backup, as the report page shows it."""
    checked = last_check(backup)
    manifest = backup.manifest
    verified: Json | None = None
    if checked is not None:
        verified = {"level": "full", **(checked_json(checked) or {})}
    elif manifest is not None:
        verified = {"level": manifest.verified, "time": manifest.finished_at, "valid": True}
    return {
        "account": manifest.account if manifest else "",
        "backed_up": manifest.started_at if manifest else "",
        "format": backup.format,
        "messages": backup.state.messages,
        "bytes": backup.state.bytes,
        "last_ts": backup.state.last_ts,
        "size": backup.size,
        "consumers": len(backup.consumers),
        "valid": backup.valid,
        "suspect": why_suspect(backup, checked),
        "problems": [{"id": one.id, "message": one.message} for one in backup.problems if one.severity == ERROR],
        "verified": verified,
        "drill": drilled_json(last_drill(backup)),
        **({"since": manifest.chain["since"]} if manifest and manifest.chain else {}),
    }


def describe_set(one: BackupSet, first: bool) -> Json:
    """One set. `first`: it is the newest."""
    about = one.about
    return {
        "set": one.name,
        "whole": one.whole,
        "complete": one.complete,
        "newest": first,
        **with_both_names({"finished_at": one.finished_at}),
        "checked": (about.checked or about.finished_at) if about else "",
        "trouble": one.trouble or ("" if one.whole else "the backup run did not finish"),
    }


def damaged(cell: Json) -> bool:
    """Whether its own files say so, or an earlier check."""
    return bool(cell.get("problems")) or not (cell.get("verified") or {}).get("valid", True)


def totals(cells: t.Sequence[Json]) -> Json:
    """`size` of a set in bytes, and `oldest`, the time when the oldest of its backups was last found current.

    `verified`, `drilled`: when a backup of it last passed a full check, and a drill.
    """
    held = [cell for cell in cells if "backed_up" in cell]
    times = [cell.get("current_at") or cell["backed_up"] for cell in held]
    checks = [cell["verified"] for cell in held if cell["verified"]]
    drills = [cell["drill"] for cell in held if cell["drill"]]
    return {
        "size": sum(cell["size"] for cell in held),
        "oldest": min(filter(None, times), default=""),
        "verified": max((one["time"] for one in checks if one["valid"] and one["level"] == "full"), default=""),
        "drilled": max((one["time"] for one in drills if one["passed"]), default=""),
    }
