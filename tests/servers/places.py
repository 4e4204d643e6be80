# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Places for copies of backups besides the S3 server: a JetStream object store, a directory, and emulated clouds."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import re
import shutil
import ssl
import subprocess
import tempfile
import urllib.parse
import urllib.request
from email.utils import formatdate
from pathlib import Path
from typing import Any

from servers import Options, Server, process, wait_for
from servers.binaries import nats_cli
from servers.config import User
from servers.credentials import make_tls
from servers.object_store import ObjectStore
from servers.packages import from_npm

#: The rights that the page about copies lists.
PERMISSIONS = {
    "publish": {
        "allow": [
            "$JS.API.INFO",
            "$JS.API.STREAM.INFO.*",
            "$JS.API.STREAM.MSG.GET.OBJ_backups",
            "$JS.API.STREAM.PURGE.OBJ_backups",
            "$JS.API.CONSUMER.CREATE.OBJ_backups.>",
            "$JS.API.CONSUMER.MSG.NEXT.OBJ_backups.>",
            "$O.backups.>",
        ]
    },
    "subscribe": {"allow": ["_INBOX.>"]},
}


class NatsBucket:
    """The bucket `backups` in a cluster of its own, with TLS, for a user with the fewest rights."""

    address = "nats-object://backups"

    def __init__(self) -> None:
        self.server = Server(Options(tls="server", users=(User("copies", permissions=PERMISSIONS),)))
        self.home = self.server.root

    @property
    def options(self) -> dict[str, Any]:
        """The option `store` of the modules."""
        return self.server.connection("copies")

    def start(self) -> None:
        """Start the server, and wait until it answers."""
        self.server.start()

    def kill(self) -> None:
        """Kill the server at once."""
        self.server.kill()

    def __enter__(self) -> NatsBucket:
        self.start()
        command = [str(nats_cli()), *self.server.cli_arguments(), "object", "add", "backups"]
        subprocess.run(command, check=True, capture_output=True, timeout=60)
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.server.close()


class Directory:
    """A directory, which needs no server."""

    options = None

    def __init__(self) -> None:
        self._temporary = tempfile.TemporaryDirectory(prefix="natsops-place-")
        self.home = Path(self._temporary.name)
        self.address = f"file://{self.home}"

    def __enter__(self) -> Directory:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._temporary.cleanup()


class GoogleBucket(ObjectStore):
    """The S3 server, as the client of Google Cloud Storage sees it.

    Google's XML interface has the requests of S3, with its own logins and conditions. This server looks at neither of
    them: everybody may do everything, and an object can be overwritten where Google would refuse it.
    """

    address = "gs://backups"

    @property
    def options(self) -> dict[str, Any]:
        """The option `store` of the modules."""
        kept = {name: value for name, value in super().options.items() if name in ("endpoint", "ca_cert")}
        return {**kept, "credentials": str(self.home / "account.json")}

    def __enter__(self) -> GoogleBucket:
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric import rsa

        key = rsa.generate_private_key(65537, 2048).private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        about = {"type": "service_account", "client_email": "copies@tests", "private_key_id": "1"}
        (self.home / "account.json").write_text(json.dumps({**about, "private_key": key.decode()}), encoding="utf-8")
        self.start()
        resources = ["arn:aws:s3:::backups", "arn:aws:s3:::backups/*"]
        everybody = {"Effect": "Allow", "Principal": "*", "Action": ["s3:*"], "Resource": resources}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [everybody]})
        self.client(login=super().options).put_bucket_policy(Bucket="backups", Policy=policy)
        return self


class AzureBucket:
    """Azurite, Microsoft's emulator of Azure Blob Storage, with an empty container `backups`."""

    address = "az://backups"
    # The emulator's only account; everybody knows its key.
    _account = "devstoreaccount1"
    _key = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="

    def __init__(self) -> None:
        (self.port,) = process.free_ports(1)
        self.home = Path(tempfile.mkdtemp(prefix="natsops-azure-"))
        self.tls = make_tls(self.home)
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def options(self) -> dict[str, Any]:
        """The option `store` of the modules."""
        endpoint = f"https://localhost:{self.port}/{self._account}"
        return {"endpoint": endpoint, "ca_cert": str(self.tls.ca), "access_key": self._account, "secret_key": self._key}

    def start(self) -> None:
        """Start the emulator, and wait until it answers."""
        program = from_npm("azurite", "3.35.0", "dist/src/blob/main.js")
        command = ["node", str(program), "--silent", "--disableTelemetry", "--blobPort", str(self.port)]
        command += ["--cert", str(self.tls.server_cert), "--key", str(self.tls.server_key)]
        self.process = process.spawn([*command, "--location", str(self.home / "data")], self.home / "log")
        wait_for(lambda: not process.is_free(self.port), 60, "an answer of Azurite")

    def kill(self) -> None:
        """End the emulator in good order: it writes down only every few seconds which objects it has."""
        if self.process is not None:
            self.process.terminate()
            self.process.wait()
            self.process = None

    def __enter__(self) -> AzureBucket:
        self.start()
        self._ask("PUT")
        return self

    def names(self, prefix: str) -> set[str]:
        """The names of all objects that begin like this."""
        return set(self.sizes(prefix))

    def sizes(self, prefix):
        """The same with their sizes."""
        listed = re.findall(r"<Name>([^<]+).*?<Content-Length>(\d+)", self._ask("GET", comp="list", prefix=prefix))
        return {name: int(size) for name, size in listed}

    def archive(self, blob):
        """Move a blob into the archive tier, as a lifecycle rule does."""
        self._ask("PUT", f"/{blob}", {"x-ms-access-tier": "Archive"}, comp="tier")

    def _ask(self, method: str, blob: str = "", headers: dict[str, str] | None = None, **query: str) -> str:
        """Send a request about the container or a blob, signed as Azure wants it."""
        if not blob:
            query["restype"] = "container"
        headers = {**(headers or {}), "x-ms-date": formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
        signed = method + "\n" * 12 + "".join(f"{name}:{value}\n" for name, value in headers.items())
        signed += f"/{self._account}/{self._account}/backups{blob}"
        signed += "".join(f"\n{name}:{value}" for name, value in sorted(query.items()))
        digest = hmac.digest(base64.b64decode(self._key), signed.encode(), hashlib.sha256)
        headers["Authorization"] = f"SharedKey {self._account}:{base64.b64encode(digest).decode()}"
        url = f"{self.options['endpoint']}/backups{blob}?{urllib.parse.urlencode(query)}"
        request = urllib.request.Request(url, method=method, headers=headers)
        trust = ssl.create_default_context(cafile=str(self.tls.ca))
        with urllib.request.urlopen(request, context=trust, timeout=30) as answer:
            return str(answer.read(), "utf-8")

    def __exit__(self, *exc_info: object) -> None:
        if self.process is not None:
            process.kill(self.process)
        shutil.rmtree(self.home, ignore_errors=True)
