# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One backup, and one set, as results and the report page show them."""

from __future__ import annotations

import datetime
import os
import typing as t

from ..._base.paths import account_of
from ..._base.times import SECOND, with_both_names
from ..._nats.model import Json
from ..._snapshot.report import ERROR
from ..local.set_file import Member
from ..local.sets import BackupSet, age
from ..prune import Pin
from ..window import continuous_history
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
        "continuous": [span.dump() for span in continuous_history([one])],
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


def account_in(path: str, newest_set: BackupSet | None) -> str:
    """The name of the account whose directory it is, as its path says it."""
    about = newest_set.about if newest_set else None
    return account_of(os.path.basename(path), (about.account_name, about.account) if about else ())


def set_json(account: str, one: BackupSet, first: bool, pin: Pin | None, *, streams: bool = True) -> Json:
    """A set as jetstream_backup_info returns it. `first`: it is the newest."""
    now = datetime.datetime.now(datetime.timezone.utc)
    answer: Json = {
        "account": account,
        "set": one.name,
        "path": one.path,
        "whole": one.whole,
        "complete": one.complete,
        "newest": first,
        "pinned": bool(pin and pin.holds(now)),
        **({"pin": {"reason": pin.reason, "until": pin.until}} if pin else {}),
    }
    if one.about is None:
        return {**answer, "trouble": one.trouble or one.unfinished_reason, "damaged": one.damaged}
    about = one.about
    answer.update(
        consistent=about.consistent,
        clock_offset=about.timing.clock_offset / SECOND,
        finished_at=about.finished_at,
        account_id=about.account,
        account_name=about.account_name or about.account,
        checked=about.checked or about.finished_at,
        age=round(age(about.checked or about.finished_at, now), 1),
    )
    if streams:
        answer["streams"] = {name: member_json(own, now) for name, own in sorted(one.streams.items())}
    return with_both_names(answer)


def member_json(member: Member, now: datetime.datetime) -> Json:
    """How a stream is in a set; `age` counts from when its backup was last found to be what the stream is."""
    at = member.current_at
    answer: Json = {"status": member.status, "current_at": at or None, "age": round(age(at, now), 1) if at else None}
    return {**answer, "reason": member.reason} if member.reason else answer
