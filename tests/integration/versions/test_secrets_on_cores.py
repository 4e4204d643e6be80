# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No kind of secret reaches the output, a written file or syslog, on the oldest and the newest ansible-core."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from pyrage import x25519

from integration.expect import make_stream
from integration.versions.controller import Controller, Json, task
from servers import PASSWORD, Options, Server, process
from servers.config import ENCRYPTION_KEY, TOKEN
from servers.credentials import make_tls
from servers.syslog import Syslog
from tools import cores

#: PASSWORD, TOKEN, ENCRYPTION_KEY and each wrong secret have it, so that a part of one is found too.
MARK = "5f1c0a9e"
#: The error code if Ansible rejects the options. It logs nothing then.
REJECTED = "module_failed"
pytestmark = [
    pytest.mark.mounts,
    pytest.mark.timeout(1800),
    pytest.mark.parametrize("packed", [False, True], ids=["installed", "packed"]),
]


def wrong(kind: str) -> str:
    """A secret that no server accepts. A leak shows its kind."""
    return f"{kind}-{MARK}"


@dataclass
class Scene:
    """A server for each way to log in, the disk of an encrypted one, and an address where nothing listens."""

    plain: Server
    token: Server
    operator: Server
    encrypted: Server
    closed: str
    #: Secrets that people paste where a path belongs.
    pasted: dict[str, str]

    def address(self, login: str) -> str:
        return self.plain.url.replace("//", f"//{login}@")

    def leaks(self, controller: Controller, output: str, syslog: Syslog) -> list[str]:
        """Each secret that was printed, logged or written, with its place and the text before it."""
        lines = [one for secret in self.pasted.values() for one in secret.splitlines() if re.match(r"\w", one)]
        pattern = re.compile("|".join(map(re.escape, [MARK, ":zq7@", *(one for one in lines if len(one) > 20)])))
        files = [path for path in controller.home.rglob("*") if path.is_file() and not path.is_symlink()]
        texts = {str(path): path.read_text(encoding="utf-8", errors="replace") for path in files}
        texts |= {"output": output, "syslog": "\n".join(syslog.messages)}
        return [
            f"{place}: {text[max(0, found.start() - 60) : found.end()]}"
            for place, text in texts.items()
            for found in pattern.finditer(text)
        ]


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    with ExitStack() as stack:
        kinds = (Options(nkey=True), Options(auth="token"), Options(auth="jwt"), Options(encryption="chacha"))
        plain, token, operator, encrypted = (stack.enter_context(Server(options)) for options in kinds)
        for server in (plain, token, operator, encrypted):
            make_stream(server, "ONE")
        encrypted.stop()
        credentials = Path(operator.connection()["credentials"]).read_text(encoding="utf-8")
        pasted = {
            "credentials": credentials,
            "jwt": credentials.splitlines()[1],
            "seed": Path(plain.connection("app-nkey")["nkey_seed"]).read_text(encoding="utf-8").strip(),
            "key": make_tls(tmp_path_factory.mktemp("tls")).client_key.read_text(encoding="utf-8"),
            "identity": str(x25519.Identity.generate()),
        }
        yield Scene(plain, token, operator, encrypted, f"127.0.0.1:{process.free_ports(1)[0]}", pasted)


def store_keys(scene: Scene) -> Json:
    keys = {"access_key": "tester", "secret_key": wrong("secret-key"), "session_token": wrong("session-token")}
    return {"endpoint": f"http://user:{wrong('endpoint')}@{scene.closed}", "region": "here", **keys}


def notifications(scene: Scene) -> Json:
    return {
        "webhook": f"http://{scene.closed}/hooks/{wrong('webhook')}",
        "webhook_token": wrong("webhook-token"),
        "mail_to": ["ops@example.net"],
        "mail_from": "nats@example.net",
        "mail_server": "127.0.0.1",
        "mail_port": int(scene.closed.partition(":")[2]),
        "mail_security": "starttls",
        "mail_user": "nats",
        "mail_password": wrong("mail-password"),
    }


