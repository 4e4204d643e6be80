# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The names of the connection options."""

from __future__ import annotations

#: The connection options of the modules that talk to servers.
CONNECTION = (
    "servers",
    "context",
    "user",
    "password",
    "token",
    "credentials",
    "nkey_seed",
    "ca_cert",
    "client_cert",
    "client_key",
    "validate_certs",
    "tls_first",
    "domain",
    "inbox_prefix",
    "connect_timeout",
    "request_timeout",
)
_LOGIN = ("context", "user", "password", "token", "credentials", "nkey_seed")
#: What an account shares with the system account unless it says otherwise: where the servers are, not who logs in.
INHERITED = tuple(one for one in CONNECTION if one not in _LOGIN)
