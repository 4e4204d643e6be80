# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Nagios and Icinga check for JetStream backups. Reads the jetstream_backup_metrics file, and requires only Python."""

from __future__ import annotations

import argparse
import re
import sys
import time

STATES = ("OK", "WARNING", "CRITICAL", "UNKNOWN")
OK, WARNING, CRITICAL, UNKNOWN = range(4)
DAY = 86400
# Mirrors on another site are no backups.
LINE = re.compile(r"natsops_((?!site_)\w+)\{(.*)\} (\S+)")
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def read(path: str) -> dict[tuple[str, str, str], dict[tuple[str, str, str], float]]:
    """The values by the subject: place and account, or place and runbook."""
    found: dict[tuple[str, str, str], dict[tuple[str, str, str], float]] = {}
    with open(path, encoding="utf-8") as file:
        for match in filter(None, map(LINE.match, file)):
            labels = {name: re.sub(r"\\(.)", r"\1", text) for name, text in LABEL.findall(match[2])}
            subject = (labels.get("account", ""), labels.get("runbook", ""), labels.get("place", ""))
            name = (match[1], labels.get("problem", ""), labels.get("severity", ""))
            found.setdefault(subject, {})[name] = float(match[3])
    return found


def judge(
    account: str, runbook: str, place: str, values: dict[tuple[str, str, str], float], options: argparse.Namespace
) -> tuple[list[tuple[int, str]], list[str]]:
    """What is wrong with one subject, and its performance data."""
    figures = {name: value for (name, problem, _severity), value in values.items() if not problem}
    found: list[tuple[int, str]] = []
    if runbook:
        uncovered = figures.get("backup_uncovered_accounts")
        if uncovered:
            found.append((CRITICAL, f"accounts without a backup in {place} ({uncovered:.0f})"))
        if not figures.get("runbook_last_run_success"):
            found.append((WARNING, f"the last run of {runbook} failed"))
        return found, []
    data = []
    age = time.time() - figures.get("backup_last_success_timestamp_seconds", 0)
    interval = figures.get("backup_expected_interval_seconds", DAY)
    late, missing = 1.25 * interval, 2 * interval
    if age > late:
        found.append((CRITICAL if age > missing else WARNING, f"no current backup of {account} in {place}"))
    for (_name, problem, severity), value in values.items():
        if problem:
            state = WARNING if severity == "warning" else CRITICAL
            found.append((state, f"{account}: {problem} ({value:.0f})"))
    for word, days in (("verification", options.verified), ("drill", options.drilled)):
        last = figures.get(f"backup_last_{word}_timestamp_seconds")
        if days and last is not None and time.time() - last > days * DAY:
            found.append((WARNING, f"{account}: no {word} for more than {days} day{'' if days == 1 else 's'}"))
    name = re.sub("['=|]", "_", f"{account} {place}")
    data.append(f"'{name} age'={age:.0f}s;{late:.0f};{missing:.0f};0")
    for word, unit in (("size_bytes", "B"), ("messages", ""), ("streams", "")):
        if f"backup_{word}" in figures:
            data.append(f"'{name} {word.partition('_')[0]}'={figures[f'backup_{word}']:.0f}{unit}")
    return found, data


def main() -> int:
    """Print one line, and return the state as the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", help="metrics file written by jetstream_backup_metrics")
    parser.add_argument(
        "--verified",
        type=int,
        default=8,
        metavar="DAYS",
        help="maximum age of the last full verification (0: no limit)",
    )
    parser.add_argument(
        "--drilled", type=int, default=35, metavar="DAYS", help="maximum age of the last restore drill (0: no limit)"
    )
    try:
        options = parser.parse_args()
    except SystemExit as exc:
        return OK if exc.code == 0 else UNKNOWN
    try:
        subjects = read(options.file)
    except (OSError, ValueError) as exc:
        print(f"BACKUP UNKNOWN - {exc}")
        return UNKNOWN
    if not any(account for account, _runbook, _place in subjects):
        print(f"BACKUP UNKNOWN - {options.file} contains no account metrics")
        return UNKNOWN
    found, data = [], []
    for (account, runbook, place), values in sorted(subjects.items()):
        wrong, more = judge(account, runbook, place, values, options)
        found += wrong
        data += more
    found.sort(key=lambda one: -one[0])
    state = found[0][0] if found else OK
    accounts = {account for account, _runbook, _place in subjects if account}
    noun = "account" if len(accounts) == 1 else "accounts"
    told = "; ".join(text for _state, text in found) or f"the backups of {len(accounts)} {noun} are current"
    print(f"BACKUP {STATES[state]} - {told.replace('|', '/')} | {' '.join(data)}")
    return state


if __name__ == "__main__":
    sys.exit(main())
