# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sentences about promoted mirrors."""

from __future__ import annotations

import typing as t

from ..._site_work.promotion.result import Promoted
from ..._text.amounts import count, duration, is_or_are, moment


def promoted_sentence(results: t.Sequence[Promoted], confirm: str, *, check: bool, took: float) -> str:
    """What was promoted, what is lost, and what comes again. C(confirm): the name to confirm, in check mode."""
    moved = [one for one in results if one.action == "promoted"]
    fenced = [one for one in results if one.fenced and one.action == "unchanged"]
    if not moved:
        if fenced:
            now = "would be fenced" if check else f"{is_or_are(len(fenced))} fenced now"
            return f"The other site has returned. {count(len(fenced), 'stream')} of it took messages, and {now}."
        text = f"Nothing to promote: {count(len(results), 'stream')} {is_or_are(len(results))} as wanted."
        return text if all(one.lost is None for one in results) else f"{text} {_losses(results)}"
    if check:
        need = f" The other site does not answer, so this needs confirm: {confirm}." if confirm else ""
        return f"Would promote {count(len(moved), 'mirror')}. {_losses(moved)}{_deleted(moved, 'would go')}{need}"
    text = f"Promoted {count(len(moved), 'mirror')} in {duration(took)}. {_losses(moved)}{_deleted(moved, 'went')}"
    again = sum(one.again for one in moved)
    return f"{text} Consumers get at most {count(again, 'message')} again." if again else text


def _deleted(moved: t.Sequence[Promoted], verb: str) -> str:
    number = sum(one.deleted for one in moved)
    return f" {count(number, 'message')} that the other site had deleted {verb} here too." if number else ""


def _losses(moved: t.Sequence[Promoted]) -> str:
    lost = [one.lost for one in moved if one.lost is not None]
    number = sum(one.messages for one in lost)
    if all(one.exact for one in lost):
        return (
            f"{count(number, 'message')} of the other site {is_or_are(number)} missing here."
            if number
            else ("No message is lost.")
        )
    since = min((one.since for one in lost if one.since), default="")
    uncompared = sum(one.uncompared for one in lost)
    sentences = [f"At least {count(number, 'message')} {is_or_are(number)} missing here."] if number else []
    if since:
        sentences.append(f"What the other site took after {moment(since)} may be lost.")
        sentences.append("What it deleted after the last sync is still here.")
    if uncompared:
        sentences.append(f"The messages of {count(uncompared, 'stream')} could not be compared, so some may be lost.")
    return " ".join(sentences)


def switched_sentence(results: t.Sequence[Promoted], *, check: bool, took: float) -> str:
    """What a planned switch did."""
    moved = [one for one in results if one.action == "promoted"]
    demoted = [one for one in results if one.demoted]
    if check and moved:
        return f"Would switch {count(len(moved), 'stream')} to this site.{_deleted(moved, 'would go')}"
    if check and demoted:
        return f"Would make {count(len(demoted), 'stream')} of the other site mirrors, since an earlier run did not."
    if not moved and not demoted:
        return f"Nothing to switch: {count(len(results), 'stream')} {is_or_are(len(results))} on this site."
    if not moved:
        return f"Made {count(len(demoted), 'stream')} of the other site mirrors, since an earlier run did not."
    text = f"Switched {count(len(moved), 'stream')} to this site in {duration(took)}. No message is lost."
    text += _deleted(moved, "went")
    again = sum(one.again for one in moved)
    return f"{text} Consumers get at most {count(again, 'message')} again." if again else text
