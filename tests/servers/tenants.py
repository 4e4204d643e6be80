# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A deployment in operator mode with a full resolver. Plain clients manage and inspect its tenants."""

from __future__ import annotations

import asyncio
import itertools
import json
import shutil
import time
from dataclasses import dataclass, field
from pathlib import Path

import nats
from nats.js.api import ExternalStream, StreamSource

from . import credentials
from .server import wait_for

LIMITS = {**dict.fromkeys(("subs", "data", "payload", "imports", "exports", "conn", "leaf"), -1), "wildcards": True}
JETSTREAM = dict.fromkeys(("mem_storage", "disk_storage", "streams", "consumer"), -1)


@dataclass
class Tenant:
    """`client`: the credentials of its application. `sent`: the acknowledged messages of its stream ORDERS."""

    name: str
    key: credentials.Key
    limits: dict
    signing_key: credentials.Key
    revocations: dict = field(default_factory=dict)
    #: Further claims of the account, such as its exports.
    claims: dict = field(default_factory=dict)
    sent: list = field(default_factory=list)
    client: Path | None = None
    jwt: str = ""

    @property
    def id(self):
        return self.key.public


class Deployment:
    """Starts a server or a cluster with `auth="jwt"`. `directory` gets the credentials of each tenant's backup user."""

    def __init__(self, servers, home):
        self.servers, self.nodes, self.home = servers, getattr(servers, "nodes", [servers]), home
        self.directory = home / "tenants"
        self.directory.mkdir(parents=True)
        # Each JWT is a second newer than the one before, without waiting.
        self._clock = itertools.count(int(time.time()) - 10_000)
        self._users = {}
        keys = servers.setup.account_keys
        client = servers.setup.identity("sys").credentials
        self.system = Tenant("SYS", keys["SYS"], LIMITS, self._key(), client=client)
        preload = {**dict.fromkeys(one.public for one in keys.values()), self.system.id: self.sign(self.system)}
        for node in self.nodes:
            resolver = {"type": "full", "dir": str(node.root / "resolver"), "allow_delete": True, "interval": "1h"}
            servers.setup.options.node_extra[node.name] = {"resolver": resolver, "resolver_preload": preload}
            if node.routes:  # to every member, as the manual asks
                node.routes = lambda: [f"nats-route://{one.host}:{one.cluster_port}" for one in self.nodes]
        servers.start()

    def sign(self, tenant, issuer=None, **times):
        signer = tenant.signing_key
        claims = {"type": "account", "limits": tenant.limits, "signing_keys": [signer.full or signer.public]}
        claims |= {"revocations": tenant.revocations, **tenant.key.own_claims, **tenant.claims}
        issuer = issuer or self.servers.setup.operator
        tenant.jwt = credentials.encode_jwt(issuer, tenant.id, tenant.name, claims, iat=next(self._clock), **times)
        return tenant.jwt

    def push(self, tenant, **more):
        self._request("UPDATE", self.sign(tenant, **more))
        wait_for(lambda: set(self.stored(tenant)) == {tenant.jwt}, 20, "the JWT on all servers")

    def delete(self, tenant):
        operator = self.servers.setup.operator
        self._request("DELETE", credentials.encode_jwt(operator, operator.public, "", {"accounts": [tenant.id]}))
        wait_for(lambda: set(self.stored(tenant)) == {None}, 20, "the deletion on all servers")

    def stored(self, tenant):
        """The account's JWT on the disk of each running server."""
        files = [node.root / "resolver" / f"{tenant.id}.jwt" for node in self.nodes if node.running]
        return [one.read_text() if one.exists() else None for one in files]

    def user(self, tenant, path=None, deny=(), **times):
        key = credentials.make_key("user")
        claims = {"type": "user", "subs": -1, "data": -1, "payload": -1, "issuer_account": tenant.id}
        claims["pub"] = {"deny": list(deny)}
        jwt = credentials.encode_jwt(tenant.signing_key, key.public, "user", claims, iat=next(self._clock), **times)
        path = credentials.write_creds(path or self.home / f"{key.public}.creds", jwt, key.seed)
        self._users[path] = key.public
        return path

    def revoke(self, tenant, user):
        tenant.revocations[self._users[user]] = next(self._clock)
        self.push(tenant)

    def add(self, name, messages=3, *, login=True, **config):
        tenant = Tenant(name, self._key(), LIMITS | JETSTREAM, self._key())
        self.push(tenant)
        tenant.client = self.user(tenant)
        if login:
            self.user(tenant, self.file(name))
        if messages:
            self._load(tenant)
            self._run(tenant.client, lambda nc: nc.jetstream(timeout=30).add_stream(name="ORDERS", **config))
            self.publish(tenant, messages)
        return tenant

    def add_sourcing(self, name, origin):
        """A tenant whose stream ORDERS sources that of another account."""
        shared = {"$JS.API.CONSUMER.>": "service", "$JS.FC.>": "service", "deliver.>": "stream"}
        exports = [{"subject": subject, "type": kind} for subject, kind in shared.items()]
        imports = [{**one, "account": origin.id} for one in exports]
        imports[0]["local_subject"] = "origin.CONSUMER.>"
        origin.claims["exports"] = exports
        self.push(origin)
        tenant = self.add(name, 0)
        tenant.claims["imports"], tenant.sent = imports, origin.sent
        self.push(tenant)
        source = StreamSource("ORDERS", external=ExternalStream("origin", "deliver"))
        self._load(tenant)
        self._run(tenant.client, lambda nc: nc.jetstream(timeout=30).add_stream(name="ORDERS", sources=[source]))
        wait_for(lambda: self.messages(tenant) == origin.sent, 30, "the sourced messages")
        return tenant

    def file(self, name):
        return self.directory / f"{name}.creds"

    def publish(self, tenant, number):
        async def work(nc):
            for _message in range(number):
                body = f"{tenant.id} {len(tenant.sent)}".encode()
                await nc.jetstream(timeout=30).publish("ORDERS", body)
                tenant.sent.append(body)

        self._run(tenant.client, work)

    def messages(self, tenant):
        """What the tenant's own client reads; `None` without the stream."""

        async def work(nc):
            js = nc.jetstream(timeout=30)
            try:
                last = (await js.stream_info("ORDERS")).state.last_seq
            except nats.js.errors.NotFoundError:
                return None
            return [(await js.get_msg("ORDERS", seq)).data for seq in range(1, last + 1)]

        return self._run(tenant.client, work)

    def admitted(self, user):
        """The number of servers that accept a login."""
        count = 0
        for node in self.nodes:
            try:
                self._run(user, lambda nc: nc.flush(), node.url)
                count += 1
            except nats.errors.Error as exc:
                if "authorization violation" not in str(exc).lower():
                    raise
        return count

    def rebuild(self):
        """Lose all servers with their stores and resolvers, and start new ones from the same configuration."""
        self.servers.kill()
        for node in self.nodes:
            node.wipe()
            shutil.rmtree(node.root / "resolver")
        self.servers.start()

    def _key(self):
        return credentials.make_key("account", self.servers.setup.options.algorithm)

    def _load(self, tenant):
        """Servers load an account on first use, and can reject its JetStream requests meanwhile."""
        running = [node for node in self.nodes if node.running]
        for node in running:
            self._run(tenant.client, lambda nc: nc.flush(), node.url)
        wait_for(
            lambda: all(
                node.monitor(f"/accountz?acc={tenant.id}")["account_detail"]["jetstream_enabled"] for node in running
            ),
            20,
            "JetStream for the account on all servers",
        )

    def _request(self, action, jwt):
        reply = self._run(self.system.client, lambda nc: nc.request(f"$SYS.REQ.CLAIMS.{action}", jwt.encode(), 20))
        assert "error" not in json.loads(reply.data), reply.data

    def _run(self, user, work, url=None):
        async def quiet(_error):
            pass

        async def run():
            login = {**self.servers.auth("sys"), "user_credentials": str(user)}
            nc = await nats.connect(
                url or self.servers.url, **login, allow_reconnect=False, connect_timeout=20, error_cb=quiet
            )
            try:
                return await work(nc)
            finally:
                await nc.close()

        return asyncio.run(run())
