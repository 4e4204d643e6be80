# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A user's program, run with one version of the collection against real servers.

Each part leaves three things: the files that the collection stored, what a plain client saw, and the shape of each
result and report. A part leaves out what that version cannot do yet.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pyrage

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.site import promotion_kit
from servers import Cluster, Options, Server, bulk, credentials, oracle, wait_for
from servers.ansible import playbook_environment
from servers.binaries import nats_server
from servers.sites import Sites
from servers.tenants import Deployment

#: The servers that write each format of snapshots.
LINES = {"v1": "2.12.15", "v2": Options().version if Options().line >= (2, 15) else "2.15.4"}
#: Programs decide on the values of these. Of all others, only the type is kept.
_VERDICTS = ("changed", "error", "failed", "format", "outcome", "passed", "schema", "status", "valid", "verb")
_OF_ANSIBLE = ("invocation", "warnings", "deprecations", "exception", "diff")
_OPERATOR = {"type": "operator"}
_TYPES = {bool: "a truth value", int: "a number", float: "a number", str: "a text", list: "a list", dict: "a mapping"}


def shape(value, place=""):
    """Each field of a result with its type, as in "streams[].messages is a number"."""
    if value is None:
        return {f"{place} is there"}
    found = {f"{place} is there", f"{place} is {_TYPES[type(value)]}"}
    if isinstance(value, dict):
        for key, one in value.items():
            name = re.sub(r"^A[A-Z2-7]{55}$", "ACCOUNT_ID", re.sub(r"\d{8}T\d{6}Z", "SET", key))
            found |= shape(one, f"{place}.{name}".lstrip("."))
    elif isinstance(value, list):
        found = found.union(*(shape(one, f"{place}[]") for one in value))
    elif place.rpartition(".")[2] in _VERDICTS and isinstance(value, (str, bool)):
        found.add(f"{place} is {json.dumps(value)}")
    return found


def fill(server):
    """An account with gaps, headers, a work queue, a bucket, a source, and consumers that have read a part."""
    window = {"duplicate_window": 3600 * 10**9}
    rounds.create_stream(server, "ORDERS", max_msgs=1000, metadata={"owner": "shop"}, **window)
    rounds.create_stream(server, "JOBS", retention="workqueue", **window)
    rounds.create_stream(server, "GONE", **window)
    rounds.create_stream(server, "COPY", sources=[{"name": "ORDERS"}])
    # Restores and drills warn about this consumer, so their results have the fields of warnings.
    rounds.create_stream(server, "NEWS", retention="interest")
    rounds.create_consumers(server, "NEWS", ["reader"], ack_policy="none")
    oracle.run(_create_bucket(server))
    rounds.create_consumers(server, "ORDERS", ["billing"])
    rounds.create_consumers(server, "JOBS", ["worker"])
    rounds.publish(server, "GONE.x", b"gone")
    go_on(server, b"first")
    oracle.ask(server, "STREAM.MSG.DELETE.ORDERS", {"seq": 4})


async def _create_bucket(server):
    client = await oracle.connect(server)
    await client.jetstream().create_key_value(bucket="settings", history=2)
    await client.close()


def go_on(server, text):
    """What the applications do between two backups."""
    copied = rounds.messages(server, "COPY")
    rounds.publish(server, "ORDERS.new", *(text + b" %d" % one for one in range(5)), headers={"Shop": "north"})
    rounds.publish(server, "JOBS.mail", text, text, text)
    rounds.publish(server, "$KV.settings.colour", text)
    rounds.take(server, "ORDERS", "billing", 2)
    rounds.take(server, "JOBS", "worker", 1)
    wait_for(lambda: rounds.messages(server, "COPY") == copied + 5, 30, "the copy")
    wait_for(lambda: rounds.messages(server, "JOBS") % 2 == 0, 30, "the finished job to go")


