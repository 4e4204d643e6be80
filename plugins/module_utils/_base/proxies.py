# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says which HTTP proxy a request went through, and what that proxy did wrong. It never shows a login."""

from __future__ import annotations

import base64
import contextlib
import ipaddress
import os
import re
import typing as t
import urllib.parse

PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy", "no_proxy")
_TIMEOUT = 5.0
# How Python and obstore word the status of a response to CONNECT, and status 407 of any other request.
_TUNNEL = re.compile(r"Tunnel connection failed: (\d{3})")
_LOGIN = re.compile(r"ProxyAuthRequired|(?:status code: |HTTP Error |occurred \(|Tunnel connection failed: )407")
# A client resolves only the proxy's name, and connects only to the proxy. So these are not about the destination.
_DOWN = (
    ("Connection refused", "refused the connection"),
    ("dns error|gaierror|Name or service not known|name resolution", "has a host name that cannot be resolved"),
    ("No route to host|Network is unreachable", "is unreachable"),
)


def python_proxy(url: str, environment: t.Mapping[str, str] | None = None) -> str:
    """The host and port of the proxy that urllib, botocore and pip use for a URL; empty without one."""
    import urllib.request  # noqa: PLC0415  it loads slowly

    def variable(name: str) -> str:
        variables = os.environ if environment is None else environment
        return variables.get(name, variables.get(name.upper(), ""))

    parts = urllib.parse.urlsplit(url)
    bypass = urllib.request.proxy_bypass_environment  # type: ignore[attr-defined]
    if bypass(parts.netloc.rpartition("@")[2], {"no": variable("no_proxy")}):
        return ""
    return proxy_address(variable(f"{parts.scheme}_proxy"))


def obstore_proxy(url: str) -> str:
    """The same for obstore. Unlike Python, it prefers upper case, and knows ALL_PROXY and networks in NO_PROXY."""
    return proxy_address(_obstore_setting(url))


def tunnel_error(url: str) -> str:
    """Ask obstore's proxy for a tunnel to a URL, and return the error. obstore drops the status of a refusal."""
    import http.client  # noqa: PLC0415  it loads slowly

    setting, parts = _obstore_setting(url), urllib.parse.urlsplit(url)
    login = urllib.parse.unquote_to_bytes(setting.rpartition("@")[0].removeprefix("http://"))
    headers = {"Proxy-Authorization": f"Basic {base64.b64encode(login).decode()}"} if login else {}
    if setting.startswith("https://"):
        return ""  # http.client would send the login without TLS
    try:
        with contextlib.closing(http.client.HTTPConnection(proxy_address(setting), timeout=_TIMEOUT)) as connection:
            connection.set_tunnel(parts.hostname or "", parts.port or 443, headers)
            connection.connect()
    except (OSError, http.client.HTTPException) as exc:
        return str(exc)
    return ""


def _obstore_setting(url: str) -> str:
    def variable(name: str) -> str:
        return os.environ.get(name.upper(), os.environ.get(name, ""))

    parts = urllib.parse.urlsplit(url)
    if any(_covers(one.strip().lower(), parts.hostname or "") for one in variable("no_proxy").split(",")):
        return ""
    return variable(f"{parts.scheme}_proxy") or variable("all_proxy")


def _covers(entry: str, host: str) -> bool:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return entry == "*" or f".{host}".endswith(f".{entry.removeprefix('.')}")
    with contextlib.suppress(ValueError):
        return address in ipaddress.ip_network(entry, strict=False)
    return False


def proxy_address(proxy: str) -> str:
    """The host and port in a proxy's URL. A URL parser would take a password with a slash for the port."""
    return proxy.rpartition("@")[2].rpartition("://")[2].partition("/")[0]


def proxy_fault(proxy: str, error: str) -> str:
    """The cause and its remedy, if the text of a library's error shows that the proxy is at fault; else empty."""
    if not proxy:
        return ""
    if _LOGIN.search(error):
        return (
            f"the proxy {proxy} requires authentication (HTTP 407). Check the user and password in https_proxy and "
            "http_proxy"
        )
    if (tunnel := _TUNNEL.search(error)) or "TunnelUnsuccessful" in error:
        status = f" (HTTP {tunnel[1]})" if tunnel else ""
        return (
            f"the proxy {proxy} did not open a connection to it{status}. Check that the proxy allows and can reach "
            "that host, or add the host to no_proxy"
        )
    for sign, what in _DOWN:
        if re.search(sign, error):
            return f"the proxy {proxy} {what}. Check the proxy, or correct https_proxy and http_proxy"
    return ""


def through(proxy: str) -> str:
    """A sentence to append to an error that can come from the proxy or from the destination; empty without a proxy."""
    return f" The request went through the proxy {proxy}, so check that too." if proxy else ""
