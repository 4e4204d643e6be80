# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runbooks advise: the quorum comes first, and every command runs when it is pasted."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.plan import FENCE
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import (
    assess,
    cluster_loss,
    node_loss,
    quorum_loss,
    salvage,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import evacuate as evacuation
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.wording import in_runbook

from unit.mentions import Mentions
from unit.report.test_membership import cluster, evacuate, lose

RESCUE = "ansible-playbook natsops.jetstream.quorum_loss -e quorum_loss_dead=n2,n3"
LOST = cluster(("n2", "n3"), size=3)
ALIVE = [{"name": "n1", "alive": True, "jetstream": True, "cluster": "C1"}]
# What a module may say at the same time; none of it may be repeated.
BAD = {"error": "no_spare", "msg": "Add a server first.", "refusals": []}


@pytest.mark.parametrize(
    ("decide", "facts"),
    [
        (evacuation.decide, evacuate(server="n1", cluster=LOST, preview=BAD)),
        (evacuation.decide, evacuate(server="n2", cluster=LOST, preview=BAD)),
        (node_loss.decide, lose(cluster=LOST, removal=BAD)),
        (node_loss.decide, lose(cluster=LOST, removal={"needed": True, "lost": [], "degraded": ["APP > A"]})),
        (salvage.decide, lose(cluster=LOST, removal=BAD, store="/mnt", disk={"error": "store_invalid", "msg": "no"})),
        (cluster_loss.decide, {"cluster": {**LOST, "servers": ALIVE}, "accounts": ["APP"]}),
    ],
    ids=["evacuate", "evacuate the dead", "node_loss", "node_loss no spare", "salvage", "cluster_loss"],
)
def test_without_a_quorum_there_is_one_advice(decide: Any, facts: Any) -> None:
    with pytest.raises(InputError) as refused:
        decide(facts)
    assert str(refused.value).endswith(RESCUE)
    assert str(refused.value) == Mentions("1 of n2, n3", "disk")
    assert "Add a server" not in str(refused.value)


def test_a_report_without_a_quorum_goes_on_with_the_quorum() -> None:
    facts = {"cluster": LOST, "failure": "no", "dead": ["n2"], "server": "n1", "disk": "lost", "store": "/mnt"}
    for conclude in (evacuation.conclude, node_loss.conclude, quorum_loss.conclude, salvage.conclude):
        assert conclude(facts)["next"] == [RESCUE]


def test_assess_gives_no_other_remedy_without_a_quorum() -> None:
    findings = [
        {"id": "meta_quorum_lost", "severity": "critical", "objects": ["n2", "n3"], "detail": "-", "remedy": "-"},
        {
            "id": "placement_cannot_be_met",
            "severity": "warning",
            "objects": [],
            "detail": "-",
            "remedy": "Add a server.",
        },
    ]
    facts = {"cluster": {**LOST, "findings": findings}, "backups": {"backups": [], "sets": []}}
    decision = assess.decide(facts)
    report = assess.conclude({**facts, "decision": decision})
    assert report["next"] == [RESCUE]
    told = [one["detail"] for one in report["results"]]
    assert told[0].endswith(RESCUE)
    assert not any("Add a server" in one for one in told)


def test_assess_says_what_its_commands_need_before() -> None:
    def before(**facts: Any) -> list[str]:
        dead = {"id": "member_dead", "severity": "critical", "objects": ["n2"], "detail": "-", "remedy": "-"}
        unknown = {**dead, "id": "dead_server_holdings_unknown", "objects": ["OTHER"]}
        away = [{"name": "APP > ONE", "account": "APP", "stream": "ONE"}]
        facts["cluster"] = {**cluster(("n2",)), "findings": [dead, unknown], "only_on_dead": away}
        return [one for one in assess.conclude({**facts, "decision": assess.decide(facts)})["next"] if one[0] == "#"]

    fails = Mentions("fails", "APP > ONE")
    assert before(accounts=["APP", "OTHER"]) == [fails]
    assert before(accounts=["APP"]) == [Mentions("OTHER", "jetstream_accounts"), fails]
    assert before(accounts=["OTHER"], in_store=True) == [Mentions("APP", "jetstream_credentials_dir"), fails]


def test_more_than_one_server_may_be_needed_and_some_only_lack_jetstream() -> None:
    picture = cluster(("n3", "n4", "n5"), size=5)
    picture["meta"]["live_voters"] = 1
    picture["servers"][1]["jetstream"] = False
    with pytest.raises(InputError) as refused:
        evacuation.decide(evacuate(server="n1", cluster=picture, preview={}))
    assert str(refused.value) == Mentions("JetStream", "n2.", "log", "restart")
    assert str(refused.value) == Mentions("2 of n3, n4, n5", "disks")


@pytest.mark.parametrize(
    ("conclude", "facts"),
    [
        (evacuation.conclude, {"server": ""}),
        (node_loss.conclude, {"server": "", "disk": "unknown"}),
        (node_loss.conclude, {"server": "n9", "disk": "lost", "cluster": cluster()}),
        (quorum_loss.conclude, {"dead": []}),
        (salvage.conclude, {"server": "n2", "store": ""}),
    ],
    ids=["evacuate", "node_loss", "typing error", "quorum_loss", "salvage"],
)
def test_no_command_with_an_empty_argument(conclude: Any, facts: Any) -> None:
    assert conclude({**facts, "failure": "missing required arguments"})["next"] == []


def test_a_removal_does_not_wait_for_a_spare() -> None:
    short = {"needed": True, "lost": [], "degraded": ["APP > A"]}
    replicas = [{"name": "n1", "alive": True}, {"name": "n2", "alive": False}, {"name": "n3", "alive": False}]
    stream = {"account": "APP", "stream": "A", "replicas": replicas, "live_replicas": 1, "num_replicas": 3, "needed": 2}
    picture = {**cluster(("n2", "n3"), size=5), "streams": [{**stream, "has_quorum": False}]}
    decision = node_loss.decide(lose(cluster=picture, removal=short))
    assert decision["action"] == "remove"
    spare, stopped = decision["warnings"]
    assert spare == Mentions("No spare", "APP > A")
    assert stopped["msg"] == Mentions("APP > A", "1 of 3 replicas", "2", "n2 and n3")


def backup(stream: str, name: str) -> dict[str, Any]:
    path = f"/r/APP/{name}/{stream}"
    return {"account_name": "APP", "stream": stream, "set": name, "path": path, "status": "current", "age": 5.0}


def test_a_backup_is_found_in_every_set() -> None:
    old, new = "20261101T000000Z", "20261102T000000Z"
    sets = [{"account": "APP", "set": old, "newest": False}, {"account": "APP", "set": new, "newest": True}]
    held = [
        {"account": "APP", "stream": name, "name": f"APP > {name}", "consumer": ""} for name in ("M", "OLD", "NONE")
    ]
    facts = lose(
        removal={"needed": True, "lost": held, "degraded": []},
        previews_held={},
        backups={"sets": sets, "backups": [backup("M", old), {**backup("M", new), "age": 1.0}, backup("OLD", old)]},
    )
    effects = {one["object"]: one["effect"] for one in node_loss.decide(facts)["plan"] if one["step"] == "restore"}
    assert effects["APP > M"] == Mentions("restored")
    assert effects["APP > NONE"] == Mentions("NO BACKUP", "empty")
    told, command = effects["APP > OLD"].split(": ", 1)
    assert told == Mentions("empty", f"{old}")
    assert f" -e restore_set={old} " in command


@pytest.mark.parametrize("action", ["rescue", "none"])
def test_a_stream_without_a_leader_is_not_called_writable(action: str) -> None:
    after = cluster(size=1)
    one = {"account": "APP", "num_replicas": 3, "live_replicas": 1, "whole": False, "has_quorum": True, "replicas": []}
    after["streams"] = [{**one, "stream": "LED", "leader": "n1"}, {**one, "stream": "NOT", "leader": None}]
    decision = {"action": action, "dead": ["n2"], "confirmed": True}
    facts = {"cluster": after, "after": after, "compared": {"look": after}}
    report = quorum_loss.conclude({**facts, "decision": decision, "dead": ["n2"]})
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("APP > NOT", "no leader", "new name")
    assert "no repair steps" not in report["sentence"]
    assert (report["sentence"] == Mentions("under-replicated", "APP > LED (1 of 3 replicas)")) == (action != "none")


def test_a_consumer_without_a_backup_begins_anew() -> None:
    held = [{"account": "APP", "stream": "S", "consumer": one, "name": f"APP > S > {one}"} for one in ("known", "new")]
    found = {**backup("S", "20261102T000000Z"), "consumers": ["known"]}
    facts = lose(removal={"needed": True, "lost": held, "degraded": []}, backups={"sets": [], "backups": [found]})
    effects = [one["effect"] for one in node_loss.decide(facts)["plan"] if one["step"] == "consumer"]
    assert effects == [Mentions("position restored"), Mentions("NO BACKUP", "redelivered")]


def test_sentences_name_the_variables_of_the_runbook() -> None:
    text = "Set placement, or start a server that fits, then run again."
    assert in_runbook("node_loss", {"placement"}, text).startswith("Set node_loss_placement, or")
    assert in_runbook("salvage", {"placement"}, {"a": [text]})["a"][0].startswith("Set salvage_placement, or")
    assert in_runbook("quorum_loss", {"accept_stale"}, "or set accept_stale.") == "or set quorum_loss_accept_stale."
    assert in_runbook("cluster_loss", (), "Set replicas to 1.") == "Set cluster_loss_replicas to 1."
    # The runbooks have no variables for these options.
    assert "fenced" in FENCE
    reworded = in_runbook("node_loss", (), FENCE)
    assert [one for one in ("fenced", "frozen_timeout", "rerun") if one in reworded] == ["rerun"]
