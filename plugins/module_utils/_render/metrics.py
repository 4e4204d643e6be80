# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Figures about a repository as text for Prometheus. Times are absolute: ages would go stale with the file."""

from __future__ import annotations

import re
import typing as t

from .._base.notes import FALLBACKS
from .._base.times import SECOND, parse_ns
from .overview import length, seconds, taken

try:
    import prometheus_client.parser
    from prometheus_client.core import GaugeMetricFamily

    FOUND = True
except ImportError:
    FOUND = False
Json = dict[str, t.Any]
PREFIX = "natsops_"
#: Every metric with its description. Each has the labels `place` and `account`, or `place` and `runbook`. Those of
#: archives and sites also have `stream`.
METRICS = {
    "backup_last_success_timestamp_seconds": "Last time that all streams of the account had a current backup.",
    "backup_expected_interval_seconds": "Expected interval between backups.",
    "backup_recovery_point_timestamp_seconds": "Oldest recovery point in the latest backup set. Messages stored after"
    " this time may not be backed up.",
    "backup_recovery_window_start_timestamp_seconds": "Start of the newest range of continuous history.",
    "backup_recovery_window_end_timestamp_seconds": "End of the newest range of continuous history.",
    "backup_recovery_window_gaps": "Number of gaps in the recovery window, in which a stream has no intact backup.",
    "backup_recovery_window_gap_seconds": "Total duration of the gaps in the recovery window.",
    "backup_last_verification_timestamp_seconds": "Time of the last successful full verification, 0 if never.",
    "backup_last_drill_timestamp_seconds": "Time of the last successful restore drill, 0 if never.",
    "backup_last_duration_seconds": "Duration of the run that created the latest backup set.",
    "backup_size_bytes": "Size of the latest backup set.",
    "backup_messages": "Number of messages in the latest backup set.",
    "backup_streams": "Number of streams in the latest backup set.",
    "backup_sets": "Number of finished backup sets.",
    "backup_problems": "Number of backup problems, by code (see docs/errors.md) and severity.",
    "backup_uncovered_accounts": "Number of accounts that have streams, but no credentials for a backup.",
    "copy_sets_behind": "Number of finished backup sets that are newer than the latest set at the destination.",
    "archive_recovery_point_timestamp_seconds": "Recovery point of the stream. Only exported while a continuous backup"
    " of the account runs.",
    "archive_missing_messages": "Number of messages known to be missing from the stream's continuous backup.",
    "archive_fallbacks": "Number of consecutive full backups of the stream in place of failed incremental backups.",
    "site_mirror_proven": "1 if the last status check verified the stream's mirror on the other site, otherwise 0.",
    "site_recovery_point_timestamp_seconds": "Recovery point of the mirror. A site failure would lose later messages.",
    "site_missing_messages": "Number of messages missing from the stream's mirror.",
    "runbook_last_run_timestamp_seconds": "End time of the runbook's last run.",
    "runbook_last_run_duration_seconds": "Duration of the runbook's last run.",
    "runbook_last_run_fallbacks": "Number of streams that got a full backup in place of a failed incremental backup.",
    "runbook_last_run_success": "1 if the runbook's last run succeeded, otherwise 0.",
    "runbook_last_success_timestamp_seconds": "End time of the runbook's last successful run.",
}
_LAST_SUCCESS, _UNCOVERED = "runbook_last_success_timestamp_seconds", "backup_uncovered_accounts"
# A run that fails may not know these, so the earlier values stay.
_LASTING = (_LAST_SUCCESS, _UNCOVERED)
# What a run replaces: everything that an earlier one wrote about the same.
_SUBJECT = ("place", "account", "runbook")
# The parts of the runbook backup that have figures for each place.
_PARTS = ("copy", "prune")
#: Places, each with an account that it gets no copies of any more.
Places = t.Collection[tuple[str, str]]


class Sample(t.NamedTuple):
    """One value. `name`: without the prefix."""

    name: str
    labels: t.Mapping[str, str]
    value: float

    @property
    def subject(self) -> tuple[str | None, ...]:
        """Its account or runbook, and the place."""
        return tuple(self.labels.get(name) for name in _SUBJECT)


