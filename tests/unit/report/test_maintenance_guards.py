# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What keeps a maintenance runbook from costing messages or capacity."""

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import capacity

from unit.mentions import Mentions
from unit.report.clusters import COMMANDS, picture, stream
from unit.report.playing import play
from unit.report.test_repair_steps import WHOLE, host_with

MIB = 1 << 20


@pytest.mark.parametrize("code", ["stream_copies_differ", "stream_copy_ahead", "stream_left_over"])
@pytest.mark.parametrize("verb", ["evacuate", "replace_disks", "scale_down"])
def test_a_diverged_replica_is_not_discarded(verb, code):
    finding = {"id": code, "severity": "critical", "objects": ["APP > A"], "detail": "n3 has more.", "remedy": ""}
    own = {"server": "n3"} if verb == "evacuate" else {"servers": ["n3"], "commands": COMMANDS}
    report = play(verb, host_with(picture(stream(has_quorum=True), findings=[finding])), **own)
    assert (report["outcome"], report["sentence"]) == ("refused", Mentions("APP > A", "n3 has more", "assess"))


def test_the_confirming_command_repeats_the_choice_to_delete():
    report = play("replace_disks", host_with(WHOLE), commands=COMMANDS, keep_store=False)
    assert "-e replace_disks_keep_store=false" in report["next"][0]


@pytest.mark.parametrize(
    ("limit", "warns"),
    [(75 * MIB, True), (17_001 * 3072, True), (48 * MIB, False), (60 * MIB, False), (90_000_000, False)],
)
def test_only_a_derived_limit_is_expected_to_fall(limit, warns):
    state = picture()
    state["servers"][0]["limits"] = {"storage": limit}
    disk = {"total": 100 * MIB, "size": 36 * MIB, "free": 64 * MIB}
    assert bool(capacity.forecast(state, "n1", disk, keeps=True)) == warns
    assert capacity.forecast(state, "n1", disk, keeps=False) == ""
