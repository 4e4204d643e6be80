# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adds what has expired, or is about to, to the report of a repair. Pure."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.module_utils._render.expiry import (
    Stream,
    expiry_effect,
    expiry_summary,
)

from ..report import Draft, module_warnings
from . import loss, verdict
from .repository import newest_backups, only_older


def add_to_report(facts: loss.LossFacts, report: Draft, restores: t.Callable[[loss.Key], bool]) -> None:
    """`restores`: whether the plan restores a stream. Its backup stands in if no module could preview that."""
    done = loss.recoveries(facts, "recovered")
    streams: dict[loss.Key, Stream] = {}
    if done or facts.get("acted"):
        streams.update(loss.by_stream(done))
    elif report["plan"]:
        previews = loss.by_stream([*loss.recoveries(facts, "previews"), *loss.recoveries(facts, "previews_held")])
        streams.update({key: one for key, one in previews.items() if one["status"] != "unreachable"})
        older = only_older(facts)
        for key, backup in newest_backups(facts).items():
            if "expiry" in backup and restores(key) and key not in streams and key not in older:
                streams[key] = backup["expiry"]
                report["warnings"] += module_warnings(backup["expiry"], key[0])
    named = {" > ".join(key): one for key, one in streams.items()}
    for step in report["plan"]:
        if step["step"] == "restore" and (effect := expiry_effect(named.get(step["object"], {}))):
            step["effect"] = (step.get("effect") or "restored from backup") + effect
    for entry in report["results"]:
        if entry["step"] == "restore":
            entry["detail"] += expiry_effect(named.get(entry["object"], {}))
    verdict.append(report, expiry_summary(named, details(report["warnings"])))
