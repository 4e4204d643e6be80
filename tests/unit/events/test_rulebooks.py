# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rulebooks start playbooks that are there, and never confirm anything for a person."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tools import checkout

RULEBOOKS = sorted((checkout.ROOT / "extensions" / "eda" / "rulebooks").glob("*.yml"))
SAFE = {"assess", "backup", "node_loss"}


@pytest.mark.parametrize("path", RULEBOOKS, ids=lambda path: path.stem)
def test_a_rulebook_only_looks_plans_and_backs_up(path: Path) -> None:
    (ruleset,) = yaml.safe_load(path.read_text(encoding="utf-8"))
    for rule in ruleset["rules"]:
        action = rule["action"]["run_playbook"]
        name = action["name"].removeprefix("natsops.jetstream.")
        assert name in SAFE
        assert (checkout.ROOT / "playbooks" / f"{name}.yml").is_file()
        # Extra variables win over those of an inventory, which could confirm by mistake.
        assert name != "node_loss" or action["extra_vars"]["node_loss_confirm_dead"] == ""
