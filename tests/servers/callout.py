# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server in operator mode with an auth callout, and the service that answers it."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import json
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any

from nats.aio.msg import Msg

from . import oracle
from .config import Options
from .credentials import Key, encode_jwt, make_key, write_creds
from .server import Server

#: By account. They have characters that an address must encode.
SECRETS = {"APP": "app/s3cret@of:callout", "SYS": "sys,s3cret of%callout"}
_USER = {"type": "user", "subs": -1, "data": -1, "payload": -1}
_LIMITS = dict.fromkeys(("subs", "data", "payload", "imports", "exports", "conn", "leaf"), -1)
_JETSTREAM = dict.fromkeys(("mem_storage", "disk_storage", "streams", "consumer"), -1)


class Callout:
    """The service admits a client to the account whose secret it gives as its token or password.

    `sentinel`: the credentials that every client needs. `direct`: those of APP, without the callout. `seen`: the logins
    that the service was asked about.
    """

    def __init__(self, version: str, folder: Path) -> None:
        operator, service = make_key("operator"), make_key("user")
        self._keys = {name: make_key("account") for name in ("AUTH", "APP", "SYS")}
        auth = {"auth_users": [service.public], "allowed_accounts": [self._keys[name].public for name in SECRETS]}
        claims: dict[str, Any] = {
            "AUTH": {"limits": _LIMITS, "authorization": auth},
            "APP": {"limits": {**_LIMITS, **_JETSTREAM}},
            "SYS": {"limits": {**_LIMITS, "wildcards": True}},
        }
        system = self._keys["SYS"].public
        extra = {
            "operator": encode_jwt(operator, operator.public, "test", {"type": "operator", "system_account": system}),
            "system_account": system,
            "resolver": "MEMORY",
            "resolver_preload": {
                key.public: encode_jwt(operator, key.public, name, {"type": "account", **claims[name]})
                for name, key in self._keys.items()
            },
        }
        self.server = Server(Options(version=version, auth="none", extra=extra))
        self.sentinel = self._credentials(folder / "sentinel.creds", "AUTH", make_key("user"))
        self.direct = self._credentials(folder / "direct.creds", "APP", make_key("user"))
        self._service = self._credentials(folder / "service.creds", "AUTH", service)
        self.seen: list[dict[str, str]] = []

    def _credentials(self, path: Path, account: str, user: Key) -> str:
        return str(write_creds(path, encode_jwt(self._keys[account], user.public, path.stem, _USER), user.seed))

    @contextlib.contextmanager
    def running(self) -> Iterator[Callout]:
        """Start the server, and the service in a thread."""
        ready, stop = Future[None](), threading.Event()

        async def serve() -> None:
            client = await oracle.connect(self.server, user_credentials=self._service)
            try:
                await client.subscribe("$SYS.REQ.USER.AUTH", cb=self._answer)
                await client.flush()
                await client.flush()  # the first PING can overtake the subscription
                ready.set_result(None)
                await asyncio.to_thread(stop.wait)
            finally:
                await client.close()

        with self.server:
            thread = threading.Thread(target=asyncio.run, args=(serve(),))
            thread.start()
            try:
                ready.result(30)
                yield self
            finally:
                stop.set()
                thread.join()

    async def _answer(self, message: Msg) -> None:
        request = json.loads(base64.urlsafe_b64decode(message.data.split(b".")[1] + b"==="))["nats"]
        login, user = request["connect_opts"], request["user_nkey"]
        self.seen.append({name: login[name] for name in ("jwt", "user", "pass", "auth_token") if login.get(name)})
        given = login.get("auth_token"), login.get("pass")
        account = next((name for name, secret in SECRETS.items() if secret in given), None)
        answer = {"jwt": encode_jwt(self._keys[account], user, "admitted", _USER)} if account else {"error": "unknown"}
        claims, audience = {"type": "authorization_response", **answer}, request["server_id"]["id"]
        await message.respond(encode_jwt(self._keys["AUTH"], user, "answer", claims, aud=audience).encode())
