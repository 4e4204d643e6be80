# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_notify and the page about a run: what people get of a runbook, judged by the servers that received it."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report

from servers import PASSWORD, Options, Server
from servers.ansible import playbook_environment, run_module
from servers.receivers import Mail, Webhook, mail_options, receiver
from servers.samples import make_streams

TOKEN = "t0ken-in-the-address"
SEED = "SUAGIEYODKBBTUMOB666Z5KA4FCWAZV7HWSGRHOD7MK6UM5IYLWLACH7DQ"
FINDING = {
    "finding": "member_dead",
    "change": "appeared",
    "objects": ["n3"],
    "severity": "critical",
    "detail": f"<!channel> {SEED}",
    "remedy": "Start it again.",
}


@pytest.fixture
def servers() -> Iterator[tuple[Any, Any]]:
    """An HTTP server and an SMTP server; what they got is in `taken`."""
    with receiver(Webhook) as hook, receiver(Mail) as mail:
        yield hook, mail


def undelivered(result: dict[str, Any], cause: str) -> str:
    """The warnings about failed deliveries with this cause, one per line."""
    found = result["warning_details"]
    return "\n".join(one["msg"] for one in found if (one["code"], one["cause"]) == ("not_delivered", cause))


def test_a_finding_reaches_a_chat_and_a_mailbox(servers: tuple[Any, Any]) -> None:
    hook, mail = servers
    address = f"http://127.0.0.1:{hook.server_address[1]}/200/{TOKEN}"
    options = {"about": FINDING, "webhook": address, "webhook_format": "chat", **mail_options(mail)}
    would = run_module("jetstream_notify", options, check=True)
    assert would["changed"] is True
    assert (hook.taken, mail.taken) == ([], [])
    done = run_module("jetstream_notify", options)
    assert done["sent"] == ["the webhook at 127.0.0.1", "the mail server 127.0.0.1"]
    ((_header, chat),) = hook.taken
    (message,) = mail.taken
    assert chat["text"] == "member_dead appeared: n3\n&lt;!channel&gt; (hidden)\nStart it again."
    assert message["Subject"] == "member_dead appeared: n3"
    assert message["To"] == "ops@example.net"
    assert SEED not in message.get_content()
    assert message["Date"].datetime.tzinfo is not None
    assert re.fullmatch(r"<[\w.]+@example\.net>", message["Message-ID"].strip())


def test_a_webhook_that_is_no_web_server_and_a_refused_recipient(servers: tuple[Any, Any]) -> None:
    _hook, mail = servers
    options = {**mail_options(mail), "mail_to": ["ops@example.net", "nobody@example.net"]}
    address = f"http://127.0.0.1:{mail.server_address[1]}/{TOKEN}"
    done = run_module("jetstream_notify", {"about": FINDING, "webhook": address, **options})
    assert (done["sent"], len(mail.taken)) == (["the mail server 127.0.0.1"], 1)
    assert re.search(r"webhook at 127\.0\.0\.1: .*not valid HTTP", undelivered(done, "send_failed"))
    assert re.search(r"nobody@example\.net: .*127\.0\.0\.1 .*550", undelivered(done, "recipient_refused"))


def test_a_message_that_cannot_be_sent_is_a_warning_without_the_address(servers: tuple[Any, Any]) -> None:
    hook, mail = servers
    address = f"http://127.0.0.1:{hook.server_address[1]}/500/{TOKEN}"
    mail.shutdown()
    mail.server_close()
    done = run_module("jetstream_notify", {"about": FINDING, "webhook": address, **mail_options(mail)})
    assert not done.get("failed")
    assert done["sent"] == []
    told = undelivered(done, "send_failed")
    assert re.search(r"webhook at 127\.0\.0\.1: \D*500", told)
    assert "mail server 127.0.0.1: connection refused" in told
    assert TOKEN not in json.dumps(done)


@pytest.mark.parametrize(
    ("options", "told"),
    [
        ({"about": FINDING}, "webhook, mail_to"),
        ({"about": FINDING, "webhook": "ops@example.net"}, "https://"),
        ({"about": FINDING, "mail_to": ["a@b"]}, "mail_from"),
        ({"about": "/nowhere.json", "webhook": "http://127.0.0.1:9/"}, "about: /nowhere.json"),
    ],
)
def test_a_wrong_option_is_named(options: dict[str, Any], told: str) -> None:
    done = run_module("jetstream_notify", options)
    assert (done["failed"], done["error"]) == (True, "invalid_options")
    assert told in done["msg"]


