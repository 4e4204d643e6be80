# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What each verb works on when a fault hits it, and how a plain client and the `nats` command line judge the end."""

from __future__ import annotations

import contextlib
import json
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from chaos.driver import Result
from integration import faults
from integration.cluster import kit
from integration.site import promotion_kit
from servers import Cluster, Options, Server, oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites

STREAMS = ("A", "B")


@dataclass
class Scene:
    """A run of a module. done: asserts that its work is done. always: asserts what must hold after any fault.

    then: does what an operator does after the last run, and asserts its end.
    """

    module: str
    options: Result
    done: Callable[[], None]
    always: Callable[[], None] | None = None
    endpoint: Server | Cluster | None = None
    then: Callable[[], None] | None = None


def run(module: str, **options: Any) -> Result:
    """Run a module that must succeed."""
    given = {key: str(value) if isinstance(value, Path) else value for key, value in options.items()}
    result = run_module(f"jetstream_{module}", given, timeout=400)
    assert not result.get("failed"), f"{module}: {result.get('error')}: {result['msg']}"
    return result


def content(endpoint: Any) -> Result:
    """What applications see of an account. The buckets that the collection keeps for itself are left out."""
    names = [name for name in oracle.stream_names(endpoint) if not name.startswith("KV_natsops")]
    return {
        name: {
            "config": {key: one["config"].get(key) for key in ("subjects", "max_msgs", "max_age")},
            "messages": one["messages"],
            "left": {key: own["num_pending"] + own["num_ack_pending"] for key, own in one["consumers"].items()},
        }
        for name, one in oracle.picture(endpoint, names).items()
    }


def same(found: Result, *wanted: Result) -> None:
    """Assert that an account is in one of the wanted states."""
    differences = [oracle.compare(one, found) for one in wanted]
    assert not all(differences), f"wrong content: {differences[0]}"


def restored(backup: Path, version: str) -> Result:
    """What the `nats` command line restores from a directory of backups, into a new server. Each has one replica."""
    with Server(Options(version=version)) as server, contextlib.closing(oracle.Cli()) as cli:
        if list(backup.glob("*/base.json")):
            run("backup_merge", path=backup.resolve(), dest=server.root / "merged")
            backup = server.root / "merged"
        for stream in backup.resolve().glob("[!.]*"):
            cli.run(server, "backup", "restore", "stream", stream, "--replicas=1", "--no-progress")
        return content(server)


def restored_stream(backup: Path, version: str) -> Result:
    """The same for the backup of one stream."""
    with tempfile.TemporaryDirectory() as alone:
        Path(alone, "stream").symlink_to(backup)
        return restored(Path(alone), version)


def consume(endpoint: Any, stream: str, consumer: str, count: int) -> None:
    """Fetch and acknowledge messages."""

    async def work() -> None:
        client = await oracle.connect(endpoint)
        subscription = await client.jetstream().pull_subscribe_bind(consumer, stream)
        for _message in range(count):
            (message,) = await subscription.fetch(1, timeout=10)
            await message.ack_sync(10)
        await client.close()

    oracle.run(work())


class Stage(contextlib.ExitStack):
    """The servers and the directory of one case."""

    def __init__(self, version: str) -> None:
        super().__init__()
        self.version = version
        self.root = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="natsops-chaos-")))
        self.account = self.root / "backups" / "APP"

    def filled(self, size: int = 1) -> Any:
        """A server or cluster with two streams. One consumer has read some messages."""
        options = Options(version=self.version)
        endpoint: Any = self.enter_context(Server(options) if size == 1 else Cluster(options, size=size))
        for name in STREAMS:
            faults.fill(endpoint, name, 600_000, message=60_000, num_replicas=min(size, 3), max_msgs=1000)
        consume(endpoint, "A", "one", 4)
        return endpoint

    def sets(self, count: int, size: int = 1, **options: Any) -> tuple[Any, Result]:
        """A server or cluster with sets of backups, and the content of the newest."""
        endpoint = self.filled(size)
        for number in range(count):
            faults.publish(endpoint, "A", 2, 100, str(number))
            run("account_backup", **endpoint.connection(), **{"path": self.account, "sets": True, **options})
        return endpoint, content(endpoint)

    def holds(self, backup: Path, *wanted: Result) -> None:
        """Assert that a backup restores to one of the wanted states."""
        same(restored(backup, self.version), *wanted)

    def place_holds(self, *wanted: Result, **options: Any) -> None:
        """The same for the newest copy."""
        with tempfile.TemporaryDirectory() as fetched:
            run("backup_fetch", source=f"{self.place}/APP", path=f"{fetched}/APP", **options)
            self.holds(Path(fetched, "APP", "latest"), *wanted)

    @property
    def place(self) -> str:
        """The address of the copies."""
        return f"file://{self.root}/place"


