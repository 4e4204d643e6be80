# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_setup: which streams get mirrors on the second site, and what a mirror does not copy."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, ResultEntry, Step, module_warnings, result_entry, sentence_of
from .shared import drafts, sites, verdict
from .shared.facts import BaseDecision
from .shared.modules import SITE_MIRROR, Ask, has_failed, ran
from .shared.repository import store_login
from .shared.results import NewMirror, SiteMirror
from .shared.runbook import Runbook
from .shared.sites import SiteFacts, SiteVariables

_STEPS = {"created": "mirror", "updated": "update"}


class Variables(SiteVariables, total=False):
    origin_domain: str
    seed: str


class Facts(SiteFacts, total=False):
    preview: SiteMirror
    done: SiteMirror


def look(ask: Ask, own: Variables, facts: Facts) -> BaseDecision:
    """Gather the facts, and decide."""
    sites.name_sites(ask, own, facts)
    options = {**own["options"], **sites.shared_options(own), "origin_domain": own["origin_domain"] or None}
    options.update(seed=own["seed"] or None, **store_login(own))
    facts["preview"] = ask(SITE_MIRROR, options, own["site"], check=True)
    return decide(facts)


def decide(facts: Facts) -> BaseDecision:
    """The plan. Raises InputError if a stream that the user names cannot be mirrored, or if anything else fails."""
    preview = ran(facts.get("preview"))
    if has_failed(preview):
        raise InputError(sentence_of(preview))
    plan: list[Step] = [
        {
            "step": _STEPS[one["action"]],
            "object": sites.label(facts, one["stream"]),
            "effect": f"{one['mirror']} on {facts['here']}",
            "reason": f"seeded with {text.count(one['seeded'], 'message')} from backup" if one["seeded"] else "",
        }
        for one in preview["mirrors"]
        if one["action"] in _STEPS
    ]
    return {"plan": plan, "confirmed": True, "action": "mirror" if plan else "none"}


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    preview = ran(facts.get("preview"))
    done = ran(facts.get("done"))
    seen = done or preview
    report: Draft = {"verb": "site_setup", "plan": decision.get("plan") or [], "changed": bool(done.get("changed"))}
    report["results"] = [_result(facts, one) for one in done.get("mirrors") or ()]
    report["warnings"] = module_warnings(seen)
    report["evidence"] = [f"Not mirrored: {one}" for one in seen.get("not_copied") or ()]
    report["details"] = {key: seen[key] for key in ("mirrors", "refused") if key in seen}
    if facts.get("failure") or has_failed(done):
        report.update({"failure": facts.get("failure") or sentence_of(done), "acted": bool(done)})
        report["next"] = [commands.run("site_setup", {})] if done else []
        return report
    number = text.count(len(preview["mirrors"]), "stream")
    where = f"from {facts['there']} to {facts['here']}" if facts["there"] else f"to {facts['here']}"
    report["next"] = [f"{commands.run('site_sync', {})}   # run frequently to sync consumer positions"]
    if done:
        report["sentence"] = f"Set up mirroring of {number} {where}. {done['msg']}"
        report["outcome"] = "done" if done["changed"] else "nothing_to_do"
    elif decision["plan"]:
        report.update(drafts.predicted(f"{preview['msg']} Nothing was changed yet."))
        report["next"] = []
    else:
        report.update({"outcome": "nothing_to_do", "sentence": f"Mirroring of {number} {where} is already set up."})
    bare = [sites.label(facts, one["stream"]) for one in seen.get("refused") or ()]
    return verdict.close(report, broken=[verdict.named("stream_not_mirrored", bare)] if bare else [])


def _result(facts: Facts, one: NewMirror) -> ResultEntry:
    held = f"{one['mirror']} has {text.count(one['messages'], 'message')} so far"
    return result_entry("mirror", sites.label(facts, one["stream"]), str(one["action"]), one["reason"] or held)


RUNBOOK = Runbook(look, conclude)
