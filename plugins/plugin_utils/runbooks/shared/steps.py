# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Steps that depend on what the one before has seen, and the waits between them."""

from __future__ import annotations

import collections
import functools
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing

from ..report import ResultEntry, result_entry, sentence_of
from . import cluster, comparison, loss
from .facts import BaseDecision, Preview, Recoveries
from .hosts import HostError, SharedServiceError, UnreachableError
from .modules import ACCOUNT_HOLD, CLUSTER_INFO, Ask, has_failed
from .results import Picture, Rescue, Result
from .supervisors import supervisor_of
from .variables import ClusterVariables

_PAUSE = 2.0
# A hold replaces a stream once its server is marked offline. That takes up to 240 seconds after a crash.
_OFFLINE = 260.0
# Seconds after which a server that still lacks the meta log is restarted, and how often in one run.
_STALLED, _RESTARTS = 60, 2
#: The statuses of steps on a dead server that have failed without ending the run.
NOT_STOPPED, NOT_STARTED, UNREACHABLE = "not stopped", "not started", "unreachable"
#: Says what a picture still lacks; nothing when it is as wanted.
Condition = t.Callable[[Picture], str]


class Done(t.TypedDict, total=False):
    """What the steps did, for the report."""

    steps: list[ResultEntry]
    held: Recoveries
    rescued: Rescue


V_co = t.TypeVar("V_co", bound=ClusterVariables, covariant=True)
D_co = t.TypeVar("D_co", bound=BaseDecision, covariant=True)


class StepRunner(t.Generic[V_co, D_co]):
    """`done` is for the report: `steps`, and the results of modules. It is also right after a failure."""

    def __init__(self, ask: Ask, own: V_co, decision: D_co, say: t.Callable[[str], None]) -> None:
        self.ask = ask
        self.own = own
        self.decision = decision
        self.supervisor = supervisor_of(ask, own)
        self.done: Done = {"steps": []}
        self._say = say
        self._restarts: collections.Counter[str] = collections.Counter()

    def step(self, name: str, target: str, work: t.Callable[[], str], *, tolerated: str = "") -> None:
        """Do one step. `work` returns its detail, or raises InputError. `tolerated`: the status for a HostError."""
        self._say(f"{name} {target} ...")
        began, status, detail = time.monotonic(), "failed", ""
        try:
            detail, status = work(), "done"
        except HostError as exc:
            if not tolerated:
                raise
            detail, status = str(exc), UNREACHABLE if isinstance(exc, UnreachableError) else tolerated
        finally:
            took: Result = {"duration": round(time.monotonic() - began, 1)}
            self.done["steps"].append(result_entry(name, target, status, detail, took))

    def stop(self, server: str, *, dead: bool = False) -> None:
        name, tolerated = ("fence", NOT_STOPPED) if dead else ("stop", "")
        self.step(name, server, lambda: self._stop(server, dead=dead), tolerated=tolerated)

    def _stop(self, server: str, *, dead: bool) -> str:
        decision: BaseDecision = self.decision
        _need_no_problem(decision.get("fences", {}).get(server))
        return self.supervisor.stop(server, dead=dead)

    def try_stop(self, server: str, picture: Picture) -> None:
        """Stop a live server although the plan has not checked its service. A failure does not end the run."""

        def check_and_stop() -> str:
            try:
                self.supervisor.preview("stop", cluster.server_of(picture, server), picture)
            except SharedServiceError as exc:
                raise HostError(f"Cannot stop {server}: {exc.problem}") from None
            return self.supervisor.stop(server)

        self.step("stop", server, check_and_stop, tolerated=NOT_STOPPED)

    def fence(self) -> None:
        """Take the plan's fence steps."""
        for one in self.decision["plan"]:
            if one["step"] == "fence":
                self.stop(one["object"], dead=True)

    def wipe(self, server: str, store: str = "") -> None:
        self.step("wipe", server, lambda: self.supervisor.wipe(server, store))

    def start(self, server: str, *, dead: bool = False) -> None:
        self.step("start", server, lambda: self.supervisor.start(server, dead=dead))

    def try_start(self, server: str, preview: Preview) -> None:
        """Start a dead server, unless the plan has ruled that out. A failure does not end the run."""

        def check_and_start() -> str:
            _need_no_problem(preview)
            return self.supervisor.start(server)

        self.step("start", server, check_and_start, tolerated=NOT_STARTED)

    def release(self, servers: t.Iterable[str]) -> None:
        """Release the pods that a killed run has left held back, and that this run does not need."""
        for server in servers:
            self.step("release", server, functools.partial(self.supervisor.start, server))

    def watch(
        self, lacks: Condition, seconds: float, *, may_restart: t.Sequence[str] = (), **options: t.Any
    ) -> tuple[Picture, str]:
        """Look until nothing is lacking, or the time is over. Returns the last picture, and what it lacks.

        `may_restart`: empty servers that the operator has confirmed. They are restarted if the meta log never arrives.
        """
        deadline, stalled_at, said = time.monotonic() + seconds, time.monotonic() + _STALLED, ""
        while True:
            picture = self.ask(CLUSTER_INFO, {"sample_interval": 0, **options})
            why = lacks(picture) if picture.get("meta") else sentence_of(picture).rstrip(".")
            if why and picture.get("meta") and time.monotonic() >= stalled_at:
                restarted = [one for one in may_restart if self._restart_if_stalled(one, picture)]
                stalled_at = time.monotonic() + _STALLED
                deadline = max(deadline, stalled_at) if restarted else deadline
            if not why or time.monotonic() >= deadline:
                return picture, why
            if not said:
                self._say(f"waiting: {why}")
            said = why
            time.sleep(_PAUSE)

    def _restart_if_stalled(self, server: str, picture: Picture) -> bool:
        allowed = self._restarts[server] < _RESTARTS and self.supervisor.can("stop", server)
        if not (allowed and cluster.lacks_meta_log(picture, server)):
            return False
        self._restarts[server] += 1
        self.try_stop(server, picture)
        if stopped := self.done["steps"][-1]["status"] == "done":
            self.start(server)
        return stopped

    def wait(self, lacks: Condition, seconds: float, remedy: str, **options: t.Any) -> Picture:
        """As `watch`, but it raises InputError with `remedy` when the time is over."""
        picture, why = self.watch(lacks, seconds, **options)
        if why:
            raise InputError(f"Timed out after {seconds:g} s: {why}. {remedy}")
        return picture

    def wait_for_catch_up(self, *servers: str, may_restart: t.Sequence[str] = ()) -> Picture:
        """The cluster state in which the servers have all their replicas. Raises InputError."""
        remedy = "Check the server log, or allow more time. Then rerun the runbook."
        return self.wait(cluster.CatchUp(*servers), self.own["wait_timeout"], remedy, may_restart=may_restart)


