# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The end of every closing message: what is still broken, and what the run did not check. Pure."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, Note, located
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import and_more, listing

from ..report import Draft
from .results import Finding

_MOST = 6
#: The findings that say what was not checked, each with its phrase.
_UNCHECKED = {
    "account_not_checked": "account {objects} ({detail})",
    "dead_server_holdings_unknown": "which streams of {objects} exist only on dead servers",
    "loss_unproven": "whether {objects} lost messages (see assess)",
    "not_checked": "{objects} ({detail})",
    "only_one_account_seen": "the servers, the quorum and accounts other than {objects} (requires system account "
    "credentials)",
    "standby_unseen": "the standby site",
    "streams_not_listed": "the streams on {objects}",
}
#: The findings that count as broken also below the severity critical. Other warnings are about risks.
_BROKEN = frozenset(
    {
        "server_unhealthy",
        "standby_missing",
        "stream_missing_replicas",
        "stream_no_leader",
        "stream_origin_unreachable",
        "stream_sourcing_stalled",
    }
)


def not_checked(what: str, why: str) -> Finding:
    """The finding about something that a runbook could not read."""
    return {"id": "not_checked", "severity": "warning", "objects": [what], "detail": why, "remedy": ""}


def as_warning(finding: Finding) -> Detail:
    """A finding about one stream or consumer, as a warning of the report."""
    label = finding["objects"][0]
    where = located(label) or {"stream": label}
    return Note(
        "finding", f"{label}: {finding['detail']} {finding['remedy']}", cause=finding["id"], **where
    ).to_result()


def close(
    report: Draft, findings: t.Iterable[Finding] = (), *, broken: t.Iterable[str] = (), unchecked: t.Iterable[str] = ()
) -> Draft:
    """Add to the message of a report what it does not say yet. `broken`, `unchecked`: phrases beside the findings."""
    of_findings: list[str] = []
    by_id: dict[str, list[str]] = {}
    for one in findings:
        if one["id"] in _UNCHECKED:
            phrase = _UNCHECKED[one["id"]].format(objects=listing(one["objects"]), detail=one["detail"].rstrip("."))
            of_findings.append(phrase)
        elif one.get("severity") == "critical" or one["id"] in _BROKEN:
            by_id.setdefault(one["id"], []).extend(one["objects"])
    faults = [named(word, objects) for word, objects in by_id.items()]
    # A later call extends the sentences of an earlier one.
    earlier = _ending(report).strip()
    report["broken"] = [*report.get("broken", ()), *broken, *faults]
    report["unchecked"] = [*report.get("unchecked", ()), *unchecked, *of_findings]
    key: t.Literal["failure", "sentence"] = "failure" if report.get("failure") else "sentence"
    if ending := _ending(report):
        before, _earlier, after = (report.get(key) or "").partition(earlier or ending)
        report[key] = f"{before.rstrip()}{after}{ending}".strip()
    return report


def append(report: Draft, sentences: str) -> None:
    """Add to the message of a report, whether it has failed or not."""
    key: t.Literal["failure", "sentence"] = "failure" if report.get("failure") else "sentence"
    if sentences:
        report[key] = report.get(key, "") + sentences


def _ending(report: Draft) -> str:
    broken, unchecked = report.get("broken", ()), report.get("unchecked", ())
    return _sentence("Still broken", broken) + _sentence("Not checked", unchecked)


def named(word: str, objects: t.Iterable[str]) -> str:
    """A kind of finding with its first objects, such as `member dead (n5)`."""
    names = listing(dict.fromkeys(objects), 3)
    return word.replace("_", " ") + (f" ({names})" if names else "")


def because(what: str, why: str) -> str:
    """A phrase with its reason, which may be the message of a module."""
    return f"{what} ({why.rstrip('.')})"


def _sentence(lead: str, phrases: t.Iterable[str]) -> str:
    found = list(dict.fromkeys(filter(None, phrases)))
    return f" {lead}: {'; '.join(found[:_MOST])}{and_more(len(found) - _MOST)}." if found else ""
