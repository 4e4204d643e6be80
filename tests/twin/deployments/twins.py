# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays a backup, later deployments, a loss and its runbook.

The first twin loses nothing, so the sequences of the twins diverge. The judge identifies a message by its payload.
"""

from __future__ import annotations

import asyncio
import collections
import json
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path

from servers.ansible import playbook_environment

from ..application import Application
from ..case import Case, Fault, arguments
from ..losses import everything_gone
from ..picture import Picture, declared, matches
from ..reasons import ORDINARY_BACKUP
from ..steps import subject_of
from ..twins import Moment, Twins, consumers_of
from ..verbs import verb

VERBS = {}
_CHOICES = {"mode": ("full", "incremental"), "assessed": ("never", "before", "after", "after")}
_LOSSES = ("stream_lost", "stream_recreated", "stream_behind")


class DeploymentTwins(Twins):
    """`saved`, `at_loss`: the second twin at the backup and before the loss. `hit`: the streams whose data it lost.

    `delivered`: the payloads that each of its consumers has got since the loss.
    """

    verbs = VERBS
    backup_rules = ORDINARY_BACKUP
    saved: Moment
    at_loss: Moment

    def __init__(self, case: Case, directory: Path, collections_path: Path) -> None:
        super().__init__(case, directory, collections_path)
        self._directory, self._collections = directory, collections_path
        self.hit, self.delivered = set(), collections.defaultdict(list)

    async def story(self) -> None:
        """`assessed`: whether `assess` saves the cluster state `before` or `after` the deployments."""
        options = arguments(self.case.verb)
        mode, assessed = options.pop("mode"), options.pop("assessed")
        if mode == "incremental":
            await self.backup(mode)
        await self._play(self.case.middle)
        self.saved = await self.backup(mode)
        if assessed == "before":
            await self._assess()
        await self._play(self.case.late)
        self.compare()
        if assessed == "after":
            await self._assess()
        self.at_loss = await self.moment()
        await VERBS[self.case.verb["do"]][0](self, **options)
        await self._assess()
        await self._play(self.case.after)
        for name, picture in self.first.pictures.items():
            self.require_messages(name)
            for consumer in picture.consumers:
                await self._require_work(name, consumer)

    async def _play(self, steps: Iterable[dict]) -> None:
        for step in steps:
            self.log.append(str(step))
            await self.each(lambda app, step=step: self.do(app, step))

    async def do(self, app: Application, step: dict) -> None:
        """Play a step, unless an earlier deployment has removed its subject or consumer."""
        name, picture, came = step["stream"], app.pictures[step["stream"]], {}
        if step["do"] == "drain":
            came = {one: await app.drain(name, one, lambda seq: True) for one in picture.consumers}
            await app.rest(app.pictures)
        elif step["do"] == "reconfigure":
            if info := picture.consumers.get(step["consumer"]):
                await _declare_consumer(app, name, declared(info["config"]) | step["change"])
                await app.rest(app.pictures)
        elif step["do"] != "publish" or matches(picture.config["subjects"], subject_of(name, step["key"])):
            answer = await app.do(step)
            came = {step["consumer"]: [one.message for one in answer]} if isinstance(answer, list) else {}
        for consumer, messages in came.items() if app is self.second and self.hit else ():
            self.delivered[name, consumer] += [one.data for one in messages]

    async def deploy(self, names: Iterable[str]) -> None:
        """The application starts on the second twin, and declares these streams as it last did."""
        app = self.second
        for name in names:
            wanted, live = self.first.pictures[name], app.pictures.get(name)
            answer = await app.system.ask(f"STREAM.{'UPDATE' if live else 'CREATE'}.{name}", declared(wanted.config))
            if "error" in answer:
                raise Fault("declaration_fails", f"{name}: {answer['error']}")
            for consumer in live.consumers if live else ():
                if consumer not in wanted.consumers or not (name in self.reborn or self.is_saved(name, consumer)):
                    await app.do({"do": "leave", "stream": name, "consumer": consumer})
            for config in consumers_of(wanted).values():
                await _declare_consumer(app, name, config)
        await app.rest({})

    async def runbook(self, name: str, **own: object) -> dict:
        """Run a playbook against the second twin, and return its report."""
        home, endpoint = self._directory, self.second.system.endpoint
        variables = {
            "ansible_python_interpreter": sys.executable,
            "jetstream_system": endpoint.connection("sys"),
            "jetstream_accounts": [{"name": one.upper(), **endpoint.connection(one)} for one in ("app", "other")],
            "jetstream_repository": self.host.repository.removesuffix("/APP"),
            "jetstream_reports": str(home / "reports"),
            "jetstream_fetch_path": str(home / "fetched"),
            **{f"{name}_{key}": value for key, value in own.items()},
        }
        (home / "variables.json").write_text(json.dumps(variables), encoding="utf-8")
        environment = playbook_environment(home, ANSIBLE_COLLECTIONS_PATH=str(self._collections), NATS_URL=endpoint.url)
        command = [sys.executable, "-m", "ansible", "playbook", f"natsops.jetstream.{name}", "-e", "@variables.json"]
        earlier = set(home.glob(f"reports/{name}-*.json"))
        ran = await asyncio.to_thread(
            subprocess.run, command, cwd=home, env=environment, input="", capture_output=True, text=True, timeout=900
        )
        if not (written := set(home.glob(f"reports/{name}-*.json")) - earlier):
            raise Fault("runbook_red", f"{name} wrote no report: {ran.stdout[-1000:]} {ran.stderr[-1000:]}")
        report = json.loads(written.pop().read_text(encoding="utf-8"))
        self.log.append(f"{name}: {report['outcome']}. {report['sentence']}")
        self.log += [f"    {key}: {one}" for key in ("lost", "warnings") for one in report[key]]
        return report

    async def repair(self, name: str, **own: object) -> None:
        """Run a runbook. It must succeed, and report exactly the streams that have lost messages."""
        report = await self.runbook(name, **own)
        self.second.system.forget()
        self.second.memories.clear()
        self._require_observed(name, report)
        if report["outcome"] not in ("done", "nothing_to_do"):
            raise Fault("runbook_red", report["sentence"])
        await self.second.rest({})
        if absent := self.first.pictures.keys() - self.second.pictures.keys():
            raise Fault("streams_differ", f"{sorted(absent)} are missing")
        # Only the saved cluster state can tell a new cluster of messages after the backup.
        knows = name == "node_loss" or self.case.verb["assessed"] == "after"
        unnamed = {one for one in self.hit if self._unsaved(one)} - {one["stream"] for one in report["lost"]}
        if knows and unnamed:
            raise Fault("silent_loss", f"{name} does not report {sorted(unnamed)}: {report['sentence']}")
        for stream in self.first.pictures:
            self.require_messages(stream)

    async def _assess(self) -> None:
        self._require_observed("assess", await self.runbook("assess", sample_interval=0.5))

    def _unsaved(self, name: str) -> set[bytes]:
        """The messages that a stream held at its loss, and that no backup has."""
        held, saved = (_payloads(one.pictures[name]) for one in (self.at_loss, self.saved))
        return held - saved if name in self.hit else set()

    def _require_observed(self, runbook: str, report: dict) -> None:
        """Each reported loss is one that the judge has seen. Without a count, an entry says only what may be lost."""
        named = [one["stream"] for one in report["lost"] if one["messages"] or one["stream"] not in self.hit]
        named += [one["stream"] for one in report["warning_details"] if one["cause"] in _LOSSES]
        findings = report["details"].get("findings") or ()
        named += [one["objects"][0].split(" > ")[1] for one in findings if one["id"] in _LOSSES]
        if false := sorted({name for name in named if not (self.hit and self._unsaved(name))}):
            raise Fault("false_loss", f"{runbook} reports a loss in {false}: {report['sentence']}")

    def require_messages(self, name: str) -> None:
        """The stream has each recoverable message of its twin, once and in order. Interest shows only in the work."""
        wanted, found = self._pair(name)
        held = [one.data for one in found.messages.values()]
        published = [one.data for _seq, one in sorted(self.first.history[name].items())]
        if len(set(held)) < len(held) or [one for one in held if one in published] != [
            one for one in published if one in held
        ]:
            raise Fault("messages_differ", f"{name} has {held}, of {published}")
        taken = {one for key, payloads in self.delivered.items() if key[0] == name and found.queue for one in payloads}
        missing = _payloads(wanted) - _payloads(found) - self._unsaved(name) - taken
        if missing and found.config["retention"] != "interest":
            raise Fault("messages_differ", f"{name} lacks {sorted(missing)}")

    def is_saved(self, name: str, consumer: str) -> bool:
        """Whether the backup has this consumer, and not an earlier one of its name."""
        left = {"do": "leave", "stream": name, "consumer": consumer} in self.case.late
        return consumer in self.saved.pictures[name].consumers and not left

    async def _require_work(self, name: str, consumer: str) -> None:
        wanted = {one.data for one in await self.drain_first(name, consumer)} - self._unsaved(name)
        came = await self.second.drain(name, consumer, lambda seq: True)
        found = self.delivered[name, consumer] + [one.data for one in came]
        # What a consumer had finished at the backup never returns. Without a loss, neither does what it did later.
        then = self.saved if name in self.hit else self.at_loss
        finished = {self.first.history[name][seq].data for seq in then.memories[name, consumer].finished}
        if name in self.hit and not self.is_saved(name, consumer):
            finished = set()
            if self.case.verb["do"] == "cluster_loss":
                wanted -= _payloads(self.at_loss.pictures[name])  # no record of this consumer's start has survived
        what = f"{name} > {consumer} delivers {found} instead of {sorted(wanted)}"
        if wanted.difference(found):
            raise Fault("work_lost", what)
        if finished.intersection(found) or len(set(found)) < len(found):
            raise Fault("work_again", what)

    def tally(self) -> list[str]:
        return [f"late {one['do']}" for one in self.case.late if one["stream"] in self.hit]


def _payloads(picture: Picture) -> set[bytes]:
    return {one.data for one in picture.messages.values()}


async def _declare_consumer(app: Application, stream: str, config: dict) -> None:
    if "error" in (answer := await app.system.create_consumer(stream, config["name"], config)):
        raise Fault("declaration_fails", f"{stream} > {config['name']}: {answer['error']}")


@verb(1, VERBS, **_CHOICES)
async def server_loss(twins: DeploymentTwins) -> None:
    """The server with the most R1 streams is lost with its disk. The repair must keep every deployment."""
    system = twins.second.system
    single = {name for name, one in twins.second.pictures.items() if one.config["num_replicas"] == 1}
    node = max(system.nodes, key=lambda one: len(single & one.streams().keys()))
    twins.hit = single & node.streams().keys()
    twins.log.append(f"loss: {node.name} with {sorted(twins.hit)}")
    await system.replace_node(node)
    await twins.repair("node_loss", server=node.name, confirm_dead=node.name, disk="lost")
    for name, picture in twins.first.pictures.items():
        twins.require_shape(name, picture, twins.second.pictures[name])


@verb(1, VERBS, **_CHOICES)
async def cluster_loss(twins: DeploymentTwins) -> None:
    """All servers are lost. The application recreates and uses some streams before the backup is merged."""
    second = twins.second
    twins.hit, twins.reborn = set(second.pictures), {one["stream"]: {} for one in twins.case.losses}
    twins.log.append(f"loss: all servers; recreated: {sorted(twins.reborn)}")
    await everything_gone(twins, "")
    await second.look()
    second.memories.clear()
    await twins.deploy(twins.reborn)
    for step in (one for one in twins.case.away if one["stream"] in twins.reborn):
        twins.log.append(f"away: {step}")
        # The workers of the first twin wait, because they would take older jobs.
        for app in (twins.first, second) if step["do"] == "publish" else (second,):
            await twins.do(app, step)
    endpoint, node = second.system.endpoint, second.system.nodes[0]
    await twins.repair(
        "cluster_loss",
        accounts=[{"name": "APP", **endpoint.connection()}],
        confirm=node.cluster_name if twins.case.servers > 1 else node.name,
        on_conflict="merge",
        safety_path=twins.safety,
        # What a limit has removed on the first twin stays out, and that needs consent.
        options={"allow_data_loss": any(0 < second.pictures[one].config["max_msgs"] <= 10 for one in twins.reborn)},
    )
    for name, found in second.pictures.items():
        wanted = (twins.first if name in twins.reborn else twins.saved).pictures[name]
        twins.require_fields(name, wanted.config, found.config)
        twins.require_consumers(name, wanted, found)
    second.restored_at = time.monotonic()
    await twins.deploy(twins.first.pictures)