def calls(scene: Scene, controller: Controller) -> list[tuple[str, Json, str]]:
    """Modules with their options, and the error code of each. It is empty for success."""
    home, pasted, right = controller.home, scene.pasted, scene.address(f"app:{PASSWORD}")
    backups, app = str(home / "backups"), scene.plain.connection()
    jwt = {"url": scene.operator.url, "user_jwt": pasted["jwt"], "user_seed": pasted["credentials"].split()[-5]}
    identity = x25519.Identity.from_str(pasted["identity"])
    copies = f"file://{home}/copies"
    encrypted = {"path": copies, "verify": "full"}
    salvage = {"store_dir": str(scene.encrypted.store), "server_binary": str(scene.encrypted.program)}
    # repr() and JSON escape these characters, and a search for the value then misses it.
    escaped = f"a\\'\"é{wrong('escaped')}"
    nested = {"servers": [scene.address(f"sys:{wrong('nested')}")], "credentials": wrong("nested-pasted")}
    refused, invalid = "authentication_failed", "invalid_options"
    return [
        (
            "account_backup",
            {"servers": [right], "path": backups, "sets": True, "result_file": str(home / "result")},
            "",
        ),
        ("info", {**app, "password": wrong("password")}, refused),
        ("info", {"servers": scene.token.urls, "token": TOKEN}, ""),
        ("info", {"servers": scene.token.urls, "user": TOKEN}, ""),
        ("info", {"servers": [scene.token.url.replace("//", f"//{TOKEN}@")]}, ""),
        ("info", {"servers": [scene.address(f"app:%2F{wrong('encoded')}")]}, refused),
        ("info", {"servers": [scene.address("app:zq7")]}, refused),
        ("info", {"servers": scene.address(f"app:{wrong('before')},{wrong('after')}")}, invalid),
        ("info", {"servers": [right], "misspelt": True}, REJECTED),
        ("info", scene.operator.connection(), ""),
        ("info", scene.plain.connection("app-nkey"), ""),
        ("info", {"context": controller.write("address.json", {"url": right})}, ""),
        ("info", {"context": controller.write("jwt.json", jwt)}, ""),
        ("info", {"context": controller.write("wrong.json", {"url": app["servers"][0], "token": wrong("c")})}, refused),
        (
            "info",
            {
                "servers": scene.plain.urls,
                "credentials": pasted["credentials"],
                "nkey_seed": pasted["seed"],
                "client_key": pasted["key"],
                "ca_cert": wrong("pasted"),
                "context": pasted["jwt"],
            },
            "invalid_context",
        ),
        (
            "cluster_info",
            {**scene.plain.connection("sys"), "accounts": [{"name": "APP", "user": "app", "password": escaped}]},
            "",
        ),
        ("site_info", {**app, "origin": nested}, invalid),
        ("account_restore", {**app, "path": f"{backups}/latest", "system": nested}, ""),
        ("backup_copy", {"path": backups, "dest": copies, "recipients": [str(identity.to_public())]}, ""),
        ("backup_info", {**encrypted, "identity_command": f"env A={wrong('command')} echo {identity}"}, ""),
        ("backup_info", {**encrypted, "identity_file": str(identity)}, invalid),
        ("backup_copy", {"path": backups, "dest": f"s3://key:{wrong('dest')}@b", "store": store_keys(scene)}, invalid),
        ("backup_info", {"path": "nats-object://b", "store": {"servers": nested["servers"]}}, "store_denied"),
        ("salvage", {**salvage, "path": str(home / "salvaged"), "encryption_key": ENCRYPTION_KEY}, ""),
        ("salvage", {**salvage, "path": str(home / "lost"), "encryption_key": wrong("encryption")}, "store_encrypted"),
        ("notify", {"about": {"code": "x", "severity": "critical", "msg": "x"}, **notifications(scene)}, ""),
    ]


@pytest.mark.parametrize("line", cores.OLDEST_AND_NEWEST)
def test_modules(line: str, packed: bool, scene: Scene, tmp_path: Path) -> None:
    with Syslog() as syslog:
        controller = Controller(cores.environment(line), tmp_path, prefix=syslog.prefix)
        # In newer versions, only this puts the options into the result.
        controller.environment["ANSIBLE_INJECT_INVOCATION"] = "true"
        cases = calls(scene, controller)
        # Ansible quotes the playbook around a failed task, so the values are in the inventory.
        variables = {f"{name}_{index}": value for index, case in enumerate(cases) for name, value in case[1].items()}
        tasks = [
            task(module, **{name: f"{{{{ {name}_{index} }}}}" for name in options})
            for index, (module, options, _error) in enumerate(cases)
        ]
        # This Python has the libraries for object stores and encryption.
        variables |= {"natsops_pack_modules": packed, "ansible_python_interpreter": sys.executable}
        played = controller.play(tasks, variables, "-vvvv")
        (controller.home / "results.json").rename(controller.home / "first.json")
        output, results, errors = played.output, played.results, [error for *_call, error in cases]
        for environment, error in (
            ({"NATS_URL": scene.address(f"app:{PASSWORD}")}, ""),
            ({"NATS_URL": scene.plain.url, "NATS_USER": "app", "NATS_PASSWORD": wrong("v")}, "authentication_failed"),
            ({"NATS_URL": scene.token.url, "NATS_TOKEN": TOKEN, "NATS_NKEY": scene.pasted["seed"]}, "invalid_options"),
        ):
            both = [task("info"), task("info", misspelt=True)]
            played = controller.play(both, {"natsops_pack_modules": packed}, "-vvvv", **environment)
            output, results, errors = output + played.output, results + played.results, [*errors, error, REJECTED]
    assert scene.leaks(controller, output, syslog) == []
    assert [one.get("error") if one["failed"] else "" for one in results] == errors
    invoked = [one for one in syslog.messages if re.search(r"natsops\.jetstream\.\w+.*: Invoked with .*=", one)]
    assert len(invoked) == len(errors) - errors.count(REJECTED)
    assert f"servers=['{scene.address('app:********')}']" in invoked[0]
    assert "module_args" in output
    assert "DEPRECATION" not in output


