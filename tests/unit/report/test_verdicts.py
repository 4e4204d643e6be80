# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Closing messages name what is still broken or was not checked, and unreadable is not absent."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import drill, engine, quorum_loss, salvage
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import verdict

from unit.mentions import Mentions
from unit.report import test_backups as backups
from unit.report import test_drills as drills
from unit.report import test_pod_repairs as pods
from unit.report.clusters import COMMANDS, picture, stream
from unit.report.playing import PLAYBOOK, Host, failure, play, steps, variables
from unit.report.test_membership import (
    BOTH,
    DISK,
    GONE,
    MOVES,
    ON_DISK,
    REMOVED,
    cluster,
    holding,
    kept,
    lose,
    only,
    quorum,
    simulated,
    without_n2,
    without_quorum,
)
from unit.report.test_sites import SITES, promoted, result, seen, site, two

pytestmark = pytest.mark.usefixtures("pauses")

DENIED = failure("Permission denied.", error="file_refused")
REFUSED = failure("The password was refused.", error="authentication_failed")
SKIPPED = {"files": [], "matched": 0, "skipped_paths": {"/l": "Permission denied"}}
THERE = {"stat": {"exists": True, "isdir": True, "readable": False, "pw_name": "root"}}
STORED = {"backups": [backups.stored("A")], "sets": []}


def finding(word, *objects, severity="critical"):
    return {"id": word, "severity": severity, "objects": list(objects), "detail": "Why.", "remedy": ""}


def rerun(verb, now, *, check=False, **answers):
    """The report of a runbook that finds its own work done, in the cluster `now`."""
    earlier = {"files": [], "matched": 1}
    usual = {"cluster_info": now, "peer_remove": {"needed": False}, "peer_evacuate": {}, "salvage": ON_DISK}
    usual |= {"account_recover": {}, "find": earlier, "backup_info": STORED}
    own = {"node_loss": {**GONE, "server": "n9", "confirm_dead": "n9"}, "evacuate": {"server": "n1"}}
    own["salvage"] = {**DISK, "server": "n9", "confirm_dead": "n9"}
    own["quorum_loss"] = {"dead": ["n9"], "confirm_dead": ["n9"]}
    return play(verb, Host(**{**usual, **answers}), check=check, **own[verb])


each_repair = pytest.mark.parametrize("verb", ["node_loss", "quorum_loss", "salvage", "evacuate"])


@each_repair
@pytest.mark.parametrize("check", [False, True])
def test_a_repair_fails_while_a_stream_has_no_quorum(verb, check):
    stopped = kept("A", "n3 n5", dead="n5", leader=None)
    now = holding(cluster(("n5",), size=5), stopped, findings=[finding("member_dead", "n5")])
    report = rerun(verb, now, check=check)
    assert report["outcome"] == "failed"
    assert report["sentence"].endswith("Still broken: stream quorum lost (APP > A); member dead (n5).")
    assert f"{PLAYBOOK}node_loss -e node_loss_server=n5 -e node_loss_disk=lost" in report["next"]


@each_repair
@pytest.mark.parametrize(("durable", "outcome"), [(True, "failed"), (False, "nothing_to_do")])
def test_only_a_durable_consumer_without_a_leader_fails_a_repair(verb, durable, outcome):
    consumer = {"consumer": "c", "durable": durable, "has_quorum": True, "leader": None, "replicas": []}
    report = rerun(verb, holding(cluster(), {**kept("A"), "consumers": [consumer]}))
    assert (report["outcome"], "consumer no leader (APP > A > c)" in report["sentence"]) == (outcome, durable)


def test_an_election_is_waited_for():
    electing, led = holding(cluster(), kept("A", leader=None)), holding(cluster(), kept("A"))
    assert rerun("node_loss", [electing, electing, led])["outcome"] == "nothing_to_do"


