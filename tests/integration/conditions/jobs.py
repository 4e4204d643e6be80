# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the core jobs beside the `nats` CLI, under random production conditions.

    make conditions CONDITIONS_ARGS='--first 0 --count 200 --jobs 8'

A job succeeds if a plain client finds what it should. If it fails, the CLI gets the same task in the same conditions.
Its success is a finding, unless the client observes a loss. If it fails too, our error must name the cause.
"""

from __future__ import annotations

import contextlib
import re
import shutil
import time
import traceback
import types

from integration.conditions.draws import draw, servers_of
from integration.conditions.scene import Scene
from integration.restore import quotas
from servers import Options, Server, oracle
from servers.ansible import run_module
from tools.checkout import CACHE

_LOSS = "its backup is incomplete"
#: What the CLI prints or a server logs for a cause, and what our error must have then.
CAUSES = {
    r"no suitable peers for placement, peer offline": r"only 2 responding servers|Start the offline servers",
    # The server cuts a client for which too much data waits.
    rf"Disconnected due to|{_LOSS}": r"max_pending",
    # The cluster has assigned the stream to the crashed server.
    r"restore failed: context deadline exceeded": r"a server that is down|Check that the servers are online",
    r"no suitable peers for placement, miscellaneous|system limit reached": r"max_ha_assets",
    r"exceeds max ha asset limit of \d+ for stream placement": r"max_ha_assets",
}
#: Backups of each tool while consumers come and go, because only some of them meet one that is closing.
_REPEATS = 8
_TIMEOUT, _CATCH_UP = 400, 20


class Jobs:
    def __init__(self, scene, folder):
        self.scene, self.case, self.folder = scene, scene.case, folder
        self.cli = oracle.Cli()
        self.findings, self.refusals = [], []
        self.saved = scene.picture(scene.names())

    def _module(self, name, user="app", **options):
        self.scene.disturb()
        return run_module(f"jetstream_{name}", {**self.scene.connection(user), **options}, timeout=_TIMEOUT)

    def _cli(self, *arguments, user="app"):
        """What the CLI has printed if it failed; otherwise nothing."""
        self.scene.disturb()
        done = self.cli.run(self.scene, *arguments, user=user, check=False, timeout=_TIMEOUT)
        return f"exit {done.returncode}: {done.stderr[-300:]}" if done.returncode else ""

    def _judge(self, job, ours, theirs, logged=""):
        """`ours`: our error. `theirs`: that of the CLI, or its loss. `logged`: the server logs during our job."""
        named = any(re.search(cause, theirs + logged) and re.search(words, ours) for cause, words in CAUSES.items())
        if not theirs:
            self.findings.append(f"{job}: only the CLI succeeds. {ours}")
        elif not (named or self._are_unresponsive(ours)):
            self.findings.append(f"{job}: the error does not name the cause. Ours: {ours} The CLI's: {theirs}")
        else:
            self.refusals.append(job)

    def _differences(self, wanted, names):
        """A consumer's leader can be a replica that is still catching up, so the differences must outlast that."""
        deadline, stored = time.monotonic() + _CATCH_UP, 0
        while (found := oracle.compare(wanted, self.scene.picture(names), limit=3)) and time.monotonic() < deadline:
            time.sleep(1)
            if (now := self.scene.stored("S")) > stored:
                deadline, stored = time.monotonic() + _CATCH_UP, now
        return "; ".join(found)

    def back_up(self, kind, *stream):
        """`kind`: stream or account. Returns whether we have a backup."""
        repeats = _REPEATS if self.case.short_lived_consumers else 1
        path, theirs = self.folder / kind, self.folder / f"cli-{kind}"
        errors = []
        for _repeat in range(repeats):
            shutil.rmtree(self.folder / "new", ignore_errors=True)
            options = {"path": str(self.folder / "new"), **({"stream": stream[0]} if stream else {})}
            done = self._module(f"{kind}_backup", **options)
            if done.get("failed"):
                errors.append(done["msg"])
            else:
                shutil.rmtree(path, ignore_errors=True)
                (self.folder / "new").rename(path)
        if errors:
            # The CLI gets as many attempts. It is better if it never fails, or succeeds where we never do.
            for _repeat in range(repeats):
                shutil.rmtree(theirs, ignore_errors=True)
                failure = self._cli("backup", kind, *stream, theirs, *([] if stream else ["--force"]))
                failure = failure or self._loss_in(theirs if stream else theirs / "S")
                if bool(failure) == path.exists():
                    break
            self._judge(f"{kind} backup", f"{len(errors)} of {repeats}: {errors[0]}", failure)
        return path.exists()

    def _restore_alone(self, paths):
        """Let the CLI restore into an empty server. Returns its errors, and the messages of S there."""
        with Server(Options(version=max(self.case.versions))) as server:
            restores = [
                self.cli.run(server, "backup", "restore", "stream", path, "--replicas=1", check=False) for path in paths
            ]
            stream = server.streams().get("S")
        return "".join(one.stderr for one in restores if one.returncode), stream and stream["state"]["messages"]

    def _loss_in(self, path):
        """If the CLI loses its connection and is back in time for the last chunk, it exits with 0."""
        messages, wanted = self._restore_alone([path])[1], oracle.stream_info(self.scene, "S")["state"]["messages"]
        return "" if messages == wanted else f"{_LOSS}: {messages} of {wanted} messages"

    def restore(self, kind, names, operation="create"):
        wanted = {name: self.saved[name] for name in names}
        options = {"path": str(self.folder / kind), "safety_path": str(self.folder / "safety")}
        if operation == "create":
            self.scene.delete(names)
        else:
            self.scene.purge_half()
            options["on_conflict"] = "merge" if operation == "merge" else "replace"
        if operation == "merge" and self.case.retention == "limits":
            # The worker has passed the purged messages, and a merge leaves it there.
            wanted = {"S": {**wanted["S"], "worker": self.scene.picture(names)["S"]["worker"]}}
        logs = [node.log() for node in self.scene.nodes]
        if operation == "rollback":
            before = self.scene.picture(names)
            self.scene.disturb()
            done = quotas.run_restore({**self.scene.connection(), **options}, breaks=True)
            # With a server down, a restore repeats the request that the fault hits.
            wanted = before if done.get("failed") else wanted
            failed = done.get("failed") and done.get("now") != "old stream put back"
        else:
            done = self._module(f"{kind}_restore", **options)
            failed = done.get("failed")
        self.scene.restored_at = time.monotonic()
        logged = "".join(node.log().removeprefix(old) for node, old in zip(self.scene.nodes, logs))
        if not failed and self._names_broken_worker(done):
            self.refusals.append(f"{kind} {operation}")
            self.scene.delete(["S"])
            return
        if not failed:
            if differences := self._differences(wanted, names):
                self.findings.append(f"{kind} {operation}: it succeeds, but {differences}. {done.get('warning_kinds')}")
            return
        if done["error"] == "consumers_missing" and self._are_unresponsive(done["msg"]):
            # A merge deletes the stream, and cannot bring back a consumer that it could not read.
            self.refusals.append(f"{kind} {operation}")
            return
        if done["error"] == "no_quorum" and "Nothing was changed" in done["msg"] and not self.scene.elects_leaders():
            # Two servers are minutes behind the meta leader. The old stream would be gone, and the new one leaderless.
            self.refusals.append(f"{kind} {operation}")
            return
        self.scene.delete(names)
        if "max_ha_assets" in done["msg"] and self.scene.refuses_streams():
            # The CLI can slip through while a restarted server has yet to report its Raft groups.
            self.refusals.append(f"{kind} {operation}")
            return
        failure = self._cli("backup", "restore", kind, self.folder / kind)
        self.scene.restored_at = time.monotonic()
        saved = {name: self.saved[name] for name in names}
        self._judge(f"{kind} {operation}", done["msg"], failure or self._differences(saved, names), logged)
        if failure:
            self.scene.delete(names)

    def _names_broken_worker(self, result):
        """Whether we warn about the worker, and a server has no Raft group for it. The CLI does not notice that."""
        warned = any(
            (one["code"], one["consumer"]) == ("consumer_missing", "worker") for one in result["warning_details"]
        )
        streams = (node.streams().get("S", {}) for node in self.scene.others) if warned else ()
        replicas = (one for stream in streams for one in stream.get("consumer_detail") or () if one["name"] == "worker")
        return self.case.replicas > 1 and any(not one.get("cluster", {}).get("raft_group") for one in replicas)

    def _are_unresponsive(self, message):
        """Whether the error blames consumers, and only such that did not respond to their own clients either."""
        found = re.search(r"unresponsive consumers[^(]*\((.*?)( and \d+ more)?\)", message)
        return bool(found) and set(found[1].split(", ")) <= self.scene.unresponsive

    def drill(self):
        """The CLI's drill is a restore into an empty server."""
        newest = max(self.scene.nodes, key=lambda node: node.program.parent.name)
        options = {"path": str(self.folder / "account"), "server_binary": str(newest.program)}
        done = run_module("jetstream_backup_drill", options, timeout=_TIMEOUT)
        if done.get("failed"):
            self._judge("drill", done["msg"], self._restore_alone((self.folder / "account").iterdir())[0])

    def remove_peer(self):
        """Remove a dead server. A refusal is right if no other server has what it names as lost."""
        scene = self.scene
        names = scene.names()
        before = scene.picture(names)
        items = _items(scene.nodes)
        victim = scene.victim = scene.victim or scene.nodes[-1]
        victim.kill()
        accounts = [{"name": name.upper(), **scene.setup.module_options(name)} for name in ("app", "other")]
        options = {**scene.connection("sys"), "peer": victim.name, "fenced": True, "accounts": accounts}
        done = run_module("jetstream_peer_remove", options, timeout=_TIMEOUT)
        if not done.get("failed"):
            if differences := self._differences(before, names):
                self.findings.append(f"peer removal: it succeeds, but {differences}")
            return
        scene.endpoint.wait_meta_leader()
        if "S" in names:
            # The cluster also lists consumers that it has assigned to the server, but that never started there.
            listed = scene.patiently(lambda: oracle.ask(scene, "CONSUMER.NAMES.S"), "the consumers")["consumers"]
            items.update(f"APP > S > {name}" for name in listed or ())
        lost = items - _items(scene.others)
        if done.get("lost") and {one["name"] for one in done["lost"]} <= lost:
            self.refusals.append("peer removal")
        else:
            self._judge(
                "peer removal", f"{done['msg']} Observed as lost: {sorted(lost)}", self._cli_removal(victim.name)
            )

    def _cli_removal(self, name):
        # Before 2.15, the system account has no API of a domain.
        login = [one for one in self.scene.cli_arguments("sys") if not one.startswith("--js-domain")]
        endpoint = types.SimpleNamespace(cli_arguments=lambda _user: login)
        done = self.cli.run(endpoint, "server", "cluster", "peer-remove", "--force", name, check=False)
        return done.stderr if done.returncode else ""


