# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The demonstration behind `make demo`: clusters lose a server, their quorum or everything, and come back.

Real nats-servers on loopback, an application that goes on publishing, and the collection's own playbooks through
ansible-playbook. What is there and what was lost is counted by a plain consumer, not by the collection. Exit code 0
means that everything is as it should be; everything that was started is stopped, whatever happens.

A runbook watches a silent server for a while before it takes it for dead. So in the whole story, the three losses
happen at the same time, each to a cluster of its own. They are told one after the other.

usage: demo.py [VERB]      one of: backup, assess, node_loss, quorum_loss, cluster_loss, offsite, continuous, undo,
                           site; without, the whole story without the last four
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from demo.app import ABOUT, CONSUMERS, App, AppError
from demo.continuous import continuous
from demo.offsite import offsite
from demo.runs import PlaybookError, Playbooks
from demo.site import SITE, site
from demo.teller import DemoError, Teller, expect, keeping_evidence
from demo.undo import undo
from servers import BinaryError, Cluster, Options, ServerError, nats_server, process
from servers.ansible import CHECKOUT

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
# Messages that the only copy of METRICS takes after the backup: what its loss costs.
SINCE = 25
# The chapters that need nothing of the others, and how long they may take. Their clusters have three servers.
BESIDE, BESIDE_TIMEOUT = ("quorum_loss", "cluster_loss"), 900.0
# The chapters that are told only when they are asked for.
ALONE = ("offsite", "continuous", "undo")


class Story(Teller):
    """The scene, and the sentences in which it is told."""

    def __init__(self, cluster: Cluster, app: App, playbooks: Playbooks) -> None:
        super().__init__(playbooks)
        self.cluster = cluster
        self.app = app

    def lose_cluster(self) -> None:
        """Kill all servers and wipe their disks, and start three empty ones under their names."""
        self.cluster.kill()
        for node in self.cluster.nodes:
            node.wipe()
        self.cluster.start()
        self.app.reconnect()
        self.tell("Killed all servers and wiped their disks. Started three empty servers with the same names")

    def expect_lost(self, report: dict[str, Any], stream: str, count: int) -> None:
        """A plain consumer misses exactly the messages that the report names."""
        lost = self.app.lost(stream)
        named = [one for one in report["lost"] if one["stream"] == stream and not one.get("consumer")]
        told = sum(int(one["messages"] or 0) for one in named)
        expect(
            len(lost) == told == count,
            f"{stream} is missing {len(lost)} messages, the report lists {told}, and {count} were published since the "
            "backup",
        )
        # What is lost is published again, as the owner of the stream would do from what the report says.
        self.app.acknowledged[stream] = [number for number in self.app.acknowledged[stream] if number not in lost]


def back_up(story: Story) -> None:
    """Back up, and again where nothing has changed."""
    story.app.rest()
    story.app.settle(3)
    report = story.play("backup", "done")
    expect(report["changed"], "the first backup changed nothing")
    report = story.play("backup", "nothing_to_do")
    expect(not report["changed"], "the second backup changed something")
    story.app.work()


def assess(story: Story) -> None:
    """Look at a healthy cluster; the picture is kept for later, with what METRICS took since its backup."""
    story.app.publish("METRICS", SINCE)
    story.play("assess", "done nothing_to_do", assess_simulate_loss=[home_of(story)])


def home_of(story: Story) -> str:
    """The server that has the only copy of METRICS."""
    return story.cluster.stream_leader("METRICS").name


def node_loss(story: Story) -> None:
    """A server dies, and with its disk the only copy of a stream."""
    victim = home_of(story)
    story.cluster.node(victim).kill()
    story.cluster.node(victim).wipe()
    story.tell(f"Killed {victim} with kill -9 and wiped its disk. It held the only replica of METRICS")
    report = story.play("assess", "done nothing_to_do")
    expect(victim in report["sentence"] + str(report["evidence"]), f"assess did not detect that {victim} is dead")
    lost = {"node_loss_server": victim, "node_loss_disk": "lost"}
    story.play("node_loss", "planned", **lost)
    report = story.play("node_loss", "done", **lost, node_loss_confirm_dead=victim)
    expect(not story.app.lost("ORDERS"), "acknowledged messages of ORDERS are lost")
    story.expect_lost(report, "METRICS", SINCE)
    story.tell(
        f"Client check: ORDERS lost nothing, despite continuous publishing. METRICS lost exactly the {SINCE} messages "
        "published since its backup, as reported"
    )
    story.play("node_loss", "nothing_to_do", **lost, node_loss_confirm_dead=victim)