def backup(stage: Stage, size: int = 1, module: str = "account_backup", **options: Any) -> Scene:
    """One stream has changed since the last backup, and one has not."""
    sets = options.get("sets", True)
    endpoint, old = stage.sets(2, size, sets=sets, mode=options.get("mode", "full"))
    faults.publish(endpoint, "A", 3, 100, "new")
    oracle.ask(endpoint, "STREAM.MSG.DELETE.A", {"seq": 7, "no_erase": True})
    wait_for(lambda: oracle.consumers(endpoint, "A")["two"]["num_pending"] == 16, 10, "the consumers")
    holds = partial(stage.holds, stage.account / "latest" if sets else stage.account, content(endpoint))
    options = {**endpoint.connection(), "path": str(stage.account), **options}
    earlier = list(stage.account.glob("2*Z*"))

    def done() -> None:
        holds()
        assert all(one.exists() for one in earlier), "an earlier set is gone"

    return Scene(module, options, done, partial(holds, old), endpoint)


def restore(stage: Stage, size: int = 1, *, replace: bool = False, mode: str = "full") -> Scene:
    """The streams are gone; or one has newer messages, which must end in a safety backup."""
    endpoint, wanted = stage.sets(2, size, mode=mode)
    options = {**endpoint.connection(), "path": str(stage.account), "set": "latest", "stall_timeout": 5, "timeout": 30}
    if replace:
        faults.publish(endpoint, "A", 3, 100, "new")
        options |= {"on_conflict": "replace", "safety_path": f"{stage.root}/kept"}
    else:
        for name in STREAMS:
            oracle.ask(endpoint, f"STREAM.DELETE.{name}")
        for node in getattr(endpoint, "nodes", [endpoint]):
            faults.wait_deleted(node)

    def done() -> None:
        same(content(endpoint), wanted)
        kept = [one.read_text().replace(" ", "") for one in stage.root.glob("kept/**/backup.json")]
        assert not replace or any('"last_seq":17,' in text for text in kept), "the replaced messages were not kept"

    return Scene("account_restore", options, done, None, endpoint)


def prune(stage: Stage, *, copies: bool = False) -> Scene:
    """Two of three sets go. The newest builds on their files."""
    _server, wanted = stage.sets(3, mode="incremental")
    if copies:
        run("backup_copy", path=stage.account, dest=stage.place, sets="all")
    holds = partial(stage.place_holds, wanted) if copies else partial(stage.holds, stage.account / "latest", wanted)

    def done() -> None:
        holds()
        left = list(stage.root.glob("place/APP/sets/*" if copies else "backups/APP/2*Z"))
        assert len(left) == 1, f"{len(left)} sets are left"

    path = f"{stage.place}/APP" if copies else str(stage.account)
    return Scene("backup_prune", {"path": path, "keep_last": 1}, done, holds)


def copy(stage: Stage) -> Scene:
    """The place is one set behind."""
    server, old = stage.sets(1)
    options = {"path": str(stage.account), "dest": stage.place}
    run("backup_copy", **options)
    faults.publish(server, "A", 3, 100, "new")
    run("account_backup", **server.connection(), path=stage.account, sets=True)
    holds = partial(stage.place_holds, content(server))
    return Scene("backup_copy", options, holds, partial(holds, old))


def fetch(stage: Stage) -> Scene:
    """The newest copy comes back into a directory."""
    _server, wanted = stage.sets(1)
    run("backup_copy", path=stage.account, dest=stage.place)
    options = {"source": f"{stage.place}/APP", "path": f"{stage.root}/fetched"}
    return Scene("backup_fetch", options, partial(stage.holds, stage.root / "fetched/latest", wanted))


def rekey(stage: Stage) -> Scene:
    """The copies get a new key. At any time, one of the two opens them."""
    from pyrage import x25519

    _server, wanted = stage.sets(1)
    old, new = x25519.Identity.generate(), x25519.Identity.generate()
    for name, text in {"old": old, "new": new, "both": f"{old}\n{new}"}.items():
        (stage.root / name).write_text(f"{text}\n")
    run("backup_copy", path=stage.account, dest=stage.place, recipients=[str(old.to_public())])
    options = {"path": f"{stage.place}/APP", "identity_file": f"{stage.root}/old", "recipients": [str(new.to_public())]}
    done, always = (partial(stage.place_holds, wanted, identity_file=stage.root / name) for name in ("new", "both"))
    return Scene("backup_rekey", options, done, always)


