# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decisions and reports of the runbooks about backups, from made-up results of modules."""

from __future__ import annotations

import copy
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import assess, backup, cluster_loss, restore
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import restoring

from unit.mentions import Mentions
from unit.report.playing import PLAYBOOK, Host, failure, play, steps

SET = "20261122T020000Z"


def server(name: str, **more: Any) -> dict[str, Any]:
    room = {"limits": {"storage": 1 << 30, "memory": 1 << 20}, "usage": {"storage": 0, "memory": 0}}
    base = {"name": name, "alive": True, "jetstream": True, "cluster": "C1", "version": "2.15.2", "tags": []}
    return {**base, **room, **more}


def picture(**more: Any) -> dict[str, Any]:
    """Three healthy servers with nothing on them."""
    names = ["n1", "n2", "n3"]
    meta = {"size": 3, "needed": 2, "live_voters": 3, "has_quorum": True, "leader": "n1"}
    meta["members"] = [{"name": name, "peer": name, "alive": True, "voter": True} for name in names]
    base = {"scope": "cluster", "servers": [server(name) for name in names], "meta": meta, "streams": []}
    return {**base, "findings": [], "only_on_dead": [], "missing": [], **more}


def stored(stream: str = "ORDERS", **more: Any) -> dict[str, Any]:
    """A backup as jetstream_backup_info lists it."""
    return {
        "path": f"/r/APP/{SET}/{stream}",
        "stream": stream,
        "set": SET,
        "account_directory": "APP",
        "valid": True,
        "problems": [],
        "status": "current",
        "age": 100.0,
        "current_at": "2026-11-22T02:00:00Z",
        "messages": 50,
        "bytes": 1000,
        "last_seq": 50,
        "consumers": ["a"],
        "manifest": True,
        "verified": "quick",
        "config": {"num_replicas": 3},
        **more,
    }


def listing(*found: dict[str, Any]) -> dict[str, Any]:
    about = {"account": "APP", "set": SET, "newest": True, "complete": True, "age": 100.0, "streams": {}}
    return {"path": "/r/APP", "backups": list(found), "sets": [about], "valid": True}


def asking(**more: Any) -> dict[str, Any]:
    """What cluster_loss knows before it looks at the sets."""
    base = {"accounts": ["APP"], "stored": ["APP"], "repository": "/r", "cluster": picture(), "streams": ["*"]}
    return {**base, **more}


def looked(*found: dict[str, Any], **more: Any) -> dict[str, Any]:
    sources = [{"account": "APP", "into": "APP", "stream_name": ""}]
    return asking(sources=sources, infos={"results": [listing(*found)]}, **more)


def preview(*streams: dict[str, Any], **more: Any) -> dict[str, Any]:
    source = {"account": "APP", "into": "APP", "set": SET, "stream_name": ""}
    return {"source": source, "result": {"changed": True, "streams": list(streams), **more}}


