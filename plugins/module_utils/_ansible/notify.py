# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that sends reports and findings to people. What cannot be sent is a warning, never a failure."""

from __future__ import annotations

import asyncio
import email.message
import email.utils
import functools
import http.client
import inspect
import json
import os
import smtplib
import socket
import ssl
import typing as t
import urllib.error
import urllib.parse

from ansible.module_utils import urls

from .._base.files import REPORT, FileError, read_text, unreadable
from .._base.notes import Note
from .._base.pem import pem_path
from .._base.proxies import proxy_fault, python_proxy, through
from .._base.shapes import parse_json, too_new
from .._base.times import with_both_names
from .._base.tls import client_context, why_unverified, with_common_rules
from .._nats.errors import OptionsError
from .._render.message import Message, of_finding, of_report
from .._render.report import OUTCOMES, SCHEMA
from .._repository.errors import NewerVersionError
from .argspec import ArgumentSpec
from .module import Context, Outcome

NOTIFY = ArgumentSpec(
    {
        "about": {"type": "raw", "required": True},
        "outcomes": {
            "type": "list",
            "elements": "str",
            "choices": list(OUTCOMES),
            "default": ["planned", "refused", "failed"],
        },
        "webhook": {"type": "str", "no_log": True},
        "webhook_format": {"type": "str", "choices": ["json", "chat"], "default": "json"},
        "webhook_token": {"type": "str", "no_log": True},
        "mail_to": {"type": "list", "elements": "str", "default": []},
        "mail_from": {"type": "str"},
        "mail_server": {"type": "str", "default": "localhost"},
        "mail_port": {"type": "int", "default": 25},
        "mail_security": {"type": "str", "choices": ["none", "starttls", "tls"], "default": "none"},
        "mail_user": {"type": "str"},
        "mail_password": {"type": "str", "no_log": True},
        "ca_cert": {"type": "path"},
        "timeout": {"type": "int", "default": 10},
    },
    required_together=(("mail_user", "mail_password"),),
)


def check_recipients(params: t.Mapping[str, t.Any]) -> None:
    """Raise OptionsError unless the options name a usable recipient."""
    if not (params["webhook"] or params["mail_to"]):
        raise OptionsError("The notification has no recipient. Set webhook, mail_to, or both.")
    url = urllib.parse.urlsplit(params["webhook"] or "")
    if params["webhook"] and (url.scheme not in ("http", "https") or not url.hostname):
        raise OptionsError("webhook must be a URL that starts with https:// or http://.")
    if params["mail_to"] and not params["mail_from"]:
        raise OptionsError("mail_to requires mail_from, the sender address.")


async def notify(context: Context) -> Outcome:
    """The work of jetstream_notify."""
    params = context.params
    check_recipients(params)
    about = params["about"]
    if not about or not isinstance(about, (str, dict)):
        raise OptionsError("about must be the path of a report, or a dictionary that contains a report or a finding.")
    if isinstance(about, dict) and about.get("schema") != SCHEMA:
        message = of_finding(about)
    else:
        report = about if isinstance(about, dict) else read_report(about, "about")
        # The scheduled jobs of a backup host set this variable.
        message = of_report(report, socket.gethostname(), os.environ.get("NATSOPS_INSTANCE", ""))
        if report["outcome"] not in params["outcomes"]:
            sentence = f"Nothing was sent: {report['outcome']} is not listed in outcomes."
            return Outcome(False, {"sent": [], "title": message.title}, sentence=sentence)
    ways: dict[str, t.Callable[[], list[Note]]] = {}
    post = functools.partial(_post, params, message)
    if params["webhook"]:
        url = urllib.parse.urlsplit(params["webhook"])
        ways[f"the webhook at {url.hostname}"] = post
    if params["mail_to"]:
        ways[f"the mail server {params['mail_server']}"] = lambda: _mail(params, message)
    sent, warnings = [], []
    for name, send in ways.items():
        if not context.check_mode:
            try:
                warnings += await asyncio.get_running_loop().run_in_executor(None, send)
            except (OSError, smtplib.SMTPException, http.client.HTTPException, urls.ConnectionError, ValueError) as exc:
                proxy = python_proxy(params["webhook"]) if send is post else ""
                fault = proxy_fault(proxy, f"{exc} {exc!r}")
                text = f"Could not deliver the notification to {name}: {fault or _why(exc, params['ca_cert'])}."
                text += "" if fault else through(proxy)
                warnings.append(Note("not_delivered", text, cause="send_failed"))
                continue
        sent.append(name)
    verb = "Would send" if context.check_mode else "Sent"
    sentence = f'{verb} "{message.title}" to {" and ".join(sent)}.' if sent else "Nothing was sent."
    return Outcome(bool(sent), {"sent": sent, "title": message.title}, warnings=tuple(warnings), sentence=sentence)


