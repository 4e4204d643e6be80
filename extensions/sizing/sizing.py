# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Estimate disk space, network traffic, RPO and RTO for JetStream backups. See docs/limits.md for the method."""

from __future__ import annotations

import argparse
import functools
import math
import runpy
from pathlib import Path

#: Option, its default, and its meaning. Rates are megabytes of messages in a second.
OPTIONS = (
    ("gigabytes", 10_000, "total stream size in GB, counting one replica"),
    ("streams", 1000, "number of streams"),
    ("replicas", 3, "replicas of each stream"),
    ("message-bytes", 1000, "average message size in bytes"),
    ("new", 2, "new data per day, in percent of the total size"),
    ("packed", 70, "compressed size, in percent of the original"),
    ("days", 30, "daily backup sets to keep"),
    ("merges", 1, "consolidations or full backups per stream in the retention period"),
    ("interval", 5, "seconds between incremental backups"),
    ("link", 1000, "bandwidth in Mbit/s between the servers and the backup host"),
    ("backup-rate", 316, "measured backup throughput in MB/s"),
    ("restore-rate", None, "measured throughput of a restore with one replica, in MB/s"),
    ("replication-rate", None, "measured throughput of the replication after a restore, in MB/s"),
)
#: Seconds for each stream in a backup, whatever its size.
BACKUP_EACH = 0.006
#: The server that receives a restore: megabytes in a second, and seconds for each message.
RESTORE_RATE, RESTORE_MESSAGE = 218, 3.8e-6
#: The estimate that drills report too.
REPLICATION = runpy.run_path(str(Path(__file__).resolve().parents[2] / "plugins/module_utils/_sandbox/replication.py"))
#: Megabytes of a stream's directory in each set, and streams on a page of the list.
DIRECTORY, PAGE = 0.004, 256
#: How often a new message is uploaded, with compaction. Megabytes of metadata for a stream in an interval.
UPLOADS, METADATA = 3, 0.004


def amount(text: str) -> float:
    """A number above 0."""
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"must be a finite number above 0, not {text}")
    return float(text)


def span(seconds: float) -> str:
    """Seconds as people say them."""
    return f"{seconds / 3600:.1f} h" if seconds >= 3600 else f"{seconds / 60:.1f} min"


def recovery(given: argparse.Namespace) -> tuple[float, float]:
    """Seconds until the restored streams take messages, and the further seconds until they are fully replicated."""
    size = given.gigabytes * 1000
    messages = size * 1e6 / given.message_bytes
    transfer = size * given.packed / 100 / (given.link / 8)
    restore = size / given.restore_rate if given.restore_rate else size / RESTORE_RATE + messages * RESTORE_MESSAGE
    replicate = functools.partial(REPLICATION["replication_seconds"], given.replicas, given.streams)
    if given.replication_rate and given.replicas > 1:
        replication = replicate(0, 0) + size / given.replication_rate
    else:
        replication = replicate(messages, size * 1e6)
    return max(transfer, restore) + given.streams * REPLICATION["EACH_STREAM"], replication


def estimate(given: argparse.Namespace) -> dict[str, str]:
    """Each figure by its name."""
    size, packed, link = given.gigabytes * 1000, given.packed / 100, given.link / 8
    daily = size * given.new / 100
    # Increments are counted without compression.
    disk = size * packed * (1 + given.merges) + given.days * (daily + given.streams * DIRECTORY)
    # At most, every stream changes in every interval, and a chain ends at half the size of its full backup.
    uploads = daily * packed * (UPLOADS + 2) + given.streams * METADATA * 86400 / given.interval
    restore, replication = recovery(given)
    return {
        "first backup": span(size / min(given.backup_rate, link / packed) + given.streams * BACKUP_EACH),
        "disk": f"{disk / 1000:,.0f} GB",
        "network traffic per day": f"{daily / 1000:,.0f} GB, {daily * 8 / 86400:.1f} Mbit/s",
        "uploads per day": f"up to {uploads / 1000:,.0f} GB",
        "requests per idle backup": f"{2 + math.ceil(given.streams / PAGE)}, plus one per stream with consumers",
        "RPO": f"{2 * given.interval:g} s" if daily / 86400 < link else "unbounded: the link is too slow",
        "restore": span(restore),
        "replication": span(replication),
        "RTO": span(restore + replication),
    }


def parse(words: list[str] | None = None) -> argparse.Namespace:
    """The options of a command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default, meaning in OPTIONS:
        shown = default or "estimated from the message size"
        parser.add_argument(f"--{name}", type=amount, default=default, help=f"{meaning} (default: {shown})")
    return parser.parse_args(words)


def main() -> None:
    """Print the figures."""
    for name, figure in estimate(parse()).items():
        print(f"{name}: {figure}")


if __name__ == "__main__":
    main()
