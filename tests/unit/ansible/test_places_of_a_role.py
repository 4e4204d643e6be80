# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a runbook refuses of its places for copies, before it touches anything. No secret is in the sentence."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import refusal

from unit.mentions import Mentions

OPTIONS = {"backup_copies": {"type": "raw"}, "backup_store": {"type": "raw"}}


@pytest.mark.parametrize(
    ("given", "sentence"),
    [
        ({"backup_copies": [{"dest": "s3://a/b", "store": {"secret_key": "word"}}]}, ""),
        ({"backup_copies": "s3://a/b"}, "backup_copies list"),
        ({"backup_copies": [{"to": "s3://a/b"}]}, "backup_copies[0] dest"),
        ({"backup_copies": [{"dest": "ftp://a/b"}]}, "s3://bucket/prefix"),
        ({"backup_copies": [{"dest": "s3:/a/b"}]}, "s3://bucket/prefix"),  # no directory of this name
        ({"backup_copies": [{"dest": "s3://a"}, {"dest": "s3://a"}]}, "twice"),
        ({"backup_copies": [{"dest": "s3://a/b", "store": {"secretkey": "word"}}]}, "backup_copies[0].store"),
        ({"backup_store": {"secretkey": "word"}}, "backup_store"),
    ],
)
def test_places_are_checked_first(given: dict[str, Any], sentence: str) -> None:
    told = refusal("backup", given, OPTIONS)
    assert told == (Mentions(*sentence.split()) if sentence else "")
    assert "word" not in told.replace("password", "")
