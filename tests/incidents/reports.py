# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what a report says about one stream, and its commands. Only this file knows the codes of the collection."""

from __future__ import annotations

import json
import shlex
from typing import Any

from integration.advice import commands
from tools.awx.surveys import options

Report = dict[str, Any]
LOSS, UNSURE, CLEAR = "loss", "cannot tell", "all-clear"
_LOST = {
    *("stream_lost", "stream_recreated", "stream_behind", "stream_purged", "stream_incomplete"),
    *("stream_deleted", "stream_went_back"),
}
_ALARMS = {*_LOST, "stream_unloadable", "backup_suspect"}
_DOUBTS = {"loss_unproven", "not_checked", "messages_gone"}


def codes(report: Report, label: str) -> set[str]:
    """The findings and warnings about a stream. `label`: "ACCOUNT > STREAM"."""
    found = {one["id"] for one in report["details"].get("findings") or () if label in one["objects"]}
    for one in report["warning_details"]:
        if one["stream"] in (None, label.partition(" > ")[2]):
            code = one["cause"] if one["code"] == "finding" else one["code"]
            found.add("loss_unproven" if one["cause"] == "unproven" else code)
    return found


def has_failed(report: Report) -> bool:
    return report["outcome"] in ("failed", "refused")


def plans(report: Report, label: str) -> bool:
    """Whether a restore would change the stream."""
    return report["verb"] == "restore" and any(one["object"] == label for one in report["plan"])


def claim(report: Report, label: str) -> str:
    """LOSS, UNSURE or CLEAR."""
    found, details = codes(report, label), report["details"]
    is_open = any(one["open_loss"] and one["object"] == label for one in details.get("timeline") or ())
    if found & _ALARMS or (is_open and "loss_unproven" not in found) or plans(report, label):
        return LOSS
    return UNSURE if doubts(report, label) else CLEAR


def doubts(report: Report, label: str) -> bool:
    """Whether it cannot rule out a loss, beside any that it names."""
    is_unproven = label in (report["details"].get("unproven") or ())
    return bool(codes(report, label) & _DOUBTS) or is_unproven or has_failed(report)


def only_purged(report: Report, label: str) -> bool:
    return codes(report, label) & _ALARMS == {"stream_purged"}


def calls_lost(report: Report, label: str) -> bool:
    """Whether assess takes the stream's messages for gone."""
    return report["verb"] == "assess" and bool(codes(report, label) & _LOST)


def parse(command: str) -> tuple[str, dict[str, Any]]:
    """The runbook and the variables of a printed command. `--check` is dropped."""
    _program, playbook, *words = shlex.split(command)
    verb, variables = playbook.rpartition(".")[2], dict[str, Any]()
    for flag, value in zip(words, words[1:]):
        if flag == "-e":
            variables.update(json.loads(value) if value.startswith("{") else [value.split("=", 1)])
    for name, option in options(verb).items():
        if option["type"] == "list" and isinstance(text := variables.get(name), str):
            variables[name] = text.replace(">", " > ").split(",")
    return verb, variables


def _playbooks(lines: list[str]) -> list[tuple[str, dict[str, Any]]]:
    return [parse(one) for line in lines for one in commands(line) if one.startswith("ansible-playbook ")]


def restores(report: Report) -> list[dict[str, Any]]:
    """The variables of each restore under `next`."""
    return [own for verb, own in _playbooks([one for one in report["next"] if one[0] != "#"]) if verb == "restore"]


def leads_to_history(report: Report) -> bool:
    return report["verb"] == "backup" and "run history" in report["sentence"]


def needs_room(report: Report) -> bool:
    """Whether a merge was refused because the stream's limits cannot hold all messages."""
    return report["outcome"] == "refused" and "restore_allow_data_loss" in report["sentence"]


def left_out(report: Report) -> bool:
    """Whether a merge advises a higher limit for the messages that it leaves out."""
    return any(one["code"] == "limit_exceeded" for one in report["warning_details"])


def merged_before(report: Report) -> bool:
    """Whether a merge advises deleting the merge logs for jobs that an earlier one has returned."""
    return any(one["cause"] == "merged_before" for one in report["warning_details"])


def advises_replacement(report: Report) -> bool:
    """Whether a merge was refused, and advises to merge the other way round."""
    return has_failed(report) and "restore the earlier one with on_conflict: replace" in report["sentence"]


def consent(report: Report) -> dict[str, Any] | None:
    """The variables with the confirmation that a restore asks for."""
    return next(iter(restores(report)), None) if report["outcome"] == "planned" else None


def acceptance(report: Report, label: str) -> tuple[str, dict[str, Any]] | None:
    """The printed command that accepts the loss of the stream."""
    remedies = [one["remedy"] for one in report["details"].get("findings") or ()]
    printed = _playbooks([*report["next"], *remedies, *(one["msg"] for one in report["warning_details"])])
    return next(((verb, own) for verb, own in printed if label in own.get(f"{verb}_given_up", ())), None)
