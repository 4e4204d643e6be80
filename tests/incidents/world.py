# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The servers, and the incidents that happen to them."""

from __future__ import annotations

import contextlib
import hashlib
import random
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nats.errors

from servers import oracle
from servers.cluster import Cluster
from servers.config import Options
from servers.server import Server, ServerError

from .application import Application, call, read
from .draws import Case
from .truth import MARKER, Seen

#: After these, the stream is another one even if it has the same messages.
RESETS = ("delete_stream", "empty_meta_file", "replace")


class World:
    def __init__(self, case: Case, version: str, home: Path, rng: random.Random) -> None:
        options, root = Options(version=version), home / "servers"
        self.endpoint = Cluster(options, root=root) if case.replicas else Server(options, root=root)
        self._nodes = self.endpoint.nodes if isinstance(self.endpoint, Cluster) else [self.endpoint]
        self.app = Application(case, rng)
        self._rng, self._stream = rng, self.app.stream
        self._meta = b""
        #: The digests of the payloads with a flipped bit.
        self.flipped: set[str] = set()
        #: The last reading.
        self.seen = Seen()

    @property
    def damaged(self) -> bool:
        return bool(self.flipped)

    def read(self) -> Seen:
        if isinstance(self.endpoint, Cluster):
            self.endpoint.settle()
        self.seen = read(self.endpoint, self._stream, damaged=self.damaged)
        return self.seen

    def traffic(self, name: str, **options: Any) -> list[str]:
        try:
            return call(self.endpoint, lambda js: getattr(self.app, name)(js, **options))
        except (nats.errors.Error, oracle.OracleError, AssertionError):
            if not (self.damaged and "critical write error" in self._nodes[0].tail(200)):
                raise
        # A server that cannot remove a corrupt message stores no other until its restart.
        self.restart()
        return []

    def _holder(self) -> Server:
        """The server that clients read the stream from."""
        is_placed = isinstance(self.endpoint, Cluster) and self.seen.exists
        return self.endpoint.stream_leader(self._stream) if is_placed else self._nodes[0]

    @contextlib.contextmanager
    def _down(self, nodes: list[Server], *, killed: bool = False, healthy: bool = True) -> Iterator[None]:
        for node in nodes:
            node.kill() if killed else node.stop()
        yield
        try:
            self.endpoint.start(wait=healthy)
        except ServerError:
            if not (self.damaged and "Error recreating stream" in nodes[0].log()):
                raise
            # It cannot load a stream whose limit has to remove a corrupt message. The operator gives the files up.
            nodes[0].stop()
            shutil.rmtree(self._directory())
            self.endpoint.start()
        if healthy:
            self.traffic("declare_bystander")
        else:
            self._nodes[0].wait_listening()

    def _directory(self) -> Path:
        return self._holder().store / "jetstream" / "APP" / "streams" / self._stream

    def _ask(self, operation: str, body: dict[str, Any] | None = None) -> None:
        if self.seen.exists:
            response = oracle.request(self.endpoint, f"STREAM.{operation}.{self._stream}", body, timeout=30)
            assert self.damaged or "error" not in response, response

    @contextlib.contextmanager
    def without_limit(self) -> Iterator[None]:
        self.read()  # an earlier restore can have created the stream
        config = oracle.stream_info(self.endpoint, self._stream)["config"]
        self._ask("UPDATE", {**config, "max_msgs": -1})
        yield
        self._ask("UPDATE", config)

    def restart(self) -> None:
        with self._down([self._holder()]):
            pass

    def kill(self) -> None:
        with self._down([self._holder()], killed=True):
            pass

    def purge(self) -> None:
        self._ask("PURGE")

    def purge_subject(self) -> None:
        """Not that of a deleted key. `Application.compact` makes that very request, as ordinary traffic."""
        last = {one.subject: one.sha256 for one in sorted(self.seen.messages)}
        if subjects := sorted(one for one in last if last[one] != MARKER):
            self._ask("PURGE", {"filter": self._rng.choice(subjects)})

    def purge_oldest(self) -> None:
        self._ask("PURGE", {"keep": len(self.seen.messages) // 2 + 1})

    def delete_message(self) -> None:
        if self.seen.messages:
            wanted = {"last_by_subj": self._rng.choice(sorted(self.seen.messages)).subject}
            if found := oracle.request(self.endpoint, f"STREAM.MSG.GET.{self._stream}", wanted).get("message"):
                self._ask("MSG.DELETE", {"seq": found["seq"], "no_erase": True})

    def delete_stream(self) -> None:
        self._ask("DELETE")

    def lose_disk(self) -> None:
        node = self._holder()
        try:
            with self._down([node], killed=True):
                node.wipe()
        except ServerError:
            if "consumer assignment error" not in node.tail():
                raise
            # The server has replayed the restore that created an R1 stream. Its consumers need another restart.
            with self._down([node]):
                pass

    def copy_disk(self) -> None:
        with self._down(self._nodes):
            for node in self._nodes:
                shutil.rmtree(node.root / "image", ignore_errors=True)
                shutil.copytree(node.store, node.root / "image")

    def roll_back_disk(self) -> None:
        with self._down(self._nodes, killed=True):
            for node in self._nodes:
                node.wipe()
                shutil.copytree(node.root / "image", node.store)

    def flip_bit(self) -> None:
        """In the payload of a message that the stream has."""
        live = {one.sha256 for one in self.seen.messages}
        with self._down(self._nodes):
            places = [
                (block, found.end() - 1, digest)
                for block in sorted(self._directory().glob("msgs/*.blk"))
                for found in re.finditer(rb"message-\d{8}-[0-9a-f]{24}", block.read_bytes())
                if (digest := hashlib.sha256(found[0]).hexdigest()) in live
            ]
            if places:
                block, offset, digest = self._rng.choice(places)
                content = bytearray(block.read_bytes())
                content[offset] ^= 1
                block.write_bytes(content)
                self.flipped.add(digest)

    def has_dropped_messages(self) -> bool:
        """Whether the server says so. Rebuilding its index drops the rest of the block with the flipped bit."""
        return self.damaged and self.seen.exists and "lost" in oracle.stream_info(self.endpoint, self._stream)["state"]

    def empty_meta_file(self) -> None:
        """The server then cannot load the stream, but keeps its messages."""
        if self.seen.exists:
            with self._down(self._nodes, healthy=False):
                self._meta = (self._directory() / "meta.inf").read_bytes()
                (self._directory() / "meta.inf").write_bytes(b"")

    def mend_meta_file(self) -> None:
        file = self._directory() / "meta.inf"
        with self._down(self._nodes):
            if file.exists() and not file.stat().st_size:
                file.write_bytes(self._meta)