def test_a_runbook_sends_its_report_and_writes_its_page(
    servers: tuple[Any, Any], server_version: str, tmp_path: Path
) -> None:
    """Also when the webhook fails; and nothing that no_log hides is on the page."""
    hook, _mail = servers
    tasks = [
        {"name": "Secret", "ansible.builtin.command": "echo hidden-by-no-log", "no_log": True},
        {"name": "<b>Bold</b>", "ansible.builtin.fail": {"msg": f"<script>x</script> {SEED}"}, "ignore_errors": True},
    ]
    plays = [
        {"hosts": "localhost", "gather_facts": False, "tasks": tasks},
        {"import_playbook": "natsops.jetstream.backup"},
    ]
    (tmp_path / "play.yml").write_text(yaml.safe_dump(plays))
    pages = tmp_path / "pages"
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN"])
        variables = {
            "ansible_python_interpreter": sys.executable,
            "backup_path": str(tmp_path / "backups"),
            "jetstream_accounts": [{"name": "APP", **server.connection("app")}],
            "jetstream_notifications": {
                "webhook": f"http://127.0.0.1:{hook.server_address[1]}/500/{TOKEN}",
                "webhook_token": "bearer-t0ken",
                "outcomes": ["done"],
            },
        }
        (tmp_path / "vars.yml").write_text(yaml.safe_dump(variables))
        done = subprocess.run(
            [
                Path(sys.executable).parent / "ansible-playbook",
                "-i",
                "localhost,",
                "-c",
                "local",
                "play.yml",
                "-e@vars.yml",
            ],
            cwd=tmp_path,
            env=playbook_environment(
                tmp_path, ANSIBLE_CALLBACKS_ENABLED="natsops.jetstream.report", NATSOPS_RUN_PAGES=str(pages)
            ),
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
    output = done.stdout + done.stderr
    assert done.returncode == 0, output
    ((header, content),) = hook.taken
    assert header == "Bearer bearer-t0ken"
    assert (content["report"]["verb"], content["report"]["outcome"]) == ("backup", "done")
    assert re.search(r"webhook at 127\.0\.0\.1: \D*500", " ".join(output.split()))
    (page,) = pages.iterdir()
    assert f"page: {page}" in output
    assert page.stat().st_mode & 0o777 == 0o600
    text = page.read_text()
    assert content["report"]["sentence"] in text
    assert "&lt;b&gt;Bold&lt;/b&gt;" in text
    for secret in (SEED, TOKEN, PASSWORD, "hidden-by-no-log", "<script>x"):
        assert secret not in text


@pytest.mark.parametrize(
    ("outcome", "pattern", "taken"),
    [("done", "done .*outcomes", []), ("failed", "^Sent ", [f"Bearer {TOKEN}"])],
)
def test_only_the_chosen_outcomes_are_sent_with_the_token(
    servers: tuple[Any, Any], tmp_path: Path, outcome: str, pattern: str, taken: list[str]
) -> None:
    report = make_report({"verb": "backup", "started_at": "2026-11-22T10:00:00Z", "outcome": outcome})
    (tmp_path / "report.json").write_text(json.dumps(report), encoding="utf-8")
    hook = {"webhook": f"http://127.0.0.1:{servers[0].server_address[1]}/200/", "webhook_token": TOKEN}
    done = run_module("jetstream_notify", {"about": str(tmp_path / "report.json"), **hook})
    assert re.search(pattern, done["msg"])
    assert [header for header, _content in servers[0].taken] == taken


@pytest.mark.parametrize("options", [{"mail_security": "starttls"}, {"mail_user": "u", "mail_password": "p4ssword"}])
def test_no_mail_goes_out_without_the_protection_that_was_asked_for(servers: tuple[Any, Any], options: Any) -> None:
    mail = servers[1]
    done = run_module("jetstream_notify", {"about": FINDING, **mail_options(mail), **options})
    assert (done["sent"], mail.taken) == ([], [])
    assert "mail server 127.0.0.1" in undelivered(done, "send_failed")
