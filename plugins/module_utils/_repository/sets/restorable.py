# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says which moments of a stream its backups can restore, and which are gaps."""

from __future__ import annotations

import typing as t

from ..._nats.model import Json
from ..._text.times import parse_ns


def restorable(backups: t.Iterable[Json]) -> list[Json]:
    """The ranges and gaps of each stream. C(backups): as from jetstream_backup_info. Damaged ones do not count."""
    found: dict[tuple[str, str], list[Json]] = {}
    for one in backups:
        if one["valid"] and one.get("started_at"):
            account = str(one.get("account_name") or one.get("account") or "")
            found.setdefault((account, str(one["stream"])), []).append(_range(one))
    answer = []
    for (account, stream), ranges in sorted(found.items()):
        joined = _joined(ranges)
        gaps = [{"from": one["to"], "to": other["from"]} for one, other in zip(joined, joined[1:])]
        answer.append({"account": account, "stream": stream, "ranges": joined, "gaps": gaps})
    return answer


def _range(one: Json) -> Json:
    """From when a backup began to when it last was what the stream is.

    Between two increments, every stream lacks the messages that came and went. Where acknowledgements delete messages,
    that is the rule, and C(exact) is false.
    """
    ends = max(one["started_at"], one.get("current_at") or one["started_at"], key=parse_ns)
    exact = not one.get("increments") or one["config"].get("retention", "limits") == "limits"
    return {"from": one.get("since") or one["started_at"], "to": ends, "exact": exact}


def _joined(ranges: t.Iterable[Json]) -> list[Json]:
    joined: list[Json] = []
    for one in sorted(ranges, key=lambda each: (parse_ns(each["from"]), parse_ns(each["to"]))):
        last = joined[-1] if joined else None
        if last is None or parse_ns(one["from"]) > parse_ns(last["to"]):
            joined.append(dict(one))
            continue
        last.update(to=max(last["to"], one["to"], key=parse_ns), exact=last["exact"] and one["exact"])
    return joined
