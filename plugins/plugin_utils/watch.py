# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work of the event source `watch`: findings about a cluster and its backups, as events when they change."""

from __future__ import annotations

import asyncio
import logging
import os
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import ArgumentSpec
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.cluster_info import INFO_SPEC, info
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context
from ansible_collections.natsops.jetstream.plugins.module_utils._base import lookup
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import UnreadableError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import duration, shown
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import parse_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import SEVERITIES
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError, OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import (
    InvalidBackupError,
    PathError,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import normal_path
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import load
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import LATEST

from .events import HOPELESS, Json, Queue, harmless, read_arguments

LOGGER = logging.getLogger(__name__)
_NO_ANSWER = "no_answer"
_LEFT_OUT = ("simulate_loss", "streams", "sample_interval")
SPEC = ArgumentSpec(
    {
        **{name: option for name, option in INFO_SPEC.argument_spec.items() if name not in _LEFT_OUT},
        "interval": {"type": "float", "default": 5.0},
        "lasting": {"type": "float", "default": 4.0},
        "severity": {"type": "str", "choices": list(SEVERITIES), "default": "warning"},
        "max_backup_age": {"type": "float"},
    }
)


class Changes:
    """Turns what single looks find into events. Only what lasts counts: what comes and goes makes no event."""

    def __init__(self, lasting: float) -> None:
        self._lasting = lasting
        # By finding and object: whether the last look had it, and since when that is so.
        self._state: dict[tuple[str, str], tuple[bool, float]] = {}
        # What the rules know, by finding: its objects, and the finding as it was last seen.
        self._announced: dict[str, tuple[set[str], Json]] = {}

    def update(self, findings: t.Iterable[Json], now: float) -> list[Json]:
        """The events after a look at `now`: a finding `appeared`, got `worse`, or is `gone`."""
        seen = _by_id(findings)
        present = {(ident, name) for ident, one in seen.items() for name in one["objects"]}
        lasting: dict[str, set[str]] = {}
        for key in present | self._state.keys():
            there, since = self._state.get(key, (False, now))
            if there != (key in present):
                there, since = not there, now
            self._state[key] = (there, since)
            ident, name = key
            if now - since < self._lasting:
                there = name in self._announced.get(ident, (set(), {}))[0]
            elif not there:
                del self._state[key]
            if there:
                lasting.setdefault(ident, set()).add(name)
        events = []
        for ident in sorted(lasting.keys() | self._announced.keys()):
            after = lasting.get(ident, set())
            before, last = self._announced.pop(ident, (set(), {}))
            finding = seen.get(ident, last)
            if after:
                self._announced[ident] = (after, finding)
            if not after:
                events.append({**_event("gone", last, set(), ()), "objects": harmless(sorted(before))})
            elif after - before or (last and _rank(finding) < _rank(last)):
                events.append(_event("worse" if before else "appeared", finding, after, after - before))
        return events


def _rank(finding: Json) -> int:
    return SEVERITIES.index(finding["severity"])


def _by_id(findings: t.Iterable[Json]) -> dict[str, Json]:
    """One finding for all objects that have it, with the words of the gravest: 400 streams make one event."""
    found: dict[str, Json] = {}
    for one in sorted(findings, key=_rank):
        merged = found.setdefault(one["id"], {**one, "objects": []})
        merged["objects"] = [*merged["objects"], *(one["objects"] or [""])]
    return found


def _event(change: str, finding: Json, objects: set[str], new: t.Iterable[str]) -> Json:
    event = {"source": "watch", "change": change, "finding": finding["id"], "count": len(objects)}
    names = {"objects": sorted(filter(None, objects)), "new": sorted(filter(None, new))}
    words = {key: finding[key] if objects or key == "severity" else "" for key in ("severity", "detail", "remedy")}
    return t.cast("Json", harmless({**event, **names, **words}))


def old_backups(paths: t.Iterable[str], max_age: float, now: float) -> list[Json]:
    """Findings about accounts whose newest set, or a stream in it, was last found current too long ago."""
    old: list[str] = []
    missing: list[str] = []
    unreadable: dict[str, str] = {}
    for path in paths:
        try:
            sets = _newest_sets(path)
        except UnreadableError as exc:
            unreadable[path] = shown(exc)
            continue
        missing += [account for account, about in sets.items() if about is None] if sets else [path]
        for account, about in sets.items():
            times = {name: one.current_at or about.finished_at for name, one in about.streams.items()} if about else {}
            old += [f"{account} > {name}" for name, at in times.items() if now - parse_ns(at) / 1e9 > max_age]
    remedy = "Run natsops.jetstream.backup, and check why recent backups failed or did not run."
    found = [
        ("backup_old", old, f"The recovery point is more than {duration(max_age)} old.", remedy),
        ("backup_missing", missing, "The account has no finished backup set.", remedy),
        ("not_checked", list(unreadable), " ".join(unreadable.values()), ""),
    ]
    return [
        {"id": ident, "severity": "critical", "objects": objects, "detail": detail, "remedy": remedy}
        for ident, objects, detail, remedy in found
        if objects
    ]


def _newest_sets(path: str) -> dict[str, t.Any]:
    """The file of each account's newest set; None if it has no finished one. Raises UnreadableError."""
    directories = [path] if lookup.exists(normal_path(os.path.join(path, LATEST))) else []
    if not directories:
        directories = [one.path for one in lookup.entries(path) if one.is_dir() and not one.name.startswith(".")]
    found: dict[str, t.Any] = {}
    for directory in directories:
        try:
            found[os.path.basename(directory)] = load(os.path.realpath(normal_path(os.path.join(directory, LATEST))))
        except InvalidBackupError:
            found[os.path.basename(directory)] = None
    return found


async def run(queue: Queue, args: t.Mapping[str, t.Any]) -> None:
    """Look again and again until it is cancelled. Raises NatsError for what no new try can mend."""
    params, options = read_arguments("watch", args, SPEC)
    if params["interval"] <= 0 or params["lasting"] < 0:
        raise OptionsError("watch: interval must be greater than 0, and lasting must not be negative.")
    if params["max_backup_age"] is not None and not params["backups"]:
        raise OptionsError("watch: max_backup_age requires backups. Set backups to the repository directories.")
    # One look each time: what a module waits for, `Changes` does.
    context = Context({**params, "simulate_loss": [], "streams": False, "sample_interval": 0.0}, True, options)
    changes, least = Changes(params["lasting"]), SEVERITIES.index(params["severity"])
    findings: list[Json] = []
    looked = False
    while True:
        began = time.monotonic()
        try:
            findings = list((await info(context)).values["findings"])
            looked = True
        except HOPELESS:
            raise
        except PathError as exc:
            if not looked:
                raise  # the argument is wrong
            LOGGER.warning("%s", shown(exc))
        except NatsError as exc:
            LOGGER.warning("%s", shown(exc))
            # Nobody says that the earlier findings are over.
            findings = [*(one for one in findings if one["id"] != _NO_ANSWER), _no_answer(exc)]
        old: list[Json] = []
        if params["max_backup_age"] is not None:
            old = await asyncio.get_running_loop().run_in_executor(
                None, old_backups, params["backups"], params["max_backup_age"], time.time()
            )
        relevant = [one for one in (*findings, *old) if _rank(one) <= least]
        for event in changes.update(relevant, time.monotonic()):
            LOGGER.info("%s %s: %s", event["finding"], event["change"], ", ".join(event["objects"]))
            await queue.put(event)
        await asyncio.sleep(max(0.0, began + params["interval"] - time.monotonic()))


def _no_answer(error: NatsError) -> Json:
    remedy = "Check the servers and the network connection. If the cluster is lost, see docs/restore.md."
    return {"id": _NO_ANSWER, "severity": "critical", "objects": [], "detail": error.message, "remedy": remedy}
