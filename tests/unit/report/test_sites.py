# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runbooks about sites make of the results of modules."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._render.metrics import of_sites
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import (
    site_failback,
    site_failover,
    site_status,
    site_sync,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call, complete
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import sites

from unit.mentions import Mentions
from unit.report.playing import PLAYBOOK, Host, failure, play, steps

NAMES = {"account": "APP", "here": "B", "there": "A"}


def seen(stream: str, state: str, **more: Any) -> dict[str, Any]:
    """A stream as jetstream_site_info returns it."""
    own = {"stream": stream, "mirror": stream, "state": state, "proven": True, "reason": "", "last_seq": 9}
    return {**own, "lag_messages": 0, "lag_seconds": 0.0, **more}


def lag(forth: list[dict[str, Any]], back: list[dict[str, Any]] | None = None) -> dict[str, Any]:
    """What proven_lag finds."""
    look = {"streams": forth, "findings": [], "origin_silence": "", "origin_answers": True}
    return {**NAMES, "forth": look, **({"back": {"streams": back, "findings": []}} if back is not None else {})}


def promoted(**lost: Any) -> dict[str, Any]:
    """A stream as jetstream_site_failover returns it."""
    found = {"exact": True, "messages": 0, "ranges": [], "since": "", **lost}
    own = {"stream": "S", "origin": "S", "action": "promoted", "subjects": ["s.>"], "last_seq": 7}
    return {**own, "consumers": [], "again": 0, "lost": found}


def test_after_a_switch_the_lag_is_that_of_the_other_site() -> None:
    found = lag([seen("S", "promoted"), seen("T", "current")], [seen("S", "behind", lag_messages=3, lag_seconds=2.0)])
    assert [(one["stream"], one["site"], one["state"]) for one in site_status.mirrors(found)] == [
        ("S", "A", "behind"),
        ("T", "B", "current"),
    ]
    assert site_status.describe_lag(found) == "Verified mirroring for 2 streams: 3 messages behind, maximum lag 2.0 s."
    assert site_status.findings(found) == []


def test_a_promoted_stream_without_a_mirror_is_a_finding() -> None:
    (finding,) = site_status.findings(lag([seen("S", "promoted")]))
    assert (finding["id"], finding["severity"], finding["objects"]) == ("standby_missing", "warning", ["APP > S"])
    assert site_status.next_for([finding]) == ["ansible-playbook natsops.jetstream.site_failback"]


@pytest.mark.parametrize(
    ("lost", "entry"),
    [
        ({}, None),
        (
            {"messages": 3, "ranges": [[8, 9], [12, 12]]},
            (3, Mentions("only on A", "sequences 8 to 9, sequence 12")),
        ),
        (
            {"exact": False, "since": "2026-11-22T10:00:00Z", "ranges": [[8, 0]]},
            (None, Mentions("may be missing", "on A", "sequence 8")),
        ),
        (
            {"exact": False, "messages": 2, "since": "2026-11-22T10:00:00Z"},
            (2, Mentions("minimum", "A is unreachable")),
        ),
        ({"exact": False, "since": ""}, (None, Mentions("may be missing", "on A", "compared"))),
        (
            {"exact": False, "messages": 2, "since": ""},
            (2, Mentions("minimum", "compared")),
        ),
    ],
)
def test_what_is_lost_has_a_number_or_a_bound(lost: dict[str, Any], entry: tuple[Any, Mentions] | None) -> None:
    # A killed run has promoted it, and the next one reports it as unchanged: the loss is the same.
    for action in ("promoted", "unchanged"):
        found = sites.losses(NAMES, {"streams": [{**promoted(**lost), "action": action}]})
        assert [(one["messages"], one["reason"]) for one in found] == ([entry] if entry else [])


def test_one_refused_stream_does_not_stop_the_others() -> None:
    refused = {**promoted(), "stream": "T", "action": "refused", "reason": "nothing is known about it"}
    preview = {"failed": True, "msg": "1 stream of 2 could not be promoted.", "other_site": {"name": "A"}}
    facts: dict[str, Any] = {**NAMES, "confirm": "A", "preview": {**preview, "streams": [promoted(), refused]}}
    decision = site_failover.decide(facts)
    assert ([one["object"] for one in decision["plan"]], decision["confirmed"]) == (["APP > S"], True)
    with pytest.raises(InputError, match=r"site_failover_confirm.*'B'.*'A'"):
        site_failover.decide({**facts, "confirm": "B"})
    with pytest.raises(InputError, match="could not be promoted"):
        site_failover.decide({**facts, "preview": {**preview, "streams": [refused]}})


def test_positions_go_to_the_site_that_mirrors() -> None:
    own = {"reason": "", "consumers": 2, "behind": 0, "purged_up_to": 0}
    forth = [{"stream": name, "mirror": name, "action": "skipped", "cause": "not_a_mirror", **own} for name in "ST"]
    back = [{"stream": "S", "mirror": "S", "action": "written", **own}]
    decision = site_sync.decide({**NAMES, "forth": {"streams": forth}, "back": {"streams": back}})
    assert (decision["mirrors"], decision["mirrored_back"], decision["left"]) == (False, ["S"], ["T"])


def test_each_message_that_only_one_site_has_is_listed() -> None:
    time = "2026-11-22T10:00:00.5Z"
    message = {"sequence": 8, "subject": "s.x", "time": time, "size": 5, "here": False}
    stream = {"stream": "S", "successor": "S-b", "action": "rejoined", "common_seq": 7, "diverged_messages": 1}
    preview = {"streams": [{**stream, "diverged": [message]}], "diverged_messages": 1}
    decision = site_failback.decide({**NAMES, "confirm": "", "switch": True, "preview": preview})
    assert [(one["step"], one["object"]) for one in decision["plan"]] == [
        ("rejoin", "APP > S"),
        ("save", "APP > S 8"),
        ("switch", "APP > S"),
    ]
    assert decision["streams"] == ["S-b"]
    assert decision["evidence"] == [Mentions("on A", "APP > S 8: s.x, 2026-11-22 10:00:00 UTC, 5 B")]


def test_metrics_have_no_lag_that_is_not_proven() -> None:
    rows = [
        {"account": "APP", **seen("S", "behind", lag_messages=3, lag_seconds=2.0)},
        {"account": "APP", **seen("T", "silent", proven=False, lag_messages=None, lag_seconds=None)},
    ]
    report = {"finished_at": "1970-01-01T00:01:40Z", "details": {"site": "B"}, "streams": rows}
    found = {(one.name, one.labels["stream"]): one.value for one in of_sites(report)}
    assert found == {
        ("site_mirror_proven", "S"): 1.0,
        ("site_recovery_point_timestamp_seconds", "S"): 98.0,
        ("site_missing_messages", "S"): 3.0,
        ("site_mirror_proven", "T"): 0.0,
    }


SITES: dict[str, Any] = {"site": {"servers": ["b"]}, "origin": {"servers": ["a"]}}


def site(name: str, cluster: str = "") -> dict[str, Any]:
    """What jetstream_info says about a site."""
    return {"account": "APP", "server": {"domain": name, "cluster": cluster, "name": "n1"}}


def two(**answers: Any) -> Host:
    """The standby site B, and the other site A."""
    return Host(info=[site("B"), site("A")], **answers)


def result(*streams: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"changed": True, "msg": "Promoted 1 stream to this site.", "streams": list(streams), **more}


@pytest.mark.parametrize(
    ("other", "own", "sentence"),
    [
        (site("A"), {"origin": {}}, Mentions("site_switch_origin", "empty")),
        (failure("No server answered."), {}, Mentions("Nothing was changed", "origin site", "No server answered.")),
        (site("B"), {}, Mentions("site_switch_site", "site_switch_origin", "B")),
    ],
)
def test_a_switch_needs_two_sites(other: dict[str, Any], own: dict[str, Any], sentence: Mentions) -> None:
    report = play("site_switch", Host(info=[site("B"), other]), **{**SITES, **own})
    assert (report["outcome"], report["sentence"]) == ("refused", sentence)


def test_a_switch_waits_for_the_name_of_the_other_site() -> None:
    asked = play("site_switch", two(site_switch=result(promoted())), **SITES)
    assert steps(asked, "plan") == [
        Mentions("promote APP > S |", "B", "s.>"),
        Mentions("demote APP > S |", "mirror on A"),
    ]
    assert (asked["changed"], asked["next"]) == (False, [f"{PLAYBOOK}site_switch -e site_switch_confirm=A"])
    checked = play("site_switch", two(site_switch=result(promoted())), check=True, confirm="A", **SITES)
    assert (checked["outcome"], checked["changed"], checked["next"]) == ("planned", True, [])
    again = play("site_switch", two(site_switch=result({**promoted(), "action": "unchanged"})), confirm="A", **SITES)
    assert (again["outcome"], again["sentence"]) == ("nothing_to_do", Mentions("B", "already"))


def test_a_switch_says_what_consumers_get_again() -> None:
    consumers = [{"name": "a", "failed": False, "exact": False}, {"name": "b", "failed": True, "exact": True}]
    first = {**promoted(), "consumers": consumers, "again": 4, "demoted": True, "saved": "/kept/S"}
    second = {**promoted(), "stream": "T", "consumers": consumers[:1]}
    report = play("site_switch", two(site_switch=result(first)), {"done": result(first, second)}, confirm="A", **SITES)
    assert steps(report) == [
        Mentions("promote APP > S | done", "s.>", "1 consumer", "4 messages", "not created: b"),
        Mentions("promote APP > T | done", "s.>", "1 consumer"),
        Mentions("demote APP > S | done", "mirror on A", "/kept/S"),
    ]
    assert report["results"][1]["detail"].endswith("1 consumer")
    assert report["sentence"] == Mentions(
        "B", "active", "A", "standby", "1 stream to B", "Still broken: consumer not created (APP > S > b)"
    )
    assert report["warnings"] == [sites.WINDOW.format(there="A")]


@pytest.mark.parametrize("verb", ["site_switch", "site_failover"])
def test_a_takeover_that_fails_is_run_again(verb: str) -> None:
    host = two(**{verb: result(promoted(), other_site={"name": "A"})})
    done = failure("S was not promoted.", streams=[{**promoted(), "action": "failed", "reason": "no leader"}])
    report = play(verb, host, {"done": done}, confirm="A", **SITES)
    assert (report["outcome"], report["sentence"], report["warnings"]) == ("failed", "S was not promoted.", [])
    assert steps(report) == ["promote APP > S | failed | no leader"]
    assert report["next"] == [f"{PLAYBOOK}{verb} -e {verb}_confirm=A"]


def test_a_failover_asks_that_a_silent_site_stays_off() -> None:
    preview = result(promoted(exact=False, messages=2, since="T"), other_site={"name": "A", "answers": False})
    report = play("site_failover", two(site_failover=preview), **SITES)
    assert steps(report, "plan") == [Mentions("promote APP > S |", "at least 2 messages", "B", "s.>")]
    assert report["sentence"] == Mentions("servers of A", "stopped", "cannot restart")
    assert report["next"] == [f"{PLAYBOOK}site_failover -e site_failover_confirm=A"]
    done = play("site_failover", two(site_failover=preview), {"done": preview}, confirm="A", **SITES)
    assert (done["outcome"], done["lost"][0]["messages"]) == ("done", 2)
    assert done["next"] == [Mentions("# ", "A", f"{PLAYBOOK}site_failback")]
    assert play("site_failover", two(site_failover=preview), confirm="B", **SITES)["outcome"] == "refused"


def test_a_failover_from_a_site_that_answers_offers_the_switch() -> None:
    other = {"name": "A", "answers": True}
    host = two(site_failover=result(promoted(), other_site=other))
    report = play("site_failover", host, check=True, confirm="A", **SITES)
    assert report["warnings"][0].endswith(f"{PLAYBOOK}site_switch")
    # After the failover, a site that returns is only fenced.
    taken = result({**promoted(), "action": "unchanged"}, other_site=other)
    fence = play("site_failover", two(site_failover=taken), **SITES)
    assert [one["step"] for one in fence["plan"]] == ["fence"]
    assert fence["warnings"] == [Mentions("A", "reachable", "subjects")]
    assert "site_switch" not in fence["warnings"][0]
    still = {**taken, "changed": False, "other_site": {"name": "A"}}
    assert play("site_failover", two(site_failover=still), **SITES)["outcome"] == "nothing_to_do"


def rejoined(own: int = 0, **more: Any) -> dict[str, Any]:
    """What jetstream_site_rejoin returns for one stream with so many messages of its own."""
    message = {"subject": "s.x", "time": "2026-11-22T10:00:00Z", "size": 5, "here": False}
    one = {"stream": "S", "successor": "S", "action": "rejoined", "common_seq": 7, "republished": 0, "saved": ""}
    one |= {"diverged_messages": own, "diverged": [{**message, "sequence": 8 + number} for number in range(own)]}
    return result({**one, **more}, diverged_messages=own, msg="A mirrors 1 stream.")


@pytest.mark.parametrize(
    ("preview", "outcome", "sentence"),
    [
        (
            failure("-", error="nothing_promoted"),
            "nothing_to_do",
            Mentions("no mirror of A", "promoted on B"),
        ),
        (failure("S cannot go back."), "refused", "S cannot go back."),
        (rejoined(action="unchanged"), "nothing_to_do", Mentions("A", "already mirrors", "B")),
        (
            rejoined(action="unchanged", reason="it is promoted"),
            "nothing_to_do",
            Mentions("to A", "site_failback_switch=true"),
        ),
    ],
)
def test_a_failback_without_a_plan_says_why(preview: dict[str, Any], outcome: str, sentence: str | Mentions) -> None:
    report = play("site_failback", two(site_rejoin=preview), confirm="A", switch=False, **SITES)
    assert (report["outcome"], report["sentence"], report["changed"]) == (outcome, sentence, False)


def test_a_failback_plans_to_save_what_only_the_other_site_has() -> None:
    asked = play("site_failback", two(site_rejoin=rejoined(2)), **SITES)
    assert asked["sentence"] == Mentions("fail back", "1 stream to A", "2 messages", "backed up")
    assert asked["next"] == [f"{PLAYBOOK}site_failback -e site_failback_confirm=A"]
    checked = play("site_failback", two(site_rejoin=rejoined()), check=True, confirm="A", **SITES)
    assert (checked["sentence"], checked["changed"]) == (Mentions("fail back", "1 stream to A"), True)


def test_a_failback_reports_both_of_its_halves() -> None:
    done = {
        "rejoined": rejoined(2, republished=2, saved="/kept/S"),
        "switched": result({**promoted(), "demoted": True}),
    }
    report = play("site_failback", two(site_rejoin=rejoined(2)), done, confirm="A", **SITES)
    assert steps(report) == [
        Mentions("rejoin APP > S | done", "B", "sequence 7", "2 diverged", "2 republished", "/kept/S"),
        Mentions("save APP > S 8 | done", "A: s.x, 2026-11-22 10:00:00 UTC, 5 B"),
        Mentions("save APP > S 9 | done", "A: s.x, 2026-11-22 10:00:00 UTC, 5 B"),
        Mentions("promote APP > S | done", "s.>"),
        Mentions("demote APP > S | done", "mirror on B"),
    ]
    assert report["sentence"] == Mentions("1 stream to A", "2 messages", "only on A")


def test_a_failback_goes_on_after_its_first_half() -> None:
    mirrored = rejoined(action="unchanged")
    done = {"rejoined": mirrored, "switched": failure("A is too far behind.")}
    report = play("site_failback", two(site_rejoin=mirrored), done, confirm="A", **SITES)
    assert (report["outcome"], report["sentence"]) == ("failed", "A is too far behind.")
    assert steps(report) == [Mentions("rejoin APP > S | unchanged", "B")]
    assert report["next"] == [f"{PLAYBOOK}site_failback -e site_failback_confirm=A"]
    done["switched"] = result(promoted())
    report = play("site_failback", two(site_rejoin=mirrored), done, confirm="A", **SITES)
    assert (report["outcome"], report["sentence"]) == ("done", Mentions("to A", "B", "standby", "1 stream to A"))


def mirrored(action: str) -> dict[str, Any]:
    """What jetstream_site_mirror returns."""
    one = {"stream": "S", "mirror": "S", "action": action, "seeded": 5, "messages": 5, "reason": ""}
    return {"changed": action != "unchanged", "msg": "1 mirror.", "mirrors": [one]}


@pytest.mark.parametrize(
    ("preview", "done", "outcome", "sentence"),
    [
        (mirrored("created"), mirrored("created"), "done", Mentions("1 stream", "A to B", "1 mirror.")),
        (mirrored("created"), None, "planned", Mentions("1 mirror.", "Nothing was changed")),
        (mirrored("created"), failure("The link is down."), "failed", "The link is down."),
        (mirrored("unchanged"), {}, "nothing_to_do", Mentions("1 stream", "A to B", "already")),
        (failure("S is a work queue."), {}, "refused", "S is a work queue."),
    ],
)
def test_the_ends_of_a_setup(preview: dict[str, Any], done: Any, outcome: str, sentence: str | Mentions) -> None:
    report = play("site_setup", two(site_mirror=preview), {"done": done}, check=done is None, **SITES)
    assert (report["outcome"], report["sentence"]) == (outcome, sentence)


def test_a_sync_warns_of_a_stream_that_no_site_mirrors() -> None:
    own = {"reason": "", "consumers": 2, "behind": 3, "purged_up_to": 4}
    forth = result(
        {"stream": "S", "mirror": "S", "action": "written", **own},
        {"stream": "T", "mirror": "T", "action": "skipped", "cause": "not_a_mirror", **own},
    )
    report = play("site_sync", two(site_sync=[forth, result()]), {"runs": [forth]}, **SITES)
    assert report["sentence"] == (
        Mentions("2 consumer positions", "1 stream", "3 messages", "Still broken: standby missing (APP > T)")
    )
    assert steps(report) == [Mentions("carry APP > S | done", "2 consumers", "3 messages", "sequence 4")]
    assert report["warnings"][0] == Mentions("T", "B", "A", f"{PLAYBOOK}site_failback")
    checked = play("site_sync", two(site_sync=result(forth["streams"][0])), check=True, **SITES)
    assert checked["sentence"] == Mentions("Would", "1 stream", "Nothing was changed")
    failed = play("site_sync", two(site_sync=[forth, result()]), {"runs": [failure("No leader.")]}, **SITES)
    assert (failed["outcome"], failed["next"]) == ("failed", [f"{PLAYBOOK}site_status"])


def finding(word: str, severity: str, *objects: str) -> dict[str, Any]:
    return {"id": word, "severity": severity, "objects": list(objects), "detail": "It is so.", "remedy": "Do this."}


@pytest.mark.parametrize(
    ("stream", "own", "outcome", "sentence"),
    [
        (seen("S", "current"), {"max_lag": 5}, "nothing_to_do", Mentions("for 1 stream", "no lag")),
        (
            seen("S", "behind", lag_messages=3, lag_seconds=6.0),
            {},
            "nothing_to_do",
            Mentions("for 1 stream", "3 messages", "6.0 s"),
        ),
        (
            seen("S", "behind", lag_messages=3, lag_seconds=6.0),
            {"max_lag": 5},
            "failed",
            Mentions("lag of S", "5.0 s"),
        ),
        (seen("S", "silent", proven=False, lag_seconds=None), {"max_lag": 5}, "failed", Mentions("lag of S", "5.0 s")),
    ],
)
def test_a_lag_above_the_limit_fails(
    stream: dict[str, Any], own: dict[str, Any], outcome: str, sentence: Mentions
) -> None:
    report = play("site_status", two(site_info=lag([stream])["forth"]), **SITES, **own)
    assert (report["outcome"], report["sentence"]) == (outcome, sentence)


def test_after_a_takeover_the_status_asks_the_other_site() -> None:
    forth = lag([seen("S", "promoted")])["forth"]
    findings = [finding("mirror_silent", "critical", "S"), finding("mirror_missing", "critical", "ITS_OWN")]
    back = {"streams": [seen("S", "silent", proven=False)], "findings": findings}
    infos = [site("B"), site("B"), site("A")]
    report = play("site_status", Host(info=infos, site_info=[forth, back]), fail_on="critical", **SITES)
    assert (report["outcome"], steps(report)) == ("failed", ["mirror_silent APP > S | critical | It is so. Do this."])
    unseen = play("site_status", Host(info=infos, site_info=[forth, failure("Denied.")]), fail_on="none", **SITES)
    assert unseen["warnings"] == [Mentions("mirrors", "Denied.")]
    assert play("site_status", Host(info=failure("No server answered.")), **SITES)["outcome"] == "refused"


def test_a_failback_without_its_switch_counts_streams_and_offers_the_switch() -> None:
    asked = play("site_failback", two(site_rejoin=rejoined(1)), switch=False, **SITES)
    assert asked["sentence"] == Mentions("mirror", "1 stream on A", "1 message")
    done = play(
        "site_failback", two(site_rejoin=rejoined()), {"rejoined": rejoined()}, switch=False, confirm="A", **SITES
    )
    call = Call("site_failback", "p.yml", variables={"site_failback_switch": "false"})
    (command,) = complete(done, call)["next"]
    assert command.startswith("# ")
    assert command.endswith(": ansible-playbook p.yml -e site_failback_switch=true -e site_failback_confirm=A")
