# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An auth callout in operator mode needs credentials and a secret. Its service sees what the `nats` CLI would send."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
import yaml

from integration.events.test_event_sources import Rules, source
from integration.expect import fails, run_here, works
from integration.runbook import Runbooks
from integration.versions import test_nats_py
from servers import oracle
from servers.ansible import playbook_environment
from servers.callout import SECRETS, Callout
from servers.oracle import Cli
from tools import cores
from tools.awx import job, load

Json = dict[str, Any]
APP, SYS = SECRETS["APP"], SECRETS["SYS"]
INFO = "jetstream_info"


@pytest.fixture(scope="module")
def callout(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callout]:
    with Callout(server_version, tmp_path_factory.mktemp("callout")).running() as running:
        yield running


def login(callout: Callout, **secret: str) -> Json:
    return {"servers": callout.server.urls, "credentials": callout.sentinel, **secret}


def ask(callout: Callout, subject: str, body: Any = None) -> Json:
    return oracle.ask(callout.server, subject, body, user_credentials=callout.direct)


def test_credentials_with_a_token_or_a_password(callout: Callout, tmp_path: Path) -> None:
    ask(callout, "STREAM.CREATE.ONE", {"name": "ONE"})
    path = str(tmp_path / "one")
    works("jetstream_stream_backup", {**login(callout, token=APP), "stream": "ONE", "path": path})
    ask(callout, "STREAM.DELETE.ONE")
    works("jetstream_stream_restore", {**login(callout, user="u", password=APP), "path": path})
    assert ask(callout, "STREAM.INFO.ONE")["config"]["name"] == "ONE"
    ask(callout, "STREAM.DELETE.ONE")


def test_a_refusal_names_the_callout(callout: Callout, tmp_path: Path) -> None:
    fails(INFO, login(callout), "authentication_failed", "auth callout", "set token", "user and password")
    context = tmp_path / "wrong.json"
    context.write_text(json.dumps({"url": callout.server.url, "creds": callout.sentinel, "token": "wrong-s3cret"}))
    refused = fails(INFO, {"context": str(context)}, "authentication_failed", "auth callout", "check token")
    assert "s3cret" not in json.dumps(refused)


CREDS = "the sentinel"
#: The context, the environment, and the login in the address of the environment or else of the context.
SOURCES: list[tuple[Json, Json, str]] = [
    ({}, {"NATS_CREDS": CREDS, "NATS_TOKEN": APP}, ""),
    ({}, {"NATS_CREDS": CREDS, "NATS_USER": APP}, ""),
    ({}, {"NATS_CREDS": CREDS, "NATS_URL": True}, quote(APP, safe="")),
    ({}, {"NATS_CREDS": CREDS, "NATS_URL": True}, f"u:{quote(APP, safe='')}"),
    ({"creds": CREDS, "token": APP}, {}, ""),
    ({"creds": CREDS}, {"NATS_TOKEN": APP}, ""),
    ({"creds": CREDS, "token": "other"}, {"NATS_TOKEN": APP}, ""),
    ({"token": APP}, {"NATS_CREDS": CREDS}, ""),
    ({"creds": CREDS, "token": "other"}, {}, f"u:{quote(APP, safe='')}"),
    ({"creds": CREDS, "token": "other"}, {"NATS_URL": True}, f"u:{quote(APP, safe='')}"),
    ({}, {"NATS_CREDS": CREDS}, f"u:{quote(APP, safe='')}"),
    ({"user_jwt": 1, "user_seed": 5, "token": APP}, {}, ""),
]