def merge(stage: Stage) -> Scene:
    """A chain becomes a full backup."""
    _server, wanted = stage.sets(3, mode="incremental")
    options = {"path": str(stage.account), "dest": f"{stage.root}/merged"}
    return Scene("backup_merge", options, partial(stage.holds, stage.root / "merged", wanted))


def salvage(stage: Stage) -> Scene:
    """The streams of a stopped server are saved. Its disk never changes."""
    server = stage.filled()
    wanted = content(server)
    server.stop()
    disk = faults.tree(server.store)
    options = {"store_dir": str(server.store), "path": f"{stage.root}/saved", "server_binary": str(server.program)}
    done = partial(stage.holds, stage.root / "saved/APP", wanted)
    return Scene("salvage", options, done, lambda: same(faults.tree(server.store), disk))


def recreate(stage: Stage, *, consumer: bool = False) -> Scene:
    """A stream or a consumer gets a setting that no update can change."""
    server = stage.filled()
    oracle.ask(server, "CONSUMER.DELETE.B.two")
    wanted = content(server)

    def done() -> None:
        same(content(server), wanted)
        if consumer:
            assert oracle.consumers(server, "A")["one"]["config"]["ack_policy"] == "all"
        else:
            assert oracle.stream_info(server, "B")["config"]["retention"] == "workqueue"

    options = {"name": "B", "retention": "workqueue", "recreate": "backup", "backup_path": f"{stage.root}/kept"}
    if consumer:
        options = {"stream": "A", "name": "one", "ack_policy": "all"}
    return Scene("consumer" if consumer else "stream", {**server.connection(), **options}, done, None, server)


def site(stage: Stage, verb: str) -> Scene:
    """The standby site takes over. Both sites never take the same subjects."""
    sites = stage.enter_context(Sites(stage.version))
    faults.fill(sites.origin, "A", 1000, message=100)
    consume(sites.origin, "A", "one", 4)
    wanted = content(sites.origin)
    run("site_mirror", **sites.options())
    promotion_kit.wait_equal(sites.origin, sites.standby, "A")
    promotion_kit.remember(sites)
    options = promotion_kit.arguments(sites.standby, sites.origin, stage.root)
    if verb == "rejoin":
        run("site_failover", **options)

    def one_origin() -> None:
        sites.wait_joined()
        configs = [oracle.request(one, "STREAM.INFO.A").get("config", {}) for one in (sites.origin, sites.standby)]
        assert not all("A.>" in config.get("subjects", ()) for config in configs), "two sites take the messages"

    def done() -> None:
        one_origin()
        same({"A": content(sites.standby).get("A")}, wanted)
        if verb != "failover":
            assert promotion_kit.state(sites.origin, "A")[2], "the old origin is no mirror"
            promotion_kit.wait_equal(sites.origin, sites.standby, "A")

    return Scene(f"site_{verb}", options, done, one_origin, sites.standby)


def leave(stage: Stage, verb: str) -> Scene:
    """One of four servers is evacuated, or is dead and gets removed."""
    cluster = stage.filled(4)
    wanted = content(cluster)
    peer = next(name for name in kit.server_of(cluster, "A") if name != cluster.wait_meta_leader().name)
    if verb == "remove":
        cluster.node(peer).stop()

    def done() -> None:
        assert peer not in (kit.members(cluster) if verb == "remove" else kit.server_of(cluster, "A"))
        for name in STREAMS:
            kit.until_placed(cluster, name, 3)
        same(content(cluster), wanted)

    options = {**cluster.connection("sys"), "peer": peer, "accounts": kit.accounts(cluster), "wait_timeout": 60}
    return Scene(f"peer_{verb}", options, done, None, cluster)


def fill_alone(node: Server, name: str, *, anywhere: bool = False) -> None:
    """Make a stream whose only copy is on this server of a cluster with `kit.tags`. `anywhere`: without a placement."""
    config: Result = {"subjects": [f"{name}.>"], "placement": {"tags": [f"only:{node.name}"]}}
    # In a new cluster, the meta leader may not know the tags yet.
    create = partial(oracle.request, node, f"STREAM.CREATE.{name}", {"name": name, **config})
    wait_for(lambda: "error" not in create(), 60, f"stream {name} on {node.name}")
    # Through this server itself: in a new cluster, answers from other servers get lost now and then.
    faults.fill(node, name, 1000, message=100, **config)
    if anywhere:
        oracle.ask(node, f"STREAM.UPDATE.{name}", {**oracle.stream_info(node, name)["config"], "placement": None})


