# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks about a second site look at. Each function adds to the facts, and returns the decision."""

from __future__ import annotations

from ..facts import cluster as look
from ..inputs import InputError
from ..report import Json, sentence_of
from ..verbs import site_failback as failbacks
from ..verbs import site_failover as failovers
from ..verbs import site_setup as setups
from ..verbs import site_status as states
from ..verbs import site_switch as switches
from ..verbs import site_sync as syncs
from .asking import Ask, must

# The word of modules if a site has no such mirrors.
_NONE = "stream_not_found"
# Seconds for which the plan watches a silent site, if the failover is confirmed and watches it again.
_SHORT = 3.0


def site_setup(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_setup."""
    _meet(ask, own, facts)
    options = {**own["options"], **_chosen(own), "origin_domain": own["origin_domain"] or None}
    options["seed"] = own["seed"] or None
    facts["preview"] = ask("jetstream_site_mirror", options, own["site"], check=True)
    return setups.decide(facts)


def site_sync(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_sync. Streams that were promoted have their mirrors on the other site."""
    _meet(ask, own, facts)
    options = {**own["options"], **_chosen(own)}
    facts["forth"] = must(ask("jetstream_site_sync", options, own["site"], check=True))
    promoted = [one["mirror"] for one in facts["forth"]["streams"] if one["action"] == "skipped"]
    if promoted and own["origin"]:
        options = {**own["options"], "origin": own["site"]}
        facts["back"] = ask("jetstream_site_sync", options, own["origin"], check=True)
    return syncs.decide(facts)


def site_status(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_status."""
    facts.update({key: own[key] for key in ("max_lag", "fail_on")})
    facts["lag"] = proven_lag(ask, own)
    return states.decide(facts)


def proven_lag(ask: Ask, own: Json) -> Json:
    """How far each mirror is behind, on whichever site it is.

    C(forth): what jetstream_site_info says about the standby site. C(back): the same about the other site, if the
    standby site has taken over. C(here), C(there), C(account): names.
    """
    found: Json = {"streams": own.get("streams")}
    _meet(ask, own, found, both=False)
    options = {**own.get("options", {}), **_chosen(own)}
    found["forth"] = must(ask("jetstream_site_info", options, own["site"]))
    promoted = any(one["state"] == "promoted" for one in found["forth"]["streams"])
    if promoted and found["forth"]["origin_answers"] and own["origin"]:
        options = {**own.get("options", {}), "origin": own["site"], "exclude": own.get("exclude")}
        found["back"] = ask("jetstream_site_info", options, own["origin"])
        _meet(ask, own, found)
    return found


def site_failover(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_failover. The other site may be silent, so only the module asks it."""
    _meet(ask, own, facts, both=False)
    facts["confirm"] = own["confirm"]
    wait = min(own["wait"], _SHORT) if own["confirm"] else own["wait"]
    options = {**own["options"], **_chosen(own), "wait": wait}
    facts["preview"] = ask("jetstream_site_failover", options, own["site"], check=True)
    return failovers.decide(facts)


def site_switch(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_switch."""
    _need_origin(own)
    _meet(ask, own, facts)
    facts["confirm"] = own["confirm"]
    options = {**own["options"], **_chosen(own), "safety_path": own["safety_path"] or None}
    facts["preview"] = ask("jetstream_site_switch", options, own["site"], check=True)
    return switches.decide(facts)


def site_failback(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook site_failback."""
    _need_origin(own)
    _meet(ask, own, facts)
    facts.update({key: own[key] for key in ("confirm", "switch")})
    options = {**own["options"], **_chosen(own), "safety_path": own["safety_path"] or None}
    options["republish_to"] = own["republish_to"] or None
    facts["preview"] = ask("jetstream_site_rejoin", options, own["site"], check=True)
    return failbacks.decide(facts)


def _chosen(own: Json) -> Json:
    """The options that all modules about sites share."""
    return {"origin": own["origin"] or None, "streams": own.get("streams"), "exclude": own.get("exclude")}


def _need_origin(own: Json) -> None:
    if not own["origin"]:
        name = f"{own['verb']}_origin"
        raise InputError(f"{name} is empty: give the connection options of the other site, or set jetstream_origin.")


def _meet(ask: Ask, own: Json, facts: Json, *, both: bool = True) -> None:
    """Add the names of the sites, C(here) and C(there), and of the C(account). Raises InputError if one is silent."""
    found = must(ask("jetstream_info", {}, own["site"]))
    facts.update(account=str(found.get("account") or ""), here=_name(found), there="")
    if not both or not own["origin"]:
        return
    other = ask("jetstream_info", {}, own["origin"])
    if look.failed(other):
        raise InputError(f"The other site does not answer, and nothing was changed. {sentence_of(other)}")
    facts["there"] = _name(other)
    if facts["there"] == facts["here"] and not _apart(found, other):
        raise InputError(f"{own['verb']}_site and {own['verb']}_origin lead to the same site, {facts['here']}.")


def _name(found: Json) -> str:
    """The name of a site: its JetStream domain, else its cluster, else its server. The modules name it so, too."""
    server = found["server"]
    return str(server["domain"] or server["cluster"] or server["name"])


def _apart(one: Json, other: Json) -> bool:
    """Whether two sites with one name differ after all."""
    return bool(one["server"]["cluster"] != other["server"]["cluster"])