def quorum_loss(story: Story) -> None:
    """Two of three servers die: nobody leads any more."""
    story.app.rest()
    story.app.settle(3)
    story.play("backup", "done")
    story.play("assess", "done nothing_to_do")
    survivor = home_of(story)
    dead = sorted(node.name for node in story.cluster.running if node.name != survivor)
    for name in dead:
        story.cluster.node(name).kill()
    story.tell(f"Killed {' and '.join(dead)}. {survivor} alone has no quorum, so writes fail")
    rescues = story.cluster.line >= (2, 15)
    if not rescues:
        story.play("quorum_loss", "planned", quorum_loss_dead=dead)
        story.cluster.start(timeout=120)
        story.cluster.settle(*ABOUT)
        story.tell(
            f"nats-server {story.cluster.version} does not support meta group rescue, so both servers restart with "
            "their disks"
        )
    outcomes = "done failed" if rescues else "nothing_to_do failed"
    report = story.play("quorum_loss", outcomes, quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
    expect(bool(report["results"]) or not rescues, "the report of quorum_loss has no results")
    # A race in the server stalls the mirror after some rescues. The runbook must fail for that, and for nothing else.
    failed = {one["step"] for one in report["results"] if one["status"] == "failed"}
    expect(report["outcome"] != "failed" or failed == {"sourcing"}, f"quorum_loss failed: {report['sentence']}")
    story.app.reconnect()
    story.app.publish("ORDERS", 10)
    for stream in ("ORDERS", "METRICS", "JOBS"):
        expect(not story.app.lost(stream), f"acknowledged messages of {stream} are lost")
    story.tell("The streams accept messages again. Client check: no acknowledged message is missing")
    if rescues:
        for _server in dead:
            story.cluster.add_node(wait=False)
        story.cluster.settle(*ABOUT)
        story.app.reconnect()
        story.tell("Started two new, empty servers. All streams are fully replicated again")
    for finding in story.play("assess", "done nothing_to_do")["details"]["findings"]:
        if finding["id"] == "stream_sourcing_stalled":
            story.app.api("STREAM.LEADER.STEPDOWN.ORDERS_COPY")
            story.tell(f"The mirror has stalled, so the operator applies the suggested fix. {finding['remedy']}")
    story.app.settle(3)
    story.tell("The mirror has caught up with ORDERS")
    story.app.work()


def cluster_loss(story: Story) -> None:
    """Everything is lost: all servers, all disks."""
    story.app.rest()
    story.app.settle(3)
    story.play("backup", "done")
    counted = story.app.count()
    story.app.publish("ORDERS", SINCE)
    story.app.settle(3)
    story.play("assess", "done nothing_to_do")
    story.lose_cluster()
    cluster = story.cluster
    report = story.play("cluster_loss", "planned")
    report = story.play("cluster_loss", "done", cluster_loss_confirm=cluster.nodes[0].cluster_name)
    story.app.settle(3)
    found = story.app.count()
    expect(found == counted, f"the client counted {found}, but {counted} before")
    story.expect_lost(report, "ORDERS", SINCE)
    for (stream, durable), taken in CONSUMERS.items():
        following = story.app.next_of(stream, durable)
        expect(following == taken + 1, f"{durable} would resume {stream} at message {following} instead of {taken + 1}")
    listed = ", ".join(f"{name} {count}" for name, count in found.items())
    story.tell(
        f"Client check: the message counts match the backup ({listed}). Only the {SINCE} messages published after it "
        "are lost, as reported. Consumers resume from their saved positions"
    )
    story.play("cluster_loss", "nothing_to_do", cluster_loss_confirm=cluster.nodes[0].cluster_name)


# In the order of the story; each needs those before it that are named.
CHAPTERS: dict[str, tuple[Callable[[Story], None], tuple[str, ...]]] = {
    "backup": (back_up, ()),
    "assess": (assess, ("backup",)),
    "node_loss": (node_loss, ("backup", "assess")),
    "quorum_loss": (quorum_loss, ()),
    "cluster_loss": (cluster_loss, ()),
    "offsite": (offsite, ()),
    "continuous": (continuous, ()),
    "undo": (undo, ()),
}


def interrupted(number: int, _frame: Any) -> None:
    """Turn a signal into an exception, so that everything is stopped on the way out, undisturbed by a second one."""
    for each in SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    raise KeyboardInterrupt(signal.Signals(number).name)


class Beside:
    """A chapter in a process of its own, with a cluster of its own; told when everything else is."""

    def __init__(self, chapter: str) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="natsops-demo-")
        self._log = Path(self._directory.name) / "told"
        command = [sys.executable, "-m", "demo.demo", chapter]
        self._child = process.spawn(command, self._log, {**os.environ, "PYTHONPATH": str(CHECKOUT / "tests")})

    def tell(self) -> None:
        """Wait for its end, and print what it told. Raises DemoError where it was not as it should be."""
        try:
            code: int | None = self._child.wait(BESIDE_TIMEOUT)
        except subprocess.TimeoutExpired:
            code = None
        print(f"\nMeanwhile, on another cluster\n{self._log.read_text(encoding='utf-8')}", end="", flush=True)
        expect(code == 0, f"a parallel chapter {'failed' if code else 'did not finish'}")

    def __enter__(self) -> Beside:
        return self

    def __exit__(self, *exc_info: object) -> None:
        """Have it stop what it started, where it has not ended."""
        if self._child.poll() is None:
            self._child.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._child.wait(30)
        process.kill(self._child)
        self._directory.cleanup()