@each_repair
@pytest.mark.parametrize(
    ("findings", "answers", "ending"),
    [
        ([finding("member_dead", "n4")], {}, "Still broken: member dead (n4)."),
        ([finding("stream_missing_replicas", "APP > A", severity="warning")], {}, "missing replicas (APP > A)."),
        ([finding("account_not_checked", "OTHER")], {}, "Not checked: account OTHER (Why)."),
        ([], {"backup_info": DENIED}, "Not checked: the backups (Permission denied)."),
    ],
)
def test_a_repair_that_succeeds_names_the_rest(verb, findings, answers, ending):
    report = rerun(verb, holding(cluster(), findings=findings), **answers)
    assert (report["outcome"], report["sentence"][-len(ending) :]) == ("nothing_to_do", ending)


def test_a_plan_names_only_what_it_does_not_repair():
    streams = [kept("OURS", "n1 n2", dead="n2", leader=None), kept("BOTH", "n1 n2 n5", dead="n2 n5", leader=None)]
    dead = [finding("member_dead", name) for name in ("n2", "n5")]
    now = holding(cluster(("n2", "n5"), size=5), *streams, findings=dead)
    report = play("node_loss", without_n2(cluster_info=now, backup_info=STORED), check=True, **GONE)
    assert report["sentence"] == Mentions("1 step", "Still broken: stream quorum lost (APP > BOTH); member dead (n5).")


def test_a_failed_repair_names_the_other_dead_server():
    own, host = variables("node_loss", **GONE), without_n2(cluster_info=cluster(("n2", "n5"), size=5))
    plan = engine.plan("node_loss", own, host, check_mode=False)
    known = {**plan, "done": {"removed": REMOVED}, "failure": "A is unreachable.", "check_mode": False}
    report = engine.finish("node_loss", own, host, {**known, "started_at": "2026-11-22T10:00:00Z"})[0]
    assert report["sentence"] == "A is unreachable. Still broken: member dead (n5)."
    assert report["next"][1] == f"{PLAYBOOK}node_loss -e node_loss_server=n5 -e node_loss_disk=lost"


def test_maintenance_that_is_done_already_fails_for_a_stream_without_a_leader():
    host = Host(cluster_info=picture(stream(leader=None)), backup_info=STORED)
    report = play("scale_down", host, servers=["n4"], confirm=["n4"], commands=COMMANDS)
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("n4", "Still broken: stream no leader (APP > A).")


def test_a_failed_safety_backup_is_never_done():
    saved = {"__quorum_loss_stream": {"account": "APP", "stream": "A"}, **DENIED}
    report = play("quorum_loss", without_quorum(), {"saved": {"results": [saved]}}, **BOTH)
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("Still broken:", "safety backup", "APP > A (Permission denied)")


@pytest.mark.parametrize("verb", ["node_loss", "quorum_loss", "salvage"])
def test_an_account_that_cannot_be_asked_is_not_one_with_nothing_to_restore(verb):
    report = rerun(verb, cluster(), account_recover=REFUSED)
    assert (report["outcome"], report["sentence"].endswith("APP: The password was refused.")) == ("refused", True)
    assert rerun(verb, cluster(), account_recover=failure("-", error="path_not_found"))["outcome"] == "nothing_to_do"


@pytest.mark.parametrize("answers", [{"account_hold": DENIED}, {"backup_info": DENIED}])
def test_unreadable_backups_are_not_missing_backups(answers):
    report = play("node_loss", without_n2(only("ONE"), **answers), **GONE)
    assert (report["outcome"], report["sentence"].endswith("Permission denied.")) == ("refused", True)


@pytest.mark.parametrize(("stat", "named"), [(THERE, True), (DENIED, True), ({"stat": {"exists": False}}, False)])
def test_a_directory_that_find_skips_is_unreadable_unless_it_is_absent(stat, named):
    host = Host(cluster_info=[cluster(), simulated()], peer_evacuate=MOVES, find=SKIPPED, stat=stat, backup_info=STORED)
    report = play("evacuate", host, server="n2")
    assert (report["sentence"] == Mentions("Not checked:", "saved cluster state", "/l: Permission denied.")) == named


