# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_status: the proven lag of each mirror, and what is wrong between two sites."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, duration, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import run
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector

from .report import Draft, module_warnings, result_entry
from .shared import sites, verdict
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import SITE_INFO, Ask, checked, ran
from .shared.results import Finding, Mirror, SiteInfo
from .shared.runbook import Runbook
from .shared.sites import SiteFacts, SiteVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_ORDER = {"critical": 0, "warning": 1, "info": 2}
# States of mirrors that copy, or that have everything.
_MIRRORS = ("current", "behind", "purged", "stranded")
# Findings about streams that have no mirror.
_UNMIRRORED = ("stream_not_mirrored", "stream_left_out")
_EXCHANGED = (
    "Run site_setup with site and origin swapped, and adjust origin_domain. If a stream needs no mirror, "
    "add it to exclude."
)
#: What to run for a finding.
_NEXT = {
    "mirror_silent": "site_failover",
    "mirror_split": "site_failback",
    "mirror_limited": "site_setup",
    "stream_not_mirrored": "site_setup",
    "standby_missing": "site_failback",
}


class Lag(SiteFacts, total=False):
    """`forth`: the mirrors on the standby site. `back`: those on the other one, after a takeover."""

    streams: list[str] | None
    forth: SiteInfo
    back: SiteInfo


class SiteRow(Mirror, total=False):
    account: str
    site: str


class Variables(SiteVariables, total=False):
    max_lag: float
    fail_on: str


class Decision(BaseDecision, total=False):
    findings: list[Finding]


class Facts(BaseFacts, total=False):
    max_lag: float
    fail_on: str
    lag: Lag
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    facts.update({"max_lag": own["max_lag"], "fail_on": own["fail_on"]})
    facts["lag"] = proven_lag(ask, own)
    return decide(facts)


def proven_lag(ask: Ask, own: SiteVariables) -> Lag:
    """How far each mirror is behind, on whichever site it is."""
    found: Lag = {"streams": own.get("streams")}
    sites.name_sites(ask, own, found, both=False)
    options = {**own.get("options", {}), **sites.shared_options(own)}
    found["forth"] = checked(ask(SITE_INFO, options, own["site"]))
    promoted = any(one["state"] == "promoted" for one in found["forth"]["streams"])
    if promoted and found["forth"]["origin_answers"] and own["origin"]:
        options = {**own.get("options", {}), "origin": own["site"], "exclude": own.get("exclude")}
        found["back"] = ask(SITE_INFO, options, own["origin"])
        sites.name_sites(ask, own, found)
    return found


def mirrors(lag: Lag) -> list[SiteRow]:
    """One entry for each stream: how far its mirror is behind, on whichever site that is.

    If the standby site has taken over, its streams can have mirrors on the other site.
    """
    there = {one["stream"]: one for one in ran(lag.get("back")).get("streams") or () if one["state"] != "promoted"}
    found: list[SiteRow] = []
    for one in lag["forth"]["streams"]:
        seen, where = one, lag["here"]
        if one["state"] == "promoted" and one["mirror"] in there:
            seen, where = there[one["mirror"]], lag["there"]
        found.append({"account": lag["account"], "site": where, **seen})
    return found


def findings(lag: Lag) -> list[Finding]:
    """What is wrong, the worst first. The objects are named with their account."""
    rows = mirrors(lag)
    mirrored = {one["mirror"] for one in rows if one["site"] != lag["here"]}
    found = list(lag["forth"]["findings"])
    for one in ran(lag.get("back")).get("findings") or ():
        if one["id"] in _UNMIRRORED:
            found += _unmirrored_here(lag, one)
        elif mirrored.intersection(one["objects"]):
            found.append(one)
    bare = [one["mirror"] for one in rows if one["state"] == "promoted"]
    unseen = sites.why_unseen(lag.get("back"))
    if bare and not unseen:
        why = lag["forth"]["origin_silence"] or "The primary site responds, but does not mirror the promoted streams."
        found.append(
            {
                "id": "standby_missing",
                "severity": "warning",
                "objects": bare,
                "detail": f"{lag['here']} is now the active site and has no standby. {why}",
                "remedy": "When the primary site is online, make it the standby with site_failback.",
            }
        )
    named: list[Finding] = [{**one, "objects": [sites.label(lag, name) for name in one["objects"]]} for one in found]
    if unseen:
        named.append(verdict.not_checked(f"the mirrors on {lag['there']}", unseen))
    return sorted(named, key=lambda one: _ORDER.get(one["severity"], 3))


def _unmirrored_here(lag: Lag, finding: Finding) -> list[Finding]:
    """The finding about streams of the standby site without a mirror. Promoted streams have one of their own."""
    known = {one["mirror"] for one in lag["forth"]["streams"]}
    selector = Selector([*known, *finding["objects"]], lag.get("streams") or ["*"])
    names = [name for name in finding["objects"] if name not in known and name in selector]
    if finding["severity"] != "info":
        finding = {
            **finding,
            "detail": f"Streams without a mirror are lost if {lag['here']} is lost.",
            "remedy": _EXCHANGED,
        }
    return [{**finding, "objects": names}] if names else []


