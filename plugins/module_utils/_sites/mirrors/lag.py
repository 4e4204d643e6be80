# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Proves how far a mirror is behind its origin, and detects that both took messages. Pure functions.

A mirror never says that its origin is dead: its lag stays 0. So only an answer of the origin itself proves anything.
"""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._base.text import count
from ..._base.times import parse_ns
from ..._cluster.findings.finding import CRITICAL, INFO, WARNING, Finding
from ..._nats.fence import takes_messages
from ..._nats.model import Json, StreamInfo
from ..._nats.subjects import overlaps
from ..content import NOTHING, SLACK_NS, Difference, full
from ..records import Promotion, StreamRecord

State = t.Literal[
    "current", "behind", "silent", "stalled", "diverged", "purged", "stranded", "promoted", "split", "missing"
]
# Without an answer over the link, a mirror that hears its origin each second is still well.
_SHORT = 3.0
_SEVERITY: dict[State, str] = {
    "behind": INFO,
    "stalled": CRITICAL,
    "diverged": CRITICAL,
    "purged": WARNING,
    "split": CRITICAL,
    "missing": CRITICAL,
}
_REMEDY: dict[State, str] = {
    "behind": "No action is needed unless the lag grows.",
    "stalled": "Check the leafnode or gateway between the sites. If it works, delete the mirror, and run"
    " jetstream_site_mirror again.",
    "diverged": "Back up the mirror if you need its messages. Then delete it, and run jetstream_site_mirror again.",
    "purged": "If the messages were deleted by mistake, back up the mirror. Otherwise, delete them on the standby "
    "site: nats stream purge {mirror} --seq=SEQUENCE, with the origin's first sequence. For each later one: nats "
    "stream rmm {mirror} SEQUENCE.",
    "split": "Run jetstream_site_rejoin immediately. It saves the messages that exist only on the other site, and "
    "resolves the split brain.",
    "missing": "If the mirror is gone, run jetstream_site_mirror. If the origin is gone, back up the mirror if you "
    "need its messages. Then delete it on the standby site: nats stream rm {mirror}.",
}
_REJOIN = "Run jetstream_site_rejoin. It saves the messages that exist only on the other site."


@dataclasses.dataclass(frozen=True)
class Look:
    """What was seen of one stream.

    `here`: the mirror. `there`: its origin. `origin`: its name there. `answers`: whether the other site answers.
    `heard`: seconds since the mirror heard its origin. `moves`: whether a mirror that is behind gets new messages.
    `difference` compares the sequences. `differs`: the lowest sequence of compared messages that differ, 0 if none.
    `missing_ts`: time of the first message that the mirror lacks, RFC 3339 or empty. `way`: why the link is
    interrupted; empty if it is not. `unproven`: a sequence that could not be compared, 0 if none.
    `stranded`, `purged`: jobs that only the mirror of a queue has, as `queue_record.QueueRecord` says.
    """

    origin: str
    here: StreamInfo | None
    there: StreamInfo | None
    answers: bool
    heard: float | None = None
    moves: bool = True
    difference: Difference = NOTHING
    differs: int = 0
    unproven: int = 0
    missing_ts: str = ""
    way: str = ""
    stranded: int = 0
    purged: int = 0
    record: StreamRecord | None = None
    promotion: Promotion | None = None


@dataclasses.dataclass(frozen=True)
class Lag:
    """How far a mirror is behind. `messages`, `seconds` are `None` if that is unknown.

    `proven`: whether the origin itself answered, and the compared messages are equal. `reason`: a part of a sentence.
    """

    state: State
    proven: bool
    reason: str = ""
    messages: int | None = None
    seconds: float | None = None


def last_seq(info: StreamInfo | None) -> int:
    """The last sequence that a stream ever had; 0 for a stream that does not exist."""
    return info.last_seq if info else 0


def judge(look: Look, patience: float) -> Lag:
    """Say how far the mirror is behind. `patience`: seconds within which it must have heard its origin."""
    if look.here is None:
        return Lag("missing", False, "the mirror no longer exists on this site")
    if not look.here.config.get("mirror"):
        return _judge_promoted(look)
    if not look.answers:
        return Lag("silent", False, _silence(look, patience))
    if look.there is None:
        why = f"the other site responds, but stream {look.origin} no longer exists there. The mirror keeps its messages"
        return Lag("missing", False, why)
    different = _difference(look)
    if different:
        return Lag("diverged", False, different)
    behind = look.difference.missing.count
    patience = min(patience, _SHORT) if look.way else patience
    seconds = _age(look) if behind else 0.0
    if look.heard is None or look.heard > patience or (behind and not look.moves):
        return Lag("stalled", True, _stall(look, patience), behind, seconds)
    unproven = f"message {look.unproven} was not compared because it may be too large for the link"
    notes = [unproven] if look.unproven else []
    if behind:
        return Lag("behind", True, "; ".join(["the mirror is catching up", *notes]), behind, seconds)
    if look.stranded:
        why = f"only the mirror has {count(look.stranded, 'message')} that may never have been delivered"
        return Lag("stranded", True, "; ".join([why, *notes]), 0, 0.0)
    purged = _purged(look)
    return Lag("purged" if purged else "current", True, "; ".join(filter(None, [purged, *notes])), 0, 0.0)


def _silence(look: Look, patience: float) -> str:
    """What is known while the origin is silent: nothing that the mirror says proves that it has everything."""
    here = last_seq(look.here)
    text = "the origin does not respond, so the mirror's lag is unknown"
    if look.heard is not None and look.heard <= patience:
        text = f"{text}. However, the mirror had contact with it {look.heard:.0f} s ago"
    elif look.heard is not None:
        text = f"{text}. The last contact was {look.heard:.0f} s ago"
    if look.record is None:
        return f"{text}. The origin's state was never recorded, because jetstream_site_sync has not run"
    known, behind = look.record.origin.last_seq, look.record.messages_behind(here)
    missing = f" and is missing at least {count(behind, 'message')}" if behind else ""
    return (
        f"{text}. At {look.record.seen}, the origin's last sequence was {known}. The mirror is at sequence "
        f"{here}{missing}"
    )


def _stall(look: Look, patience: float) -> str:
    error = str((((look.here.mirror if look.here else None) or {}).get("error") or {}).get("description") or "")
    why = f". Over the link: {look.way}" if look.way else f": {error}" if error else ""
    if look.heard is None:
        return f"the origin responds, but the mirror has never had contact with it{why}"
    if look.heard > patience or look.way:
        return f"the origin responds, but the mirror last had contact with it {look.heard:.0f} s ago{why}"
    return f"the mirror is connected to its origin, but makes no progress{why}"


def _difference(look: Look) -> str:
    """Why mirror and origin are not the same stream; empty if they are, as far as it was compared."""
    there, record, found = look.there, look.record, look.difference
    if look.differs:
        return f"the sites have different messages at sequence {look.differs}"
    if found.ahead:
        return f"the mirror is at sequence {last_seq(look.here)}, {count(found.ahead, 'sequence')} ahead of its origin"
    if there and record and record.origin.created != there.created and record.origin.last_seq > last_seq(there):
        return f"the origin was recreated at {there.created}"
    if found.gaps:
        return f"the mirror skipped {count(found.gaps.count, 'message')}, starting at sequence {found.gaps.first}"
    return ""


def _age(look: Look) -> float | None:
    """Seconds since the origin stored the first message that the mirror lacks, by the clock of its server."""
    if not (look.there and look.there.answered_at and look.missing_ts):
        return None
    return max((parse_ns(look.there.answered_at) - parse_ns(look.missing_ts)) / 1e9, 0.0)


def _purged(look: Look) -> str:
    """Say what the origin deleted, and the mirror still has; empty if the limits explain the difference."""
    if look.purged:
        return f"the origin deleted up to {count(look.purged, 'undelivered message')} that the mirror still has"
    here, there, extra = look.here, look.there, look.difference.extra
    if not (extra and here and there) or there.config.get("retention", "limits") != "limits" or _expires(here, there):
        return ""
    if extra.last < there.state.first_seq and full(there.state, there.config):
        return ""
    deleted = count(extra.count, "message")
    return f"the origin deleted {deleted} that the mirror still has. A promotion applies the deletion to the mirror"


def _expires(here: StreamInfo, there: StreamInfo) -> bool:
    """Whether the oldest message of the mirror is about to be deleted by age."""
    age = int(there.config.get("max_age") or 0)
    first, now = here.state.first_ts, here.answered_at or there.answered_at
    return bool(age and first and now) and parse_ns(now) - parse_ns(first) + SLACK_NS >= age


def _judge_promoted(look: Look) -> Lag:
    """A former mirror: is it the only one of both streams that takes messages?"""
    promotion, here, there = look.promotion, look.here, look.there
    both = _shared_subjects(here.config, there.config) if here and there else []
    if both:
        return Lag("split", True, f"both sites accept messages on {', '.join(both[:3])}")
    if promotion is None:
        return Lag("diverged", False, "the stream on this site is not a mirror, and was not promoted by a failover")
    if not look.answers:
        return Lag(
            "promoted",
            False,
            "the stream is active on this site. The other site does not respond, so the sites cannot be compared",
        )
    if there is None:
        return Lag("promoted", True, "the stream is active on this site")
    if there.config.get("mirror"):
        return Lag("promoted", True, "the stream is active on this site, and the other site mirrors it")
    extra = last_seq(there) - promotion.last_seq
    if extra > 0:
        why = f"the former origin is {count(extra, 'sequence')} past the failover point (sequence {promotion.last_seq})"
        return Lag("diverged", True, why, extra)
    return Lag("promoted", True, "the stream is active on this site. The former origin accepts no messages")


def _shared_subjects(one: Json, other: Json) -> list[str]:
    """The subjects of `one` that both streams take from publishers."""
    if not (takes_messages(one) and takes_messages(other)):
        return []
    theirs = other.get("subjects") or []
    return [subject for subject in one.get("subjects") or [] if any(overlaps(subject, each) for each in theirs)]


# ------------------------------------------------------------
# What is wrong with a mirror, and what to do. Pure functions.


def finding_of(mirror: str, lag: Lag, *, promoted: bool) -> Finding | None:
    """Return the finding about a mirror; `None` if it is well. `promoted`: it takes messages of its own.

    `silence` makes that about a silent site.
    """
    severity = _SEVERITY.get(lag.state)
    if severity is None:
        return None
    remedy = _REJOIN if promoted and lag.state == "diverged" else _REMEDY[lag.state].format(mirror=shlex.quote(mirror))
    detail = f"{lag.reason[:1].upper()}{lag.reason[1:]}."
    return Finding(f"mirror_{lag.state}", severity, (mirror,), detail, remedy)


def silence(mirrors: t.Sequence[str], why: str) -> Finding:
    """Return the finding about a site that does not answer. `why`: sentences about each way to it."""
    detail = f"{why} Cannot determine whether the mirrors have all messages."
    remedy = "Check the other site's servers and the link. If that site is lost, run jetstream_site_failover."
    return Finding("mirror_silent", CRITICAL, tuple(mirrors), detail, remedy)