@pytest.mark.parametrize("line", cores.OLDEST_AND_NEWEST)
def test_runbooks(line: str, packed: bool, scene: Scene, tmp_path: Path) -> None:
    with Syslog() as syslog:
        controller = Controller(cores.environment(line), tmp_path, prefix=syslog.prefix)
        home = controller.home
        controller.environment = {
            "ANSIBLE_CALLBACKS_ENABLED": "natsops.jetstream.report",
            "NATSOPS_RUN_PAGES": str(home / "pages"),
            "ANSIBLE_LOG_PATH": str(home / "ansible.log"),
        }
        accounts = [
            {"name": "APP", "servers": [scene.address(f"app:{PASSWORD}")]},
            {"name": "OTHER", **scene.plain.connection("other")},
        ]
        shared = {
            "natsops_pack_modules": packed,
            "jetstream_repository": str(home / "backups"),
            "jetstream_reports": str(home / "reports"),
            "jetstream_notifications": notifications(scene),
        }
        failing = {
            "jetstream_system": {"servers": [scene.address(f"sys:{wrong('system')}")]},
            "jetstream_accounts": [
                {"name": "APP", "servers": [scene.address(f"app:{wrong('account')}")]},
                {"name": "OTHER", "servers": scene.plain.urls, "credentials": scene.pasted["credentials"]},
            ],
        }
        place = {"backup_copies": [{"dest": f"s3://key:{wrong('dest')}@b", "store": store_keys(scene)}]}
        extra = json.dumps({"restore_accounts": [{**accounts[1], "name": "APP"}], "restore_account": "APP"})
        runs = [
            ("backup", {"jetstream_accounts": accounts}, [], scene.plain.url),
            ("restore", {}, ["-e", f"@{controller.write('extra.json', extra)}", "--check"], scene.plain.url),
            ("backup", {}, [], scene.address(f"app:{PASSWORD}")),
            ("backup", failing, [], scene.plain.url),
            ("assess", failing, [], scene.plain.url),
            ("backup", place, [], scene.address(f"app:{wrong('variable')}")),
        ]
        ended = [
            controller.run(f"natsops.jetstream.{verb}", {**shared, **own}, "-vvvv", *words, NATS_URL=url)
            for verb, own, words, url in runs
        ]
    output = "".join(printed for _code, printed in ended)
    assert scene.leaks(controller, output, syslog) == []
    assert [bool(code) for code, _printed in ended] == [False] * 3 + [True] * 3, output[-5000:]
    assert len(list((home / "reports").glob("backup-2*.json"))) == 4
    assert list((home / "pages").iterdir())
    for module in ("account_backup", "notify"):
        assert any(re.search(f"jetstream_{module}.*: Invoked with ", one) for one in syslog.messages)
    assert "DEPRECATION" not in output


def test_a_secret_that_only_the_controller_knows_stays_out_of_syslog(packed: bool, tmp_path: Path) -> None:
    """From 2.22 on, Ansible passes on what it has registered, such as the content of vaults."""
    with Syslog() as syslog:
        controller = Controller(cores.environment(cores.OLDEST_AND_NEWEST[1]), tmp_path, prefix=syslog.prefix)
        path = f"{tmp_path}/{{{{ hidden | ansible.builtin.register_secret }}}}"
        controller.play([task("backup_info", path=path)], {"natsops_pack_modules": packed, "hidden": wrong("vault")})
    (logged,) = (one for one in syslog.messages if "jetstream_backup_info" in one)
    assert f"path={tmp_path}/$REDACTED$" in logged
