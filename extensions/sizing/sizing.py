# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Estimates disk, network, RPO and RTO of JetStream backups. docs/limits.md explains the figures."""

from __future__ import annotations

import argparse
import math

#: Option, its default, and its meaning. Rates are megabytes of messages in a second.
OPTIONS = (
    ("gigabytes", 10_000, "size of all streams, one replica each"),
    ("streams", 1000, "number of streams"),
    ("new", 2, "percent of the size that comes in each day"),
    ("packed", 70, "percent of the size that is left after compression"),
    ("days", 30, "daily sets to keep"),
    ("merges", 1, "how often each stream is merged, or backed up in full, within these days"),
    ("interval", 5, "seconds between two increments"),
    ("link", 1000, "megabits a second between the servers and the backup host"),
    ("backup-rate", 316, "as measured"),
    ("restore-rate", 218, "as measured"),
)
#: Seconds for each stream, whatever its size: in a backup, and in a restore with three replicas.
BACKUP_EACH, RESTORE_EACH = 0.006, 0.06
#: Megabytes of a stream's directory in each set, and streams on a page of the list.
DIRECTORY, PAGE = 0.004, 256


def amount(text: str) -> float:
    """A number above 0."""
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"{text} is not above 0")
    return float(text)


def span(seconds: float) -> str:
    """Seconds as people say them."""
    return f"{seconds / 3600:.1f} h" if seconds >= 3600 else f"{seconds / 60:.1f} min"


def estimate(given: argparse.Namespace) -> dict[str, str]:
    """Each figure by its name."""
    size, packed, link = given.gigabytes * 1000, given.packed / 100, given.link / 8
    daily = size * given.new / 100
    # Increments are counted without compression.
    disk = size * packed * (1 + given.merges) + given.days * (daily + given.streams * DIRECTORY)
    return {
        "first backup": span(size / min(given.backup_rate, link / packed) + given.streams * BACKUP_EACH),
        "disk": f"{disk / 1000:,.0f} GB",
        "network, each day": f"{daily / 1000:,.0f} GB, {daily * 8 / 86400:.1f} Mbit/s",
        "requests of an idle backup": f"{2 + math.ceil(given.streams / PAGE)}, and one for each stream with consumers",
        "RPO": f"{2 * given.interval:g} s" if daily / 86400 < link else "none: the link is too slow",
        "RTO": span(size / min(given.restore_rate, link / packed) + given.streams * RESTORE_EACH),
    }


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default, meaning in OPTIONS:
        parser.add_argument(f"--{name}", type=amount, default=default, help=f"{meaning} ({default})")
    for name, figure in estimate(parser.parse_args()).items():
        print(f"{name}: {figure}")


if __name__ == "__main__":
    main()
