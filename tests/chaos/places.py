# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A random operator backs up, copies, prunes, replaces keys and hosts, while the place damages and loses objects.

After each green run, a new host with only the key restores the newest set that the run called good. A plain client
compares its messages with those that were backed up. The last set with a deleted stream must stay as well.

Backups are full, incremental or continuous, and some have only the metadata key. Runs are killed at a random write, and
what could be restored before still can.
"""

from __future__ import annotations

import argparse
import collections
import contextlib
import datetime
import json
import random
import re
import signal
import sys
import tempfile
import time
import zlib
from pathlib import Path
from typing import Any

import pyrage

from chaos import store_faults
from integration import rounds
from servers import Options, Server, oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.object_store import ObjectStore

Result = dict[str, Any]
STEPS = {
    "night": 6,
    "backup": 1,
    "copy": 2,
    "prune": 4,
    "rekey": 2,
    "other_key": 1,
    "new_host": 2,
    "harm": 5,
    "lose": 1,
    "kill": 4,
    "follow": 4,
}


class FaultError(Exception):
    """A green run has not kept its word."""


class Folder:
    """The objects of a directory, without our code."""

    options = None

    def __init__(self, home: Path) -> None:
        self._root = home / "place" / "APP"
        self.address = f"file://{home}/place"

    def names(self) -> list[str]:
        return sorted(str(one.relative_to(self._root)) for one in self._root.rglob("*") if one.is_file())

    def read(self, key: str) -> bytes:
        return (self._root / key).read_bytes()

    def write(self, key: str, content: bytes) -> None:
        (self._root / key).write_bytes(content)

    def delete(self, key: str) -> None:
        (self._root / key).unlink()


class Prefix:
    """The same in a bucket."""

    def __init__(self, s3: ObjectStore, name: str) -> None:
        self._client, self._prefix = s3.client(), f"{name}/APP/"
        self.address, self.options = f"s3://backups/{name}", s3.options

    def names(self) -> list[str]:
        found = self._client.list_objects_v2(Bucket="backups", Prefix=self._prefix).get("Contents", ())
        return sorted(one["Key"].removeprefix(self._prefix) for one in found)

    def read(self, key: str) -> bytes:
        return self._client.get_object(Bucket="backups", Key=self._prefix + key)["Body"].read()

    def write(self, key: str, content: bytes) -> None:
        self._client.put_object(Bucket="backups", Key=self._prefix + key, Body=content)

    def delete(self, key: str) -> None:
        self._client.delete_object(Bucket="backups", Key=self._prefix + key)


class Case:
    """One seed. `live` is backed up, and `judge` gets the restores."""

    def __init__(self, seed: int, live: Server, judge: Server, place: Folder | Prefix, home: Path, plant: str) -> None:
        self.environment = {"NATSOPS_PRELUDE": store_faults.__file__, "NATSOPS_PLANT": plant, "TMPDIR": str(home)}
        self.chance, self.live, self.judge, self.place, self.home = random.Random(seed), live, judge, place, home
        self.log: list[str] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.keys: list[Any] = []
        self.metadata_key = pyrage.x25519.Identity.generate() if self.chance.random() < 0.5 else None
        (home / "metadata-key").write_text(str(self.metadata_key), encoding="utf-8")
        self.hosts = self.made = 0
        self.directory: Path | None = None
        self.take_over = ""
        #: The messages of each set, and the sets that have the last backup of a deleted stream.
        self.contents: dict[str, dict[str, Any]] = {}
        self.precious: set[str] = set()
        rounds.delete_all(live)
        for _stream in range(3):
            self.create()
        if self.chance.random() < 0.6:
            self.other_key()
        self.new_host()

    def create(self) -> None:
        self.made += 1
        rounds.create_streams(self.live, [f"S{self.made}"])
        rounds.publish(self.live, f"S{self.made}.x", self.chance.randbytes(200))

    def sets(self) -> list[str]:
        """The listed sets. Of a continuous backup's journal, that is the last entry."""
        keys = self.place.names()
        found = {key[5:-5]: key[5:-5] for key in keys if re.fullmatch(r"sets/\w+\.json", key)}
        for key in keys:
            entry = re.match(r"journal/(\w+)-\w+/sets/", key)
            if entry and entry[1] in found:
                line = self.place.read(key).partition(b"\n")[0]
                if line[:8] == b"%08x" % zlib.crc32(line[9:]):
                    found[entry[1]] = max(found[entry[1]], json.loads(line[9:])["name"])
        return list(found.values())

    def key_file(self, *, every: bool) -> str | None:
        path = self.home / f"keys-{every}"
        path.write_text("\n".join(map(str, self.keys if every else self.keys[-1:])), encoding="utf-8")
        return str(path) if self.keys else None

    def run(self, module: str, **options: Any) -> Result | None:
        """The result of a green run. The operator does what an error advises."""
        process = ModuleProcess(
            f"jetstream_{module}", {"store": self.place.options, **options}, env=self.environment
        ).process
        output, _errors = process.communicate(timeout=120)
        done = self.killed() if process.returncode == -signal.SIGKILL else json.loads(output)
        self.log.append(f"  {module}: {done.get('error', 'green')}: {done.get('msg')} {rounds.warnings(done)}")
        self.counts[f"{module} {done.get('error', 'green')}"] += 1
        if done.get("error") == "unexpected":
            raise FaultError(done["exception"])
        if advice := re.search(r"take_over: (\w+)", done["msg"]):
            self.take_over = advice[1]
        if broken := re.search(r"(sets/\w+\.json) .*sets: all.*\bdelete\b", done["msg"]):
            self.place.delete(broken[1])
        if gone := self.precious - set(self.sets()):
            raise FaultError(f"{sorted(gone)} had the last backup of a deleted stream")
        return None if done.get("failed") else done

    def killed(self) -> Result:
        """Let the locks of a killed run expire at once. Other tests wait for that."""
        for key in self.place.names():
            if key.startswith("at-work/"):
                self.place.delete(key)
        return {"failed": True, "error": "killed", "msg": ""}

    def kill(self) -> None:
        step, intact = self.chance.choice(["night", "night", "follow", "prune", "rekey"]), self.newest_is_intact()
        point = self.chance.randrange(12 if step in ("prune", "rekey") else 24)
        self.log.append(f"  {step}, at point {point}")
        self.environment["NATSOPS_KILL_AT"] = str(point)
        getattr(self, step)()
        del self.environment["NATSOPS_KILL_AT"]
        if intact:
            self.prove(self.sets()[-1], every_key=True)

    def newest_is_intact(self) -> bool:
        with contextlib.suppress(FaultError):
            for name in self.sets()[-1:]:
                self.prove(name, every_key=True)
                return True
        return False

    def writing(self, *, reads_data: bool = False) -> dict[str, Any]:
        recipients = [str(one.to_public()) for one in self.keys[-1:]]
        given = {"recipients": recipients, "take_over": self.take_over, "identity_file": self.key_file(every=True)}
        if recipients and self.metadata_key:
            given["metadata_recipients"] = [str(self.metadata_key.to_public())]
            if not reads_data:
                given["identity_file"] = str(self.home / "metadata-key")
        return given

    def prove(self, name: str, *, every_key: bool = False) -> None:
        rounds.delete_all(self.judge)
        where = {"path": f"{self.place.address}/APP", "store": self.place.options, "set": name}
        key = self.key_file(every=every_key)
        done = run_module("jetstream_account_restore", {**self.judge.connection(), **where, "identity_file": key})
        if done.get("failed"):
            raise FaultError(f"the set {name} cannot be restored: {done['msg']}")
        if messages(self.judge) != self.contents[name]:
            raise FaultError(f"the set {name} has other messages than were backed up")
        self.counts["restores"] += 1

    def publish(self) -> None:
        for name in oracle.stream_names(self.live):
            if self.chance.random() < 0.4:
                rounds.publish(self.live, f"{name}.x", self.chance.randbytes(200))

    def night(self) -> None:
        self.publish()
        self.backup()
        self.copy()

    def follow(self) -> None:
        """Short continuous backups. They would carry a lost stream along for a while, so a backup goes first."""
        self.directory = None
        if self.backup():
            for _job in range(self.chance.randint(1, 3)):
                self.publish()
                self.store("account_archive", duration=0.1, interval=5)

    def backup(self) -> bool:
        mode = self.chance.choice(["full", *["incremental"] * 3])
        return self.store("account_backup", sets=True, mode=mode, chain_max=self.chance.choice("002"))

    def store(self, module: str, **how: Any) -> bool:
        # A new host names its first set by the clock. Nights are more than seconds apart.
        newest = max(self.contents, default="")
        wait_for(lambda: f"{datetime.datetime.now(datetime.UTC):%Y%m%dT%H%M%SZ}" > newest, 10, "the next second")
        where = (
            {"path": str(self.directory)} if self.directory else {"path": f"{self.place.address}/APP", **self.writing()}
        )
        done = self.run(module, **self.live.connection(), **where, **how)
        # A killed run can have committed its set.
        self.contents.update((name, messages(self.live)) for name in self.sets() if name not in self.contents)
        if done:
            self.counts["increments"] += sum("new_messages" in one for one in done["streams"])
            self.contents[done["set"]] = messages(self.live)
            if not self.directory:
                self.prove(done["set"])
        return done is not None

    def copy(self) -> None:
        if self.directory and self.directory.exists():
            given = {"path": str(self.directory), "dest": self.place.address, **self.writing()}
            if self.chance.random() < 0.5:
                del given["identity_file"]
            done = self.run("backup_copy", **given, sets=self.chance.choice(["new", "new", "all"]))
            if done and done["current"]:
                self.prove(done["newest"])

    def prune(self) -> None:
        done = self.run("backup_prune", path=f"{self.place.address}/APP", keep_last=self.chance.choice([1, 1, 2, 3]))
        good = [one["set"] for one in done["kept"] if one["set"] not in done["damaged"]] if done else []
        if good:
            self.prove(good[-1], every_key=True)
        elif done and done["removed"]:
            raise FaultError("sets were removed although none is whole")

    def other_key(self) -> None:
        self.keys.append(pyrage.x25519.Identity.generate())

    def rekey(self) -> None:
        if not self.keys or self.chance.random() < 0.6:
            self.other_key()
        given = {name: value for name, value in self.writing(reads_data=True).items() if name != "take_over"}
        if self.run("backup_rekey", path=f"{self.place.address}/APP", **given):
            self.prove(self.sets()[-1])

    def new_host(self) -> None:
        self.hosts += 1
        self.directory = self.home / f"host{self.hosts}" / "APP" if self.chance.random() < 0.5 else None
        self.log.append(f"  its directory: {self.directory}")

    def harm(self) -> None:
        keys = [key for key in self.place.names() if not key.startswith("at-work/")]
        if not keys:
            return
        key, how = self.chance.choice(keys), self.chance.choice(["lose", "cut", "flip"])
        content = self.place.read(key)
        at = self.chance.randrange(max(len(content), 1))
        self.log.append(f"  {how} {key} at {at}")
        if how == "lose":
            self.place.delete(key)
        else:
            rest = bytes([content[at] ^ 1]) + content[at + 1 :] if how == "flip" and content else b""
            self.place.write(key, content[:at] + rest)
        if "sets/" in key:
            self.precious.clear()  # which set stands in for it then depends on what else is lost

    def lose(self) -> None:
        """A stream is deleted, or comes back empty. The newest set at the place must stay if it is known to be good."""
        sets, name = self.sets(), self.chance.choice(oracle.stream_names(self.live))
        current = sets and sets[-1] == max(self.contents) and self.contents[sets[-1]] == messages(self.live)
        if current and self.contents[sets[-1]][name] and self.newest_is_intact():
            self.precious.add(sets[-1])
        rounds.delete(self.live, [name])
        if self.chance.random() < 0.5:
            rounds.create_streams(self.live, [name])
        else:
            self.create()

    def play(self, steps: int) -> None:
        for step in ["night", *self.chance.choices(list(STEPS), list(STEPS.values()), k=steps)]:
            self.log.append(step)
            getattr(self, step)()


