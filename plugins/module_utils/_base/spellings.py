# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How nats-server, the `nats` CLI and S3 spell the values of choices and switches. Users copy them from there."""

from __future__ import annotations

import contextlib
import re
import typing as t

from .choices import InputError
from .values import duration

AUTO: t.Final = "auto"
TlsFirst = t.Union[bool, t.Literal["auto"]]
_TRUE, _FALSE = ("true", "yes", "on", "y", "t", "1", "1.0"), ("false", "no", "off", "n", "f", "0", "0.0")
#: By the name of the option. Case, spaces, hyphens and underscores never matter, so they need no entry.
_CHOICES: dict[str, dict[str, tuple[str, ...]]] = {
    "ack_policy": {"flow_control": ("fc",)},
    "cipher": {"chachapoly": ("chacha", "ChaCha20-Poly1305"), "aes": ("AES-GCM",)},
    "compression": {"s2": _TRUE, "none": _FALSE},
    "deliver_policy": {"new": ("next",), "last_per_subject": ("subject",)},
    "discard": {"old": ("DiscardOld",), "new": ("DiscardNew",)},
    "mail_security": {"tls": ("ssl", "smtps")},
    "priority_policy": {"pinned_client": ("pinned",)},
    "retention": {"workqueue": ("work", "workq")},
    "storage": {"file": ("f",), "memory": ("m",)},
}
#: Options that are true or false here, and a choice in the service.
_SWITCHES: dict[str, dict[str, bool | None]] = {
    "compression": {"s2": True, "none": False},
    "path_style": {"path": True, "virtual": False, AUTO: None},
}


def _plain(value: object) -> str:
    return re.sub(r"[\s_-]", "", str(value)).lower()


def choice(name: str, value: t.Any, choices: t.Iterable[str]) -> t.Any:
    """The choice of the option `name` that the value means. An unknown value is returned as it is."""
    others = _CHOICES.get(name, {})
    return next((one for one in choices if _plain(value) in map(_plain, (one, *others.get(one, ())))), value)


def switch(name: str, value: t.Any) -> t.Any:
    """The truth value that a service's word means for the option `name`. Any other value is returned as it is."""
    return _SWITCHES.get(name, {}).get(_plain(value), value)


def tls_first(value: object, label: str) -> TlsFirst:
    """Read a value of nats-server's `handshake_first`. Raises InputError.

    With `auto` or a duration, a server accepts both orders of the handshake. So the client accepts both too.
    """
    text = str(value).strip().lower()
    if text in _TRUE or text in _FALSE:
        return text in _TRUE
    if text in (AUTO, "auto_fallback"):
        return AUTO
    with contextlib.suppress(InputError):
        if text[-1:].isalpha():
            return AUTO if duration(text, label) else True
    raise InputError(
        f"{label} must be true, false, auto or a duration such as 300ms, like the server's handshake_first setting."
    )