def read_report(path: str, option: str) -> dict[str, t.Any]:
    """The report of a runbook, from the file that this option names. Raises OptionsError."""
    try:
        report = parse_json(read_text(path, REPORT))
    except OSError as exc:
        raise OptionsError(f"{option}: {path} {unreadable(exc)}") from exc
    except ValueError as exc:
        raise OptionsError(f"{option}: {path} cannot be read: {exc}. Specify an unmodified runbook report.") from exc
    if newer := too_new(report, f"{option}: {path}", "schema"):
        raise NewerVersionError(newer)
    if not isinstance(report, dict) or report.get("schema") != SCHEMA:
        raise OptionsError(
            f"{option}: {path} is not a runbook report. Specify a file with schema {SCHEMA} (see "
            "docs/automation.md#reports)."
        )
    return with_both_names(report)


def _post(params: t.Mapping[str, t.Any], message: Message) -> list[Note]:
    content = message.chat() if params["webhook_format"] == "chat" else message.webhook()
    headers = {"Content-Type": "application/json"}
    if params["webhook_token"]:
        headers["Authorization"] = f"Bearer {params['webhook_token']}"
    ca_path = params["ca_cert"] and pem_path(params["ca_cert"])
    settings = {"ca_path": ca_path, "timeout": params["timeout"]}
    if "context" in inspect.signature(urls.Request).parameters:  # not in ansible-core 2.16
        settings["context"] = with_common_rules(urls.make_context(cafile=ca_path))
    # Without redirects, a token goes to no other address.
    request = urls.Request(follow_redirects="none", **settings)
    request.post(params["webhook"], data=json.dumps(content).encode(), headers=headers).close()
    return []


def _mail(params: t.Mapping[str, t.Any], message: Message) -> list[Note]:
    """Returns a warning for each recipient that the server has refused."""
    mail = email.message.EmailMessage()
    mail["Subject"], mail["From"], mail["To"] = message.title, params["mail_from"], ", ".join(params["mail_to"])
    # Mail services refuse a message without these, or take it for spam.
    mail["Date"] = email.utils.formatdate(usegmt=True)
    domain = email.utils.parseaddr(params["mail_from"])[1].rpartition("@")[2]
    mail["Message-ID"] = email.utils.make_msgid(domain=domain or "localhost")
    mail.set_content(message.body)
    context = client_context(params["ca_cert"])
    place, timeout = (params["mail_server"], params["mail_port"]), params["timeout"]
    secure = params["mail_security"]
    server = smtplib.SMTP_SSL(*place, timeout=timeout, context=context) if secure == "tls" else None
    with server or smtplib.SMTP(*place, timeout=timeout) as client:
        if secure == "starttls":
            client.starttls(context=context)
        if params["mail_user"]:
            client.login(params["mail_user"], params["mail_password"])
        refused = client.send_message(mail)
    return [
        Note(
            "not_delivered",
            f"Could not deliver the notification to {name}: mail server {place[0]} returned SMTP code {code}. Check "
            "mail_to.",
            cause="recipient_refused",
        )
        for name, (code, _text) in refused.items()
    ]


def _why(exc: Exception, ca_cert: str | None) -> str:
    """The reason without what was sent: an address can have a token, and a server can repeat a password."""
    if isinstance(exc, (FileError, FileNotFoundError)):
        return f"ca_cert {unreadable(exc, named=True).rstrip('.')}"
    if isinstance(exc, urllib.error.HTTPError):
        return f"it returned HTTP status {exc.code}"
    if isinstance(exc, smtplib.SMTPResponseException):
        return f"it returned SMTP code {exc.smtp_code}"
    if isinstance(exc, smtplib.SMTPRecipientsRefused):
        return "it rejected the recipients"
    if isinstance(exc, smtplib.SMTPNotSupportedError):
        return "it does not support STARTTLS or does not support authentication"
    if isinstance(exc, http.client.HTTPException) and not isinstance(exc, OSError):
        return "its response is not valid HTTP"
    reason = exc if isinstance(exc, ssl.SSLCertVerificationError) else getattr(exc, "reason", exc)
    if isinstance(reason, ssl.SSLCertVerificationError):
        return ". ".join(why_unverified(reason, ca_cert))
    return (getattr(reason, "strerror", None) or type(reason).__name__).lower()