def lose(stage: Stage, verb: str, *, elsewhere: bool = False, holds: bool = True) -> Scene:
    """The only copy of A was on a dead server. `elsewhere`: no other server fits its placement, so A is deleted."""
    cluster = stage.enter_context(Cluster(Options(version=stage.version, tags=kit.tags(3))))
    dead, there = cluster.node("n3"), {"tags": ["only:n1"]}
    fill_alone(dead, "A", anywhere=not elsewhere)
    fill_alone(cluster.node("n1"), "B")
    consume(dead, "A", "one", 4)
    run("account_backup", **cluster.connection(), path=stage.account, sets=True)
    faults.publish(cluster, "B", 3, 100, "new")
    wanted, bystander = content(cluster), oracle.dump(cluster, "B")
    kit.not_leader(cluster, dead.name)
    # The cluster gives a stopped server up at once, and then updates none of its streams. A killed one takes minutes.
    (dead.kill if holds and not elsewhere else dead.stop)()
    own = {**cluster.connection(), "path": str(stage.account)}
    options = {**own, "placement": there} if elsewhere else own

    def remove() -> None:
        if not elsewhere:
            lost = {"peer": dead.name, "accept_data_loss": True, "accounts": kit.accounts(cluster)}
            run("peer_remove", **cluster.connection("sys"), **lost)

    def untouched() -> None:
        assert oracle.dump(cluster, "B") == bystander, "another stream has changed"

    def held() -> None:
        assert "A" in oracle.stream_names(cluster), "the stream is gone"
        assert not oracle.ask(cluster, "STREAM.NAMES", {"subject": "A.x"})["streams"], "publishers reach the stream"

    def whole() -> None:
        same(content(cluster), wanted)

    def recover() -> None:
        remove()
        run("account_recover", **options)
        whole()

    if verb == "hold":
        return Scene("account_hold", options, held, untouched, cluster, recover)
    if holds:
        # Without a placement, the hold leaves a stream that fits no server. Then the recovery deletes it.
        run("account_hold", **own)
    remove()
    return Scene("account_recover", {**options, "wait_timeout": 20}, whole, untouched, cluster)


def rescue(stage: Stage) -> Scene:
    """Three of five servers are dead. The other two get a leader, and can remove them."""
    cluster = stage.enter_context(Cluster(Options(version=stage.version), size=5))
    faults.fill(cluster, "A", 1000, message=100, num_replicas=5)
    consume(cluster, "A", "one", 4)
    kit.until_placed(cluster, "A", 5)
    wanted, dead = content(cluster), ["n3", "n4", "n5"]
    for name in dead:
        cluster.node(name).stop()

    def led() -> None:
        wait_for(cluster.meta_leader, 30, "one leader of both survivors")

    def remove() -> None:
        for name in dead:
            run("peer_remove", **cluster.connection("sys"), peer=name, accounts=kit.accounts(cluster), wait=False)
        assert kit.members(cluster) == ["n1", "n2"]
        cluster.stream_leader("A", timeout=60)
        same(content(cluster), wanted)

    options = {**cluster.connection("sys"), "confirmed_dead": dead, "known_states": {"APP": {"A": 10}}}
    return Scene("meta_rescue", options, led, None, cluster, remove)


def apply(stage: Stage) -> Scene:
    """One run updates A, recreates B, creates NEW with a consumer, and deletes OLD after a backup."""
    server = stage.filled()
    oracle.ask(server, "CONSUMER.DELETE.B.two")
    faults.fill(server, "OLD", 1000, message=100)
    wanted = content(server)
    old = wanted.pop("OLD")
    wanted["A"]["config"]["max_msgs"] = 2000
    wanted["NEW"] = {
        "config": {"subjects": ["NEW.>"], "max_msgs": -1, "max_age": 0},
        "messages": [],
        "left": {"one": 0},
    }
    streams = [
        {"name": "A", "max_msgs": 2000},
        {"name": "B", "subjects": ["B.>"], "retention": "workqueue"},
        {"name": "NEW", "subjects": ["NEW.>"], "consumers": [{"name": "one"}]},
    ]

    def done() -> None:
        same(content(server), wanted)
        assert oracle.stream_info(server, "B")["config"]["retention"] == "workqueue"
        kept = [one.parent for one in stage.root.glob("kept/*/OLD/[!.]*/backup.json")]
        assert kept, "the deleted stream has no backup"
        same(restored_stream(max(kept), stage.version), {"OLD": old})

    options = {**server.connection(), "declared": {"streams": streams}, "prune": True, "prune_confirm": "APP 1"}
    options |= {"recreate": "backup", "backup_path": f"{stage.root}/kept"}
    return Scene("account_apply", options, done, None, server)


