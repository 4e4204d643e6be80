# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Parse addresses of servers, and separate the login from them, so that it is never printed."""

from __future__ import annotations

import dataclasses
import re
import typing as t
import urllib.parse

from ..errors import OptionsError

SCHEMES = ("nats", "tls", "ws", "wss")
_SECRET = re.compile(r"//[^\s,]*@")


def without_secrets(text: str) -> str:
    """Remove users, passwords and tokens from all addresses in a text."""
    return _SECRET.sub("//", text)


def secrets_in(servers: t.Iterable[str]) -> set[str]:
    """Return the passwords and tokens in addresses, encoded and decoded. Invalid addresses are read too."""
    found = set()
    for server in split_servers(str(server) for server in servers):
        has_user, at, _place = server.partition("://")[2].rpartition("@")
        if at:
            user, colon, password = has_user.partition(":")
            secret = password if colon else user
            found |= {secret, urllib.parse.unquote(secret)} - {""}
    return found


@dataclasses.dataclass(frozen=True)
class Login:
    """The login in an address: user and password, or a token."""

    user: str | None = None
    password: str | None = dataclasses.field(default=None, repr=False)
    token: str | None = dataclasses.field(default=None, repr=False)


def split_servers(servers: t.Iterable[str]) -> tuple[str, ...]:
    """Return a list of URLs: split at commas, without white space, with C(nats://) if the scheme is missing."""
    found = [part.strip() for server in servers for part in server.split(",") if part.strip()]
    return tuple(part if "://" in part else f"nats://{part}" for part in found)


def take_apart(server: str) -> tuple[str, Login | None]:
    """Return an address without its login, and the login. Raises OptionsError for an invalid address."""
    shown = without_secrets(server)
    try:
        parts = urllib.parse.urlsplit(server)
        user_part, has_user, place = parts.netloc.rpartition("@")
        host, port = parts.hostname, urllib.parse.urlsplit(f"//{place}").port
    except ValueError:
        host, port, parts = None, None, urllib.parse.urlsplit("nats:")
    if not host or parts.scheme not in SCHEMES or port == 0 or "@" in parts.path:
        raise OptionsError(
            f"servers: {shown!r} is not the address of a server. Write it as nats://host:port (or tls://, ws://, wss://);"
            " in a user or password, write reserved characters such as '@', ':' and '/' percent-encoded."
        )
    clean = urllib.parse.urlunsplit(parts._replace(netloc=place))
    if not has_user:
        return clean, None
    user, has_password, password = user_part.partition(":")
    if not has_password:
        return clean, Login(token=urllib.parse.unquote(user))
    return clean, Login(urllib.parse.unquote(user), urllib.parse.unquote(password))


def take_login(servers: t.Iterable[str]) -> tuple[tuple[str, ...], Login | None]:
    """Return the addresses without their logins, and the common login. Raises OptionsError if the logins differ."""
    taken = [take_apart(server) for server in servers]
    logins = list(dict.fromkeys(login for _server, login in taken if login))
    if len(logins) > 1:
        raise OptionsError(
            "servers: the addresses name different users. Leave them out there and give user and password, or token."
        )
    return tuple(server for server, _login in taken), logins[0] if logins else None
