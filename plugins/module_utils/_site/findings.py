# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is wrong with a mirror, and what to do. Pure functions."""

from __future__ import annotations

import typing as t

from .._cluster.findings.finding import CRITICAL, INFO, WARNING, Finding
from .lag import Lag, State

_SEVERITY: dict[State, str] = {
    "behind": INFO,
    "stalled": CRITICAL,
    "diverged": CRITICAL,
    "purged": WARNING,
    "split": CRITICAL,
    "missing": CRITICAL,
}
_REMEDY: dict[State, str] = {
    "behind": "Nothing to do, unless the lag grows.",
    "stalled": "Check the leafnode or gateway between the sites. If it works, delete the mirror, and run"
    " jetstream_site_mirror again.",
    "diverged": "Back the mirror up if its messages are needed. Then delete it, and run jetstream_site_mirror again.",
    "purged": "If they were deleted by mistake, back the mirror up. If not, delete them here with nats stream purge or"
    " nats stream rmm.",
    "split": "Run jetstream_site_rejoin at once. It saves what only the other site has, and ends the split.",
    "missing": "Run jetstream_site_mirror. If the origin was deleted on purpose, delete its mirror.",
}
_REJOIN = "Run jetstream_site_rejoin. It saves what only the other site has."


def finding_of(mirror: str, lag: Lag, *, promoted: bool) -> Finding | None:
    """Return the finding about a mirror; C(None) if it is well. C(promoted): it takes messages of its own.

    L(silence) makes that about a silent site.
    """
    severity = _SEVERITY.get(lag.state)
    if severity is None:
        return None
    remedy = _REJOIN if promoted and lag.state == "diverged" else _REMEDY[lag.state]
    detail = f"{lag.reason[:1].upper()}{lag.reason[1:]}."
    return Finding(f"mirror_{lag.state}", severity, (mirror,), detail, remedy)


def silence(mirrors: t.Sequence[str], why: str) -> Finding:
    """Return the finding about a site that does not answer. C(why): sentences about each way to it."""
    detail = f"{why} So nobody can know whether the mirrors have all messages."
    remedy = "Check the servers of the other site, and the link. If that site is lost, run jetstream_site_failover."
    return Finding("mirror_silent", CRITICAL, tuple(mirrors), detail, remedy)
