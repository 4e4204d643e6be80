# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Losses that a person has accepted by a restore. Later comparisons do not report them again."""

from __future__ import annotations

import base64
import json
import typing as t

from ..report import Json
from .loss import by_stream, recoveries


def restored(recovered: t.Iterable[t.Mapping[str, t.Any]]) -> list[str]:
    """The streams that came back from a backup, and how far, as O(given_up) of jetstream_cluster_info takes them."""
    streams = by_stream(recovered)
    return [
        up_to(account, name, one["last_seq"])
        for (account, name), one in sorted(streams.items())
        if one["status"] == "restored"
    ]


def restored_now(recovered: Json | None) -> list[str]:
    """What this run restored. C(recovered): the result of its loop of jetstream_account_recover, if there was one."""
    return restored(recoveries({"recovered": recovered}, "recovered"))


def restored_by(files: t.Iterable[t.Mapping[str, t.Any]]) -> list[str]:
    """What the reports in C(files) (results of ansible.builtin.slurp) say was restored; other files are ignored.

    Each with the time of its report: later it may be lost again.
    """
    found = []
    for one in files:
        try:
            report = json.loads(base64.b64decode(one["content"]))
            found += [f"{label} @ {report['finished_at']}" for label in report["details"]["restored"]]
        except (KeyError, TypeError, ValueError):
            continue
    return found


def up_to(account: str, stream: str, last_seq: t.Any) -> str:
    """A stream whose messages after a sequence are lost. A person has confirmed that."""
    return f"{account} > {stream} @ {int(last_seq or 0)}"