def _items(nodes):
    """The streams and consumers of which these servers have a replica."""
    streams = [stream for node in nodes for stream in node.streams().values()]
    consumers = (
        f"APP > {one['name']} > {each['name']}" for one in streams for each in one.get("consumer_detail") or ()
    )
    return {*(f"APP > {one['name']}" for one in streams), *consumers}


def play(case, folder):
    """Play a case. Returns which jobs were refused with reason, and raises AssertionError for findings."""
    with servers_of(case) as endpoint:
        scene = Scene(case, endpoint)
        scene.fill()
        scene.degrade()
        jobs = Jobs(scene, folder)
        with contextlib.closing(jobs.cli):
            try:
                _run(jobs)
            except Exception:
                jobs.findings.append(f"aborted: {traceback.format_exc(limit=-2, chain=False)}")
        if jobs.findings:
            log = CACHE / "conditions" / f"{folder.name}.log"
            log.parent.mkdir(parents=True, exist_ok=True)
            log.write_text(endpoint.log(), encoding="utf-8")
            raise AssertionError("\n".join([*jobs.findings, f"Server logs: {log}"]))
    return f"rightly refused: {', '.join(jobs.refusals)}" if jobs.refusals else "succeeded"


def _run(jobs):
    with jobs.scene.traffic():
        has_stream, has_account = jobs.back_up("stream", "S"), jobs.back_up("account")
        if has_stream:
            jobs.restore("stream", ["S"], jobs.case.operation)
        if has_account:
            jobs.restore("account", list(jobs.saved))
    if has_account:
        jobs.drill()
    if jobs.case.clustered:
        jobs.remove_peer()


if __name__ == "__main__":
    raise SystemExit(quotas.main(draw, play, __doc__))
