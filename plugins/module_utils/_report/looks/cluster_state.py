# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbook assess looks at."""

from __future__ import annotations

from ..facts import cluster as look
from ..facts import strays
from ..inputs import InputError
from ..report import Json, sentence_of
from ..supervisors import pods
from ..supervisors.statefulset import StatefulSet
from ..verbs import assess as findings
from .asking import Ask, must
from .fetching import at_place
from .known import backups_in, before, picture_path
from .sites import proven_lag

_INFO = "jetstream_cluster_info"
_WITHOUT = {
    "last_picture": "The last picture is damaged, so the streams were not compared with it",
    "accounts": "The accounts did not answer, so their part is missing",
}


def assess(ask: Ask, own: Json, facts: Json) -> Json:
    """Add the cluster, the backups and the simulated losses to the facts, and return the decision."""
    facts.update({key: own[key] for key in ("reports", "fail_on", "max_age")})
    facts["backups"] = ask(
        "jetstream_backup_info", {"path": own["repository"], "set": "latest", "newest_only": True, **at_place(own)}
    )
    if not look.failed(facts["backups"]):
        # Its check mode only looks.
        wanted = {"path": own["repository"], "dest": f"{own['reports']}/backups.html", **at_place(own)}
        wanted["max_unverified"] = own["max_unverified"] or None
        facts["repository"] = ask("jetstream_backup_report", wanted, check=True)
    elif at_place(own):
        facts["unread"] = facts["backups"].get("error") != "set_not_found"
    facts.update(picture=picture_path(own), saved_in=strays.place(own["repository"]))
    options = before(ask, own, facts["picture"])
    if facts["backups"].get("backups"):
        options.update(backups_in(own))
    options.update(sample_interval=own["sample_interval"], accounts=own["accounts"])
    facts["cluster"], facts["troubles"] = _cluster(ask, options)
    if look.failed(look.given(facts, "repository")):
        facts["troubles"].append(f"The older sets were not looked at: {sentence_of(facts['repository'])}")
    facts.update(accounts=[one["name"] for one in own["accounts"]], at_place=bool(at_place(own)))
    facts.update(pictured=bool(options["last_picture"]), given_up=options["given_up"])
    if own.get("kubernetes"):
        try:
            facts["kubernetes"] = StatefulSet(ask, own).look()
        except InputError as exc:
            facts["troubles"].append(f"The pods were not looked at. {exc}")
            facts["kubernetes"] = pods.unseen(own["kubernetes"])
    losses = []
    for one in own["simulate_loss"]:
        names = [name.strip() for name in str(one).split(",")]
        found = must(ask(_INFO, {"simulate_loss": names, "streams": False, "sample_interval": 0}))
        losses.append({**found, "asked": ", ".join(names)})
    facts["losses"] = {"results": losses}
    if own["site"]:
        try:
            facts["lag"] = proven_lag(ask, own)
        except InputError as exc:
            facts["lag_trouble"] = str(exc)
    return findings.decide(facts)


def _cluster(ask: Ask, options: Json) -> tuple[Json, list[str]]:
    """The cluster, and a warning for each option that had to be taken out of C(options). Raises InputError.

    On the worst day the last picture is damaged, or the accounts do not answer. The servers still answer.
    """
    warnings: list[str] = []
    while True:
        found = ask(_INFO, options)
        name = "last_picture" if found.get("error") == "invalid_picture" else "accounts"
        if not (look.failed(found) and options[name]):
            return must(found), warnings
        options[name] = None
        warnings.append(f"{_WITHOUT[name]}: {sentence_of(found)}")