@pytest.mark.parametrize(
    ("verb", "own"),
    [("replace_disks", {"commands": COMMANDS}), ("cluster_loss", {}), ("restore", {}), ("state", {"declared": "/l"})],
)
def test_what_a_plan_cannot_read_is_refused(verb, own):
    host = Host(cluster_info=picture(), find=SKIPPED, stat=THERE)
    report = play(verb, host, **own)
    assert (report["outcome"], report["sentence"]) == ("refused", Mentions("/l", "Permission denied"))
    assert report["sentence"] == Mentions("root")


def assessed(*findings, own=None, **answers):
    now = {**picture(findings=list(findings)), "account_ids": {}, "taken": 1}
    now["servers"] = [{**one, "jetstream": True} for one in now["servers"]]
    first = [answers.pop("first")] if "first" in answers else []
    host = Host(**{"cluster_info": [*first, now], "backup_info": STORED, "backup_report": {}, **answers})
    return play("assess", host, **{"max_age": 0, **(own or {})})


@pytest.mark.parametrize(
    ("answers", "worst"),
    [
        ({"first": failure("No such file.", error="invalid_options")}, "account not checked (APP)"),
        ({"backup_report": DENIED}, "not checked (the older backup sets)"),
        ({"find": SKIPPED, "stat": THERE}, "not checked (the saved cluster state)"),
    ],
)
def test_all_is_not_well_if_assess_could_not_check_it(answers, worst):
    healthy = assessed()
    assert (healthy["outcome"], healthy["sentence"]) == ("nothing_to_do", Mentions("no problems"))
    report = assessed(**answers)
    assert (report["outcome"], f"Most severe: {worst}." in report["sentence"]) == ("done", True)
    assert assessed(**answers, own={"fail_on": "warning"})["outcome"] == "failed"


def test_assess_names_more_than_the_worst():
    found = [finding("stream_no_leader", f"APP > {name}") for name in "AB"]
    found.append(finding("only_one_account_seen", "APP", severity="warning"))
    report = assessed(*found, backup_info=DENIED, info=REFUSED, own={"site": {"servers": ["b"]}})
    assert report["sentence"] == Mentions(
        "Still broken: stream no leader (APP > B). Not checked:",
        "backups (Permission denied)",
        "standby site",
        "servers",
        "quorum",
        "APP",
        "system account",
    )


def test_the_removal_accepts_only_the_losses_of_the_plan():
    facts = lose(store="/mnt", accounts=["APP"], disk={"streams": []})
    facts["removal"]["unknown"] = ["OTHER"]
    decision = salvage.decide(facts)
    assert decision["accepted"] == ["APP > ONE", "OTHER"]
    assert decision["warnings"][-1] == Mentions("OTHER", "only on n2")

    lowered = cluster(("n2", "n3"), size=3)
    lowered["meta"].update(has_quorum=True, leader="n1", needed=1, rescue=True)
    held = [{**only("A"), "ephemeral": False}]
    decision = quorum_loss.decide(quorum(cluster=lowered, holdings={"only_on_dead": held}))
    assert (decision["accepted"], decision["plan"][-1]["effect"]) == (["APP > A"], "APP > A")


def test_a_claim_is_not_deleted_if_it_has_become_the_last_copy():
    later = {**pods.ONE_DEAD, "only_on_dead": [{**only("A"), "servers": ["nats-1", "nats-2"]}]}
    done, why = pods.act("node_loss", pods.host_with(pods.ONE_DEAD, later))
    assert (done, why) == ("", Mentions("last replica", "APP > A"))


def test_a_restore_names_the_streams_that_it_skipped_or_did_not_compare():
    streams = [backups.would("created", "A", warning_kinds=["not_compared"]), backups.would("skipped", "B")]
    preview = {"streams": [backups.would("would_create", "A"), streams[1]]}
    host = Host(backup_info=backups.listing(backups.stored("A"), backups.stored("B")), account_restore=preview)
    report = play("restore", host, {"restored": [{"changed": True, "streams": streams}]})
    assert report["sentence"] == Mentions("Skipped: APP > B.", "Not checked:", "APP > A", "warnings")


