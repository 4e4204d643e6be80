# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks about a second site share: their names, promoted streams, and what is lost or comes again."""

from __future__ import annotations

import glob
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.account_directories import Directories
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing, sequences
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import MAYBE

from ..report import (
    Draft,
    Json,
    Loss,
    ResultEntry,
    Step,
    module_warnings,
    result_entry,
    sentence_of,
)
from . import drafts, verdict
from .accounts import age_of, directory_ids
from .facts import BaseDecision, BaseFacts, Output
from .modules import INFO, Ask, checked, has_failed, ran
from .repository import store_options, stored_backups, unreadable
from .results import Info, Missing, MovedStream, PromotedStream, Result, Takeover
from .variables import BaseVariables

#: A publisher that sends again what the other site has acknowledged.
WINDOW = (
    "The duplicate windows start empty. If a publisher resends a message that {there} already acknowledged, "
    "it is stored twice."
)
_CHANGES = ("promoted", "rejoined")
_LEFT_OUT = ("refused", "failed")


class SiteVariables(BaseVariables, total=False):
    site: Json
    origin: Json
    options: Json


class DemotionVariables(SiteVariables, total=False):
    safety_path: str


class SiteFacts(BaseFacts, total=False):
    """`here` is the name of the standby site, and `there` that of the other one."""

    account: str
    account_id: str
    here: str
    there: str
    #: The address that takes the safety backups, if any.
    safety_repository: str


class TakeoverDecision(BaseDecision, total=False):
    #: The option `streams` of the module. The user's patterns could match more by then.
    streams: list[str]


class TakeoverFacts(SiteFacts, total=False):
    confirm: str
    preview: Takeover
    done: Takeover


def shared_options(own: SiteVariables) -> Json:
    """The options that all modules about sites share."""
    return {"origin": own["origin"] or None, "streams": own.get("streams"), "exclude": own.get("exclude")}


def need_origin(own: SiteVariables) -> None:
    if not own["origin"]:
        name = f"{own['verb']}_origin"
        raise InputError(f"{name} is empty. Set it or jetstream_origin to the connection options of the origin site.")


def name_sites(ask: Ask, own: SiteVariables, facts: SiteFacts, *, both: bool = True) -> None:
    """Add the names of the sites, `here` and `there`, and of the `account`. Raises InputError if one is silent."""
    found = checked(ask(INFO, {}, own["site"]))
    facts.update({"account": str(found.get("account") or ""), "here": _name(found), "there": ""})
    facts["account_id"] = str(found.get("account_id") or facts["account"])
    if not both or not own["origin"]:
        return
    other = ask(INFO, {}, own["origin"])
    if has_failed(other):
        raise InputError(f"Nothing was changed: cannot query the origin site. {sentence_of(other)}")
    facts["there"] = _name(other)
    if facts["there"] == facts["here"] and not _apart(found, other):
        raise InputError(
            f"{own['verb']}_site and {own['verb']}_origin both point to site {facts['here']}. Correct one of them."
        )


def _name(found: Info) -> str:
    """The name of a site: its JetStream domain, else its cluster, else its server. The modules name it so, too."""
    server = found["server"]
    return str(server["domain"] or server["cluster"] or server["name"])


def _apart(one: Info, other: Info) -> bool:
    """Whether two sites with one name differ after all."""
    return bool(one["server"]["cluster"] != other["server"]["cluster"])


def safety_options(ask: Ask, own: DemotionVariables, facts: SiteFacts) -> Json:
    """The options that say where safety backups go. A store may be gone with a site, so no run depends on it."""
    facts["safety_repository"] = ""
    path = own["safety_path"] or own["options"].get("safety_path")
    if path or not store_options(own):
        return {"safety_path": path or None}
    try:
        stored = stored_backups(ask, own)
        why = unreadable(stored)
    except InputError as exc:  # a library is missing
        why = str(exc)
    if why:
        remedy = f"If its disk is not persistent, set {own['verb']}_safety_path."
        facts["fallbacks"] = [f"The repository is unavailable, so safety backups stay on this host. {remedy} {why}"]
        return {"safety_path": None}
    # The directory can have any name, and the one with the account's name can belong to another account.
    sets = sorted((one for one in stored.get("sets") or () if one.get("newest")), key=age_of, reverse=True)
    owners = {one["path"].split("/")[-2]: str(one.get("account_id")) for one in sets}
    unused = facts["account_id"] if facts["account"] in directory_ids(stored) else facts["account"]
    name = Directories(owners, {}, {}).of(facts["account_id"]) or account_directory_name(unused or "$G")
    facts["safety_repository"] = f"{own['repository'].rstrip('/')}/{name}"
    return {"repository": facts["safety_repository"], **store_options(own)}


def safety_output(own: DemotionVariables, _decision: BaseDecision) -> list[Output]:
    """The directory of the safety backups, if the user has chosen one."""
    return [Output(own["safety_path"], "safety_path")] if own["safety_path"] else []


