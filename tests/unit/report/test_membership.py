# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runbooks about servers decide from what modules told, without any server."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import evacuate as evacuation
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import node_loss, quorum_loss, salvage
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import comparison, loss
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.commands import unattended

from unit.mentions import Mentions
from unit.report.playing import PLAYBOOK, Host, failure, play, steps


def cluster(dead: tuple[str, ...] = (), *, size: int = 4, version: str = "2.15.2", leader: str | None = "n1") -> Any:
    """A picture of n1 to n<size>, some of them dead."""
    names = [f"n{number}" for number in range(1, size + 1)]
    live = size - len(dead)
    return {
        "scope": "cluster",
        "meta": {
            "size": size,
            "needed": size // 2 + 1,
            "live_voters": live,
            "has_quorum": live >= size // 2 + 1,
            "leader": leader if live >= size // 2 + 1 else None,
            "rescue": False,
            "members": [{"name": name, "peer": name * 4, "alive": name not in dead} for name in names],
        },
        "servers": [{"name": name, "alive": name not in dead, "version": version} for name in names],
        "streams": [],
        "findings": [],
    }


def evacuate(**facts: Any) -> Any:
    return {"server": "n2", "cluster": cluster(), "preview": {"needed": True, "streams": ["APP > A"]}, **facts}


def lose(**facts: Any) -> Any:
    held = [{"account": "APP", "stream": "ONE", "consumer": "", "name": "APP > ONE", "last_seq": 37}]
    known = {"results": [{"item": "APP", "streams": [{"stream": "ONE", "status": "would_hold", "reason": ""}]}]}
    return {
        "server": "n2",
        "disk": "lost",
        "cluster": cluster(("n2",)),
        "removal": {"needed": True, "lost": held, "degraded": []},
        "previews_held": known,
        **facts,
    }


def test_evacuation_needs_the_right_names() -> None:
    assert evacuation.decide(evacuate())["action"] == "evacuate"
    assert evacuation.decide(evacuate(confirm="n2"))["confirmed"] is True
    with pytest.raises(InputError, match=r"'n7'.*n1, n2, n3, n4"):
        evacuation.decide(evacuate(server="n7"))
    with pytest.raises(InputError, match=r"evacuate_confirm.*'yes'.*'n2'"):
        evacuation.decide(evacuate(confirm="yes"))
    with pytest.raises(InputError, match="node_loss"):
        evacuation.decide(evacuate(cluster=cluster(("n2",))))
    with pytest.raises(InputError, match=r"n2.*Add a server"):
        evacuation.decide(evacuate(preview={"error": "no_spare", "refusals": [{"word": "stream_without_quorum"}]}))


@pytest.mark.parametrize("version", ["2.12.15", "2.15.3"])
def test_without_a_spare_server_replicated_streams_stay(version: str) -> None:
    names = ("n1", "n2", "n3")
    stream = {
        "account": "APP",
        "stream": "A",
        "leader": "n2",
        "needed": 2,
        "replicas": [{"name": name, "alive": True} for name in names],
        "consumers": [],
    }
    old = cluster(version=version)
    old["streams"] = [stream]
    refused = {"error": "no_spare", "msg": "no", "refusals": [{"word": "no_spare", "why": "no"}]}
    alone = {"needed": True, "streams": ["APP > ONE"]}
    decision = evacuation.decide(evacuate(cluster=old, preview=refused, alone=alone))
    assert (decision["action"], decision["leads"]) == ("step_down", [{"account": "APP", "stream": "A"}])
    assert decision["moves"] == ["APP > ONE"]
    assert [one["step"] for one in decision["plan"]] == ["move", "step_down"]
    with pytest.raises(InputError, match=r"APP.*evacuate_accounts"):
        evacuation.decide(evacuate(cluster=old, preview=refused, alone=alone, accounts=["OTHER"]))
    with pytest.raises(InputError, match="credentials"):
        evacuation.decide(
            evacuate(cluster=old, preview=refused, alone={"error": "accounts_needed", "msg": "credentials"})
        )


def test_a_lost_disk_is_removed_and_restored() -> None:
    decision = node_loss.decide(lose())
    assert decision["action"] == "remove"
    assert [one["step"] for one in decision["plan"]] == ["hold", "remove", "restore"]
    assert decision["streams"] == {"APP": ["ONE"]}
    without = node_loss.decide(lose(previews_held={}))
    assert without["plan"][-1]["effect"].startswith("NO BACKUP")


def test_a_removal_without_a_spare_server_can_be_refused() -> None:
    short = {"needed": True, "lost": [], "degraded": ["APP > A"]}
    assert node_loss.decide(lose(removal=short, accept_no_spare=True))["action"] == "remove"
    assert node_loss.decide(lose(accept_no_spare=False))["action"] == "remove"
    with pytest.raises(InputError, match=r"APP > A.*node_loss_accept_no_spare"):
        node_loss.decide(lose(removal=short, accept_no_spare=False))


@pytest.mark.parametrize("disk", ["intact", "unknown"])
def test_a_disk_that_may_return_is_not_given_up(disk: str) -> None:
    newest = node_loss.decide(lose(disk=disk, evacuation={"needed": True, "streams": ["APP > A"]}))
    assert (newest["action"], newest["wait"]) == ("evacuate", True)
    waiting = lose(disk=disk, cluster=cluster(("n2",), version="2.12.15"))
    assert node_loss.decide(waiting)["action"] == "choose"
    with pytest.raises(InputError, match=r"natsops\.jetstream\.salvage"):
        node_loss.decide({**waiting, "confirm": "n2"})
    nothing_held = {"needed": True, "lost": [], "degraded": []}
    old = cluster(("n2",), version="2.12.15")
    assert node_loss.decide(lose(disk=disk, cluster=old, removal=nothing_held))["action"] == "remove"


