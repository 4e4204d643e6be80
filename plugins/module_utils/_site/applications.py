# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What applications have to know when their streams move to the other site. Pure functions."""

from __future__ import annotations

import typing as t

from .._text.amounts import listing
from .link import BUCKETS


def moved_notes(streams: t.Iterable[str], consumers: t.Iterable[str], domain: str) -> list[str]:
    """Warnings about clients that stay on the old site. C(domain): that of the new one, empty in a super-cluster.

    A leafnode carries ordinary subjects, but neither the API nor the keys of buckets.
    """
    if not domain:
        return []
    remedy = f"Connect them to this site, or give them the JetStream domain {domain}."
    buckets, workers = [name for name in streams if name.startswith(BUCKETS)], list(consumers)
    notes = []
    if buckets:
        notes.append(f"Clients of the other site cannot write to the buckets {listing(buckets)} any more. {remedy}")
    if workers:
        notes.append(
            f"Workers on the other site do not reach the consumers {listing(workers)}. One that creates its consumer"
            f" gets it on the mirror there, and repeats the work of this site. {remedy}"
        )
    return notes
