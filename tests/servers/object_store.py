# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real S3 server (MinIO) on loopback, for as long as a block runs.

The program is taken from PATH or from the cache, or installed into the cache from conda-forge with micromamba.
"""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import shutil
import ssl
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

from servers import process
from servers.binaries import BinaryError
from servers.credentials import make_tls
from servers.packages import program

ACCESS_KEY, SECRET_KEY = "tester", "a-secret-of-the-tests"
# The last one that wants a Content-MD5, as many S3 servers do.
VERSION = "2024.12.18"


def minio() -> Path:
    """Return the path of the server program. Raises BinaryError if it cannot be had."""
    return program("minio", "minio-server", VERSION)


def _add_md5(params: dict[str, Any], **_more: Any) -> None:
    params["headers"]["Content-MD5"] = base64.b64encode(hashlib.md5(params["body"]).digest()).decode()


class ObjectStore:
    """The server with an empty bucket `backups`. Use as a context manager."""

    address = "s3://backups"

    def __init__(self, region: str = "") -> None:
        """Without a region, the server takes any."""
        self.region = region
        (self.port,) = process.free_ports(1)
        self.home = Path(tempfile.mkdtemp(prefix="natsops-s3-"))
        (self.home / "data" / "backups").mkdir(parents=True)
        self.tls = make_tls(self.home)
        (self.home / "certs").mkdir()
        shutil.copy(self.tls.server_cert, self.home / "certs" / "public.crt")
        shutil.copy(self.tls.server_key, self.home / "certs" / "private.key")
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def options(self) -> dict[str, Any]:
        """The option `store` of the modules."""
        login = {"access_key": ACCESS_KEY, "secret_key": SECRET_KEY}
        return {"endpoint": f"https://localhost:{self.port}", "ca_cert": str(self.tls.ca), **login}

    def client(self, kind: str = "s3", login: dict[str, Any] | None = None) -> Any:
        """A client of boto3, for what the modules cannot do, with the owner's login or the one in such options."""
        # `make demo` runs this server without these.
        import boto3
        from botocore.config import Config

        given = login or self.options
        client = boto3.client(
            kind,
            endpoint_url=self.options["endpoint"],
            verify=self.options["ca_cert"],
            region_name="us-east-1",
            aws_access_key_id=given["access_key"],
            aws_secret_access_key=given["secret_key"],
            aws_session_token=given.get("session_token"),
            config=Config(s3={"addressing_style": "path"}, request_checksum_calculation="when_required"),
        )
        client.meta.events.register("before-call.s3.PutBucketLifecycleConfiguration", _add_md5)
        client.meta.events.register("before-call.s3.DeleteObjects", _add_md5)
        return client

    def login(self, policy: dict[str, Any]) -> dict[str, Any]:
        """The option `store` for a user who may do what this policy allows, and nothing else."""
        found = self.client("sts").assume_role(
            RoleArn="arn:aws:iam::0:role/any", RoleSessionName="tests", Policy=json.dumps(policy)
        )["Credentials"]
        names = {"access_key": "AccessKeyId", "secret_key": "SecretAccessKey", "session_token": "SessionToken"}
        return {**self.options, **{option: found[name] for option, name in names.items()}}

    def start(self) -> None:
        """Start the server, and wait until it serves its buckets."""
        environment = {
            **os.environ,
            "HOME": str(self.home),
            "MINIO_ROOT_USER": ACCESS_KEY,
            "MINIO_ROOT_PASSWORD": SECRET_KEY,
            "MINIO_SITE_REGION": self.region,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_PROMETHEUS_AUTH_TYPE": "public",
        }
        command = [str(minio()), "server", "--quiet", "--address", f"127.0.0.1:{self.port}"]
        command += ["--certs-dir", str(self.home / "certs"), str(self.home / "data")]
        self.process = subprocess.Popen(
            command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            try:
                # health/ready says yes before the buckets and the logins are loaded.
                self._ask("health/cluster")
                return
            except OSError:
                pass
            time.sleep(0.1)
        raise BinaryError("minio did not get ready in 60 s")

    def _ask(self, path: str) -> str:
        trust = ssl.create_default_context(cafile=str(self.tls.ca))
        with urllib.request.urlopen(f"{self.options['endpoint']}/minio/{path}", context=trust, timeout=2) as answer:
            return answer.read().decode()

    def traffic(self) -> tuple[int, int]:
        """How many requests the server has got since its start, and how many bytes went to and fro with them."""
        lines = [line for line in self._ask("metrics/v3/api/requests").splitlines() if 'type="s3"' in line]

        def total(name: str) -> int:
            return sum(int(float(line.rpartition(" ")[2])) for line in lines if line.startswith(f"minio_api_{name}"))

        return total("requests_total{"), total("requests_traffic_")

    def writes(self) -> int:
        """How many of those requests were no reads."""
        lines = self._ask("metrics/v3/api/requests").splitlines()
        counts = (re.fullmatch(r'minio_api_requests_total\{.*?\bname="(\w+)".*\} (\S+)', line) for line in lines)
        return sum(int(float(one[2])) for one in counts if one and not one[1].startswith(("Get", "Head", "List")))

    def kill(self) -> None:
        """Kill the server at once."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def __enter__(self) -> ObjectStore:
        self.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.kill()
        shutil.rmtree(self.home, ignore_errors=True)