def would(status: str, stream: str = "ORDERS", **more: Any) -> dict[str, Any]:
    path = f"/r/APP/{SET}/{stream}"
    return {"stream": stream, "status": status, "path": path, "messages": 50, "last_seq": 50, "consumers": 1, **more}


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ({"options": {"replica": 1}}, r"replica\b.*'config', 'replicas'"),
        ({"set": "x", "before": "y"}, "cluster_loss_set.*cluster_loss_before"),
        ({"accounts": ["AP"]}, "'AP'.*APP.*APP"),
        ({"stored": []}, "no backups.* /r"),
        ({"cluster": {"failed": True, "msg": "No server answered."}}, "No server answered"),
        ({"cluster": picture(scope="account")}, "cluster_loss_system.*system account"),
        ({"cluster": picture(servers=[server("n1", alive=False)])}, "No JetStream server"),
    ],
)
def test_cluster_loss_refuses_wrong_variables(more: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        cluster_loss.decide(asking(**more))


NO_QUORUM = picture()
NO_QUORUM["meta"] = {**NO_QUORUM["meta"], "has_quorum": False, "live_voters": 1}


@pytest.mark.parametrize(
    ("found", "more", "words"),
    [
        (stored(config={"num_replicas": 5}), {}, "APP > ORDERS.* 5 servers.* 3 .*cluster_loss_replicas"),
        (stored(config={"placement": {"tags": ["az:1"]}}), {}, r"az:1.* 0\b.*cluster_loss_placement"),
        (stored(bytes=2 << 30), {}, r"6\.0 GiB.*storage.* 3\.0 GiB"),
        (stored(config={"storage": "memory"}, bytes=4 << 20), {}, r"4\.0 MiB.*memory"),
        (stored(), {"cluster": NO_QUORUM}, "lost quorum"),
        (stored(), {"streams": ["ORDER"]}, "'ORDER'.*ORDERS"),
    ],
)
def test_cluster_loss_refuses_a_target_that_cannot_hold_it(
    found: dict[str, Any], more: dict[str, Any], words: str
) -> None:
    with pytest.raises(InputError, match=words):
        cluster_loss.decide(looked(found, **more))


def test_options_change_what_the_target_must_have() -> None:
    found = stored(config={"num_replicas": 5, "placement": {"tags": ["az:1"]}}, bytes=1 << 29)
    decision = cluster_loss.decide(looked(found, options={"replicas": 1, "placement": {"tags": []}}))
    assert decision["sources"] == [{"account": "APP", "into": "APP", "stream_name": "", "set": SET, "path": "/r/APP"}]


def test_cluster_loss_plans_confirms_and_counts_what_is_lost() -> None:
    seen = picture(streams=[{"account": "APP", "stream": "ORDERS", "messages": 57, "last_seq": 57}])
    seen["streams"].append({"account": "APP", "stream": "NEW", "messages": 4, "last_seq": 4})
    facts = looked(stored(), previews=[preview(would("would_create"))], picture=seen, stored=["APP", "OLD"])
    decision = cluster_loss.decide(facts)
    assert (decision["confirmed"], decision["target"]) == (False, "C1")
    assert decision["plan"][0]["effect"] == "50 messages, 1 consumer"
    assert decision["warnings"][0] == Mentions("OLD", "cluster_loss_accounts")
    planned = make_report(
        {**cluster_loss.conclude({**facts, "decision": decision}), "started_at": "2026-11-22T10:00:00Z"}
    )
    assert planned["outcome"] == "planned"
    assert planned["sentence"] == Mentions("next", "Still broken:", "OLD", "cluster_loss_accounts")
    with pytest.raises(InputError, match=r"cluster_loss_confirm.*'C2'.*'C1'"):
        cluster_loss.decide({**facts, "confirm": "C2"})
    decision = cluster_loss.decide({**facts, "confirm": "C1"})
    assert decision["confirmed"]
    done = {**facts, "decision": decision, "runs": [preview(would("created"))]}
    report = make_report({**cluster_loss.conclude(done), "started_at": "2026-11-22T10:00:00Z"})
    assert report["outcome"] == "done"
    assert [(one["stream"], one["messages"]) for one in report["lost"]] == [("ORDERS", 7), ("NEW", 4)]
    assert report["details"]["rpo_seconds"] == 100.0


@pytest.mark.parametrize(("first_ts", "lost"), [("2026-11-22T01:00:00.09Z", []), ("2026-11-22T03:00:00Z", [50])])
def test_an_interest_stream_whose_last_time_is_before_its_first_was_not_recreated(first_ts, lost) -> None:
    """A server gives a message without interest the time of a clock that ticks every 100 ms."""
    state = {"config": {"retention": "interest"}, "first_ts": first_ts, "last_ts": "2026-11-22T01:00:00Z"}
    stream = {"account": "APP", "stream": "ORDERS", "messages": 50, "last_seq": 50, "consumers": []}
    seen = picture(streams=[stream | state])
    facts = looked(stored(**state), previews=[preview(would("would_create"))], picture=seen, confirm="C1")
    done = {**facts, "decision": cluster_loss.decide(facts), "runs": [preview(would("created"))]}
    report = make_report({**cluster_loss.conclude(done), "started_at": "2026-11-22T10:00:00Z"})
    assert [one["messages"] for one in report["lost"]] == lost


def test_one_stream_that_cannot_come_back_does_not_keep_the_others() -> None:
    runs = [preview(would("would_create"), would("failed", "B", reason="It is damaged."), failed=True, error="x")]
    facts = looked(stored(), stored("B"), previews=runs, confirm="C1")
    decision = cluster_loss.decide(facts)
    assert [one["msg"] for one in decision["warnings"]] == [Mentions("APP > B", "It is damaged.")]
    assert [step["object"] for step in decision["plan"]] == ["APP > ORDERS"]
    after = [preview(would("created"), would("failed", "B", reason="It is damaged."), failed=True, error="x")]
    report = make_report(
        {**cluster_loss.conclude({**facts, "decision": decision, "runs": after}), "started_at": "2026-11-22T10:00:00Z"}
    )
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("1 restore", "APP > B: It is damaged.", "1 stream")
    only = [preview(would("failed", reason="No room."), failed=True, error="x")]
    with pytest.raises(InputError, match=r"Nothing was changed.*APP > ORDERS: No room"):
        cluster_loss.decide({**facts, "previews": only})


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ({"account": "AP"}, "restore_account.*'AP'.*APP"),
        ({"into": "APP"}, "restore_into.*restore_account"),
        ({"stream_name": "X"}, "restore_stream_name.*restore_account.*restore_streams"),
        ({"account": "APP", "stream_name": "X", "streams": ["A*"]}, "restore_streams.*wildcards"),
    ],
)
def test_restore_refuses_what_cannot_be_meant(more: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        restore.decide(asking(**more))


@pytest.mark.parametrize(
    ("status", "more", "sentence"),
    [
        ("unchanged", {}, Mentions("1 stream")),
        ("unchanged", {"streams": ["ORDERS"]}, Mentions("1 stream", "selected")),
        ("skipped", {"on_conflict": "skip"}, Mentions("Skipped: APP > ORDERS")),
    ],
)
def test_restore_speaks_only_of_what_it_compared(status: str, more: dict[str, Any], sentence: Mentions) -> None:
    facts = looked(stored(), previews=[preview(would(status))], **more)
    report = restore.conclude({**facts, "decision": restore.decide(facts)})
    assert (report["outcome"], report["sentence"]) == ("nothing_to_do", sentence)
    assert ("selected" in report["sentence"]) == ("streams" in more)
    assert ("1 stream" in report["sentence"]) == (status == "unchanged")


def test_restore_wants_every_replaced_stream_confirmed() -> None:
    lost = {"messages": 60, "last_seq": 60, "consumers": 1}
    facts = looked(
        stored(), stored("B"), previews=[preview(would("would_replace", lost=lost), would("unchanged", "B"))]
    )
    decision = restore.decide(facts)
    assert (decision["confirmed"], decision["missing"]) == (False, ["APP > ORDERS"])
    assert decision["plan"][0]["effect"] == Mentions("deletes", "60 live messages")
    assert restore.decide({**facts, "replace_confirm": ["APP > ORDERS", "APP > B"]})["confirmed"]
    with pytest.raises(InputError, match=r"'APP > ORDER'.*APP > ORDERS\?"):
        restore.decide({**facts, "replace_confirm": ["APP > ORDER"]})


@pytest.mark.parametrize(
    ("keep", "words"),
    [
        ({"lst": 1}, "backup_keep.* lst"),
        ({"last": 0}, "1 or more"),
        ({"days": "x"}, "0 or more"),
        ({"last": True}, "number"),
    ],
)
def test_backup_refuses_an_odd_retention(keep: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        backup.decide({"accounts": ["APP"], "repository": "/r", "keep": keep})


def test_what_is_alive_is_not_lost() -> None:
    seen = picture(streams=[{"account": "APP", "stream": "ORDERS", "messages": 57, "last_seq": 57}])
    kept = {**would("failed"), "reason": "it is there, and differs"}
    for last_seq, missing in ((57, []), (60, []), (55, [2])):
        live = [{"account": "APP", "stream": "ORDERS", "messages": 9, "last_seq": last_seq}]
        facts = looked(stored(), previews=[preview(kept)], picture=seen, cluster=picture(streams=live))
        lost = cluster_loss._lost_since_backup(facts, [{**stored(), "account": "APP", "into": "APP"}], [])
        assert [one["messages"] for one in lost] == missing
    replaced = {**facts, "previews": [preview(would("would_replace"))]}
    assert (
        cluster_loss._lost_since_backup(replaced, [{**stored(), "account": "APP", "into": "APP"}], [])[0]["messages"]
        == 7
    )


def test_backup_tells_of_each_account_and_fails_for_one() -> None:
    good = {"changed": True, "summary": {"transferred": 1}, "bytes": 5, "set": SET, "streams": [], "duration": 1.0}
    bad = {"failed": False, "error": "locked", "msg": "Another run is working on /r/B (process 1 on h since t)."}
    runs = [{"account": "A", "backup": good, "pruned": {}}, {"account": "B", "backup": bad, "pruned": {}}]
    report = make_report({**backup.conclude({"runs": runs}), "started_at": "2026-11-22T10:00:00Z"})
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("1 error", "B: Another run")
    assert [(one["object"], one["status"]) for one in report["results"]] == [("A", "done"), ("B", "failed")]


def test_the_plan_counts_the_messages_of_the_chosen_moment() -> None:
    seen = would("would_create", selected={"messages": 7})
    (step,) = restoring.plan_of([preview(seen)], [stored()])
    assert step["effect"] == "7 messages, 1 consumer"


def test_backup_says_how_many_streams_are_increments() -> None:
    streams = [{"stream": "A", "status": "transferred", "new_messages": 3}, {"stream": "B", "status": "transferred"}]
    done = {"changed": True, "summary": {"transferred": 2, "unchanged": 4}, "bytes": 5, "set": SET, "streams": streams}
    report = backup.conclude({"runs": [{"account": "APP", "backup": done, "pruned": {}}]})
    assert report["results"][0]["detail"] == Mentions(
        "2 streams transferred", "1 incrementally", "4 streams unchanged", "5 B", f"{SET}"
    )
    assert [one["new_messages"] for one in report["streams"]] == [3, None]


def assessed(found: list[dict[str, Any]], **more: Any) -> dict[str, Any]:
    cluster = picture(**more.pop("cluster", {}))
    return {"cluster": cluster, "backups": listing(*found), "max_age": 1000, "simulations": [], **more}


LIVE = {"account": "APP", "stream": "ORDERS", "messages": 50, "last_seq": 50, "num_replicas": 3, "whole": True}
LIVE |= {"leader": "n1", "replicas": [], "consumers": []}


@pytest.mark.parametrize(("cause", "is_named"), [("purged", True), ("set_kept", False)])
def test_a_backup_leads_to_history_after_a_further_purge_of_a_protected_stream(cause: str, is_named: bool) -> None:
    gone = {"stream": "ORDERS", "set": "20261121T020000Z", "exists": True, "on_conflict": "merge"}
    warning = {"code": "stream_purged", "cause": cause, "stream": "ORDERS", "msg": "purged"}
    done = {"changed": True, "path": "/r/APP", "set": SET, "vanished": [gone], "warning_details": [warning]}
    report = backup.conclude({"runs": [{"account": "APP", "backup": {**done, "summary": {"transferred": 1}}}]})
    assert ("run history" in report["sentence"]) == is_named


def test_a_backup_names_a_stream_that_vanished() -> None:
    done = {
        "changed": True,
        "path": "/r/APP",
        "set": "20261122T020000Z",
        "vanished": [{"stream": "ORDERS", "set": "20261121T020000Z", "since": "2026-11-22T02:00:00Z"}],
        "summary": {"transferred": 1, "unchanged": 2},
    }
    facts = {"runs": [{"account": "APP", "backup": done}]}
    report = make_report({**backup.conclude(facts), "started_at": "2026-11-22T10:00:00Z"})
    assert report["outcome"] == "done"
    assert report["sentence"] == Mentions("3 streams", "1 account")
    assert report["sentence"] == Mentions("APP > ORDERS", "no longer exists")
    restore, given_up = report["next"]
    assert "-e restore_set=20261121T020000Z" in restore
    assert "-e 'backup_given_up=APP>ORDERS'" in given_up
    done.update(failed=True, error="critical_warning", msg="It counts as an error.")
    strict = make_report({**backup.conclude(facts), "started_at": "2026-11-22T10:00:00Z"})
    assert (strict["outcome"], strict["next"][1:]) == ("failed", [restore, given_up])


@pytest.mark.parametrize(
    ("found", "words"),
    [
        ([stored()], []),
        ([], ["backup_missing"]),
        ([stored(age=2000.0)], ["backup_old"]),
        ([stored(status="carried", reason="no server answers")], ["backup_carried"]),
        ([stored(valid=False, problems=[{"message": "cut off"}])], ["backup_damaged"]),
        ([stored(last_drill={"damage": "a drill on 2026-11-22T10:00Z found it damaged"})], ["backup_damaged"]),
        ([stored(last_drill={"damage": ""})], []),
    ],
)
def test_assess_looks_at_every_streams_backup(found: list[dict[str, Any]], words: list[str]) -> None:
    facts = assessed(found, cluster={"streams": [LIVE]})
    decision = assess.decide(facts)
    assert [one["id"] for one in decision["findings"]] == words
    report = make_report({**assess.conclude({**facts, "decision": decision}), "started_at": "2026-11-22T10:00:00Z"})
    assert report["outcome"] == ("done" if words else "nothing_to_do")
    assert report["next"] == (["ansible-playbook natsops.jetstream.backup"] if words else [])


def test_assess_fails_when_told_to_and_keeps_no_picture_with_a_hole() -> None:
    dead = {"id": "member_dead", "severity": "critical", "objects": ["n2"], "detail": "It is dead.", "remedy": ""}
    cluster = picture(findings=[dead], streams=[LIVE])
    cluster = copy.deepcopy(cluster)
    cluster["meta"]["members"][1]["alive"] = False
    cluster["only_on_dead"] = [
        {"account": "APP", "stream": "ALONE", "consumer": "", "name": "APP > ALONE", "servers": ["n2"], "last_seq": 57}
    ]
    facts = assessed(
        [stored(), stored("ALONE")], cluster=cluster, fail_on="warning", reports="/l", pictured="/l/latest-picture.json"
    )
    decision = assess.decide(facts)
    assert decision["why_not_kept"]
    assert not assess.decide(assessed([stored()]))["why_not_kept"]
    report = make_report({**assess.conclude({**facts, "decision": decision}), "started_at": "2026-11-22T10:00:00Z"})
    assert report["outcome"] == "failed"
    assert report["next"] == ["ansible-playbook natsops.jetstream.node_loss -e node_loss_server=n2"]
    assert Mentions("APP > ALONE", "7 newer messages") in report["evidence"]
    assert Mentions("not saved", "/l/latest-picture.json") in report["warnings"]


NEWEST = {"account": "APP", "set": SET, "path": f"/r/APP/{SET}", "newest": True, "complete": True}
NEWEST |= {"finished_at": "2026-11-22T02:00:00Z", "checked": "2026-11-22T03:00:00Z"}
FAR = "s3://far"


def night(*, copied: Any = None, thinned: Any = None, pruned: Any = None, changed: bool = True, **own: Any) -> Any:
    """The report of a backup of one stream, with the results of the copy and of the two prunes."""
    backed = {"changed": changed, "summary": {"transferred": 1}, "set": SET, "place": "/repo", "item": "APP"}
    done = {
        "backed": [backed],
        "copied": [{**copied, "place": FAR}] if copied else [],
        "thinned": [{**thinned, "place": FAR, "item": "APP"}] if thinned else [],
        "pruned": [{**pruned, "item": "APP"}] if pruned else [],
    }
    host = Host(backup_info={"sets": [{**NEWEST, "newest": False}, {**NEWEST, "account_id": "ACC1"}]})
    return play("backup", host, done, **{"copies": [{"dest": FAR}], "run": "", **own})


@pytest.mark.parametrize(
    ("own", "sentence"),
    [
        ({"keep": 7}, Mentions("backup_keep", "7", "dictionary")),
        ({"copies": [{"dest": FAR, "keep": {"daily": 0}}]}, Mentions("s3://far", "backup_copies.daily", "0")),
        ({"shard_hosts": ["a"], "shard_host": "b"}, Mentions("b", "backup_shard_hosts", "(a)")),
        (
            {"shard_hosts": ["a"], "shard_host": "a", "copies": []},
            Mentions("backup_shard_hosts", "requires backup_copies"),
        ),
        ({"given_up": ["ORDERS"]}, Mentions("backup_given_up", "'ORDERS'")),
        ({"given_up": ["AP > ORDERS"]}, Mentions("backup_given_up", "AP", "APP")),
    ],
)
def test_a_backup_refuses_wrong_variables_before_it_begins(own: dict[str, Any], sentence: Mentions) -> None:
    report = night(**own)
    assert (report["outcome"], report["sentence"], report["results"]) == ("refused", sentence, [])


def test_a_backup_reports_its_copies_and_what_it_removed() -> None:
    copied = {"changed": True, "copied": [{"bytes": 2048}], "accounts": [{"waits_for": ["h2"]}]}
    removed = {"changed": True, "removed": ["OLD"]}
    report = night(copied=copied, thinned=removed, pruned=removed, keep={"daily": 7, "within": "1y"}, emptied=["ACC1"])
    assert report["sentence"] == Mentions(
        "1 stream", "1 account", "1 stream", "1 old backup set", "1 backup set", "1 destination", "h2"
    )
    assert steps(report)[1:] == [
        "remove old sets APP | removed | OLD",
        Mentions("copy to s3://far | done", "1 backup set", "2.0 KiB"),
        "remove old copies s3://far/APP | removed | OLD",
    ]
    assert report["plan"][0]["effect"] == Mentions("/r/APP", "daily 7, within 1y")
    quiet = night(changed=False, thinned={"removed": []})
    assert (quiet["outcome"], quiet["sentence"]) == ("nothing_to_do", Mentions("unchanged"))


@pytest.mark.parametrize(
    ("results", "words"),
    [
        ({"copied": failure("Denied.")}, Mentions("copy", "s3://far", "failed")),
        (
            {"copied": failure("Denied.", accounts=[{"account": "APP", "behind": 2, "newest": ""}])},
            Mentions("s3://far", "no", "APP"),
        ),
        (
            {"copied": failure("Denied.", accounts=[{"account": "APP", "behind": 2, "newest": "OLD"}])},
            Mentions("s3://far", "2 backup sets", "APP", "OLD"),
        ),
        ({"thinned": failure("Denied.")}, Mentions("pruning", "s3://far/APP")),
        ({"pruned": failure("Denied.")}, Mentions("APP", "prune", "Denied.")),
    ],
)
def test_a_backup_fails_if_a_copy_or_a_prune_does(results: dict[str, Any], words: Mentions) -> None:
    report = night(**results)
    assert (report["outcome"], report["sentence"], report["next"]) == ("failed", words, [f"{PLAYBOOK}backup"])
    assert [one["success"] for one in report["details"]["copy_and_prune"]] == [False]


@pytest.mark.parametrize(
    ("own", "info", "sentence"),
    [
        ({"accounts": [{"name": "A"}, {"name": "B"}]}, {}, Mentions("archive_account", "A, B")),
        ({"account": "AP"}, {}, Mentions("archive_account", "'AP'", "APP")),
        ({"accounts": []}, {"account": ""}, Mentions("archive_accounts", "empty")),
    ],
)
def test_an_archive_follows_one_account(own: Any, info: dict[str, Any], sentence: Mentions) -> None:
    report = play("archive", Host(info=info), **own)
    assert (report["outcome"], report["sentence"]) == ("refused", sentence)


def test_an_archive_reports_how_far_it_was_behind() -> None:
    followed = {"changed": True, "msg": "Followed.", "behind_most": 9.0, "behind_p99": 2.0}
    followed |= {"failures": [{"at": "T", "msg": "No leader."}], "streams": [{"stream": "S", "full_reason": "purged"}]}
    report = play("archive", Host(info={"account": "APP"}), {"followed": followed}, accounts=[])
    assert steps(report) == ["follow APP | done | Followed.", "interval T | failed | No leader."]
    assert report["evidence"] == [
        Mentions("APP > S", "full backup", "purged"),
        Mentions("Consolidate", "nats CLI"),
        Mentions("9.0 s", "2.0 s", "99th"),
    ]
    failed = play("archive", Host(), {"followed": failure("The disk is full.", changed=True)})
    assert (failed["outcome"], failed["next"]) == ("failed", [f"{PLAYBOOK}archive -e archive_account=APP"])


def verified(found: dict[str, Any], host: Host | None = None, **own: Any) -> dict[str, Any]:
    return play("verify", host or Host(runbook_accounts={}), {"seen": {"results": [found]}}, **own)


@pytest.mark.parametrize(
    ("found", "finding"),
    [
        (failure("There is no /r/APP."), Mentions("APP: There is no /r/APP.")),
        ({"sets": [{**NEWEST, "trouble": "Its index is lost."}]}, Mentions("APP: Its index is lost.")),
        ({"sets": []}, Mentions("APP", "no finished")),
        (
            {
                "sets": [
                    {**NEWEST, "complete": False, "streams": {"A": {"status": "current"}, "B": {"status": "failed"}}}
                ]
            },
            Mentions("APP", f"{SET}", "incomplete", "B"),
        ),
        (
            {
                "sets": [NEWEST],
                "backups": [stored(valid=False, problems=[{"severity": "error", "message": "cut off"}])],
            },
            Mentions("APP > ORDERS: cut off"),
        ),
    ],
)
def test_a_verification_fails_with_what_it_found(found: dict[str, Any], finding: Mentions) -> None:
    report = verified(found)
    assert (report["outcome"], report["sentence"]) == ("failed", finding)
    assert report["sentence"] == Mentions("1 problem")


def test_a_verification_counts_only_what_it_checked() -> None:
    found = {
        "sets": [NEWEST],
        "backups": [stored(increments=2, since="2026-11-21T02:00:00Z"), stored("B", level="none")],
    }
    report = verified(found, Host(backup_info=found, runbook_accounts={}), accounts=[], level="full")
    assert report["sentence"] == Mentions(
        "1 backup", "1 account", "full", "no damage", "Not checked: 1 backup", "time limit"
    )
    assert report["warnings"] == [Mentions("time limit", "1 backup", "next run")]
    assert report["evidence"][1] == Mentions("APP", "1 stream", "2026-11-21T02:00:00Z")
    assert verified({}, Host(backup_info={"sets": []}, runbook_accounts={}), accounts=[])["sentence"] == Mentions(
        "no backups", "/r"
    )


def test_a_wrong_key_is_no_finding_about_the_backups() -> None:
    report = verified({**failure("No key opens it."), "error": "wrong_key"}, repository=FAR)
    assert (report["outcome"], report["sentence"], report["next"]) == ("refused", "No key opens it.", [])


def repository(*streams: dict[str, Any], **answers: Any) -> Host:
    """A repository with a backup of ORDERS. `streams`: what a restore would do."""
    found = {"find": {"files": [{"path": "/r/APP", "mtime": 0}]}, "backup_info": listing(stored())}
    found["runbook_accounts"] = {"logins": {"APP": {"id": "", "directory": "APP", "problem": ""}}}
    found["cluster_info"] = {"findings": [], "account_ids": {"APP": "APP"}}
    return Host(**{**found, "account_restore": {"streams": list(streams)}, **answers})


@pytest.mark.parametrize(
    ("host", "own", "sentence"),
    [
        (repository(), {"set": SET, "before": "T"}, Mentions("restore_set", "restore_before")),
        (repository(), {"as_of": "T"}, Mentions("restore_as_of", "versioned")),
        (repository(), {"streams": ["X*"]}, Mentions("restore_streams", "ORDERS")),
        (repository(backup_info=failure("There is no such set.")), {}, Mentions("There is no such set.")),
        (repository(account_restore=failure("Denied.")), {}, Mentions("Nothing was changed", "APP: Denied.")),
    ],
)
def test_a_restore_is_refused_before_it_touches_anything(host: Host, own: dict[str, Any], sentence: Mentions) -> None:
    report = play("restore", host, **own)
    assert (report["outcome"], report["sentence"]) == ("refused", sentence)


def test_a_replacement_names_its_safety_backup() -> None:
    saved: dict[str, Any] = {"safety_backup": {"path": "/kept", "bytes": 9}}
    host = repository(would("would_replace", lost={"messages": 3}, **saved))
    own: dict[str, Any] = {"on_conflict": "replace", "safety_path": "/kept"}
    asked = play("restore", host, **own)
    assert asked["plan"][0]["effect"] == Mentions("deletes", "3 live messages", "/kept (9 B)")
    assert "-e 'restore_replace_confirm=APP>ORDERS'" in asked["next"][0]
    own["replace_confirm"] = ["APP > ORDERS"]
    assert play("restore", host, check=True, **own)["sentence"] == Mentions("Would", "1 stream")
    moment = {"exact": False, "from": "2026-11-22T01:00:00Z", "to": "2026-11-22T01:05:00Z"}
    done = {"changed": True, "streams": [would("replaced", selected={"moment": moment}, **saved)]}
    (result,) = steps(play("restore", host, {"restored": [done]}, **own))
    assert result == Mentions("/kept", "2026-11-22T01:00:00Z", "2026-11-22T01:05:00Z")


def test_a_merge_is_confirmed_only_where_jobs_may_come_again() -> None:
    merge: dict[str, Any] = {"returned": 5, "kept": 2, "removed": {"max_msgs": 1}, "jobs_again": 0}
    planned = play("restore", repository(would("would_merge", merge=merge)), check=True, on_conflict="merge")
    assert planned["plan"][0]["effect"] == Mentions("5 messages", "2 live messages", "max_msgs", "1 message")
    assert planned["next"] == ["ansible-playbook natsops.jetstream.restore -e restore_on_conflict=merge"]

    queue = repository(would("would_merge", merge={**merge, "jobs_again": 5}))
    asked = play("restore", queue, on_conflict="merge")
    assert asked["outcome"] == "planned"
    assert "-e 'restore_replace_confirm=APP>ORDERS'" in asked["next"][0]
    done = {"changed": True, "streams": [would("merged", merge={**merge, "jobs_again": 5, "held_seconds": 0.31})]}
    report = play("restore", queue, {"restored": [done]}, on_conflict="merge", replace_confirm=["APP > ORDERS"])
    assert report["sentence"] == Mentions("5 acknowledged messages", "limits", "1 message", "0.3 s")


def test_one_stream_comes_from_a_place_under_another_name_as_of_a_moment() -> None:
    far = {**listing(stored(increments=2)), "sets": [NEWEST]}
    host = Host(backup_info=far, stream_restore=would("would_create", "COPY"))
    own: dict[str, Any] = {"account": "APP", "into": "APP", "streams": ["ORDERS"], "stream_name": "COPY"}
    own["before"] = "2026-11-22T01:00:00Z"
    report = play("restore", host, check=True, repository=FAR, fetch_path="/f", **own)
    assert [one["object"] for one in report["plan"]] == ["APP > COPY"]
    assert [one["temp_path"] for one in host.asked("stream_restore")] == ["/f"]
    assert [(one["stream"], one["until"]) for one in host.asked("stream_restore")] == [("COPY", own["before"])]


@pytest.mark.parametrize(
    ("status", "read", "outcome", "sentence"),
    [
        ("would_create", {}, "planned", Mentions("1 stream", "C1")),
        ("unchanged", {}, "nothing_to_do", Mentions("1 stream")),
        ("would_create", {"content": "ew=="}, "refused", Mentions("/l/latest-picture.json", "damaged")),
    ],
)
def test_a_new_cluster_gets_what_it_lacks(status: str, read: dict[str, Any], outcome: str, sentence: Mentions) -> None:
    host = repository(would(status), slurp=read, stat={"stat": {"exists": "content" in read}}, cluster_info=picture())
    report = play("cluster_loss", host, check=True, confirm="C1")
    assert (report["outcome"], report["sentence"]) == (outcome, sentence)


def assessment(cluster: Any = None, own: dict[str, Any] | None = None, **answers: Any) -> dict[str, Any]:
    """The report of assess about a cluster with the stream ORDERS, and a backup of it."""
    known = {"cluster_info": cluster or picture(streams=[LIVE]), "backup_info": listing(stored()), "backup_report": {}}
    return play("assess", Host(**{**known, **answers}), **{"fail_on": "none", **(own or {})})


def test_assess_warns_of_a_simulated_loss_that_costs_data() -> None:
    def loss(name: str, *effects: dict[str, str]) -> dict[str, Any]:
        meta = {"effect": "survives", "arithmetic": "2 of 3 are left."}
        one = {"lost": [name], "safe": not effects, "effects": effects, "meta": meta}
        return {"simulation": {**one, "counts": {"loses_data": len(effects)}}}

    pictures = [picture(streams=[LIVE]), loss("n1"), loss("n2", {"name": "APP > ORDERS", "effect": "loses_data"})]
    report = assessment(pictures, {"simulate_loss": ["n1", "az:b"]})
    (found,) = steps(report)
    assert found == Mentions(
        "loss_simulated az:b (n2) | warning | 2 of 3 are left.", "1 stream", "APP > ORDERS (loses data)"
    )
    assert Mentions("n1: 2 of 3 are left.", "No data") in report["evidence"]


@pytest.mark.parametrize(
    ("error", "without_sets", "said"),
    [
        ("path_not_found", [], ("yet", "/r")),
        ("set_not_found", [], ("yet", "/r")),
        ("path_not_backup", [], ("yet", "/r")),
        ("path_not_backup", [{"stream": "A"}], ("Its own words.", "compared")),
    ],
)
def test_the_first_assess_says_that_there_are_no_backups_yet(error, without_sets, said) -> None:
    answers = [failure("Its own words.", error=error), {"backups": without_sets}]
    report = assessment(own={"repository": "/r"}, backup_info=answers)
    assert report["sentence"] == Mentions("1 critical finding", "no backups", *said)


def test_assess_keeps_its_old_picture_if_the_place_cannot_be_read() -> None:
    report = assessment(own={"repository": FAR}, backup_info=failure("Denied.", error="store_denied"))
    assert report["sentence"] == Mentions("1 critical finding", "no backups", "Denied.", "compared")
    assert report["warnings"] == [Mentions("not saved", "object store")]
    assert assessment(failure("No server answered."))["outcome"] == "refused"


def test_assess_tells_of_streams_that_no_live_server_has() -> None:
    missing = {"id": "stream_missing", "severity": "critical", "objects": ["APP > A"], "detail": "-", "remedy": ""}
    held = [{"account": "APP", "stream": "B", "name": "APP > B", "consumer": name} for name in ("", "c")]
    report = assessment(picture(findings=[missing], only_on_dead=held), {"repository": FAR})
    assert report["next"] == [Mentions("# ", "placement", "APP > A", f"{PLAYBOOK}assess")]
    assert [one for one in report["evidence"] if "APP > B" in one] == [Mentions("no backup")]
    assert report["warnings"] == [Mentions("not saved", "lost messages")]


def test_assess_looks_at_the_second_site() -> None:
    own = {"site": {"servers": ["b"]}}
    silent = assessment(own=own, info=failure("No server answered."))
    assert silent["sentence"] == Mentions("standby site", "No server answered.")
    mirrors = [
        {"stream": name, "state": "current", "proven": True, "lag_messages": 0, "lag_seconds": 0.0}
        for name in ("EVENTS", "ORDERS")
    ]
    info = {"account": "APP", "server": {"domain": "B"}}
    report = assessment(own=own, info=info, site_info={"streams": mirrors, "findings": []})
    assert report["sentence"] == Mentions("Standby site", "for 2 streams", "no lag")
    assert report["streams"][0]["mirror"] == "current"


def test_an_account_that_cannot_log_in_does_not_keep_the_others_out_of_the_plan() -> None:
    facts = looked(stored(), previews=[preview(would("would_create"))], blocked={"B": "Denied."})
    assert [one["object"] for one in cluster_loss.decide(facts)["plan"]] == ["APP > ORDERS"]
    with pytest.raises(InputError, match=r"^Nothing was changed.* B: Denied\.$"):
        cluster_loss.decide({**facts, "previews": [preview(would("unchanged"))]})


def test_a_stream_that_was_never_backed_up_is_lost_with_its_cluster() -> None:
    skipped = would("skipped", "MEMORY", cause="not_backed_up", reason="it was not backed up: it is in memory")
    facts = looked(stored(), picture={"streams": [{"account": "OTHER", "stream": "S"}]})
    (lost,) = cluster_loss._lost_since_backup(facts, [{**stored(), "account": "APP"}], [preview(skipped)])
    assert (lost["account"], lost["stream"]) == ("APP", "MEMORY")


@pytest.mark.parametrize(("tags", "fitting"), [(["AZ:1"], 2), (["!az:1"], 1), (["az:1", "!slow"], 1)])
def test_the_tags_of_a_placement_count_as_they_do_for_a_server(tags: list[str], fitting: int) -> None:
    servers = [server("n1", tags=["az:1"]), server("n2", tags=["az:1", "slow"]), server("n3")]

    def decide(replicas: int) -> None:
        config = {"num_replicas": replicas, "placement": {"tags": tags}}
        cluster_loss.decide(looked(stored(config=config), cluster=picture(servers=servers)))

    decide(fitting)
    with pytest.raises(InputError, match=rf" {fitting + 1} servers.* {fitting}\b.*cluster_loss_placement"):
        decide(fitting + 1)


def test_a_restore_counts_only_the_messages_that_it_restored() -> None:
    host = repository(would("would_create"), would("unchanged", "EVENTS"))
    done = {"changed": True, "streams": [would("created"), would("unchanged", "EVENTS")]}
    assert play("restore", host, {"restored": [done]})["sentence"] == Mentions("1 stream", "(50 messages)")


def test_the_plan_of_cluster_loss_warns_only_about_streams_that_it_does_not_restore():
    facts = looked(stored(), previews=[preview(would("would_create"))])
    lost = {"id": "stream_lost", "severity": "critical", "detail": "Why.", "remedy": ""}
    now = picture(findings=[{**lost, "objects": [f"APP > {name}"]} for name in ("ORDERS", "OTHER")])
    facts |= {"decision": cluster_loss.decide(facts), "compared": {"look": now, "sources": True}}
    report = make_report({**cluster_loss.conclude(facts), "started_at": "2026-11-22T10:00:00Z"})
    assert [one["msg"] for one in report["warning_details"] if one["cause"] == "stream_lost"] == [Mentions("OTHER")]