def why_unseen(back: Result | None) -> str:
    """Why a module could not see the mirrors on the other site; empty if it could, or there are none."""
    result = ran(back)
    return sentence_of(result) if has_failed(result) and result.get("error") != "stream_not_found" else ""


def label(facts: SiteFacts, stream: str) -> str:
    """A stream as people name it."""
    return f"{facts['account']} > {stream}" if facts.get("account") else stream


def previewed_streams(facts: TakeoverFacts) -> list[PromotedStream]:
    """The streams of a module that ran in check mode. Raises InputError if it refuses everything.

    If it refuses some streams, the others still go on.
    """
    preview = ran(facts.get("preview"))
    streams = list(preview.get("streams") or ())
    if has_failed(preview) and not any(one["action"] in _CHANGES for one in streams):
        raise InputError(sentence_of(preview))
    return streams


def planned_streams(streams: t.Iterable[PromotedStream]) -> list[str]:
    """Patterns for exactly the streams that the plan does not refuse."""
    return [glob.escape(one["origin"]) for one in streams if one["action"] not in _LEFT_OUT]


def with_refused(facts: TakeoverFacts) -> Takeover:
    """The result of the takeover, if it ran. It fails for the streams that the plan has refused and left out."""
    preview, done = ran(facts.get("preview")), ran(facts.get("done"))
    refused = [one for one in preview.get("streams") or () if one["action"] in _LEFT_OUT]
    if not (done and refused):
        return done
    failure: Takeover = {} if has_failed(done) else {"failed": True, "msg": f"{done['msg']} {sentence_of(preview)}"}
    return {**done, **failure, "streams": [*done.get("streams", ()), *refused]}


def close(
    report: Draft,
    facts: SiteFacts,
    seen: Takeover,
    *,
    unmirrored: t.Sequence[str] = (),
    unchecked: t.Iterable[str] = (),
) -> Draft:
    """Name the streams that a takeover leaves behind, and the consumers that it could not create."""
    streams = seen.get("streams") or ()
    behind = [label(facts, one["stream"]) for one in streams if one["action"] in _LEFT_OUT]
    left = {
        # The message of a failure has the first one.
        "not_promoted": behind if len(behind) > 1 or not report.get("failure") else [],
        "consumer_not_created": [
            label(facts, f"{one['stream']} > {each['name']}")
            for one in streams
            for each in one.get("consumers") or ()
            if each["failed"]
        ],
        "stream_not_mirrored": [label(facts, name) for name in unmirrored],
    }
    broken = [verdict.named(word, names) for word, names in left.items() if names]
    return verdict.close(report, broken=broken, unchecked=unchecked)


def promotions(facts: SiteFacts, streams: t.Iterable[PromotedStream]) -> list[Step]:
    """The steps of a plan that promotes mirrors."""
    return [
        {
            "step": "promote",
            "object": label(facts, one["stream"]),
            "reason": _missing(one.get("lost") or {}),
            "effect": f"{facts['here']} {_takes(one, 'deletes')}",
        }
        for one in streams
        if one["action"] == "promoted"
    ]


def _takes(one: PromotedStream, deletes: str) -> str:
    text = f"listens on {listing(one['subjects'], 3) or 'no subjects'}"
    if one.get("deleted"):
        text += f"; {deletes} {count(one['deleted'], 'message')} to match the origin stream"
    return f"{text}{not_deleted(one)}"


def not_deleted(one: MovedStream) -> str:
    """The end of a detail: the messages that one site has, and the other had deleted."""
    return f"; deletions not applied: {sequences(one['not_deleted'])}" if one.get("not_deleted") else ""


def _missing(lost: Missing) -> str:
    number = int(lost.get("messages") or 0)
    if not number:
        which = "recent messages" if lost.get("since") else "messages"
        return f"{which} may be missing" if lost and not lost["exact"] else ""
    return f"{'' if lost['exact'] else 'at least '}{count(number, 'message')} missing"


def module_sentence(done: Result, here: t.Any) -> str:
    """The sentence of a module, with the name of the site that it calls this one."""
    return str(done["msg"]).replace("to this site", f"to {here}").replace("missing here", f"missing on {here}")


def results(facts: SiteFacts, done: Takeover) -> list[ResultEntry]:
    """Entries of a report's results: what became of each mirror."""
    found = []
    for one in done.get("streams") or ():
        status = "done" if one["action"] == "promoted" else str(one["action"])
        found.append(result_entry("promote", label(facts, one["stream"]), status, _detail(one)))
    return found


def _detail(one: PromotedStream) -> str:
    """Which subjects the stream takes now, and what its consumers get again."""
    if one.get("reason"):
        return str(one["reason"])
    text = _takes(one, "deleted")
    consumers = one.get("consumers") or []
    if one["action"] != "promoted" or not consumers:
        return text
    broken = [str(each["name"]) for each in consumers if each["failed"]]
    text += f"; {count(len(consumers) - len(broken), 'consumer')}"
    if one["again"]:
        exact = all(each["exact"] for each in consumers)
        text += f"; redelivers {'' if exact else 'at most '}{count(one['again'], 'message')}"
    return f"{text}; consumers not created: {listing(broken)}" if broken else text