class Program:
    """Runs the collection below `collections`, whose interface is `offers`. It stores below `home`."""

    def __init__(self, collections, offers, home):
        self.collections, self.offers, self.home = collections, offers, home
        self.stored = home / "stored"
        self.stored.mkdir(parents=True)
        self.shapes, self.seen = {}, {}

    def module(self, step, name, error=None, **options):
        """Run a module, if this version has it. It must succeed, or fail with the word `error`."""
        if f"module jetstream_{name}" not in self.offers:
            return None
        done = subprocess.run(
            [sys.executable, "-m", f"ansible_collections.natsops.jetstream.plugins.modules.jetstream_{name}"],
            input=json.dumps({"ANSIBLE_MODULE_ARGS": options}, default=str),
            env=playbook_environment(self.home, PYTHONPATH=str(self.collections)),
            cwd=self.home,
            capture_output=True,
            text=True,
            timeout=600,
            check=False,
        )
        result = json.loads(done.stdout or json.dumps({"error": done.stderr}))
        assert result.get("error") == error, (step, result)
        self._note(step, {key: value for key, value in result.items() if key not in _OF_ANSIBLE})
        return result

    def playbook(self, step, runbooks, verb, **variables):
        """Run a playbook, which must succeed."""
        runbooks.environment["ANSIBLE_COLLECTIONS_PATH"] = str(self.collections)
        # Not Runbooks.finish: it holds rules for today's output.
        process = runbooks.start(verb, **variables)
        output = process.communicate(timeout=900)[0]
        assert not process.returncode, output
        self._note(step, json.loads(max(runbooks.reports.glob(f"{verb}-*.json")).read_text()))

    def _runbooks(self, servers, **variables):
        return Runbooks(servers, Path(tempfile.mkdtemp(dir=self.home)), **variables)

    def _note(self, step, result):
        assert step not in self.shapes
        self.shapes[step] = sorted(shape(result))

    def look(self, name, server):
        """Keep what a plain client sees now."""
        self.seen[name] = json.loads(json.dumps(oracle.picture(server), default=_as_json))

    def can(self, module, option):
        return f"module jetstream_{module} option {option}" in self.offers

    def sets(self, form):
        """Three sets, with increments if there are any. A stream is deleted before the third."""
        account = self.stored / form / "APP"
        with Server(Options(version=LINES[form])) as server:
            fill(server)
            own = {**server.connection(), "path": account}
            mode = {"mode": "incremental"} if self.can("account_backup", "mode") else {}
            for number in range(3):
                if number == 2:
                    rounds.delete(server, ["GONE"])
                if number:
                    go_on(server, b"later")
                done = self.module(f"{form} backup {number}", "account_backup", **own, sets=True, **mode)
                self.look(f"{form}/{done['set']}", server)
                if not number:
                    self.module(f"{form} pin", "backup_pin", path=account, set=done["set"], reason="audit")
                self.copy(form, account, number)
            self.module(f"{form} check", "backup_info", path=account, verify="full")
            self.module(f"{form} drill", "backup_drill", path=account, server_binary=nats_server(LINES[form]))
            self.module(f"{form} page", "backup_report", path=account.parent, dest=self.stored / f"{form}.html")
            self._note(f"{form} page's data", json.loads((self.stored / f"{form}.json").read_text()))
            self.module(f"{form} metrics", "backup_metrics", path=account.parent, dest=self.stored / f"{form}.prom")
            self.module(f"{form} prune", "backup_prune", path=account, keep_last=5)
            rounds.delete_all(server)
            self.module(f"{form} restore", "account_restore", **own, set="latest")

    def copy(self, form, account, number):
        """To a plain place, an encrypted one, and one of hosts that share the work."""
        key = self.stored / "key.txt"
        if form != "v2" or not self.can("backup_copy", "dest"):
            return
        if not key.exists():
            key.write_text(f"{pyrage.x25519.Identity.generate()}\n")
        public = str(pyrage.x25519.Identity.from_str(key.read_text().strip()).to_public())
        shared = {"shard_hosts": ["one"], "shard_host": "one", "shard_run": str(number)}
        for place, more in (("plain", {}), ("encrypted", {"recipients": [public]}), ("shared", shared)):
            dest = f"file://{self.stored}/places/{place}"
            self.module(f"copy {number} {place}", "backup_copy", path=account, dest=dest, **more)

    def single(self):
        """Backups without sets, exported state, and a replacement with its safety backup."""
        with Server(Options(version=LINES["v2"])) as server:
            fill(server)
            login, stream = server.connection(), self.stored / "ORDERS"
            self.module("account backup", "account_backup", **login, path=self.stored / "APP")
            self.module("stream backup", "stream_backup", **login, stream="ORDERS", path=stream)
            self.module("stream backup again", "stream_backup", **login, stream="ORDERS", path=stream)
            self.module("no stream", "stream_backup", "stream_not_found", **login, stream="NO", path=self.home / "NO")
            self.module("export", "account_export", **login, path=self.stored / "state.yml")
            self.module("export streams", "account_export", **login, path=self.stored / "state", layout="streams")
            self.look("single", server)
            go_on(server, b"later")
            self.look("replaced", server)
            self.module("drift", "account_diff", **login, path=self.stored / "state.yml")
            self.module("conflict", "stream_restore", "stream_exists", **login, path=self.stored / "APP" / "JOBS")
            safety = {"safety_path": self.home / "safety"} if self.can("stream_restore", "safety_path") else {}
            jobs = self.stored / "APP" / "JOBS"
            self.module("replace", "stream_restore", **login, path=jobs, on_conflict="replace", **safety)
            if safety:
                shutil.move(safety["safety_path"], self.stored / "safety")

    def merge(self):
        """A consistent set, and the store of a server whose work queue has the note of a merge."""
        if not self.can("account_backup", "consistent"):
            return
        with Server(Options(version=LINES["v2"])) as server:
            fill(server)
            login, account = server.connection(), self.stored / "merge" / "APP"
            self.module("consistent backup", "account_backup", **login, path=account, sets=True, consistent=True)
            self.look("consistent", server)
            oracle.ask(server, "STREAM.PURGE.JOBS")
            rounds.publish(server, "JOBS.mail", b"new")
            merge = {"on_conflict": "merge", "safety_path": self.home / "before-merge"}
            self.module("merge", "stream_restore", **login, path=account / "latest" / "JOBS", **merge)
            self.look("merged", server)
            server.stop()
            shutil.copytree(server.store, account.with_name("store"))
            shutil.move(merge["safety_path"], account.with_name("safety"))

    def store(self, kind):
        """An object store as the only repository: packs, a journal, records, a merge log and a safety backup."""
        if not self.can("account_backup", "metadata_recipients"):
            return
        root, keys = self.stored / "stores" / kind, {}
        root.mkdir(parents=True)
        for option in ("metadata_recipients", "recipients") if kind == "encrypted" else ():
            key = pyrage.x25519.Identity.generate()
            root.with_name(f"{option}.txt").write_text(f"{key}\n")
            keys[option] = [str(key.to_public())]
        where = {"path": f"file://{root}/APP"} | ({"identity_file": root.with_name("recipients.txt")} if keys else {})
        with Server(Options(version=LINES["v2"])) as server:
            fill(server)
            own = {**server.connection(), **where}
            jobs = [("account_backup", {"sets": True, "mode": "incremental"})] * 2
            for number, (module, options) in enumerate(jobs + [("account_archive", {"duration": 1})] * 2):
                go_on(server, b"later")
                name = self.module(f"backup {number}", module, **own, **keys, **options)["set"]
                self.look(f"stores/{kind}/{name}", server)
                if not number:
                    self.module("pin", "backup_pin", **where, set=name, reason="audit")
            self.module("check", "backup_info", **where, verify="full")
            self.module("drill", "backup_drill", **where, server_binary=nats_server(LINES["v2"]))
            self.module("list", "backup_info", **where)
            self.module("prune", "backup_prune", path=where["path"], keep_last=5)
            top = {**where, "path": f"file://{root}"}
            self.module("page", "backup_report", **top, dest=self.home / f"{kind}.html")
            self._note("page's data", json.loads((self.home / f"{kind}.json").read_text()))
            self.module("fetch", "backup_fetch", **where | {"source": where["path"], "path": self.home / kind / "APP"})
            oracle.ask(server, "STREAM.PURGE.JOBS")
            rounds.publish(server, "JOBS.mail", b"new")
            merge = {"streams": ["JOBS"], "on_conflict": "merge", "safety_path": ""}
            (merged,) = self.module("merge", "account_restore", **own, set="latest", **merge)["streams"]
            self.seen[f"safety backup in {kind}"] = merged["safety_backup"]["path"].removeprefix(where["path"])
            self.look(f"merged from {kind}", server)
            server.stop()
            shutil.copytree(server.store, root.with_name(f"{kind}-server"))

    def chains(self, kind):
        """Deletion deltas. In a store, several runs append to one file. Of a directory, a copy gets the merge log."""
        if not self.can("backup_messages", "path"):
            return
        root, keys = self.stored / "chains" / kind, {}
        root.mkdir(parents=True)
        where = {"path": root / "APP"}
        if kind == "store":
            for option in ("metadata_recipients", "recipients"):
                key = pyrage.x25519.Identity.generate()
                root.with_name(f"{option}.txt").write_text(f"{key}\n")
                keys[option] = [str(key.to_public())]
            where = {"path": f"file://{root}/APP", "identity_file": root.with_name("metadata_recipients.txt")}
        with Server(Options(version=LINES["v2"])) as server:
            own = {**server.connection(), **where}
            rounds.create_stream(server, "KEYS", max_msgs_per_subject=1, duplicate_window=3600 * 10**9)
            rounds.create_stream(server, "JOBS", retention="workqueue", duplicate_window=3600 * 10**9)
            rounds.publish(server, "JOBS.mail", b"1", b"2")
            # Deltas begin at 256 gaps. A file is continued while it is small beside the earlier ones.
            for number, written in enumerate((range(600), range(1, 600, 2), [2], [4], [6])):
                bulk.publish(server, (f"KEYS.{one}" for one in written))
                done = self.module(f"backup {number}", "account_backup", **own, **keys, sets=True, mode="incremental")
                self.look(f"chains/{kind}/{done['set']}", server)
            if kind == "store":
                self.module("timeline", "backup_info", **where, timeline=True)
            else:
                self.module("messages", "backup_messages", **where, stream="KEYS", dest=self.home / "KEYS.jsonl")
                oracle.ask(server, "STREAM.PURGE.JOBS")
                rounds.publish(server, "JOBS.mail", b"new")
                merge = {"streams": ["JOBS"], "on_conflict": "merge", "safety_path": self.home / "before-chain-merge"}
                self.module("merge", "account_restore", **own, set="latest", **merge)
                self.module("copy", "backup_copy", **where, dest=f"file://{root.with_name('copy')}")
            server.stop()
            shutil.copytree(server.store, root.with_name(f"{kind}-server"))

    def continuous(self):
        """A continuous backup in a directory. Its set files say where its history begins."""
        if not self.can("backup_messages", "path"):
            return
        with Server(Options(version=LINES["v2"])) as server:
            fill(server)
            for number in range(2):
                go_on(server, b"later")
                options = {**server.connection(), "path": self.stored / "continuous" / "APP", "duration": 1}
                self.module(f"backup {number}", "account_archive", **options)
            self.look("continuous", server)

    def tenants(self):
        """Operator mode: account JWTs and an uncovered account, in a directory and in its encrypted copy."""
        if not self.can("backup_messages", "path"):
            return
        root, key = self.stored / "tenants", pyrage.x25519.Identity.generate()
        (root / "copy").mkdir(parents=True)
        (root / "key.txt").write_text(f"{key}\n")
        with contextlib.closing(Server(Options(version=LINES["v2"], auth="jwt"))) as server:
            site = Deployment(server, self.home / "deployment")
            shop, uncovered = site.add("shop"), site.add("uncovered", login=False)
            runbooks = self._runbooks(
                server,
                jetstream_accounts=[],
                jetstream_credentials_dir=str(site.directory),
                jetstream_repository=str(root / "repository"),
                jetstream_copies=[{"dest": f"file://{root}/copy", "recipients": [str(key.to_public())]}],
            )
            runbooks.environment["NATS_URL"] = server.url
            self.playbook("first backup", runbooks, "backup")
            site.revoke(shop, site.user(shop, root / "revoked.creds"))
            self.playbook("backup after a revocation", runbooks, "backup")
            shutil.copytree(site.directory, root / "credentials")
            shutil.copy(site.system.client, root / "system.creds")
            self.seen["tenants"] = {
                "operator": credentials.encode_jwt(server.setup.operator, server.setup.operator.public, "", _OPERATOR),
                "accounts": {one.name: [one.id, one.jwt] for one in (site.system, shop, uncovered)},
                "messages": [one.decode() for one in shop.sent],
            }

    def runbooks(self):
        """The runbooks of every day, and their reports."""
        with Server(Options(version=LINES["v2"])) as server:
            fill(server)
            runbooks = self._runbooks(
                server, jetstream_server_binary=str(nats_server(LINES["v2"])), assess_sample_interval=0
            )
            for verb in ("backup", "verify", "drill", "assess"):
                self.playbook(f"runbook {verb}", runbooks, verb)
            rounds.delete(server, ["GONE", "NEWS"])
            self.playbook("runbook restore", runbooks, "restore", restore_account="APP")
            shutil.move(runbooks.reports, self.stored / "reports")

    def site(self):
        """The stores of two sites: with carried positions, after a failover, and what the old origin saved."""
        if not self.can("site_mirror", "origin"):
            return
        with Sites(LINES["v2"]) as sites:
            origin, standby = sites.origin, sites.standby
            rounds.create_stream(origin, "ORDERS")
            rounds.create_consumers(origin, "ORDERS", ["billing"])
            rounds.publish(origin, "ORDERS.new", *(b"%d" % one for one in range(8)))
            rounds.take(origin, "ORDERS", "billing", 3)
            self.module("mirror", "site_mirror", **sites.options())
            promotion_kit.wait_equal(origin, standby, "ORDERS")
            both = {**standby.connection(), "origin": origin.connection()}
            self.module("sync", "site_sync", **both)
            self.look("site", origin)
            sites.link.cut()
            rounds.publish(origin, "ORDERS.new", b"only here")
            self.look("site with more", origin)
            origin.stop()
            self._keep_store(standby, "synced")
            both["safety_path"] = self.home / "kept"
            self.module("failover", "site_failover", **both, confirm="A")
            self._keep_store(standby, "promoted")
            shutil.copytree(origin.store, self.stored / "site" / "origin")
            origin.start()
            sites.link.resume()
            sites.wait_joined()
            self.module("rejoin", "site_rejoin", **both)
            shutil.move(both["safety_path"], self.stored / "site" / "saved")

    def _keep_store(self, server, name):
        server.stop()
        shutil.copytree(server.store, self.stored / "site" / name)
        server.start()

    def cluster(self):
        """A picture of a cluster, a stream that is held after the loss of its server, and the repair."""
        with Cluster(Options(version=LINES["v2"]), size=4) as cluster:
            runbooks = self._runbooks(cluster, assess_sample_interval=0)
            rounds.create_stream(cluster, "THREE", num_replicas=3)
            rounds.create_stream(cluster, "ONE")
            rounds.create_consumers(cluster, "ONE", ["worker"])
            for name in ("THREE", "ONE"):
                rounds.publish(cluster, f"{name}.x", b"a", b"b", b"c")
            rounds.take(cluster, "ONE", "worker", 1)
            (lost,) = kit.server_of(cluster, "ONE")
            kit.not_leader(cluster, lost)
            self.look("cluster", cluster)
            self.playbook("cluster backup", runbooks, "backup")
            self.playbook("cluster assess", runbooks, "assess")
            self.module("picture", "cluster_info", **cluster.connection("sys"), sample_interval=0)
            shutil.copytree(runbooks.reports, self.stored / "cluster" / "healthy")
            cluster.node(lost).kill()
            self.module("hold", "account_hold", **cluster.connection(), path=runbooks.repository / "APP")
            removal = {"peer": lost, "accept_data_loss": True, "accounts": kit.accounts(cluster)}
            self.module("removal", "peer_remove", **cluster.connection("sys"), **removal)
            kit.until_placed(cluster, "ONE", 1)
            self.look("held", cluster)
            shutil.copytree(runbooks.repository, self.stored / "cluster" / "held", symlinks=True)
            dead = {"node_loss_server": lost, "node_loss_confirm_dead": lost, "node_loss_disk": "lost"}
            self.playbook("runbook node_loss", runbooks, "node_loss", **dead)
            self.playbook("repaired assess", runbooks, "assess")
            shutil.move(runbooks.reports, self.stored / "cluster" / "repaired")


def _as_json(message):
    return {**dataclasses.asdict(message), "headers": message.headers.decode()}


#: The parts of the program by name.
PARTS = {
    "sets in V1": lambda program: program.sets("v1"),
    "sets in V2": lambda program: program.sets("v2"),
    "single backups": Program.single,
    "merge": Program.merge,
    "plain store": lambda program: program.store("plain"),
    "encrypted store": lambda program: program.store("encrypted"),
    "chain in a directory": lambda program: program.chains("directory"),
    "chain in a store": lambda program: program.chains("store"),
    "continuous backup": Program.continuous,
    "tenants": Program.tenants,
    "runbooks": Program.runbooks,
    "sites": Program.site,
    "cluster": Program.cluster,
}