def of_account(account: Json, problems: t.Sequence[Json], interval: float) -> t.Iterator[Sample]:
    """The figures of an account, as `overview.make_overview` returns it."""
    labels = {"place": account["directory"].rpartition("/")[0] or "/", "account": account["account"]}
    whole = [one for one in account["sets"] if one["whole"]]
    complete = [one for one in whole if one["complete"]]
    held = [row["newest"] for row in account["streams"] if "backed_up" in (row["newest"] or {})]
    points = [cell.get("current_at") or cell["backed_up"] for cell in held]
    values = {
        "backup_last_success_timestamp_seconds": _time(complete[-1]["checked"] if complete else ""),
        "backup_expected_interval_seconds": interval,
        "backup_recovery_point_timestamp_seconds": _time(min(filter(None, points), default="")),
        "backup_last_verification_timestamp_seconds": _last(account, "verified"),
        "backup_last_drill_timestamp_seconds": _last(account, "drilled"),
        "backup_last_duration_seconds": taken(whole[-1]) if whole else 0.0,
        "backup_size_bytes": sum(cell["size"] for cell in held),
        "backup_messages": sum(cell["messages"] for cell in held),
        "backup_streams": len(held),
        "backup_sets": len(whole),
    }
    if window := account.get("recovery_window"):
        values["backup_recovery_window_start_timestamp_seconds"] = parse_ns(window["from"]) / SECOND
        values["backup_recovery_window_end_timestamp_seconds"] = parse_ns(window["to"]) / SECOND
        if not account.get("encrypted"):
            values["backup_recovery_window_gaps"] = len(window["gaps"])
            values["backup_recovery_window_gap_seconds"] = sum(map(length, window["gaps"]))
    if account.get("encrypted"):  # without a key, nothing is known about its streams
        for name in ("recovery_point_timestamp_seconds", "size_bytes", "messages", "streams"):
            del values[f"backup_{name}"]
    for name, value in values.items():
        yield Sample(name, labels, float(value))
    found = [(one["id"], one["severity"]) for one in problems if one["account"] == account["account"]]
    for word, severity in sorted(set(found)):
        more = {**labels, "problem": word, "severity": severity}
        yield Sample("backup_problems", more, float(found.count((word, severity))))


def of_copy(account: Json, place: str, newest: str, interval: float) -> t.Iterator[Sample]:
    """The figures of an account's copies at another place. `newest`: the newest set there."""
    complete = [one for one in account["sets"] if one["whole"] and one["complete"]]
    there = [one for one in complete if one["set"] <= newest]
    # Later runs found the newest set still current, and so its copy is.
    when = "" if not there else there[-1]["checked" if there[-1] is complete[-1] else "finished_at"]
    labels = {"place": place, "account": account["account"]}
    yield Sample("backup_last_success_timestamp_seconds", labels, _time(when))
    yield Sample("backup_expected_interval_seconds", labels, interval)
    whole = [one for one in account["sets"] if one["whole"]]
    yield Sample("copy_sets_behind", labels, float(sum(one["set"] > newest for one in whole)))
    copied = [one for one in whole if one["set"] <= newest][-1:]
    # If the set is not here any more, its name still says when its run began.
    began = re.sub(r"(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)", r"\1-\2-\3:\4:\5", newest)
    yield Sample("backup_recovery_point_timestamp_seconds", labels, _time(copied[0]["oldest"] if copied else began))
    for one in copied:
        yield Sample("backup_size_bytes", labels, float(one["size"]))


def _last(account: Json, part: str) -> float:
    return _time(max((one.get(part) or "" for one in account["sets"]), default=""))


def _time(moment: str) -> float:
    return seconds(moment) if moment else 0.0


def of_archive(place: str, account: str, streams: t.Sequence[Json], now: float) -> t.Iterator[Sample]:
    """The figures of an account that is followed. `streams`: as jetstream_account_archive returns them."""
    labels = {"place": place, "account": account}
    held = [one for one in streams if one["behind"] is not None]
    for one in held:
        own = {**labels, "stream": one["stream"]}
        yield Sample("archive_recovery_point_timestamp_seconds", own, now - one["behind"])
        yield Sample("archive_missing_messages", own, float(one["behind_messages"]))
        yield Sample("archive_fallbacks", own, float(one["fallbacks"]))
    point = now - max((one["behind"] for one in held), default=0.0)
    yield Sample("backup_recovery_point_timestamp_seconds", labels, point)
    if len(held) == len(streams):
        yield Sample("backup_last_success_timestamp_seconds", labels, point)