def losses(facts: SiteFacts, done: Takeover) -> list[Loss]:
    """Entries of a report's `lost`. The streams with a known loss come first."""
    found = []
    for one in done.get("streams") or ():
        lost = one.get("lost")
        # A killed run has promoted some, and the next one leaves them as they are. Their loss stays.
        if one["action"] not in ("promoted", "unchanged") or not lost or (lost["exact"] and not lost["messages"]):
            continue
        entry: Loss = {"account": facts["account"], "stream": one["stream"], "messages": lost["messages"] or None}
        if lost["exact"]:
            entry["reason"] = f"only on {facts['there']}: {sequences(lost['ranges'])}"
        elif not lost["since"] and lost["messages"]:
            entry["reason"] = "minimum count: the messages could not be compared"
        elif not lost["since"]:
            entry["reason"] = f"{MAYBE} messages on {facts['there']} that could not be compared"
        elif lost["messages"]:
            entry["since"] = lost["since"]
            entry["reason"] = f"minimum count: {facts['there']} is unreachable"
        else:
            entry["since"] = lost["since"]
            entry["reason"] = f"{MAYBE} newer messages on {facts['there']}, from sequence {one['last_seq'] + 1}"
        found.append(entry)
    return sorted(found, key=lambda entry: not entry["messages"])


def add_takeover(report: Draft, facts: SiteFacts, done: Takeover, verb: str) -> None:
    """Add what a failover or switch did to its report."""
    report["results"] = [*report.get("results", []), *results(facts, done), *demotions(facts, done)]
    report["lost"] = losses(facts, done)
    report["changed"] |= bool(done.get("changed"))
    report["warnings"] = [*report.get("warnings", []), *module_warnings(done)]
    report.setdefault("details", {})[verb] = {key: done[key] for key in ("streams", "again", "lost") if key in done}
    if any(one["action"] == "promoted" for one in done.get("streams") or ()):
        report["warnings"].append(WINDOW.format(there=facts["there"]))
    if has_failed(done):
        report.update({"failure": sentence_of(done), "acted": True})


def takeover_report(
    verb: str, facts: TakeoverFacts, *, success: str, back: str, idle: str = "", advice: str = drafts.CONFIRM
) -> tuple[Draft, Takeover]:
    """The report of a failover or switchover, and the module result for `close`.

    `success` and `idle` begin the summary of a completed run, and of one without a plan. `back` introduces the
    failback command. `advice` ends the summary of an unconfirmed plan.
    """
    decision, preview, done = facts.get("decision", {}), ran(facts.get("preview")), with_refused(facts)
    again = {f"{verb}_confirm": facts.get("there")}
    report: Draft = {"verb": verb, "changed": False}
    report.update({"plan": decision.get("plan") or [], "evidence": decision.get("evidence") or []})
    report["streams"] = rows(facts, (done or preview).get("streams") or ())
    if done:
        add_takeover(report, facts, done, verb)
        if has_failed(done):
            report["next"] = [commands.run(verb, again)]
        else:
            report["next"] = [f"# {back}: {commands.run('site_failback', {})}"]
            report["sentence"] = f"{success} {module_sentence(done, facts['here'])}"
            report["outcome"] = "done" if done["changed"] else "nothing_to_do"
    if facts.get("failure"):
        report.update({"failure": facts["failure"], "acted": bool(done)})
    if done or facts.get("failure"):
        return report, done
    report["warnings"] = [*(decision.get("warnings") or ()), *module_warnings(preview)]
    if not decision["plan"]:
        report.update({"outcome": "nothing_to_do", "sentence": f"{idle}{preview['msg']}"})
    elif decision["confirmed"]:
        report.update(drafts.predicted(str(preview["msg"])))
    else:
        report.update(drafts.unconfirmed(preview["msg"], commands.run(verb, again), advice))
    return report, preview


def rows(facts: SiteFacts, streams: t.Iterable[PromotedStream]) -> list[Json]:
    """Entries of a report's `streams`."""
    return [
        {
            "account": facts.get("account", ""),
            "stream": one["stream"],
            "action": one["action"],
            "subjects": ", ".join(one["subjects"]),
            "last_seq": one["last_seq"],
            "again": one["again"],
        }
        for one in streams
    ]


def demotions(facts: SiteFacts, done: Takeover) -> list[ResultEntry]:
    """Entries of a report's results: the old streams that are mirrors now."""
    found = []
    for one in done.get("streams") or ():
        if one.get("demoted"):
            saved = f"; safety backup: {one['saved']}" if one.get("saved") else ""
            target = label(facts, one["origin"])
            found.append(result_entry("demote", target, "done", f"now a mirror on {facts['there']}{saved}"))
    return found
