# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbook assess looks at."""

from __future__ import annotations

from ..facts import cluster as look
from ..inputs import InputError
from ..report import Json, sentence_of
from ..verbs import assess as findings
from .asking import Ask, must
from .fetching import at_place
from .known import before, picture_path
from .sites import proven_lag

_INFO = "jetstream_cluster_info"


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
    facts["picture"] = picture_path(own)
    options = before(ask, own, facts["picture"], facts["backups"])
    facts["pictured"] = bool(options["last_picture"])
    options["sample_interval"] = own["sample_interval"]
    facts["cluster"] = ask(_INFO, {**options, "accounts": own["accounts"]})
    if look.failed(facts["cluster"]):
        # On the worst day the accounts do not answer, or the last picture is damaged. The servers still answer.
        facts["trouble"] = sentence_of(facts["cluster"])
        if facts["cluster"].get("error") == "invalid_picture":
            options["last_picture"] = None
        facts["cluster"] = must(ask(_INFO, options))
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
