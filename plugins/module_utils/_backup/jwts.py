# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the account JWTs to back up."""

from __future__ import annotations

import typing as t

from .._nats.errors import RequestTimeoutError
from .._nats.jwts import Claims
from .._nats.resolver import Resolver


def newest(jwts: t.Iterable[Claims | None], issuers: t.Container[str]) -> Claims | None:
    """The newest JWT of an account. Resolvers also store JWTs of an untrusted issuer, which hide no trusted one."""
    return max(filter(None, jwts), key=lambda one: (one.issuer in issuers, one.revision, one.token), default=None)


async def newest_jwts(resolver: Resolver, known: t.Iterable[str]) -> dict[str, str]:
    """The JWT of each listed or `known` account. All servers are asked, because one can have missed a push."""
    found = {}
    for account, copies in (await resolver.lookup({*resolver.accounts, *known})).items():
        if jwt := newest(copies, resolver.issuers):
            found[account] = jwt.token
        elif len(copies) < resolver.full:  # otherwise it was deleted
            raise RequestTimeoutError(f"No server returned the JWT of account {account} in time. Run again.")
    return found