def _unmirrored(found: t.Iterable[Finding], kinds: t.Collection[str] = _UNMIRRORED) -> list[str]:
    return [name for one in found if one["id"] in kinds for name in one["objects"]]


def next_for(found: t.Iterable[Finding]) -> list[str]:
    """The commands that help against findings."""
    verbs = [_NEXT[one["id"]] for one in found if one["id"] in _NEXT and one.get("remedy") != _EXCHANGED]
    return [run(verb, {}) for verb in dict.fromkeys(verbs)]


def describe_lag(lag: Lag) -> str:
    """The proven lag of all mirrors in a sentence."""
    rows = mirrors(lag)
    proven = [one for one in rows if one["proven"] and one["state"] in _MIRRORS]
    behind = sum(one["lag_messages"] or 0 for one in proven)
    oldest = max((one["lag_seconds"] or 0.0 for one in proven), default=0.0)
    text = (
        f"Verified mirroring for {f'{len(proven)} of ' if len(proven) < len(rows) else ''}{count(len(rows), 'stream')}"
    )
    if behind:
        text += f": {count(behind, 'message')} behind, maximum lag {duration(oldest)}"
    elif proven:
        text += ", with no lag"
    bare = _unmirrored(findings(lag))
    return f"{text}. Not mirrored: {listing(bare, 5)}." if bare else f"{text}."


def decide(facts: Facts) -> Decision:
    """The findings."""
    return {"findings": findings(facts["lag"]), "plan": [], "confirmed": True}


def conclude(facts: Facts) -> Draft:
    """The report."""
    report: Draft = {"verb": "site_status", "changed": False}
    if facts.get("failure"):
        return {**report, "failure": facts["failure"]}
    lag, found = facts["lag"], facts.get("decision", {})["findings"]
    rows = mirrors(lag)
    grave = [one for one in found if one["severity"] != "info"]
    report["results"] = [
        result_entry(one["id"], listing(one["objects"], 6), one["severity"], f"{one['detail']} {one['remedy']}")
        for one in grave
    ]
    report["results"] += [
        result_entry("lag", sites.label(lag, one["stream"]), one["state"], _lag(one))
        for one in rows
        if one["state"] in _MIRRORS
    ]
    other = ran(lag.get("back"))
    report["warnings"] = [*module_warnings(lag["forth"]), *module_warnings(other)]
    report["warnings"] += [
        verdict.as_warning(one) for one in found if (one["id"], one["severity"]) == ("mirror_holds_origin", "info")
    ]
    if unseen := sites.why_unseen(other):
        report["warnings"].append(f"Cannot inspect the mirrors on the primary site: {unseen}")
    report["streams"] = rows
    report["details"] = {"findings": found, "site": lag["here"]}
    report["next"] = next_for(grave)
    report["sentence"] = describe_lag(lag)
    if grave:
        first = grave[0]
        numbers = [(sum(one["severity"] == word for one in grave), word) for word in ("critical", "warning")]
        counts = " and ".join(
            count(number, "critical finding" if word == "critical" else word) for number, word in numbers if number
        )
        report["sentence"] += (
            f" {counts}. Most severe: {verdict.named(first['id'], first['objects'])}. {first['detail']}"
        )
        verdict.close(report, grave[1:])
    report["outcome"] = "done" if grave else "nothing_to_do"
    missed = _missed(facts, rows, _unmirrored(found, ["stream_not_mirrored"]))
    wanted = facts.get("fail_on") or "none"
    if missed or (wanted != "none" and grave and _ORDER[grave[0]["severity"]] <= _ORDER[wanted]):
        report.update({"failure": f"{missed} {report['sentence']}".strip(), "acted": True})
    return report


def _lag(one: SiteRow) -> str:
    if not one["lag_messages"]:
        return f"{one['site']} is up to date at sequence {one['last_seq']}"
    seconds = "" if one["lag_seconds"] is None else f", lag {duration(one['lag_seconds'])}"
    return f"{one['site']} is {count(one['lag_messages'], 'message')} behind{seconds}"


def _missed(facts: Facts, rows: t.Sequence[SiteRow], bare: t.Sequence[str]) -> str:
    """Why the limit for the lag is exceeded; empty if it is not. `bare`: streams that lack a mirror."""
    limit = float(facts.get("max_lag") or 0)
    if not limit:
        return ""
    late = [one for one in rows if not one["proven"] or one["state"] == "promoted" or (one["lag_seconds"] or 0) > limit]
    if not late and not bare:
        return ""
    names = listing([*(str(one["stream"]) for one in late), *bare], 3)
    return f"The mirror lag of {names} exceeds {duration(limit)} or cannot be verified."


RUNBOOK = Runbook(look, conclude)
