# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Operators and accounts with post-quantum keys. The server proves the keys of the tests by accepting them."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_account_id
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import connect
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.resolver import open_resolver

from servers import credentials
from servers.ansible import run_module
from servers.tenants import Deployment

pytestmark = pytest.mark.min_server("2.15.4")


@pytest.mark.parametrize("algorithm", credentials.ML_DSA)
async def test_the_signing_key_and_the_account_are_recognized(make_server, tmp_path, algorithm):
    site = Deployment(make_server(auth="jwt", algorithm=algorithm, start=False), tmp_path)
    connection = await connect(make_options(site.servers.connection("sys")))
    try:
        resolver = await open_resolver(connection)
        ((jwt,),) = (await resolver.lookup([resolver.system_account])).values()
    finally:
        await connection.close()
    assert jwt.issuer in resolver.issuers
    assert credentials.make_key("operator", algorithm).public not in resolver.issuers
    assert is_account_id(site.servers.monitor("/varz")["system_account"])
    assert not is_account_id(jwt.issuer)


@pytest.mark.parametrize("option", ["credentials", "nkey_seed"])
def test_a_user_seed_is_unsupported(make_server, tmp_path, option):
    server, path = make_server(auth="jwt", algorithm="ML-DSA-44"), tmp_path / "login"
    key = credentials.make_key("user", "ML-DSA-44")
    claims = {"type": "user", **key.own_claims}
    credentials.write_creds(
        path, credentials.encode_jwt(server.setup.account_keys["APP"], key.public, "", claims), key.seed
    )
    if option == "nkey_seed":
        path.write_text(key.seed)
    result = run_module(
        "jetstream_account_backup", {"servers": [server.url], option: str(path), "path": str(tmp_path / "APP")}
    )
    assert result["error"] == "authentication_failed"
    assert all(word in result["msg"] for word in (str(path), "post-quantum", "not supported", "Ed25519")), result["msg"]
    assert key.seed not in str(result)


def test_a_server_that_forbids_ed25519(make_server, tmp_path):
    server = make_server(auth="jwt", algorithm="ML-DSA-44", start=False, extra={"allowed_algorithms": ["ML-DSA-44"]})
    server.start()
    result = run_module("jetstream_account_backup", {**server.connection(), "path": str(tmp_path / "APP")})
    assert (result["error"], "allowed_algorithms" in result["msg"]) == ("authentication_failed", True), result["msg"]
