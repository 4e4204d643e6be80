# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The terminal of assess has one block for each cause, and no run ends without a next step."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.health import find
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.result import (
    finding_values,
    picture_values,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import assess, next_steps, wording
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report

from unit.cluster import pictures
from unit.mentions import Mentions

STARTED = {"started_at": "2026-11-22T10:00:00Z"}
NAMES = ("n1", "n2", "n3")
RUN = "ansible-playbook natsops.jetstream."


def assessed(streams, alive=("n1", "n3"), findings=()):
    """The report for streams with three replicas and a consumer each."""
    copies = pictures.group(3, *NAMES, alive=frozenset(alive))
    picture = pictures.picture(NAMES, alive, tuple(pictures.stream(f"S{at}", copies, copies) for at in range(streams)))
    seen = {"scope": "cluster", **picture_values(picture), **finding_values(find(picture))}
    seen["findings"] += findings
    facts = {"cluster": seen, "backups": {"backups": [], "sets": []}, "ignore_accounts": ["APP"]}
    draft = assess.conclude({**facts, "decision": assess.decide(facts)})
    return make_report({**wording.in_runbook("assess", (), draft), **STARTED})


def headings(lines):
    return [one for one in lines if one.startswith(("CRITICAL", "WARNING"))]


def finding(code, name, **more):
    return {"id": code, "severity": "warning", "objects": [name], "detail": f"Of {name}.", "remedy": "Fix it.", **more}


def test_a_dead_server_with_1000_streams_is_one_cause():
    report = assessed(1000)
    lines = terminal(report, "/var/log/natsops/assess.md")
    assert len(lines) <= 25
    assert headings(lines) == ["CRITICAL: n2 is dead [member_dead]"]
    assert " ".join(lines) == Mentions("1,000 streams", "1,000 consumers", "node_loss_server=n2")
    assert "jetstream_peer_remove" not in str(report)
    assert len(report["results"]) > 3000


def test_a_job_of_awx_also_shows_every_finding():
    lines = terminal(assessed(30), unabridged=True)
    assert sum("stream_quorum_at_edge" in one for one in lines) == 30
    assert len(headings(lines)) == 1


def test_a_lost_quorum_is_one_cause():
    lines = terminal(assessed(50, alive=("n1",)))
    assert headings(lines) == [Mentions("n2, n3 are dead", "quorum", "[meta_quorum_lost]")]


def test_a_dead_server_hides_no_other_cause():
    others = [finding("clock_skew", "n1"), *(finding("stream_purged", f"APP > S{at}") for at in range(40))]
    lines = terminal(assessed(40, findings=others))
    assert headings(lines)[1:] == [Mentions("n1", "[clock_skew]"), Mentions("and 37 more", "[stream_purged]")]


def test_a_finding_without_a_command_says_that_there_is_nothing_to_run():
    report = assessed(1, alive=NAMES, findings=[finding("clock_skew", "n1")])
    assert [one for one in terminal(report) if one.startswith("next:")] == [Mentions("no runbook", "assess again")]


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        ({"outcome": "planned", "check_mode": True}, [f"{RUN}state -i i.yml -e state_prune=true -e state_confirm=APP"]),
        ({"failure": "It is wrong."}, [Mentions("#", "Fix"), f"{RUN}state -i i.yml -e state_prune=true"]),
        (
            {"failure": "It broke.", "acted": True, "check_mode": True},
            [Mentions("#", "Fix"), f"{RUN}state -i i.yml -e state_prune=true --check"],
        ),
        ({"failure": f"For details: {RUN}assess."}, [f"{RUN}assess -i i.yml"]),
        ({"outcome": "done"}, []),
        ({"outcome": "nothing_to_do"}, []),
    ],
    ids=["plan", "refusal", "failure", "refusal with a command", "done", "nothing to do"],
)
def test_every_run_with_work_left_has_a_next_step(parts, expected):
    call = Call("state", "natsops.jetstream.state", ("-i", "i.yml"), {"state_prune": "true", "state_confirm": "APP"})
    assert next_steps.completed(make_report({"verb": "state", **STARTED, **parts}), call)["next"] == expected