@pytest.mark.parametrize(("context", "environment", "address"), SOURCES)
def test_the_cli_sends_the_same(
    context: Json, environment: Json, address: str, callout: Callout, nats_cli: Cli, tmp_path: Path
) -> None:
    url = callout.server.url.replace("//", f"//{address}@" if address else "//")
    lines = Path(callout.sentinel).read_text().splitlines()

    def filled(value: Any) -> str:
        return (
            url if value is True else lines[value] if isinstance(value, int) else value.replace(CREDS, callout.sentinel)
        )

    own = {"url": callout.server.url if "NATS_URL" in environment else url}
    (tmp_path / "own.json").write_text(json.dumps(own | {name: filled(one) for name, one in context.items()}))
    env = {"NATS_CONTEXT": str(tmp_path / "own.json"), **{name: filled(one) for name, one in environment.items()}}
    callout.seen.clear()
    subprocess.run([nats_cli.path, "stream", "ls"], env={**env, "HOME": str(tmp_path)}, check=True, timeout=60)
    (wanted,) = callout.seen
    result = works(INFO, {"_ansible_verbosity": 4}, env=env)
    assert callout.seen[1:] == [wanted]
    assert "s3cret" not in json.dumps(result)


@pytest.mark.parametrize("line", [cores.NATS_PY[0], cores.NATS_PY[-1], "unknown"])
def test_each_nats_py(line: str, callout: Callout, tmp_path: Path) -> None:
    library = test_nats_py.future_release(tmp_path) if line == "unknown" else cores.nats_py(line)
    for secret in ({"token": APP}, {"user": "u", "password": APP}):
        result = test_nats_py.run("info", login(callout, **secret), library)
        assert not result.get("failed"), result


def test_runbooks_and_the_inventory(callout: Callout, tmp_path: Path) -> None:
    ask(callout, "STREAM.CREATE.KEPT", {"name": "KEPT"})
    system = login(callout, token=SYS)
    accounts = [{"name": "APP", **login(callout, user="u", password=APP)}]
    runbooks = Runbooks(callout.server, tmp_path, jetstream_system=system, jetstream_accounts=accounts)
    runbooks.secrets = ["s3cret"]
    for verb in ("backup", "assess"):
        ran = runbooks.finish(runbooks.start(verb))
        assert ran.code == 0, ran.output
        assert "account_not_checked" not in json.dumps(ran.report)
    assert list(runbooks.repository.glob("*/latest/KEPT/backup.json"))

    inventory = tmp_path / "nats.jetstream.yml"
    inventory.write_text(yaml.safe_dump({"plugin": "natsops.jetstream.cluster", **system}))
    command = [sys.executable, "-m", "ansible", "inventory", "-i", str(inventory), "--list"]
    listed = subprocess.run(command, env=playbook_environment(tmp_path), capture_output=True, text=True, check=True)
    assert callout.server.name in json.loads(listed.stdout)["_meta"]["hostvars"]
    assert "s3cret" not in listed.stdout + listed.stderr


async def test_an_event_source(callout: Callout) -> None:
    await asyncio.to_thread(
        ask, callout, "STREAM.CREATE.EVENTS", {"name": "EVENTS", "subjects": ["$JS.EVENT.ADVISORY.STREAM.>"]}
    )
    rules = Rules()
    async with source(
        "advisories", rules, {**login(callout, token=APP), "stream": "EVENTS", "events": ["stream_created"]}
    ):
        await rules.until(lambda: ask(callout, "CONSUMER.NAMES.EVENTS")["consumers"])
        await asyncio.to_thread(ask, callout, "STREAM.CREATE.NEW", {"name": "NEW"})
        await rules.until(lambda: "NEW" in rules.streams())


@pytest.mark.parametrize("kind", ["NATS JetStream account", "NATS system account"])
@pytest.mark.parametrize("secret", [{"token": APP}, {"username": "u/1", "password": APP}], ids=["token", "password"])
@pytest.mark.parametrize("scheme", ["nats://", ""])
def test_credentials_of_awx(kind: str, secret: Json, scheme: str, callout: Callout, tmp_path: Path) -> None:
    (found,) = (one for one in load.content()["controller_credential_types"] if one["name"] == kind)
    servers = f"{callout.server.url.replace('nats://', scheme)}, {callout.server.url}"
    inputs = {"servers": servers, "credentials": Path(callout.sentinel).read_text(), **secret}
    job.inject(found, inputs if "system" in kind else {**inputs, "account": "APP"}, tmp_path)
    (context,) = (one for one in (tmp_path / "env").iterdir() if one.read_text().startswith('{"url"'))
    assert not run_here(INFO, {"context": str(context)}).get("failed")
    assert callout.seen[-1].get("user") == secret.get("username")