def test_a_drill_names_failed_backups_and_the_rest_of_a_sample():
    facts = drills.facts(sample="1")
    facts["info"]["sets"][1].update(account="APP", streams={"A": {"status": "current"}, "D": {"status": "failed"}})
    report = drills.concluded(decision=drill.decide(facts), sample="1", done=drills.done(drills.stream("A")))
    assert report["sentence"] == Mentions("Still broken: backup failed (APP > D).", "Not checked: 2 backups", "sample")


def test_a_backup_says_that_it_could_not_compare_the_replicas():
    backed = {"place": "/r", "item": "APP", "summary": {"unchanged": 1}}
    done = {"backed": [backed], "copied": [], "thinned": [], "pruned": []}
    report = play("backup", Host(cluster_info=REFUSED), done, system={"user": "sys"}, run="1", copies=[])
    assert report["sentence"] == Mentions("Not checked:", "replicas", "(The password was refused)")


def test_a_site_that_cannot_be_asked_is_not_one_without_mirrors():
    forth = {"streams": [seen("S", "promoted")], "findings": [], "origin_silence": "", "origin_answers": True}
    status = play("site_status", Host(info=[site("B"), site("B"), site("A")], site_info=[forth, REFUSED]), **SITES)
    assert status["sentence"] == Mentions("Most severe: not checked", "mirrors on A", "The password was refused.")
    assert status["next"] == []

    own = {"action": "skipped", "reason": "-"}
    causes = {"S": "not_a_mirror", "T": "origin_gone"}
    skipped = result(*({"stream": name, "mirror": name, "cause": cause, **own} for name, cause in causes.items()))
    assert play("site_sync", two(site_sync=[skipped, REFUSED]), **SITES)["sentence"] == Mentions(
        "Still broken: origin gone (APP > T).", "Not checked:", "APP > S on A (The password was refused)"
    )


def test_a_setup_names_the_streams_without_a_mirror():
    report = play("site_setup", two(site_mirror={"mirrors": [], "refused": [{"stream": "Q"}]}), **SITES)
    assert report["sentence"].endswith("Still broken: stream not mirrored (APP > Q).")


def test_a_stream_that_the_plan_refuses_is_left_out_and_fails_the_switch():
    refused = {**promoted(), "stream": "R", "origin": "R", "action": "refused", "reason": "No."}
    preview = result({**promoted(), "origin": "S[1]"}, refused, **failure("R could not be promoted."))
    own = {**SITES, "confirm": "A"}
    plan = engine.plan("site_switch", variables("site_switch", **own), two(site_switch=preview), check_mode=False)
    assert plan["decision"]["streams"] == ["S[[]1]"]
    report = play("site_switch", two(site_switch=preview), {"done": result(promoted())}, **own)
    assert (report["outcome"], report["sentence"].endswith("R could not be promoted.")) == ("failed", True)
    checked = play("site_switch", two(site_switch=preview), check=True, **own)
    assert checked["sentence"].endswith("Still broken: not promoted (APP > R).")


def test_a_switch_that_was_killed_before_the_demotion_is_not_done():
    preview = result({**promoted(), "action": "unchanged", "demoted": True})
    assert steps(play("site_switch", two(site_switch=preview), **SITES), "plan") == [
        Mentions("demote APP > S |", "mirror on A")
    ]


@pytest.mark.parametrize(
    ("mirrors", "ending"),
    [
        ({"findings": [{"id": "stream_not_mirrored", "objects": ["NEW"]}]}, "broken: stream not mirrored (APP > NEW)."),
        (failure("It timed out."), "Not checked: whether every stream has a mirror (It timed out)."),
    ],
)
def test_a_switch_names_the_streams_that_stay_behind(mirrors, ending):
    host = two(site_switch=result(promoted()), site_info=mirrors)
    assert play("site_switch", host, {"done": result(promoted())}, confirm="A", **SITES)["sentence"].endswith(ending)


def test_a_message_has_one_ending():
    report = verdict.close({"sentence": "Done."}, broken=["a"], unchecked=["b"])
    report["sentence"] += " But more."
    assert verdict.close(report, broken=["c"])["sentence"] == "Done. But more. Still broken: a; c. Not checked: b."
