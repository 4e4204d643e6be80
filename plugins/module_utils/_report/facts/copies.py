# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The copies of sets in other places: what was sent, and how far behind a place is that failed."""

from __future__ import annotations

import typing as t

from ..._text import amounts
from ..report import Json, sentence_of, texts
from . import cluster as look

# The next run may well succeed after these errors.
_PASSING = (None, "store_unreachable", "store_failed", "locked", "lock_lost", "interrupted")


def results_of(copies: t.Iterable[Json], *, check: bool) -> list[Json]:
    """A step for each place. C(copies): each with its C(place), and the C(result) of jetstream_backup_copy."""
    steps = []
    for one in copies:
        result = one["result"]
        sent = result.get("copied") or ()
        status = "failed" if look.failed(result) else ("would copy" if check else "done") if sent else "unchanged"
        size = amounts.size(sum(each["bytes"] for each in sent))
        detail = sentence_of(result) if look.failed(result) else f"{look.count(len(sent), 'set')}, {size}"
        steps.append(look.step("copy to", one["place"], status, detail, result))
    return steps


def of_backups(results: t.Sequence[Json]) -> Json:
    """The backups of all accounts straight into a further place, in the form of a copy there."""
    failure = next((one for one in results if look.failed(one)), None)
    return {
        "changed": any(one.get("changed") for one in results),
        "copied": [{"bytes": one.get("bytes") or 0} for one in results if one.get("changed")],
        "duration": sum(float(one.get("duration") or 0) for one in results),
        "warnings": [f"{one.get('path')}: {text}" for one in results for text in texts(one.get("warnings"))],
        **({"failed": True, "msg": sentence_of(failure)} if failure else {}),
    }


def inherited(copies: t.Iterable[Json]) -> t.Iterator[tuple[str, Json]]:
    """The streams whose messages only sets of an earlier host have: each with its label, and the path of its backup."""
    for one in copies:
        for account in one["result"].get("accounts") or ():
            for gone in account.get("vanished") or ():
                path = f"{account['source']}/{gone['set']}/{gone['stream']}"
                yield f"{account['account']} > {gone['stream']}", {**gone, "path": path}


def told(copies: t.Sequence[Json], *, check: bool) -> str:
    """What was copied, as a sentence; empty if nothing was."""
    sent = [len(one["result"].get("copied") or ()) for one in copies]
    if not any(sent):
        return ""
    places = look.count(sum(map(bool, sent)), "place")
    accounts = [account for one in copies for account in one["result"].get("accounts") or ()]
    hosts = sorted({host for one in accounts for host in one.get("waits_for") or ()})
    waits = f" The whole set appears there when {look.listing(hosts)} sent the other streams." if hosts else ""
    return f" {look.count(max(sent), 'set')} {'would be copied' if check else 'copied'} to {places}.{waits}"


def behind(copies: t.Iterable[Json], old: t.Iterable[Json]) -> str:
    """The places that failed, and how far behind they are, or that they still have old copies; empty if none failed."""
    late = [_behind(one["place"], one["result"]) for one in copies if look.failed(one["result"])]
    late += [f"{one['place']} still has its old copies" for one in old if look.failed(one["result"])]
    return "; ".join(late)


def to_correct(runs: t.Iterable[Json]) -> str:
    """The sentence of the first failure that does not pass by itself; empty if there is none."""
    stays = (one["result"] for one in runs if one["result"].get("error") not in _PASSING)
    return next(map(sentence_of, stays), "")


def thinned(old: t.Iterable[Json], *, check: bool) -> list[Json]:
    """A step for each account at a place that lost old copies, or where that failed."""
    steps = []
    for one in old:
        result = one["result"]
        if look.failed(result):
            steps.append(look.step("remove old copies", one["place"], "failed", sentence_of(result), result))
        elif result.get("removed"):
            status = "would remove" if check else "removed"
            steps.append(look.step("remove old copies", one["place"], status, ", ".join(result["removed"]), result))
    return steps


def kept_for(account: str, pruned: Json) -> list[str]:
    """A warning for each place that keeps old sets on this disk. C(pruned): the result of jetstream_backup_prune."""
    return [
        f"{account}: this host keeps {look.count(len(one['sets']), 'old set')} until {one['dest']} has a copy. If that"
        " place is gone for good, take it out of backup_copies, or the disk fills up."
        for one in pruned.get("not_copied") or ()
    ]


def parts(facts: t.Mapping[str, t.Any]) -> list[Json]:
    """For metrics: the copy and the prune at each C(place) where they ran. An empty place is the repository."""
    ran = [("copy", one["place"], one["result"]) for one in facts.get("copies") or ()]
    ran += [("prune", one["dest"], one["result"]) for one in facts.get("old_copies") or ()]
    ran += [("prune", "", one["pruned"]) for one in facts.get("runs") or () if one.get("pruned")]
    found: dict[tuple[str, str], Json] = {}
    for part, place, result in ran:
        one = found.setdefault((part, place), {"part": part, "place": place, "success": True, "seconds": 0.0})
        one["success"] &= not look.failed(result)
        one["seconds"] = round(one["seconds"] + float(result.get("duration") or 0), 3)
    return list(found.values())


def _behind(place: str, result: Json) -> str:
    worst = max(result.get("accounts") or (), key=lambda one: int(one["behind"]), default=None)
    # A new host does not know what the place has.
    if worst is None or not worst["behind"] or (not worst["newest"] and result.get("error") not in _PASSING):
        return f"the copy to {place} failed"
    if not worst["newest"]:
        return f"{place} has no copy of {worst['account']} yet"
    sets = look.count(worst["behind"], "set")
    return f"{place} is {sets} of {worst['account']} behind, its newest is {worst['newest']}"