def of_sites(report: Json) -> t.Iterator[Sample]:
    """The figures of mirrors on another site, from a report of the runbook site_status."""
    seen = seconds(report["finished_at"])
    for one in report["streams"]:
        labels = {"place": report["details"]["site"], "account": one["account"], "stream": one["stream"]}
        proven = bool(one["proven"]) and one["lag_seconds"] is not None
        yield Sample("site_mirror_proven", labels, float(proven))
        if proven:
            yield Sample("site_recovery_point_timestamp_seconds", labels, seen - one["lag_seconds"])
            yield Sample("site_missing_messages", labels, float(one["lag_messages"] or 0))
    for finding in report["details"].get("findings") or ():
        for name in finding["objects"] if finding["id"] == "stream_not_mirrored" else ():
            account, _arrow, stream = name.rpartition(" > ")
            labels = {"place": report["details"]["site"], "account": account, "stream": stream}
            yield Sample("site_mirror_proven", labels, 0.0)


def of_run(report: Json, place: str) -> t.Iterator[Sample]:
    """The figures of a run, from its report."""
    success = report["outcome"] not in ("refused", "failed")
    yield from of_part(report, {"part": report["verb"], "seconds": report["duration"], "success": success}, place)
    if (uncovered := report.get("details", {}).get("uncovered_accounts")) is not None:
        yield Sample(_UNCOVERED, {"place": place, "runbook": report["verb"]}, float(len(uncovered)))
    if report["verb"] in ("backup", "archive"):
        warnings = report.get("warning_details") or ()
        streams = {(one["account"], one["stream"]) for one in warnings if one["code"] in FALLBACKS}
        yield Sample("runbook_last_run_fallbacks", {"place": place, "runbook": report["verb"]}, float(len(streams)))


def of_part(report: Json, part: Json, place: str) -> t.Iterator[Sample]:
    """The figures of a copy or a prune within a run. `part`: an entry of `copy_and_prune` in its details."""
    labels, ended = {"place": place, "runbook": part["part"]}, seconds(report["finished_at"])
    yield Sample("runbook_last_run_timestamp_seconds", labels, ended)
    yield Sample("runbook_last_run_duration_seconds", labels, float(part["seconds"]))
    yield Sample("runbook_last_run_success", labels, float(part["success"]))
    if part["success"]:
        yield Sample(_LAST_SUCCESS, labels, ended)


def merged(earlier: str, samples: t.Sequence[Sample], *, some: bool = False, retired: Places = ()) -> str:
    """The text of the file. What the `earlier` text says about other accounts, places and runbooks stays.

    `some`: these are not all figures of their accounts, so the other ones stay too. `retired`: their figures go.
    Raises ValueError if that text has something else.
    """
    replaced = {(one.subject, one.name if some or one.name in _LASTING else "") for one in samples}
    kept = []
    for family in prometheus_client.parser.text_string_to_metric_families(earlier):
        for one in family.samples:
            name = one.name[len(PREFIX) :]
            if not one.name.startswith(PREFIX) or name not in METRICS:
                raise ValueError(f"it contains the unknown metric {one.name}")
            sample = Sample(name, one.labels, one.value)
            if (sample.subject, name if some or name in _LASTING else "") not in replaced:
                kept.append(sample)
    kept = [one for one in kept if one.subject[:2] not in retired]
    if any(one.labels.get("runbook") == "backup" for one in samples):
        # A place that never answered has no other figures. If this run has not tried it, it is out of the list.
        used = {one.labels["place"] for one in samples} | {
            one.labels["place"] for one in kept if "account" in one.labels
        }
        kept = [one for one in kept if one.labels.get("runbook") not in _PARTS or one.labels["place"] in used]
    every = sorted([*kept, *samples], key=lambda one: sorted(one.labels.items()))
    return prometheus_client.generate_latest(_Families(every)).decode()


class _Families:
    """What the library asks for its text, in the place of a registry."""

    def __init__(self, samples: t.Sequence[Sample]) -> None:
        self._samples = samples

    def collect(self) -> t.Iterator[t.Any]:
        """Each metric with its samples."""
        for name, about in METRICS.items():
            samples = [one for one in self._samples if one.name == name]
            if samples:
                names = sorted(samples[0].labels)
                family = GaugeMetricFamily(PREFIX + name, about, labels=names)
                for one in samples:
                    family.add_metric([one.labels[label] for label in names], one.value)
                yield family
