# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The claims in the JWTs of users, accounts and operators. Signatures are not checked: the servers do that."""

from __future__ import annotations

import base64
import binascii
import dataclasses
import hashlib
import json
import re
import typing as t

# The fourth character of a post-quantum key names its variant of ML-DSA, and so the hash that its ID uses.
_HASHES = {"2": hashlib.sha256, "3": hashlib.sha384, "5": hashlib.sha512}
_ID_BIT = 0x08


@dataclasses.dataclass(frozen=True)
class Claims:
    """Times are seconds since 1970, `None` if not set."""

    kind: str
    subject: str
    expires: float | None
    begins: float | None
    networks: tuple[str, ...]
    hours: bool
    ways: tuple[str, ...]
    token: str = dataclasses.field(default="", repr=False)
    name: str = ""
    issuer: str = ""
    issued: float = 0.0
    #: Of a user: the ID of its account.
    account: str = ""
    #: Of an operator: the IDs of the keys that may sign its accounts.
    signers: tuple[str, ...] = ()
    #: Of an account: the accounts that it imports from, and when it revoked each user, or `*` for all.
    exporters: frozenset[str] = frozenset()
    revocations: t.Mapping[str, float] = dataclasses.field(default_factory=dict)

    @property
    def revision(self) -> tuple[float, int]:
        """Orders the JWTs of one account. Within one second, a revocation wins."""
        return self.issued, len(self.revocations)

    def is_expired(self, now: float) -> bool:
        return self.expires is not None and self.expires <= now

    def revokes(self, user: Claims) -> bool:
        """Whether this account rejects a user JWT. One that was issued after the revocation is valid."""
        return any(self.revocations.get(key, -1) >= user.issued for key in (user.subject, "*"))


def parse(jwt: str) -> Claims | None:
    """Return the claims of a JWT, or `None` if it is invalid."""
    try:
        _header, payload, _signature = jwt.split(".")
        body = json.loads(base64.urlsafe_b64decode(payload + "=" * (-len(payload) % 4)))
        claims, subject, issuer = body.get("nats") or {}, str(body.get("sub") or ""), str(body.get("iss") or "")
        return Claims(
            # Version 1 has the type and the issuer's account at the top level.
            kind=str(claims.get("type") or body.get("type") or ""),
            account=str(claims.get("issuer_account") or body.get("issuer_account") or issuer),
            subject=subject,
            expires=_time(body.get("exp")),
            begins=_time(body.get("nbf")),
            networks=_texts(claims.get("src")),
            hours=bool(claims.get("times")),
            ways=_texts(claims.get("allowed_connection_types")),
            token=jwt,
            name=str(body.get("name") or subject),
            issuer=issuer,
            issued=_time(body.get("iat")) or 0.0,
            signers=(
                *map(_key_id, _texts(claims.get("signing_keys"))),
                *(() if claims.get("strict_signing_key_usage") else [subject]),
            ),
            exporters=frozenset(str(one.get("account")) for one in claims.get("imports") or ()),
            revocations={user: int(at) for user, at in (claims.get("revocations") or {}).items()},
        )
    except (ValueError, AttributeError, TypeError, OverflowError, RecursionError):
        return None


def is_post_quantum(key: str) -> bool:
    """Whether a seed, a public key or an ID is post-quantum. In an Ed25519 key, A to D follows the role's letter."""
    return key.removeprefix("S")[1:3] == "PQ"


def _key_id(key: str) -> str:
    """How JWTs name the key that signed them. A post-quantum public key has kilobytes, so they use its hash."""
    if not re.fullmatch("[A-Z]PQ[235][AB][A-Z2-7]+", key):
        return key
    raw = base64.b32decode(key + "=" * (-len(key) % 8))[:-2]
    hashed = bytes((*raw[:2], raw[2] | _ID_BIT)) + _HASHES[key[3]](raw).digest()
    return base64.b32encode(hashed + binascii.crc_hqx(hashed, 0).to_bytes(2, "little")).decode().rstrip("=")


def _time(value: t.Any) -> float | None:
    return float(value) if isinstance(value, (int, float)) and 0 < value < 1 << 40 else None


def _texts(value: t.Any) -> tuple[str, ...]:
    return tuple(map(str, value)) if isinstance(value, list) else ()