@pytest.mark.parametrize(
    ("facts", "words"),
    [
        ({"removal": {"error": "server_online", "msg": "-"}, "cluster": cluster()}, "evacuate -e evacuate_server=n2"),
        ({"removal": {"error": "server_online", "msg": "-"}}, "n2.*long enough"),
        ({"removal": {"error": "no_quorum", "msg": "-"}}, "election"),
        ({"removal": {"needed": False}, "server": "n9"}, "'n9'.*n1, n2, n3, n4"),
        ({"confirm": "n3"}, "node_loss_confirm_dead.*'n3'.*'n2'"),
        (
            {
                "cluster": {
                    **cluster(("n2",)),
                    "findings": [{"id": "dead_server_holdings_unknown", "objects": ["OTHER"]}],
                }
            },
            "node_loss_accounts",
        ),
    ],
)
def test_what_is_not_safe_is_refused(facts: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        node_loss.decide(lose(**facts))


def test_a_second_run_goes_on_from_what_is() -> None:
    gone = {"needed": False}
    left = {"results": [{"item": "APP", "streams": [{"stream": "ONE", "status": "would_restore"}]}]}
    assert node_loss.decide(lose(removal=gone, previews=left))["action"] == "restore"
    assert node_loss.decide(lose(removal=gone, earlier=True))["action"] == "none"
    # The dead server n2 has the stream that does not answer. That does not make n9 a server.
    left["results"][0]["streams"] = [{"stream": "ONE", "status": "unreachable"}]
    with pytest.raises(InputError, match=r"node_loss_server.*'n9'.*n1, n2, n3, n4"):
        node_loss.decide(lose(server="n9", removal=gone, previews=left))


def test_losses_are_counted_from_the_last_picture() -> None:
    facts = lose(confirm="n2")
    restored = {"stream": "ONE", "status": "restored", "since": "T", "messages": 30, "last_seq": 30, "reason": ""}
    facts.update(
        decision=node_loss.decide(facts),
        removed={"server": "n2", "changed": True, "members": ["n1"]},
        recovered={"results": [{"item": "APP", "streams": [restored], "consumers": []}]},
        after=cluster(),
    )
    report = make_report({**node_loss.conclude(facts), "started_at": "2026-11-22T10:15:00Z"})
    (entry,) = report["lost"]
    assert (entry["stream"], entry["messages"], entry["since"]) == ("ONE", 7, "T")
    assert report["sentence"] == Mentions("Lost", "7 known messages", "APP > ONE")
    # Nobody knows of a message that the backup lacks.
    facts["decision"]["held"] = [{**one, "last_seq": None} for one in facts["decision"]["held"]]
    unknown = node_loss.conclude(facts)["sentence"]
    assert "Lost" not in unknown
    assert unknown == Mentions("Restored", "APP > ONE", "after the backup", "lost")
    without = loss.losses({}, facts["removal"]["lost"])
    assert without[0]["reason"] == Mentions("no backup", "empty")


@pytest.mark.parametrize("status", ["failed", "unreachable"])
def test_what_is_not_restored_counts_by_its_backup(status: str) -> None:
    one = {"stream": "ONE", "status": status, "since": "T", "messages": 30, "last_seq": 30, "reason": "no server"}
    facts = {"recovered": {"results": [{"account": "APP", "streams": [one], "consumers": []}]}}
    held = [{"account": "APP", "stream": "ONE", "last_seq": 37, "name": "APP > ONE"}]
    (entry,) = loss.losses(facts, held)
    assert entry["messages"] == 37
    # The removal itself did not take it: it was deleted before, to be held.
    (entry,) = loss.losses(facts, [])
    assert (entry["stream"], entry["messages"]) == ("ONE", 30)
    assert "no server" in entry["reason"]
    previews = {"results": [{"item": "APP", "streams": [one]}]}
    assert loss.unrestored({"previews": previews}) == [("APP", "ONE")]


def test_a_stream_that_would_not_come_back_stops_the_removal() -> None:
    held = {"stream": "ONE", "status": "failed", "reason": "no server fits its placement.", "deleted": False}
    with pytest.raises(InputError, match=r"APP > ONE.*no server fits"):
        node_loss.decide(lose(previews_held={"results": [{"item": "APP", "streams": [held]}]}))
    named = {**held, "status": "would_hold", "reason": "it is deleted", "deleted": True}
    plan = node_loss.decide(lose(previews_held={"results": [{"item": "APP", "streams": [named]}]}))["plan"]
    assert [one["effect"] for one in plan if one["step"] == "hold"] == ["it is deleted"]


def test_salvage_saves_before_it_removes() -> None:
    saved = [{"account": "APP", "stream": "ONE", "bytes": 9, "consumers": 1}]
    facts = lose(store="/mnt", accounts=["APP"], disk={"streams": saved})
    decision = salvage.decide(facts)
    assert [one["step"] for one in decision["plan"]] == ["save", "remove", "restore"]
    assert "DO NOT RESTART n2" in decision["warnings"][0]
    # The accounts may be listed by their ids, by which a store has them.
    by_id = {**facts, "accounts": ["ACC1"], "disk": {"streams": [{**saved[0], "account": "ACC1"}]}}
    by_id["cluster"] = {**facts["cluster"], "account_ids": {"ACC1": "APP"}}
    called = salvage.decide(by_id)
    assert (called["plan"], called["warnings"]) == (decision["plan"], decision["warnings"])
    with pytest.raises(InputError, match=r"APP.*salvage_accounts"):
        salvage.decide({**facts, "accounts": ["OTHER"]})
    with pytest.raises(InputError, match="no store"):
        salvage.decide({**facts, "disk": {"error": "store_invalid", "msg": "no store"}})


def quorum(**facts: Any) -> Any:
    return {
        "dead": ["n2", "n3"],
        "cluster": cluster(("n2", "n3"), size=3),
        "rescue": {"needed": True, "survivors": ["n1"], "quorum_needed": 1},
        **facts,
    }


def test_a_rescue_takes_the_names_of_all_the_dead() -> None:
    decision = quorum_loss.decide(quorum(confirm=["n3", "n2"]))
    assert (decision["action"], decision["confirmed"]) == ("rescue", True)
    assert [one["step"] for one in decision["plan"]] == ["rescue", "remove", "remove", "restore"]
    for dead in (["n2"], ["n2", "n3", "n9"], ["n1", "n2", "n3"]):
        with pytest.raises(InputError, match=r"quorum_loss_dead.*: n2, n3\."):
            quorum_loss.decide(quorum(dead=dead))
    with pytest.raises(InputError, match=r"quorum_loss_confirm_dead.*n2, n3"):
        quorum_loss.decide(quorum(confirm=["n2"]))
    with pytest.raises(InputError, match=r"^STALE SURVIVOR"):
        quorum_loss.decide(quorum(rescue={"error": "stale_survivor", "msg": "behind"}))


def test_the_dead_may_be_nameless() -> None:
    nameless = cluster(("n2", "n3"), size=3)
    for member in nameless["meta"]["members"][1:]:
        member["name"] = ""
    assert quorum_loss.decide(quorum(cluster=nameless))["action"] == "rescue"
    with pytest.raises(InputError, match=r"quorum_loss_dead.*n2n2n2n2, n3n3n3n3"):
        quorum_loss.decide(quorum(cluster=nameless, dead=["n1", "n3"]))
    nameless["meta"].update(has_quorum=True, leader="n1", needed=1, rescue=True)
    assert quorum_loss.decide(quorum(cluster=nameless))["dead"] == ["n2", "n3"]


def test_older_lines_start_the_old_names_or_say_how() -> None:
    old = cluster(("n2", "n3"), size=3, version="2.12.15")
    facts = quorum(cluster=old, rescue={"error": "unsupported_by_server", "msg": "old"}, confirm=["n2", "n3"])
    by_hand = quorum_loss.decide(facts)
    assert by_hand["action"] == "manual"
    report = make_report({**quorum_loss.conclude({**facts, "decision": by_hand}), "started_at": "2026-11-22T10:15:00Z"})
    assert report["outcome"] == "refused"
    assert report["sentence"] == Mentions("Start n2", "ORIGINAL name")
    assert quorum_loss.decide({**facts, "starts": {one: {"problem": ""} for one in ("n2", "n3")}})["action"] == "start"


def test_a_quorum_that_is_not_lost_is_left_alone() -> None:
    with pytest.raises(InputError, match=r"natsops\.jetstream\.node_loss -e node_loss_server=n2"):
        quorum_loss.decide(quorum(cluster=cluster(("n2",)), dead=["n2"]))
    assert quorum_loss.decide(quorum(cluster=cluster(size=3)))["action"] == "none"
    lowered = cluster(("n2", "n3"), size=3)
    lowered["meta"].update(has_quorum=True, leader="n1", needed=1, rescue=True)
    assert quorum_loss.decide(quorum(cluster=lowered))["action"] == "remove"


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(comparison, "_PAUSE", 0)


def kept(name: str, on: str = "n1 n2 n3", dead: str = "", leader: str | None = "n1") -> dict[str, Any]:
    """A stream of a picture."""
    replicas: list[dict[str, Any]] = [{"name": one, "alive": one not in dead} for one in on.split()]
    live, needed = sum(one["alive"] for one in replicas), len(replicas) // 2 + 1
    counts = {"num_replicas": len(replicas), "live_replicas": live, "needed": needed, "has_quorum": live >= needed}
    whole = live == len(replicas) and bool(leader)
    return {"account": "APP", "stream": name, "leader": leader, "replicas": replicas, "whole": whole, **counts}


def holding(picture: dict[str, Any], *streams: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {**picture, "streams": list(streams), **more}


def with_server(picture: dict[str, Any], name: str, **fields: Any) -> dict[str, Any]:
    return {**picture, "servers": [{**one, **fields} if one["name"] == name else one for one in picture["servers"]]}


def simulated(effect: str = "survives", **more: Any) -> dict[str, Any]:
    meta = {"effect": effect, "arithmetic": "1 of 3 is left."}
    return {**cluster(), "simulation": {"meta": meta, "effects": [], **more}}


#: Part of a message if there is neither a backup nor a saved cluster state, as in most tests here.
UNCOMPARED = "Not checked: whether messages are missing"
MOVES = {"needed": True, "streams": ["APP > A"]}
NO_SPARE = failure("No room.", error="no_spare", refusals=[{"word": "no_spare"}])
OLD = cluster(version="2.12.15")
LOST = {"id": "stream_lost", "objects": ["APP > A"], "detail": "It is empty.", "remedy": "Restore it."}


@pytest.mark.parametrize(
    ("picture", "preview", "words"),
    [
        ({**cluster(), "scope": "account"}, MOVES, Mentions("system account", "jetstream_system")),
        ({**cluster(), "meta": None}, MOVES, Mentions("standalone")),
        (cluster(), failure("A has no quorum.", error="stream_without_quorum"), Mentions("A has no quorum.")),
        (with_server(OLD, "n2", jetstream=False), MOVES, Mentions("JetStream", "not running", "n2")),
        (
            holding(OLD, kept("A", dead="n3")),
            [NO_SPARE, {}],
            Mentions("n2", "APP > A", "1 live replica", "quorum", "2"),
        ),
        (cluster(("n3",), size=3, version="2.12.15"), [NO_SPARE, {}], Mentions("meta group", "quorum", "without n2")),
    ],
)
def test_an_evacuation_that_would_stop_something_is_refused(picture: Any, preview: Any, words: Mentions) -> None:
    report = play("evacuate", Host(cluster_info=picture, peer_evacuate=preview), server="n2", confirm="n2")
    assert (report["outcome"], report["sentence"]) == ("refused", words)


@pytest.mark.parametrize(
    ("after", "outcome", "sentence"),
    [
        (simulated(), "done", Mentions("n2", "is safe to stop", UNCOMPARED)),
        (failure("No server answered."), "failed", Mentions("Cannot verify", "n2", "No server answered.")),
        (simulated("loses_quorum"), "failed", Mentions("n2", "not safe", "1 of 3 is left.")),
        (simulated(unproven=["n3 listed nothing."]), "failed", Mentions("Cannot verify", "n2", "n3 listed nothing.")),
        (
            simulated(effects=[{"name": "APP > B", "effect": "loses_data"}]),
            "failed",
            Mentions("n2", "not safe", "APP > B", "data"),
        ),
    ],
)
def test_a_server_is_safe_to_stop_only_if_its_simulated_loss_is(
    after: dict[str, Any], outcome: str, sentence: Mentions
) -> None:
    host = Host(cluster_info=[cluster(), after], peer_evacuate=MOVES)
    report = play("evacuate", host, {"evacuated": {**MOVES, "changed": True, "left": 0}}, server="n2", confirm="n2")
    assert (report["sentence"], report["outcome"]) == (sentence, outcome)
    assert steps(report) == [Mentions("evacuate n2 | done", "1 stream", "0 remaining")]


def test_an_evacuation_takes_the_lead_of_the_meta_group_away_first() -> None:
    asked = play("evacuate", Host(cluster_info=cluster(), peer_evacuate=MOVES), server="n1")
    assert [one["step"] for one in asked["plan"]] == ["step_down", "move"]
    assert asked["next"] == [f"{PLAYBOOK}evacuate -e evacuate_server=n1 -e evacuate_confirm=n1"]
    checked = play("evacuate", Host(cluster_info=cluster(), peer_evacuate=MOVES), check=True, server="n1", confirm="n1")
    assert (checked["sentence"], checked["changed"]) == (Mentions("Would", "2 steps", UNCOMPARED), True)


def test_without_a_spare_server_an_evacuation_hands_over_each_lead() -> None:
    picture = holding(OLD, kept("A", "n1"), kept("B"), kept("C", leader="n2"))
    host = Host(cluster_info=[picture, simulated()], peer_evacuate=[NO_SPARE, MOVES])
    stream = {"__evacuate_stream": {"account": "APP", "stream": "B"}, "changed": True}
    done = {"stepped": {"changed": True, "leader": "n3"}, "stepped_streams": {"results": [stream]}}
    report = play("evacuate", host, done, server="n1", confirm="n1")
    assert [one["object"] for one in report["plan"]] == ["meta leader", "APP > A", "APP > B"]
    assert steps(report) == [Mentions("step_down meta leader | done", "n3"), "step_down APP > B | done"]
    assert report["sentence"] == Mentions("leaders", "n1", "is safe to stop", UNCOMPARED)


def test_an_empty_server_is_called_safe_only_after_the_simulation() -> None:
    asked = play("evacuate", Host(cluster_info=OLD, peer_evacuate=[NO_SPARE, {}]), server="n2")
    assert asked["sentence"] == Mentions("n2", "no leaders", "To verify", "next")
    host = Host(cluster_info=[cluster(), simulated()], peer_evacuate={"needed": False})
    report = play("evacuate", host, server="n2", confirm="n2")
    assert (report["outcome"], report["next"]) == ("nothing_to_do", [])
    assert report["sentence"] == Mentions("n2", "empty", "is safe to stop", UNCOMPARED)


FIVE = cluster(size=5)


@pytest.mark.parametrize("names", ["n4,n5", "n4, n5", ["n4", "n5", "n4"]])
def test_several_servers_are_proven_together(names: Any) -> None:
    host = Host(cluster_info=[FIVE, simulated()], peer_evacuate=MOVES)
    report = play("evacuate", host, {"evacuated": {**MOVES, "changed": True}}, server=names, confirm="n5,n4")
    assert (report["sentence"], report["details"]["server"]) == (
        Mentions("n4 and n5", "are safe to stop", UNCOMPARED),
        "n4,n5",
    )
    assert host.asked("peer_evacuate")[0]["peers"] == host.asked("cluster_info")[1]["simulate_loss"] == ["n4", "n5"]


@pytest.mark.parametrize(
    ("own", "words"),
    [
        ({"server": "n4,n5", "confirm": "n4"}, Mentions("evacuate_confirm", "'n4,n5'")),
        ({"server": "n4,n9"}, Mentions("evacuate_server", "'n9'", "n1, n2")),
        ({"server": []}, Mentions("evacuate_server", "''", "n1, n2")),
        ({"server": "n3,n4,n5"}, Mentions("meta group", "quorum", "n3, n4 and n5")),
    ],
)
def test_several_names_are_checked(own: dict[str, Any], words: Mentions) -> None:
    report = play("evacuate", Host(cluster_info=FIVE, peer_evacuate=MOVES), **own)
    assert (report["outcome"], report["sentence"]) == ("refused", words)


def test_a_misspelt_name_is_corrected_among_the_others() -> None:
    report = play("evacuate", Host(cluster_info=FIVE), server="n4,nn5")
    assert report["next"] == [f"{PLAYBOOK}evacuate -e evacuate_server=n4,n5"]


def test_an_empty_server_that_gets_copies_is_named() -> None:
    before = holding(with_server(FIVE, "n5", jetstream=True), kept("A", "n1 n2 n4"))
    both = f"{PLAYBOOK}evacuate -e evacuate_server=n4,n5"
    assert play("evacuate", Host(cluster_info=before, peer_evacuate=MOVES), server="n4")["warnings"][1].endswith(both)
    for on, named in (("n1 n2 n5", True), ("n1 n2 n3", False)):
        host = Host(cluster_info=[before, holding(simulated(), kept("A", on))], peer_evacuate=MOVES)
        report = play("evacuate", host, {"evacuated": {**MOVES, "changed": True}}, server="n4", confirm="n4")
        assert (report["sentence"] == Mentions("n5", "no longer empty")) == named
        assert report["next"][1:] == [f"{both} -e evacuate_confirm=n4,n5"] * named


def test_each_empty_server_gets_a_command_if_not_all_can_stop() -> None:
    before = holding(with_server(with_server(FIVE, "n3", jetstream=True), "n5", jetstream=True), kept("A", "n1 n2 n4"))
    after = holding(simulated(), kept("A", "n1 n2 n5"), kept("B", "n3"))
    host = Host(cluster_info=[before, after], peer_evacuate=MOVES)
    report = play("evacuate", host, {"evacuated": {**MOVES, "changed": True}}, server="n4", confirm="n4")
    assert report["next"][::2] == [Mentions("# ", "n3 and n4"), Mentions("# ", "n4 and n5")]


def test_an_evacuation_warns_of_sources_at_risk() -> None:
    host = Host(cluster_info=OLD, peer_evacuate=[NO_SPARE, {**MOVES, "sources_at_risk": ["APP > A"]}])
    assert Mentions("sources", "APP > A") in play("evacuate", host, server="n2")["warnings"]


def only(stream: str, consumer: str = "", account: str = "APP") -> dict[str, Any]:
    """What only the dead server has."""
    name = " > ".join(filter(None, (account, stream, consumer)))
    return {"account": account, "stream": stream, "consumer": consumer, "name": name, "last_seq": 37}


def recovery(stream: str, status: str, *consumers: dict[str, Any]) -> dict[str, Any]:
    """What jetstream_account_recover returns."""
    one = {"stream": stream, "status": status, "since": "T", "messages": 30, "last_seq": 30, "reason": ""}
    return {"item": "APP", "streams": [one], "consumers": list(consumers)}


def without_n2(*held: dict[str, Any], after: Any = None, **answers: Any) -> Host:
    """A cluster in which n2 is dead, and had these alone."""
    removal = {"needed": True, "lost": list(held)}
    known = {"cluster_info": [cluster(("n2",)), after or cluster()], "peer_remove": removal, "account_hold": {}}
    return Host(**{**known, **answers})


REMOVED = {"server": "n2", "changed": True, "members": ["n1", "n3", "n4"], "whole": 2}
GONE: dict[str, Any] = {"server": "n2", "disk": "lost", "confirm_dead": "n2"}


@pytest.mark.parametrize(
    ("removal", "picture", "words"),
    [
        (failure("n2 may be frozen.", error="server_frozen"), cluster(("n2",)), Mentions("n2 may be frozen.")),
        (failure("-", error="server_online"), cluster(("n2",)), Mentions("n2", "long enough")),
        (
            failure("-", error="server_online"),
            with_server(cluster(), "n2", jetstream=False),
            Mentions("n2", "JetStream", "not running"),
        ),
        ({"needed": False}, cluster(size=1), Mentions("'n2'", ": n1")),
    ],
)
@pytest.mark.parametrize("verb", ["node_loss", "salvage"])
def test_only_a_dead_member_is_removed(verb: str, removal: Any, picture: Any, words: Mentions) -> None:
    host = Host(cluster_info=picture, peer_remove=removal, salvage={}, account_recover={})
    report = play(verb, host, server="n2", store="/mnt")
    assert (report["outcome"], report["sentence"]) == ("refused", words)


@pytest.mark.parametrize(
    ("after", "sentence"),
    [
        (cluster(), Mentions("Removed n2", "without data loss", "fully replicated")),
        (
            holding(cluster(), kept("A", dead="n2")),
            Mentions("Removed n2", "without data loss", "APP > A (2 of 3 replicas)"),
        ),
        (holding(cluster(), findings=[LOST]), Mentions("Removed n2.", "incomplete", "missing", "APP > A")),
    ],
)
def test_a_removal_says_what_is_whole_afterwards(after: dict[str, Any], sentence: Mentions) -> None:
    fence = {"step": "fence", "object": "n2", "status": "not stopped", "detail": "no route"}
    done = {"removed": REMOVED, "runner": {"steps": [fence]}}
    report = play("node_loss", without_n2(after=after), done, **GONE)
    assert report["sentence"] == sentence
    assert steps(report)[0] == "fence n2 | not stopped | no route"
    assert "n2 was not fenced" in report["sentence"]


@pytest.mark.parametrize("dead_before", ["n2", "n2 n3"])
def test_a_stream_that_is_stopped_after_a_removal_fails_the_run(dead_before: str) -> None:
    before = holding(cluster(("n2",), size=5), kept("A", dead=dead_before))
    after = holding(cluster(("n3",), size=5), kept("A", "n1 n3 n4", dead="n3 n4"))
    host = without_n2(cluster_info=[before, after])
    report = play("node_loss", host, {"removed": REMOVED}, **GONE)
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("APP > A", "unavailable")
    assert f"{PLAYBOOK}node_loss -e node_loss_server=n3 -e node_loss_disk=lost" in report["next"]


def test_a_removal_is_planned_until_it_is_confirmed() -> None:
    asked = play("node_loss", without_n2(), **{**GONE, "confirm_dead": ""})
    assert asked["sentence"] == Mentions("n2", "stopped", "cannot restart")
    assert asked["next"][0].endswith("-e node_loss_disk=lost -e node_loss_confirm_dead=n2")
    assert play("node_loss", without_n2(), check=True, **GONE)["sentence"] == Mentions("Would", "1 step", UNCOMPARED)


def test_consumers_that_only_the_dead_server_had_are_losses() -> None:
    moved = {"stream": "S", "consumer": "a", "status": "moved", "seq": 21, "reason": ""}
    recovered = {"results": [{"item": "APP", "consumers": [moved]}, {"skipped": True}]}
    host = without_n2(only("S", "a"), only("S", "b"))
    report = play("node_loss", host, {"removed": REMOVED, "recovered": recovered}, **GONE)
    assert [one["reason"] for one in report["lost"]] == [
        Mentions("backup", "redelivers", "sequence 21"),
        Mentions("lost", "beginning"),
    ]
    assert report["sentence"] == Mentions("position lost", "APP > S > a, APP > S > b", UNCOMPARED)


@pytest.mark.parametrize(("stream", "own_subjects"), [("BUSY", True), ("KV_busy", False)])
def test_a_bucket_beside_the_live_one_needs_no_subjects(stream: str, own_subjects: bool) -> None:
    done = {"removed": REMOVED, "held": {"results": [recovery(stream, "held")]}}
    done["recovered"] = {"results": [recovery(stream, "behind")]}
    (beside,) = play("node_loss", without_n2(only(stream)), done, **GONE)["next"]
    assert f"restore_stream_name={stream}_BACKUP" in beside
    assert ("subjects" in beside) is own_subjects


def test_a_backup_that_was_not_restored_comes_with_its_command() -> None:
    older = {"account": "APP", "stream": "OLD", "set": "20261120T020000Z", "path": "/r/APP/20261120T020000Z/OLD"}
    host = without_n2(only("OLD"), only("BUSY"), backup_info={"backups": [older]})
    done = {"removed": REMOVED, "held": {"results": [recovery("BUSY", "held")]}}
    report = play("node_loss", host, {**done, "recovered": {"results": [recovery("BUSY", "behind")]}}, **GONE)
    assert [(one["stream"], one["messages"], one["reason"]) for one in report["lost"]] == [
        ("BUSY", 7, Mentions("not restored", "new messages")),
        ("OLD", 37, Mentions("empty", "20261120T020000Z", "next")),
    ]
    replace, beside = report["next"]
    assert "-e restore_set=20261120T020000Z" in replace
    assert "-e restore_stream_name=BUSY_BACKUP" in beside

    behind = recovery("BUSY", "behind")
    behind["streams"][0].update(backup="/r/APP/20261121T020000Z/BUSY", on_conflict="merge")
    _replace, merge = play("node_loss", host, {**done, "recovered": {"results": [behind]}}, **GONE)["next"]
    assert "-e restore_set=20261121T020000Z -e restore_streams=BUSY -e restore_on_conflict=merge" in merge


@pytest.mark.parametrize(
    ("error", "words"),
    [
        ("no_spare", Mentions("new name", "restart n2")),
        ("stream_without_quorum", Mentions("restart n2", "3 of 4 servers", "quorum", "3")),
        ("incomplete_picture", Mentions("The module says why.")),
    ],
)
def test_a_dead_server_that_cannot_be_evacuated_is_waited_for(error: str, words: Mentions) -> None:
    host = without_n2(peer_evacuate=failure("The module says why.", error=error))
    report = play("node_loss", host, **{**GONE, "disk": "intact"})
    assert (report["outcome"], report["sentence"]) == ("refused", words)


@pytest.mark.parametrize(
    ("after", "sentence"),
    [
        (cluster(), Mentions("n2", "online", "moved", "without data loss")),
        (
            cluster(("n2",)),
            Mentions("Timed out", "n2", "remains", "fully replicated", "only replica", "APP > ONE"),
        ),
    ],
)
def test_a_disk_that_may_return_keeps_its_server_a_member(after: dict[str, Any], sentence: Mentions) -> None:
    intact = {**GONE, "disk": "intact"}
    host = without_n2(only("ONE"), after=after, peer_evacuate=MOVES)
    report = play("node_loss", host, {"evacuated": {"changed": True, "whole": 2}}, **intact)
    assert (report["sentence"], report["lost"]) == (sentence, [])
    asked = play("node_loss", without_n2(peer_evacuate=MOVES), **{**intact, "confirm_dead": ""})
    assert asked["sentence"] == Mentions("restart n2", "disk")


def test_a_run_that_waits_for_a_decision_is_a_plan() -> None:
    saved = {"backups": [{"account": "APP", "stream": "ONE", "last_seq": 30}]}
    host = without_n2(only("ONE"), peer_evacuate=NO_SPARE, backup_info=saved)
    report = play("node_loss", host, server="n2")
    assert report["outcome"] == "planned"
    assert [one["step"] for one in report["plan"]] == ["start", "salvage", "remove"]
    assert report["plan"][-1]["effect"] == Mentions("APP > ONE", "restored", "at least 7 messages")
    pasted = [one for one in report["next"] if not one.startswith("#")]
    assert pasted == [f"{PLAYBOOK}node_loss -e node_loss_server=n2 -e node_loss_disk=lost"]


@pytest.mark.parametrize(
    ("named", "exists", "answer", "used"),
    [
        ("", True, {}, "/l/latest-picture.json"),
        ("", True, failure("No server answers.", error="connection_failed"), "/l/latest-picture.json"),
        ("", True, failure("Damaged.", error="invalid_picture"), None),
        ("", True, failure("Too new.", error="newer_version"), None),
        ("/l/latest-picture.json", False, {}, None),
        ("/mine.json", False, failure("Damaged.", error="invalid_picture"), "/mine.json"),
    ],
)
def test_the_picture_of_assess_is_used_if_it_can_be(named: str, exists: bool, answer: Any, used: str | None) -> None:
    host = Host(stat={"stat": {"exists": exists}}, cluster_info=answer)
    assert comparison.picture_of(host, {"reports": "/l", "last_picture": named}) == used


def test_a_plan_says_for_which_accounts_it_relies_on_the_picture() -> None:
    facts = lose(cluster={**cluster(("n2",)), "accounts": ["APP", "OTHER"]}, accounts=["APP"], last_picture="/p")
    assert node_loss.decide(facts)["warnings"][0] == Mentions(
        "saved cluster state", "OTHER", "n2", "node_loss_accounts"
    )
    assert node_loss.decide({**facts, "accounts": ["APP", "OTHER"]})["warnings"] == []


def test_a_run_with_nothing_to_do_says_where_the_server_stands() -> None:
    member = play("node_loss", without_n2(peer_evacuate={}), **{**GONE, "disk": "intact"})
    assert member["sentence"] == Mentions("n2", "remains", "other servers")
    earlier = {"peer_remove": {"needed": False}, "account_recover": {}, "find": {"files": [], "matched": 1}}
    removed = play("node_loss", Host(cluster_info=cluster(size=1), **earlier), **GONE)
    assert (removed["outcome"], removed["sentence"]) == ("nothing_to_do", Mentions("n2", "already removed"))
    lacking = play("node_loss", Host(cluster_info=holding(cluster(size=1), findings=[LOST]), **earlier), **GONE)
    assert (lacking["outcome"], lacking["sentence"]) == ("failed", Mentions("no remaining steps", "n2", "APP > A"))


BOTH: dict[str, Any] = {"dead": ["n2", "n3"], "confirm_dead": ["n2", "n3"]}
STARTS = {name: {"start": ["true"]} for name in BOTH["dead"]}


def without_quorum(after: Any = None, version: str = "2.15.2", **answers: Any) -> Host:
    pictures = [cluster(("n2", "n3"), size=3, version=version), after or cluster(size=1)]
    return Host(**{"cluster_info": pictures, "meta_rescue": {"survivors": ["n1"], "quorum_needed": 1}, **answers})


def test_a_rescue_is_planned_until_it_is_confirmed() -> None:
    asked = play("quorum_loss", without_quorum(), dead=BOTH["dead"])
    assert asked["sentence"] == Mentions("n2, n3", "permanently down")
    old = play("quorum_loss", without_quorum(version="2.12.15"), dead=BOTH["dead"], commands=STARTS)
    assert old["sentence"] == Mentions("n2, n3", "original names")
    assert play("quorum_loss", without_quorum(version="2.12.15"), dead=BOTH["dead"])["next"][0] == Mentions(
        "# 1.", "n1"
    )
    assert play("quorum_loss", without_quorum(), check=True, **BOTH)["sentence"] == Mentions(
        "Would", "4 steps", UNCOMPARED
    )
    frozen = without_quorum(meta_rescue=failure("n2 is frozen.", error="server_frozen"))
    assert play("quorum_loss", frozen, **BOTH)["sentence"] == "n2 is frozen."


@pytest.mark.parametrize(
    ("stream", "outcome", "words"),
    [
        (kept("A", "n1"), "done", Mentions("fully replicated")),
        (kept("A", "n1", leader=None), "failed", Mentions("APP > A", "no leader")),
        (kept("A", dead="n2 n3", leader=None), "failed", Mentions("APP > A", "unavailable", "1 of 3 replicas", "2")),
    ],
)
def test_a_rescue_is_done_when_the_streams_take_messages(stream: dict[str, Any], outcome: str, words: Mentions) -> None:
    saved = {"__quorum_loss_stream": {"account": "APP", "stream": "A"}, "status": "transferred", "path": "/s/A"}
    removed = {"item": "n2", "changed": True, "members": ["n1"], "lost": [only("ONE")]}
    done = {
        "saved": {"results": [saved]},
        "rescued": {"changed": True, "leader": "n1"},
        "removed": {"results": [removed]},
    }
    report = play("quorum_loss", without_quorum(holding(cluster(size=1), stream)), done, **BOTH)
    assert (report["outcome"], report["sentence"]) == (outcome, words)
    assert report["sentence"] == Mentions("without a backup", "37 known messages", "APP > ONE")
    assert steps(report) == [
        "save APP > A | transferred | /s/A",
        Mentions("rescue meta group | done", "n1"),
        Mentions("remove n2 | done", "n1"),
    ]


def test_servers_with_empty_disks_must_not_outvote_the_survivor() -> None:
    host = without_quorum(holding(cluster(size=3), kept("A", dead="n2 n3", leader=None)), "2.12.15")
    done = {"runner": {"steps": [{"step": "start", "object": "n2", "status": "done"}]}}
    report = play("quorum_loss", host, done, commands=STARTS, **BOTH)
    assert (report["outcome"], steps(report)) == ("failed", ["start n2 | done"])
    assert report["sentence"] == Mentions("APP > A", "Do not", "survivor's disk")


@pytest.mark.parametrize(
    ("after", "outcome"), [([], "failed"), ([{"last_seq": 29}], "failed"), ([{"last_seq": 30}], "done")]
)
def test_what_the_survivor_had_must_be_there_afterwards(after: list[Any], outcome: str) -> None:
    before = holding(cluster(("n2", "n3"), size=3), {**kept("A", dead="n2 n3", leader=None), "last_seq": 30})
    pictures = [before, holding(cluster(size=1), *({**kept("A", "n1"), **one} for one in after))]
    report = play("quorum_loss", without_quorum(cluster_info=pictures), {"rescued": {"changed": True}}, **BOTH)
    assert report["outcome"] == outcome
    assert (report["sentence"] == Mentions("APP > A", "survivor")) == (outcome == "failed")


def test_after_a_rescue_only_the_restore_is_left() -> None:
    host = Host(cluster_info=cluster(size=1), account_recover=recovery("ONE", "would_restore"))
    report = play("quorum_loss", host, dead=BOTH["dead"])
    assert steps(report, "plan") == [Mentions("restore APP > ONE |", "empty")]
    done = play("quorum_loss", Host(cluster_info=cluster(size=1), account_recover={}), **BOTH)
    assert (done["outcome"], done["sentence"]) == ("nothing_to_do", Mentions("meta leader", "no repair steps"))


ON_DISK = {"streams": [{"account": "APP", "stream": name, "bytes": 9, "consumers": 1} for name in ("ONE", "BUSY")]}
DISK: dict[str, Any] = {"server": "n2", "store": "/mnt", "path": "/s", "confirm_dead": "n2"}


def test_a_salvage_names_what_came_back_and_what_did_not() -> None:
    host = without_n2(only("ONE"), only("MEMORY"), salvage=ON_DISK, command={"rc": 0})
    saved = {
        "streams": [
            {**one, "status": "transferred", "messages": 30, "path": "/s/n2/APP/" + one["stream"]}
            for one in ON_DISK["streams"]
        ]
    }
    done = {"saved": saved, "removed": REMOVED}
    done["recovered"] = {"results": [recovery("ONE", "restored"), recovery("BUSY", "behind")]}
    report = play("salvage", host, done, commands={"n2": {"fetch": ["rsync"]}}, **DISK)
    assert host.asked("command") == [{"argv": unattended(["rsync"], 6 * 3600)}]
    assert report["sentence"] == (
        Mentions(
            "1 stream",
            "n2",
            "APP > ONE",
            "Not recovered: APP > MEMORY",
            "Still broken:",
            "APP > BUSY",
            "newer",
            UNCOMPARED,
        )
    )
    assert '"path": "/s/n2/APP/BUSY", "stream": "BUSY_SALVAGED"' in report["next"][0]


def test_a_salvage_goes_on_after_the_removal() -> None:
    def later(status: str) -> Host:
        earlier = {"peer_remove": {"needed": False}, "find": {"files": [], "matched": 1}}
        return Host(cluster_info=cluster(size=1), salvage=ON_DISK, account_recover=recovery("ONE", status), **earlier)

    asked = play("salvage", later("would_restore"), **{**DISK, "confirm_dead": ""})
    assert [one["step"] for one in asked["plan"]] == ["save", "save", "restore", "restore"]
    assert asked["next"][0].endswith("-e salvage_confirm_dead=n2")
    assert play("salvage", later("would_restore"), check=True, **DISK)["sentence"] == Mentions(
        "Would", "4 steps", UNCOMPARED
    )
    done = play("salvage", later("would_restore"), {"recovered": {"results": [recovery("ONE", "restored")]}}, **DISK)
    assert (done["outcome"], done["lost"]) == ("done", [])
    assert play("salvage", later("intact"), **DISK)["sentence"] == Mentions("n2", "already restored")


def test_a_lost_stream_does_not_hide_the_consumer_of_its_namesake_in_another_account() -> None:
    report = play("node_loss", without_n2(only("S"), only("S", "c"), only("S", "c", "OTHER")), check=True, **GONE)
    assert [one["object"] for one in report["plan"] if one["step"] == "consumer"] == ["OTHER > S > c"]