def messages(server: Server) -> dict[str, Any]:
    return {name: oracle.dump(server, name) for name in oracle.stream_names(server)}


def play(seeds: Any, steps: int, say: Any = print, plant: str = "") -> tuple[list[str], collections.Counter[str]]:
    """Play seeds, odd ones on S3. Returns the faults, each with its log, and how often runs ended how."""
    faults, counts = [], collections.Counter[str]()
    with Server(Options()) as live, Server(Options()) as judge, ObjectStore() as s3:
        for seed in seeds:
            with tempfile.TemporaryDirectory(prefix="natsops-places-") as home:
                place = Prefix(s3, str(seed)) if seed % 2 else Folder(Path(home))
                case = Case(seed, live, judge, place, Path(home), plant)
                try:
                    case.play(steps)
                except FaultError as fault:
                    faults.append("\n".join([f"FAULT seed {seed}: {fault}", *case.log]))
                    say(faults[-1], flush=True)
                counts.update(case.counts, cases=1)
            if plant and faults:
                break
    return faults, counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="the first one")
    parser.add_argument("--seconds", type=float, default=1800, help="0 plays one seed")
    parser.add_argument("--steps", type=int, default=30)
    parser.add_argument("--plant", default="", choices=store_faults.PLANTED, help="a bug that must be found")
    given = parser.parse_args()
    end = time.monotonic() + given.seconds

    def seeds() -> Any:
        seed = given.seed
        while seed == given.seed or time.monotonic() < end:
            yield seed
            seed += 1

    faults, counts = play(seeds(), given.steps, plant=given.plant)
    print(
        f"from seed {given.seed}: {len(faults)} faults;", ", ".join(f"{n} {name}" for name, n in sorted(counts.items()))
    )
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
