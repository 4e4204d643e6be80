# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every verb, at every point, with every fault. After the fault and one more run, nothing is lost, doubled or left.

The seed fixes the order. A run ends after `--seconds`, and the next one goes on. A case that has failed stays failed.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import json
import math
import os
import random
import re
import signal
import sys
import time
import traceback
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from chaos.driver import Point, drive, full_name, require_clear, trace
from chaos.scenes import Scene, Stage, run
from chaos.verbs import DESTRUCTIVE, SINCE, VERBS
from integration import faults
from servers import Cluster, Options, oracle
from servers.ansible import CHECKOUT, ModuleProcess, run_module
from tools import load

ANYWHERE = ("kill", "stop", "clock_ahead", "clock_back")
FAULTS = {
    "disk": ("ENOSPC", "EIO", "EACCES"),
    "store": ("timeout",),
    "request": ("reset", "timeout", "server_killed", "leader_moved"),
    "answer": ("reset", "timeout", "wrong", "server_killed"),
}
NEED_ROOM = (":open", ":write", ":mkdir", ":link", ":symlink")
#: Seconds. Longer than servers wait for a transfer, than copies wait for a prune, and than the scenes' lock lasts.
STOPPED = 35
#: The note about the last copy; and the new form of a small file, which a later run removes when it is an hour old.
STAYS = re.compile(r"/\.copied-|\.natsops-new-|/\.cluster$")


class Case(NamedTuple):
    """One cell of the matrix."""

    verb: str
    point: str
    fault: str

    def __str__(self) -> str:
        return " ".join(self)


def cases(verb: str, version: str) -> list[Case]:
    """The cases of a verb. Of a point that a run passes often, they have the first and the last time."""
    load.wait_for_cpu()
    with Stage(version) as stage:
        scene = VERBS[verb](stage)
        points = trace(scene.module, scene.options)
        scene.done()
    last = {point.place: point for point in points}
    found = []
    for point in points:
        if point.name.endswith("#1") or point == last[point.place]:
            kinds = {*FAULTS[point.kind], *ANYWHERE}
            if point.reads:
                kinds = set(FAULTS["answer"] if point.kind == "answer" else ())
            if not isinstance(scene.endpoint, Cluster):
                kinds.discard("leader_moved")
            if not point.place.endswith(NEED_ROOM):
                kinds.discard("ENOSPC")
            found += [Case(verb, point.name, fault) for fault in kinds]
    return sorted(found)


def strike(fault: str, scene: Scene, running: ModuleProcess) -> str:
    """Cause a fault from outside; or return it, if the module's own process has to play it."""
    endpoint = scene.endpoint
    if fault == "kill":
        running.process.kill()
    elif fault == "stop":
        running.process.send_signal(signal.SIGSTOP)
        time.sleep(STOPPED)
        # Somebody takes the run for dead, and starts another one. Then the first wakes up.
        require_clear(run_module(full_name(scene.module), scene.options, timeout=400))
        running.process.send_signal(signal.SIGCONT)
    elif fault == "server_killed" and endpoint:
        # Servers write the positions of consumers with a delay. What a crash costs them is not tested here.
        time.sleep(0.5)
        # The survivors of a rescue have no leader.
        server = (endpoint.meta_leader() or endpoint.running[0]) if isinstance(endpoint, Cluster) else endpoint
        server.kill()
        server.start(wait=server is endpoint)
    elif fault == "leader_moved" and endpoint:
        for subject, user in (("STREAM.LEADER.STEPDOWN.A", "app"), ("META.LEADER.STEPDOWN", "sys")):
            with contextlib.suppress(oracle.OracleError):  # the stream may not exist just now
                oracle.request(endpoint, subject, user=user, timeout=1)
    else:
        return fault
    return ""


def play(case: Case, version: str) -> bool:
    """Play a case; false if the run did not come to its point. Raises AssertionError."""
    with Stage(version) as stage:
        scene = None
        try:
            scene = VERBS[case.verb](stage)
            return _judge(case, stage, scene)
        except Exception as error:
            error.add_note(stage.verdict(error, str(case), touched=scene is not None))
            raise


