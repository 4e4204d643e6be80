# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes a case smaller for as long as it shows the same kind of fault."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from .case import PHASES
from .picture import origins

_ESSENTIAL = ("do", "name", "subjects", "stream", "consumer", "ack_policy", "ack_wait", "mirror", "sources")
_OPTIONAL = ("size", "expect", "message_id", "headers")


def shrink(case, fails, seconds, jobs=1):
    """`fails(case)` says whether a case still shows the fault. Ends when nothing can go, or after `seconds`."""
    deadline, tried = time.monotonic() + seconds, set()
    with ThreadPoolExecutor(jobs) as pool:
        while time.monotonic() < deadline:
            batch = [(cut, one) for cut, one in _smaller(case) if cut not in tried][:jobs]
            if not batch:
                break
            results = list(pool.map(fails, (one for _cut, one in batch)))
            # What was needed once is not tried again: a case takes seconds.
            tried |= {cut for (cut, _one), failed in zip(batch, results) if not failed}
            case = next((one for (_cut, one), failed in zip(batch, results) if failed), case)
    return case


def _smaller(case):
    """Yield what is cut, and the case without it. Large cuts come first."""
    if case.servers > 1 and case.verb["do"] != "server_loss":
        streams = [_without(one, "num_replicas", "placement") for one in case.streams]
        yield "servers", replace(case, servers=1, streams=streams)
    if case.traffic:
        yield "traffic", replace(case, traffic=0)
    if case.repository != "directory":
        yield "repository", replace(case, repository="directory")
    for stream in reversed(case.streams) if len(case.streams) > 1 else ():
        yield stream["name"], _without_stream(case, stream["name"])
    for parts in (1, 2, 4, 1000):
        for phase in reversed(PHASES):
            steps = getattr(case, phase)
            size = max(1, -(-len(steps) // parts))
            for start in range(0, len(steps), size):
                cut = (phase, *map(id, steps[start : start + size]))
                yield cut, replace(case, **{phase: steps[:start] + steps[start + size :]})
    for phase in ("streams", *PHASES):
        for index, item in enumerate(getattr(case, phase)):
            for cut, simpler in _simpler(item):
                items = list(getattr(case, phase))
                items[index] = simpler
                yield (phase, index, cut), replace(case, **{phase: items})


def _simpler(item):
    if "do" not in item:
        yield from ((key, _without(item, key)) for key in item if key not in _ESSENTIAL)
    elif item["do"] == "join":
        config = item["config"]
        yield from ((key, {**item, "config": _without(config, key)}) for key in config if key not in _ESSENTIAL)
    elif len(item.get("answers", ())) > 1:
        yield "answers", {**item, "answers": item["answers"][:-1]}
    else:
        yield from ((key, _without(item, key)) for key in _OPTIONAL if key in item and item["do"] == "publish")


def _without(mapping, *keys):
    return {key: value for key, value in mapping.items() if key not in keys}


def _without_stream(case, name):
    streams = []
    for config in case.streams:
        left = [entry for entry in origins(config) if entry["name"] != name]
        if config["name"] != name:
            streams.append(
                {**config, "sources": left}
                if left and "sources" in config
                else config
                if left
                else _without(config, "mirror", "sources")
            )
    steps = {phase: [step for step in getattr(case, phase) if step.get("stream") != name] for phase in PHASES}
    return replace(case, streams=streams, **steps)
