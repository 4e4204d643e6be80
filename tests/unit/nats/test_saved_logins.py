# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Contexts, credentials, seeds and TLS files as people save them."""

from __future__ import annotations

import json
import ssl
import textwrap
from pathlib import Path

import nkeys
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import _tls_context
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError, TlsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.logins import login_arguments
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import Options, load_context
from cryptography.hazmat.primitives import serialization

from servers.credentials import TlsFiles, make_tls
from tools.saving import COMMENTED, PASTED, SAVED

SEED = bytes(nkeys.encode_seed(bytes(range(32)), nkeys.PREFIX_BYTE_USER)).decode()
JWT = "eyJ0." + "abc-_" * 40
CREDENTIALS = f"""-----BEGIN NATS USER JWT-----
{JWT}
------END NATS USER JWT------

**********
Keep the seed secret.

-----BEGIN USER NKEY SEED-----
{SEED}
------END USER NKEY SEED------
"""


def saved(path: Path, content: bytes) -> str:
    path.write_bytes(content)
    return str(path)


@pytest.mark.parametrize("way", SAVED)
def test_a_context(tmp_path: Path, way: str) -> None:
    text = json.dumps({"URL": " nats://n:1 ", "user": "J\xfcrgen", "password": " p "}, indent=2, ensure_ascii=False)
    found = load_context(saved(tmp_path / "c.json", SAVED[way](text)), {})
    assert found == {"servers": ("nats://n:1",), "user": "J\xfcrgen", "password": " p "}


def test_a_secret_in_a_file_of_its_own(tmp_path: Path) -> None:
    context = saved(tmp_path / "c.json", json.dumps({"token": f"file://{tmp_path}/my%20token"}).encode())
    saved(tmp_path / "my token", SAVED["powershell"]("gr\xfcn\n"))
    assert load_context(context, {}) == {"token": "gr\xfcn"}
    saved(tmp_path / "my token", "gr\xfcn\n".encode("cp1252"))
    with pytest.raises(OptionsError, match=r"ANSI.*UTF-8"):
        load_context(context, {})


@pytest.mark.parametrize("way", [*SAVED, *COMMENTED, "wrapped"])
def test_credentials(tmp_path: Path, way: str) -> None:
    wrapped = {"wrapped": lambda text: text.replace(JWT, "\n".join(textwrap.wrap(JWT, 72))).encode()}
    clean = login_arguments(Options(user_jwt=JWT, user_seed=SEED))
    found = login_arguments(
        Options(credentials=saved(tmp_path / "c", {**SAVED, **COMMENTED, **wrapped}[way](CREDENTIALS)))
    )
    assert (found["user_jwt_cb"](), found["signature_cb"]("nonce")) == (JWT.encode(), clean["signature_cb"]("nonce"))


@pytest.mark.parametrize("way", [*SAVED, *COMMENTED])
@pytest.mark.parametrize("text", [f"Seed of the backup\n{SEED}\n", f'"{SEED.lower()}"\n'], ids=["titled", "quoted"])
def test_a_seed(tmp_path: Path, way: str, text: str) -> None:
    path = saved(tmp_path / "seed", {**SAVED, **COMMENTED}[way](text))
    assert login_arguments(Options(nkey_seed=path)) == {"nkeys_seed_str": SEED}


@pytest.fixture(scope="module")
def tls(tmp_path_factory: pytest.TempPathFactory) -> TlsFiles:
    return make_tls(tmp_path_factory.mktemp("tls"))


@pytest.mark.parametrize("way", [*SAVED, *PASTED])
def test_tls_files_shake_hands(tls: TlsFiles, tmp_path: Path, way: str) -> None:
    files = {"ca_cert": tls.ca, "client_cert": tls.client_cert, "client_key": tls.client_key}
    given = {name: saved(tmp_path / name, {**SAVED, **PASTED}[way](one.read_text())) for name, one in files.items()}
    theirs = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=tls.ca)
    theirs.load_cert_chain(tls.server_cert, tls.server_key)
    theirs.verify_mode = ssl.CERT_REQUIRED
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = _tls_context(Options(**given)).wrap_bio(down, up, server_hostname="localhost")
    server = theirs.wrap_bio(up, down, server_side=True)
    for side in (client, server):
        with pytest.raises(ssl.SSLWantReadError):
            side.do_handshake()
    client.do_handshake()
    server.do_handshake()
    assert server.getpeercert()["subject"] == ((("commonName", "test client"),),)


def test_tls_files_that_cannot_be_used_name_the_cause(tls: TlsFiles, tmp_path: Path) -> None:
    key = serialization.load_pem_private_key(tls.client_key.read_bytes(), None)
    locked = [
        key.private_bytes(serialization.Encoding.PEM, form, serialization.BestAvailableEncryption(b"word"))
        for form in (serialization.PrivateFormat.PKCS8, serialization.PrivateFormat.TraditionalOpenSSL)
    ]
    lines = tls.ca.read_bytes().splitlines(keepends=True)
    for option, content, words in (
        ("ca_cert", ssl.PEM_cert_to_DER_cert(tls.ca.read_text()), "ca_cert file .* binary.*openssl x509 -inform der"),
        ("ca_cert", b"".join(lines[:-1]), r"ca_cert file .* BEGIN CERTIFICATE block"),
        ("ca_cert", b"".join(lines[:2] + lines[3:]), r"damaged.*Copy"),
        ("client_key", tls.client_cert.read_bytes(), r"client_key file .*BEGIN PRIVATE KEY"),
        ("client_key", tls.server_key.read_bytes(), r"client_key .*not match.*client_cert"),
        *(("client_key", one, "passphrase") for one in locked),
    ):
        given = {"client_cert": str(tls.client_cert), "client_key": str(tls.client_key)}
        with pytest.raises(TlsError, match=words):
            _tls_context(Options(**{**given, option: saved(tmp_path / "file", content)}))