def _judge(case: Case, stage: Stage, scene: Scene) -> bool:
    reached = False

    def at(point: Point, running: ModuleProcess) -> str:
        nonlocal reached
        if point.name == case.point:
            reached = True
            return strike(case.fault, scene, running)
        # A full disk stays full.
        return "ENOSPC" if reached and case.fault == "ENOSPC" and point.place.endswith(NEED_ROOM) else ""

    first = drive(scene.module, scene.options, at)
    require_clear(first)
    if isinstance(scene.endpoint, Cluster) and case.fault in ("server_killed", "leader_moved"):
        time.sleep(15)  # elections
    step = "after the fault"
    try:
        # A hold does not fail for one stream, so that the removal can go on. Its result must name that stream.
        held = first.get("streams", ()) if first and scene.module == "account_hold" else ()
        warned = {one["code"] for one in (first or {}).get("warning_details", ())}
        skipped = case.fault == "EACCES" and scene.denied in warned
        if first and not first.get("failed") and not skipped and all(one["status"] != "failed" for one in held):
            step = "the run ended well, but"
            scene.done()
        elif scene.always:
            scene.always()
        step = "the next run"
        run(scene.module, **scene.options)
        scene.done()
        if scene.then:
            step = "after the last run"
            scene.then()
        left = [name for name in faults.hidden(stage.root) if not STAYS.search(name)]
        # The directory for the notes about held streams stays, but no note may.
        left = [name for name in left if not name.endswith("-held") or any((stage.root / name).glob("[!.]*"))]
        if case.point.startswith("repository.directory.exit:rmdir"):
            # The disk refused to remove an empty directory, and a run with nothing to do does not look there.
            left = [name for name in left if not (stage.root / name).is_dir() or any((stage.root / name).iterdir())]
        if case.point.startswith("repository.lock_file.release:unlink") and first and not first.get("failed"):
            # The same for the lock of a backup that no later run writes to.
            left = [name for name in left if not re.search(r"/\.replaced-[^/]+\.natsops-lock$", name)]
        for stream in oracle.ask(scene.endpoint, "STREAM.LIST")["streams"] if scene.endpoint else ():
            notes = set(stream["config"].get("metadata") or ())
            left += [key for key in notes if key.startswith("natsops")]
        assert not left, f"leftovers: {left}"
    except AssertionError as failure:
        raise AssertionError(
            f"{step}: {failure}\n    first run: {first.get('msg') if first else 'killed'}"
        ) from failure
    return reached


def main() -> int:
    """Play cases until the time is over, and print the table of all that were played so far."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=600, help="begin no case after this time")
    parser.add_argument(
        "--release",
        action="store_true",
        help="without a time limit: all cases of the verbs that delete a stream, and a tenth of the others",
    )
    parser.add_argument("--again", action="store_true", help="play only the cases that have failed")
    parser.add_argument("--verbs", nargs="+", choices=VERBS, default=list(VERBS))
    parser.add_argument("--faults", nargs="+", choices=sorted({*ANYWHERE, *itertools.chain(*FAULTS.values())}))
    parser.add_argument("--points", default="", help="only points that match this regular expression")
    parser.add_argument("--version", default=Options().version)
    parser.add_argument("--workers", type=int, help="cases at once (6, or 24 with --release)")
    parser.add_argument("--ledger", type=Path, help="the file of the results; delete it to begin again")
    parser.add_argument("--case", nargs=3, metavar=("VERB", "POINT", "FAULT"), help="play only this one")
    options = parser.parse_args()
    if options.case:
        print("passed" if play(Case(*options.case), options.version) else "not reached")
        return 0
    ledger = options.ledger or CHECKOUT / ".cache" / f"chaos-{options.version}.jsonl"
    ledger.touch()
    known = {Case(*one["case"]): one["end"] for one in map(json.loads, ledger.read_text().splitlines())}
    end = time.monotonic() + (math.inf if options.release else options.seconds)
    if options.release:
        os.environ[load.VARIABLE] = "1"
    line = tuple(map(int, options.version.split(".")[:2]))
    verbs = [verb for verb in options.verbs if line >= SINCE.get(verb, line)]

    def attempt(case: Case) -> None:
        if time.monotonic() > end:
            return
        load.wait_for_cpu()
        why = ""
        try:
            known[case] = "passed" if play(case, options.version) else "not reached"
        except Exception as failure:  # each failure is reported, and the other cases go on
            known[case], why = "failed", "".join(traceback.format_exception(failure, limit=-2, chain=False))
            print(f"make chaos CHAOS_ARGS='--version {options.version} --case {case}'\n    {why}", flush=True)
        with ledger.open("a") as file:
            file.write(json.dumps({"case": case, "end": known[case], "why": why}) + "\n")
        if len(known) % 100 == 0:
            print(f"{len(known)} cases played", flush=True)

    def is_due(case: Case) -> bool:
        drawn = case.verb in DESTRUCTIVE or random.Random(f"{options.seed} {case}").random() < 0.1
        wanted = (not options.faults or case.fault in options.faults) and re.search(options.points, case.point)
        new = known.get(case) == "failed" if options.again else case not in known
        return bool(new and wanted and (drawn or not options.release))

    with ThreadPoolExecutor(options.workers or (24 if options.release else 6)) as pool:
        matrix = list(pool.map(lambda verb: cases(verb, options.version), verbs))
        for row in matrix:
            random.Random(options.seed).shuffle(row)
        # The verbs take turns, so that a short run has some cases of each.
        list(
            pool.map(
                attempt, [case for turn in itertools.zip_longest(*matrix) for case in turn if case and is_due(case)]
            )
        )
    print("| verb | points | cases | passed | failed |\n|---|---:|---:|---:|---:|")
    for row in matrix:
        ends, points = Counter(known.get(case) for case in row), len({case.point for case in row})
        print(f"| {row[0].verb} | {points} | {len(row)} | {ends['passed']} | {ends['failed']} |")
    # Also of points that this run's trace has not passed.
    ends = Counter(ended for case, ended in known.items() if case.verb in verbs)
    print("result:", ", ".join(f"{count} {name}" for name, count in ends.most_common()))
    return int("failed" in ends)


if __name__ == "__main__":
    sys.exit(main())
