# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A report or a finding as a message: for a webhook, a chat and a mail. Pure functions over JSON."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.text import each_text, shown, without_secrets
from .terminal import listed, shortened

Json = dict[str, t.Any]
# A chat refuses what is longer.
_LONGEST = 3000
#: Fields that grow with the number of streams. The report's file has them.
_LARGE = ("streams", "details", "evidence", "warning_details")


@dataclasses.dataclass(frozen=True)
class Message:
    """One line, some lines, and the facts as JSON."""

    title: str
    body: str
    content: Json

    def webhook(self) -> Json:
        """For programs."""
        return {"title": self.title, "text": self.body, **self.content}

    def chat(self) -> Json:
        """As Slack, Mattermost and others take it. Nothing in the text becomes a link or calls a person."""
        text = shortened(f"{self.title}\n{self.body}", _LONGEST)
        return {"text": text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}


def of_report(report: Json, host: str = "", instance: str = "") -> Message:
    """The lines that a runbook shows at its end, the most important first."""
    report = each_text(report, without_secrets)
    title = f"{report['verb']}: {report['outcome'].replace('_', ' ')}"
    sender = [f"Sent from {host}{f', instance {instance}' if instance else ''}."] if host else []
    lines = [report["sentence"], *sender, *listed(report)[:-1]]
    kept = {key: value for key, value in report.items() if key not in _LARGE}
    return Message(shown(title), "\n".join(map(shown, lines)), {"report": kept, "host": host, "instance": instance})


def of_finding(finding: Json) -> Message:
    """An event of the source `watch`."""
    finding = each_text(finding, without_secrets)
    objects = ", ".join(map(str, finding.get("objects") or ()))
    title = f"{finding.get('finding')} {finding.get('change', '')}: {objects}".rstrip(": ")
    lines = [str(finding[key]) for key in ("detail", "remedy") if finding.get(key)]
    return Message(shown(title), "\n".join(map(shown, lines)), {"finding": finding})
