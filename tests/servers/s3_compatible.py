# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""S3 servers other than MinIO. Each has an empty bucket `backups`, and listens only on loopback."""

from __future__ import annotations

import contextlib
import json
import subprocess
from pathlib import Path

from botocore.exceptions import BotoCoreError, ClientError

from servers import process, wait_for
from servers.object_store import ACCESS_KEY, SECRET_KEY, ObjectStore
from servers.packages import from_conda


class _Compatible(ObjectStore):
    def command(self) -> list[str]:
        """The command that starts the server."""
        raise NotImplementedError

    def start(self) -> None:
        with (self.home / "log").open("ab") as log:
            environment = {"HOME": str(self.home), "TMPDIR": str(self.home)}
            self.process = subprocess.Popen(
                self.command(), cwd=self.home, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        try:
            wait_for(lambda: not process.is_free(self.port) and self._is_writable(), 120, "a writable bucket")
        except BaseException:
            self.kill()
            raise

    def _is_writable(self) -> bool:
        client = self.client()
        with contextlib.suppress(BotoCoreError, ClientError):
            if not client.list_buckets()["Buckets"]:
                client.create_bucket(Bucket="backups")
            client.put_object(Bucket="backups", Key="ready", Body=b"ready")
            client.delete_object(Bucket="backups", Key="ready")
            return True
        return False


class Rclone(_Compatible):
    """`rclone serve s3`. It ignores If-None-Match, and has neither versions nor object lock."""

    VERSION = "1.73.3"

    def command(self) -> list[str]:
        return [
            *(str(from_conda("rclone", self.VERSION, "bin/rclone")), "serve", "s3", str(self.home / "data")),
            *("--addr", f"127.0.0.1:{self.port}", "--auth-key", f"{ACCESS_KEY},{SECRET_KEY}"),
            *("--cert", str(self.tls.server_cert), "--key", str(self.tls.server_key)),
        ]


class SeaweedFS(_Compatible):
    """Master, volume server, filer and S3 gateway in one process."""

    VERSION = "4.18"

    def __init__(self) -> None:
        super().__init__()
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        self._ports = dict(zip([*names, "s3.port.grpc"], process.free_ports(7), strict=True))
        keys = {"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}
        user = {"name": "tester", "credentials": [keys], "actions": ["Admin"]}
        (self.home / "users.json").write_text(json.dumps({"identities": [user]}))

    def kill(self) -> None:
        super().kill()
        for port in self._ports.values():  # no option moves these sockets
            for socket in Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                socket.unlink()

    def command(self) -> list[str]:
        options = {
            **self._ports,
            **dict.fromkeys(("ip", "ip.bind", "s3.ip.bind"), "127.0.0.1"),
            "dir": self.home / "data",
            "master.telemetry": "false",
            "master.peers": "none",
            "master.volumeSizeLimitMB": 256,
            "volume.max": 64,
            "filer.localSocket": self.home / "filer.sock",
            "s3": "true",
            "s3.port": self.port,
            "s3.port.iceberg": 0,
            "s3.localSocket": self.home / "s3.sock",
            "s3.config": self.home / "users.json",
            "s3.cert.file": self.tls.server_cert,
            "s3.key.file": self.tls.server_key,
        }
        program = from_conda("seaweedfs", self.VERSION, "bin/weed")
        return [str(program), "server", *(f"-{name}={value}" for name, value in options.items())]