def _need_no_problem(preview: Preview | None) -> None:
    """Raise the HostError that the plan found. It could not rule out that the service belongs to a live server."""
    if preview and preview["problem"]:
        raise (UnreachableError if preview["unreachable"] else HostError)(preview["problem"])


def hold_streams(
    runner: StepRunner[ClusterVariables, BaseDecision], streams: t.Mapping[str, t.Sequence[str]] | None = None
) -> None:
    """`streams`: by account; by default all that have a backup and no live copy. Raises InputError."""
    saved = comparison.picture_of(runner.ask, runner.own)
    held = loss.each_account(
        runner.ask,
        runner.own,
        ACCOUNT_HOLD,
        runner.decision["directories"],
        check=False,
        streams=streams,
        last_picture=saved,
    )
    runner.done["held"] = held
    for one in held["results"]:
        if has_failed(one) and one.get("error") != "path_not_found":
            raise InputError(sentence_of(one))


def recreate_unassigned(runner: StepRunner[ClusterVariables, BaseDecision]) -> None:
    """Replace the lost streams that a peer removal has left without a server, so that they can be restored.

    Servers look for a new home only in the cluster in which a stream was created, by its name at that time. No API
    shows that name. The recovery reports whatever remains unresponsive.
    """
    own = runner.own
    now = runner.ask(CLUSTER_INFO, {"accounts": own["accounts"], "given_up": own["given_up"], "sample_interval": 0})
    # This finding requires that all members respond, so no disk can bring the stream back.
    missing = {one["objects"][0] for one in now.get("findings") or () if one["id"] == "stream_missing"}
    if not missing:
        return
    directories, salvaged = runner.decision["directories"], runner.decision.get("salvaged", "")
    saved = None if salvaged else comparison.picture_of(runner.ask, own)
    hold = functools.partial(
        loss.each_account, runner.ask, own, ACCOUNT_HOLD, directories, salvaged=salvaged, last_picture=saved
    )

    def waiting(held: Recoveries) -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for result in held["results"]:
            for one in result.get("streams") or ():
                done = one["status"] == "failed" or (one["status"] == "held" and one.get("deleted"))
                if not done and f"{result['account']} > {one['stream']}" in missing:
                    found.setdefault(result["item"], []).append(one["stream"])
        return found

    def recreate(streams: dict[str, list[str]]) -> str:
        deadline = time.monotonic() + _OFFLINE
        while (streams := waiting(hold(check=False, streams=streams))) and time.monotonic() < deadline:
            time.sleep(_PAUSE)
        return ""

    if streams := waiting(hold(check=True)):
        names = listing(name for each in streams.values() for name in each)
        runner.step(
            "recreate", f"{names}, which the cluster did not reassign (up to 4 minutes)", lambda: recreate(streams)
        )
