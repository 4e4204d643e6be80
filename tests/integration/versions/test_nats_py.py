# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups on each tested nats-py and on an unknown one; the TLS options on the oldest and the newest."""

from __future__ import annotations

import json
import os
import shutil
import ssl
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from integration.expect import delete_stream, make_stream
from servers import PASSWORD, Options, Server, oracle, process
from servers.ansible import collections_path
from servers.binaries import nats_cli
from servers.receivers import Mail, Webhook, mail_options, receiver
from tools import cores

pytestmark = pytest.mark.timeout(900)
Json = dict[str, Any]
#: Ends a module that uses a shortcut. The library itself does not need these names.
TRAPS = """
class _Trap:
    def __set__(self, client, value):
        vars(client)[self.name] = value
    def __set_name__(self, owner, name):
        self.name = name
    def __get__(self, client, owner):
        import os, sys
        if "natsops" in sys._getframe(1).f_globals["__name__"]:
            os._exit(7)
        return vars(client)[self.name]
class Client(Client):
    _ps, _pending, _pongs, _flush_queue = _Trap(), _Trap(), _Trap(), _Trap()
"""


def run(module: str, args: Json, library: Path, python: Path | str = sys.executable, **environment: str) -> Json:
    done = subprocess.run(
        [python, "-m", f"ansible_collections.natsops.jetstream.plugins.modules.jetstream_{module}"],
        input=json.dumps({"ANSIBLE_MODULE_ARGS": args}),
        env={**os.environ, "PYTHONPATH": f"{library}{os.pathsep}{collections_path()}", **environment},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.stdout, (done.returncode, done.stderr)
    return dict(json.loads(done.stdout))


def future_release(root: Path, old: str = "", new: str = "") -> Path:
    """The newest nats-py with an unknown version, in which `old` is renamed."""
    library = shutil.copytree(cores.nats_py(cores.NATS_PY[-1]), root / "library", ignore=lambda *_all: ["__pycache__"])
    (metadata,) = library.glob("nats_py-*/METADATA")
    metadata.write_text("Metadata-Version: 2.1\nName: nats-py\nVersion: 2.99.0\n")
    for path in library.rglob("*.py"):
        path.write_text(path.read_text().replace(old, new) + (TRAPS if path.match("aio/client.py") else ""))
    return Path(library)


@pytest.mark.parametrize("line", [*cores.NATS_PY, "unknown"])
def test_a_backup_with_an_increment_is_restored(line: str, tmp_path: Path) -> None:
    library = future_release(tmp_path) if line == "unknown" else cores.nats_py(line)
    with Server(Options(tls="server")) as server:
        make_stream(server, "ONE", messages=12, size=900_000)
        args = {**server.connection(), "path": str(tmp_path / "one")}
        assert run("stream_backup", {**args, "stream": "ONE"}, library)["changed"]
        # The public interface of nats-py would keep only one of these headers.
        publish = [nats_cli(), *server.cli_arguments(), "pub", "--jetstream", "one.x", "x", "-H", "A:1", "-H", "A:2"]
        subprocess.run(publish, check=True, capture_output=True, timeout=60)
        assert run("stream_backup", {**args, "stream": "ONE", "mode": "incremental"}, library)["changed"]
        before = oracle.dump(server, "ONE")
        delete_stream(server, "ONE")
        restored = run("stream_restore", args, library)
        assert restored["changed"], restored
        assert oracle.dump(server, "ONE") == before


@pytest.mark.parametrize("hook", ["_process_msg", "_process_info"])
def test_a_release_without_a_needed_hook_is_refused(hook: str, tmp_path: Path) -> None:
    with Server() as server:
        result = run("info", server.connection(), future_release(tmp_path, hook, "_renamed"))
    assert result["error"] == "missing_library"
    assert "nats-py 2.99.0" in result["msg"]
    assert "'nats-py<2.18'" in result["msg"]


# --- TLS


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Certificates as the usual openssl commands make them: without key usage or key identifiers."""
    folder = tmp_path_factory.mktemp("openssl")
    (folder / "leaf.ext").write_text("subjectAltName=IP:127.0.0.1\n")
    (folder / "ca.ext").write_text("basicConstraints=CA:TRUE\n")
    new = "req -newkey rsa:2048 -nodes -subj /CN={0} -keyout {0}.key"
    commands = [f"{new.format(name)} -x509 -out {name}.pem" for name in ("ca", "other")]
    for name, signer, kind in (
        ("server", "ca", "leaf"),
        ("client", "ca", "leaf"),
        ("middle", "ca", "ca"),
        ("deep", "middle", "leaf"),
        ("forged", "client", "leaf"),
    ):
        sign = f"x509 -req -in request -CAcreateserial -CA {signer}.pem -CAkey {signer}.key"
        commands += [f"{new.format(name)} -out request", f"{sign} -extfile {kind}.ext -out {name}.pem"]
    for command in commands:
        subprocess.run(["openssl", *command.split()], cwd=folder, check=True, capture_output=True, timeout=60)
    with (folder / "forged.pem").open("a") as chain:
        chain.write((folder / "client.pem").read_text())
    return folder


@pytest.fixture(scope="module")
def ports(files: Path) -> Iterator[dict[str, int]]:
    """Servers by how they use TLS."""

    def tls(name: str = "server", **more: Any) -> Json:
        return {"tls": {"cert_file": f"{files}/{name}.pem", "key_file": f"{files}/{name}.key", **more}}

    ws, wss = process.free_ports(2)
    settings = {
        "plain": {},
        "late": {**tls(), "websocket": {"host": "127.0.0.1", "port": wss, **tls()}},
        "optional": {**tls(), "allow_non_tls": True, "websocket": {"host": "127.0.0.1", "port": ws, "no_tls": True}},
        "first": tls(handshake_first=True),
        "auto": tls(handshake_first="auto"),
        "mutual": tls(verify=True, ca_file=f"{files}/ca.pem"),
        "deep": tls("deep"),
        "forged": tls("forged"),
    }
    with ExitStack() as stack:
        servers = {name: stack.enter_context(Server(Options(extra=extra))) for name, extra in settings.items()}
        yield {"ws": ws, "wss": wss, **{name: server.port for name, server in servers.items()}}


CA = {"ca_cert": "ca.pem"}
#: The scheme and the server, the options, and a part of the refusal; empty if it connects.
CASES: list[tuple[str, Json, str]] = [
    ("tls late", CA, ""),
    ("nats late", CA, ""),
    ("nats late", {"SSL_CERT_FILE": "ca.pem"}, ""),
    ("nats late", {}, "unknown CA"),
    ("tls late", {"ca_cert": "other.pem"}, "not signed"),
    ("tls late", {"ca_cert": "server.pem"}, ""),
    ("tls deep", {"ca_cert": "middle.pem"}, ""),
    ("tls forged", CA, "verification (invalid CA certificate)"),
    ("nats late", {"validate_certs": False}, ""),
    ("nats plain", {"validate_certs": False}, ""),
    ("tls plain", {"validate_certs": False}, "not offer TLS"),
    ("nats plain", CA, "not offer TLS"),
    ("nats optional", {}, ""),
    ("nats optional", {"ca_cert": "other.pem"}, "not signed"),
    ("tls mutual", {**CA, "client_cert": "client.pem", "client_key": "client.key"}, ""),
    ("tls mutual", CA, "Set client_cert"),
    ("tls mutual", {**CA, "client_cert": "other.pem", "client_key": "other.key"}, "rejected"),
    ("tls first", {**CA, "tls_first": True}, ""),
    ("tls first", {**CA, "connect_timeout": 2}, "Set tls_first"),
    ("tls late", {**CA, "tls_first": True}, "Remove tls_first"),
    ("nats first", {**CA, "tls_first": "auto"}, ""),
    ("nats auto", {**CA, "tls_first": "auto"}, ""),
    ("nats late", {**CA, "tls_first": "300ms"}, ""),
    ("nats late", {"ca_cert": "other.pem", "tls_first": "auto"}, "not signed"),
    ("nats plain", {"tls_first": "auto"}, "not offer TLS"),
    ("wss wss", CA, ""),
    ("wss wss", {**CA, "tls_first": True}, ""),
    ("wss wss", {"ca_cert": "other.pem"}, "not signed"),
    ("ws ws", {"validate_certs": False}, ""),
    ("ws ws", CA, "not offer TLS"),
    ("ws ws", {"tls_first": True}, "not offer TLS"),
]


@pytest.mark.parametrize("line", [cores.NATS_PY[0], cores.NATS_PY[-1]])
@pytest.mark.parametrize(("address", "options", "refusal"), CASES, ids=lambda one: str(one).replace("'", ""))
def test_tls(address: str, options: Json, refusal: str, line: str, files: Path, ports: dict[str, int]) -> None:
    scheme, name = address.split()
    given = {key: str(files / one) if str(one).endswith((".pem", ".key")) else one for key, one in options.items()}
    environment = {key: given.pop(key) for key in options if key.isupper()}
    args = {"servers": f"{scheme}://127.0.0.1:{ports[name]}", "user": "app", "password": PASSWORD, **given}
    # The first has aiohttp. The second is Python 3.13 or newer, with strict defaults.
    python = sys.executable if scheme.startswith("ws") else cores.environment(cores.OLDEST_AND_NEWEST[1])
    result = run("info", args, cores.nats_py(line), python, **environment)
    assert result.get("error") == ("tls_failed" if refusal else None), result["msg"]
    assert refusal in result["msg"]


@pytest.mark.parametrize(
    ("name", "authority", "accepted"),
    [("late", "ca", True), ("late", "server", True), ("deep", "middle", True), ("forged", "ca", False)],
)
def test_the_nats_cli_judges_these_certificates_alike(
    name: str, authority: str, accepted: bool, files: Path, ports: dict[str, int]
) -> None:
    login = [f"--server=tls://app:{PASSWORD}@127.0.0.1:{ports[name]}", f"--tlsca={files}/{authority}.pem"]
    done = subprocess.run([nats_cli(), "--no-context", *login, "stream", "ls"], capture_output=True, check=False)
    assert (done.returncode == 0) is accepted, done.stderr


@pytest.mark.parametrize(("authority", "received"), [("ca", 1), ("other", 0)])
def test_notifications_trust_the_same_certificates(authority, received, files):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(files / "server.pem", files / "server.key")
    with receiver(Webhook, tls) as hook, receiver(Mail, tls) as mail:
        args = {
            "about": {"finding": "member_dead"},
            "ca_cert": f"{files}/{authority}.pem",
            "webhook": f"{hook.url}/200",
        }
        args |= {**mail_options(mail), "mail_security": "tls"}
        result = run("notify", args, files, cores.environment(cores.OLDEST_AND_NEWEST[1]))
    assert (len(hook.taken), len(mail.taken)) == (received, received), result
    assert str(result.get("warnings")).count("other.pem") == 2 - 2 * received