def tell_story(chapters: list[str]) -> None:
    """Set the scene, and go through these chapters."""
    size = 3 if chapters[0] in BESIDE else 4
    with (
        tempfile.TemporaryDirectory(prefix="natsops-demo-") as directory,
        Cluster(Options(), size=size) as cluster,
        keeping_evidence(lambda: cluster.nodes, Path(directory)),
        App(cluster) as app,
    ):
        story = Story(cluster, app, Playbooks(Path(directory), cluster))
        ports = ", ".join(str(node.port) for node in cluster.nodes)
        story.tell(
            f"Started a {size}-node JetStream cluster (nats-server {cluster.version}) on 127.0.0.1, ports {ports}"
        )
        app.prepare()
        app.settle(3)
        listed = "; ".join(f"{name} ({about})" for name, about in ABOUT.items())
        story.tell(
            f"Account APP has the streams {listed}. {len(CONSUMERS)} consumers have acknowledged some of the messages"
        )
        app.work()
        for chapter in chapters:
            print(f"\n{chapter}", flush=True)
            CHAPTERS[chapter][0](story)


def main(words: list[str]) -> int:
    """Run the demonstration; 0 if everything was as it should be."""
    for number in SIGNALS:
        signal.signal(number, interrupted)
    if words and words[0] not in (*CHAPTERS, SITE):
        print(f"Unknown chapter {words[0]!r}. Choose one of: {', '.join((*CHAPTERS, SITE))}.", file=sys.stderr)
        return 2
    started = time.monotonic()
    try:
        if words and words[0] == SITE:
            site()
        elif words:
            tell_story([*CHAPTERS[words[0]][1], words[0]])
        else:
            nats_server()  # once, not by two at a time
            with contextlib.ExitStack() as stack:
                besides = [stack.enter_context(Beside(name)) for name in BESIDE]
                tell_story([name for name in CHAPTERS if name not in (*BESIDE, *ALONE)])
                for beside in besides:
                    beside.tell()
    except KeyboardInterrupt as exc:
        print(f"\nInterrupted by {exc or 'SIGINT'}. Stopped all demo processes.", file=sys.stderr)
        return 130
    except (DemoError, AppError, PlaybookError, BinaryError, ServerError) as exc:
        print(f"\nFAILED: {exc}", *getattr(exc, "__notes__", ()), sep="\n", file=sys.stderr)
        return 1
    print(f"\nAll checks passed in {time.monotonic() - started:.0f} s. Stopped all demo processes.")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