def drill(stage: Stage) -> Scene:
    """A set is rehearsed. The backups stay as they are, and the private server goes with its store."""
    server, wanted = stage.sets(2, mode="incremental")
    temporary, holds = stage.root / "temporary", partial(stage.holds, stage.account / "latest", wanted)
    temporary.mkdir()

    def nothing_left() -> None:
        holds()
        notes = [json.loads((stage.account / "latest" / name / "drill.json").read_bytes()) for name in STREAMS]
        assert all(note["status"] == "identical" for note in notes), f"a good backup counts as bad: {notes}"
        # A run that is killed before its marks are whole, or while it removes them, leaves only these.
        left = [one.name for one in temporary.glob("*/[!.]*") if one.name not in ("natsops.lock", "pid")]
        assert not left, f"files of a private server are left: {left}"
        for process in Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                assert bytes(temporary) not in process.read_bytes(), "a private server still runs"

    options = {"path": str(stage.account), "server_binary": str(server.program), "temp_path": str(temporary)}
    return Scene("backup_drill", {**options, "stall_timeout": 5, "timeout": 30}, holds, holds, None, nothing_left)


def pin(stage: Stage) -> Scene:
    """The pin of the oldest set gets no end. At no time may a prune take that set."""
    _server, _content = stage.sets(2)
    oldest = min(stage.account.glob("2*Z*/"))
    options = {"path": str(stage.account), "set": oldest.name, "reason": "audit"}
    run("backup_pin", **options, until="2099-01-01T00:00:00Z")

    def stays() -> None:
        run("backup_prune", path=stage.account, keep_last=1)
        assert oldest.is_dir(), "the pinned set is gone"

    def done() -> None:
        stays()
        assert not json.loads((stage.account / f"{oldest.name}.pin").read_bytes()).get("until")

    return Scene("backup_pin", options, done, stays)


def stepdown(stage: Stage, *, meta: bool = False) -> Scene:
    """Another server gets the lead of a stream, or of the meta group."""
    cluster = stage.filled(3)
    wanted, leader = content(cluster), cluster.wait_meta_leader if meta else partial(cluster.stream_leader, "A")
    before = leader()
    preferred = next(node.name for node in cluster.nodes if node is not before)

    def leads() -> None:
        assert leader().name == preferred, "another server leads"

    def intact() -> None:
        same(content(cluster), wanted)

    options = cluster.connection("sys") if meta else {**cluster.connection(), "stream": "A"}
    return Scene("leader_stepdown", {**options, "preferred": preferred}, intact, intact, cluster, leads)


VERBS: dict[str, Callable[[Stage], Scene]] = {
    "backup": partial(backup, sets=True),
    "backup_in_place": partial(backup, sets=False, lock="kv", lock_expiry=3, lock_wait=10),
    "backup_cluster": partial(backup, size=3, sets=True, mode="incremental", stall_timeout=5),
    "increment": partial(backup, sets=True, mode="incremental", chain_max=1),
    "archive": partial(backup, module="account_archive", interval=5, duration=0.1),
    "restore": restore,
    "restore_chain": partial(restore, mode="incremental"),
    "restore_cluster": partial(restore, size=3),
    "replace": partial(restore, replace=True),
    "replace_cluster": partial(restore, size=3, replace=True),
    "prune": prune,
    "prune_copies": partial(prune, copies=True),
    "copy": copy,
    "fetch": fetch,
    "rekey": rekey,
    "merge": merge,
    "salvage": salvage,
    "recreate_stream": recreate,
    "recreate_consumer": partial(recreate, consumer=True),
    **{verb: partial(site, verb=verb) for verb in ("failover", "switch", "rejoin")},
    **{verb: partial(leave, verb=verb) for verb in ("remove", "evacuate")},
    **{verb: partial(lose, verb=verb) for verb in ("hold", "recover")},
    **{f"{verb}_elsewhere": partial(lose, verb=verb, elsewhere=True) for verb in ("hold", "recover")},
    "recover_unheld": partial(lose, verb="recover", holds=False),
    "rescue": rescue,
    "apply": apply,
    "drill": drill,
    "pin": pin,
    "stepdown": stepdown,
    "stepdown_meta": partial(stepdown, meta=True),
}
#: The first release line that can do a verb.
#: On 2.10, the recreated stream of `recover_unheld` has another time of creation.
SINCE = {"recover_unheld": (2, 12), "rescue": (2, 15), "stepdown": (2, 11), "stepdown_meta": (2, 11)}
