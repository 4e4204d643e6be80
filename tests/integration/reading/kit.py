# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server with a repository, and the modules that read it."""

import base64
import contextlib
import hashlib
import json
import time

import pyrage

from integration import rounds
from integration.archive.kit import Following
from integration.expect import fails, run_here, works
from servers import oracle, wait_for

KINDS = ("directory", "encrypted", "s3")
BUCKET = {"max_msgs_per_subject": 2, "allow_rollup_hdrs": True, "deny_delete": True, "discard": "new"}


class Repository:
    """An encrypted one has a recovery key in `where`, and a `metadata_key`."""

    def __init__(self, server, kind, home, s3=None):
        self.server, self.home, self.writing = server, home, {}
        self.where = {"path": str(home / "repository" / "APP")}
        if kind == "s3":
            self.where = {"path": f"s3://backups/{home.name}/APP", "store": s3.options}
        elif kind == "encrypted":
            self.metadata_key = str(home / "metadata_recipients")
            for name in ("recipients", "metadata_recipients"):
                key = pyrage.x25519.Identity.generate()
                (home / name).write_text(str(key))
                self.writing[name] = [str(key.to_public())]
            self.where = {"path": f"file://{home}/store/APP", "identity_file": str(home / "recipients")}

    def ask(self, subject, body=None):
        return oracle.ask(self.server, subject, body)

    def create(self, name, messages=0, **config):
        self.ask(f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], **config})
        self.publish(name, messages)

    def update(self, name, **config):
        self.ask(f"STREAM.UPDATE.{name}", {**oracle.stream_info(self.server, name)["config"], **config})

    def publish(self, name, count, token="x", **options):
        rounds.publish(self.server, f"{name}.{token}", *(b"%d" % one for one in range(count)), **options)

    def consumer(self, stream, name):
        config = {"durable_name": name, "ack_policy": "explicit"}
        self.ask(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})

    def backup(self, mode="incremental", **options):
        login = self.server.connection()
        return works(
            "jetstream_account_backup", {**login, **self.where, **self.writing, "sets": True, "mode": mode, **options}
        )

    def restore(self, **options):
        safety = {"safety_path": str(self.home / "safety")}
        return works("jetstream_account_restore", {**self.server.connection(), **self.where, **safety, **options})

    def info(self, **options):
        return works("jetstream_backup_info", {**self.where, "newest_only": True, "timeline": True, **options})

    def events(self, stream, **options):
        """The events after the first backup."""
        return [one for one in self.info(streams=[stream], **options)["timeline"] if one["recovery_point"]]

    def read(self, *, check=False, **options):
        return works("jetstream_backup_messages", {**self.where, **options}, check=check)

    def refuses(self, error, *words, **options):
        return fails("jetstream_backup_messages", {**self.where, **options}, error, *words)

    @contextlib.contextmanager
    def following(self, **options):
        """A continuous backup. Yields a function that waits until it has saved all that came before."""
        process = Following(self.server, **self.where, **self.writing, **options)

        def saved():
            # The interval that is running can have begun too early.
            for _interval in range(2):
                now = time.time_ns()
                self.publish("CLOCK", 1)
                wait_for(lambda now=now: self._newest() > now, 60, "the next recovery point")

        self.create("CLOCK")
        try:
            saved()
            yield saved
        finally:
            result = process.end()
        assert not result.get("failed"), result

    def _newest(self):
        found = run_here("jetstream_backup_info", {**self.where, "set": "latest"}).get("backups") or ()
        return max((oracle.parse_time(one["last_ts"]) for one in found if one["stream"] == "CLOCK"), default=0)


def exported(path):
    """The lines of an export, in the form of `oracle.dump`."""
    found = []
    for line in path.read_text(encoding="utf-8").splitlines():
        one = json.loads(line)
        data = base64.b64decode(one.get("data", ""), validate=True)
        headers, digest = base64.b64decode(one.get("hdrs", ""), validate=True), hashlib.sha256(data).hexdigest()
        assert one.get("text", None) == _text(data)
        found.append(
            oracle.Message(one["seq"], oracle.parse_time(one["time"]), one["subject"], headers, len(data), digest)
        )
    return found


def _text(data):
    with contextlib.suppress(UnicodeDecodeError):
        return data.decode()
    return None
