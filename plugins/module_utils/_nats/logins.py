# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prepare logins for the client library. Files with secrets are checked before anything is sent."""

from __future__ import annotations

import base64
import re
import time
import typing as t

from .._base.files import SECRET, read_text, unreadable
from .._base.times import SECOND, format_time
from .errors import AuthenticationError, MissingLibraryError
from .jwts import Claims, is_post_quantum, parse
from .model import Json
from .options import Options, printable_path

# Like other clients, ignore the words in the lines around a JWT and a seed.
_DASHES = re.compile(r"---.*---")
_SEED = re.compile(r"S[A-Z2-7]{50,}=*")
#: The second letter of a seed or the first of a public key, and whose it is.
_KINDS = {"U": "user", "A": "account", "O": "operator", "N": "server", "C": "cluster", "X": "curve"}


def _read(path: str, option: str) -> str:
    try:
        return read_text(path, SECRET, strict=False)
    except OSError as exc:
        raise AuthenticationError(f"The {option} file {printable_path(path)} {unreadable(exc)}") from None


def _blocks(text: str) -> list[str]:
    """What stands between pairs of lines of dashes, in one piece: mail programs and editors wrap a long JWT."""
    found: list[str] = []
    inside: list[str] | None = None
    for line in filter(None, map(str.strip, text.splitlines())):
        if inside and line.startswith("---") and (_DASHES.fullmatch(line) or " " in line or not line.strip("-")):
            found.append("".join(inside))
            inside = None
        elif _DASHES.fullmatch(line):
            inside = None if "CERTIFICATE" in line or "PRIVATE KEY" in line else []
        elif inside is not None:
            if len(line.split()) == 1:
                inside.append(line)
            else:
                inside = None
    return found


def _seed(text: str) -> str:
    """The first seed that has a line for itself; empty if there is none. Other tools allow comments next to it."""
    lines = (line.strip().strip("\"'").upper() for line in text.splitlines())
    return next(filter(_SEED.fullmatch, lines), "")


def _what(text: str) -> str:
    """Describe a file that has no credentials, without showing any of its content."""
    stripped = text.strip()
    if not stripped:
        return "is empty"
    if stripped.startswith("{"):
        return "contains JSON. If it is a `nats` CLI context, use the context option"
    if "CERTIFICATE" in stripped or "PRIVATE KEY" in stripped:
        return "contains TLS certificates or keys. Use ca_cert, client_cert and client_key for those"
    if kind_of_key(stripped.splitlines()[-1].strip()) and len(stripped.splitlines()) < 4:
        return "contains only an NKey. For a user seed, use the nkey_seed option"
    if parse(stripped):
        return "contains a JWT but no seed"
    return "does not contain a JWT and a seed"


def _article(kind: str) -> str:
    return f"{'an' if kind[:1] in 'aeiou' else 'a'} {kind}"


def _signer(seed: str, whence: str, subject: str = "") -> t.Callable[[str], bytes]:
    """Return a function that signs the server's challenge for the user `subject`.

    Raises AuthenticationError if the seed belongs to another user, ImportError without nkeys.
    """
    import nkeys  # noqa: PLC0415 - needed by few, and then it must be there

    def pair() -> t.Any:
        return nkeys.from_seed(bytearray(seed.encode()))

    kind = kind_of_key(seed)
    if kind not in ("", "user") and seed.startswith("S"):
        raise AuthenticationError(f"{whence} contains {_article(kind)} seed. Use a user seed instead.")
    if is_post_quantum(seed):
        raise AuthenticationError(
            f"{whence} contains a post-quantum user seed, which is not supported: the Python nkeys library cannot sign "
            "with it. Create a user with an Ed25519 key. Its account and operator can keep their post-quantum keys."
        )
    try:
        own = pair()
        public = own.public_key.decode()
        own.wipe()
    except (nkeys.NkeysError, ValueError):
        raise AuthenticationError(f"{whence} contains no valid seed. Regenerate it, or specify another file.") from None
    if subject not in ("", public):
        raise AuthenticationError(f"{whence} contains a JWT and a seed that belong to different users. Regenerate it.")
    return lambda nonce: base64.b64encode(pair().sign(nonce.encode()))


def login_arguments(options: Options) -> dict[str, t.Any]:
    """Return keyword arguments for the client's connect. Raises AuthenticationError and ImportError."""
    given = (("user", options.user), ("password", options.password), ("token", options.token))
    return _key_arguments(options) or {name: value for name, value in given if value is not None}


def callout_fields(options: Options) -> dict[str, str]:
    """Return fields for CONNECT if several logins are given. nats-py sends only one, an auth callout needs all."""
    fields = {"user": options.user, "pass": options.password, "auth_token": options.token}
    ways = (options.credentials or options.nkey_seed or options.user_jwt, options.user, options.token)
    return {name: value for name, value in fields.items() if value} if sum(map(bool, ways)) > 1 else {}


def _key_arguments(options: Options) -> dict[str, t.Any]:
    jwt, seed, whence = options.user_jwt, options.user_seed, "The context"
    if options.credentials:
        text = _read(options.credentials, "credentials")
        found = _blocks(text)
        if len(found) < 2:
            raise AuthenticationError(
                f"The credentials file {options.credentials} {_what(text)}. To generate a credentials file, use `nsc`."
            )
        jwt, seed, whence = found[0], found[1].upper(), f"The credentials file {options.credentials}"
    elif options.nkey_seed:
        text = _read(options.nkey_seed, "nkey_seed")
        if len(_blocks(text)) > 1:
            raise AuthenticationError(
                f"The nkey_seed file {options.nkey_seed} contains a JWT and a seed. Use the credentials option instead."
            )
        seed = _seed(text)
        if not seed:
            raise AuthenticationError(
                f"The nkey_seed file {options.nkey_seed} contains no valid seed. A user seed is a line of exactly 58 "
                "letters and digits that starts with SU. Correct the file, or specify another one."
            )
        _signer(seed, f"The nkey_seed file {options.nkey_seed}")
        return {"nkeys_seed_str": seed}
    if jwt:
        claims = parse(jwt)
        if claims is not None and claims.kind not in ("", "user"):
            raise AuthenticationError(f"{whence} contains {_article(claims.kind)} JWT. Use a user JWT instead.")
        subject = claims.subject if claims is not None and claims.kind else ""
        token = jwt.encode()
        # A JWT without a seed is a bearer token. The server does not ask for a signature.
        sign = _signer(seed, whence, subject) if seed else lambda _nonce: b""
        return {"user_jwt_cb": lambda: bytearray(token), "signature_cb": sign}
    return {}


def user_claims(options: Options) -> Claims | None:
    """The user JWT of a login, unless an auth callout chooses its account. Raises AuthenticationError."""
    try:
        jwt = _key_arguments(options).get("user_jwt_cb")
    except ImportError:
        raise MissingLibraryError("nkeys is not installed", "nkeys") from None
    return parse(jwt().decode()) if jwt and not callout_fields(options) else None


def kind_of_key(text: str) -> str:
    """Return the kind of owner of a seed or public key, by its first letters. Empty for other texts."""
    letter = text[1:2] if text.startswith("S") else text[:1]
    return _KINDS.get(letter, "") if len(text) > 50 and text.isalnum() and text.isupper() else ""


def shown(moment: float) -> str:
    """Format a time for people."""
    return format_time(int(moment) * SECOND)


def why_expired(claims: Claims, now: float) -> str:
    """A clause about an expired user JWT; empty if it has not expired."""
    return f"the user JWT expired at {shown(claims.expires or 0)}" if claims.is_expired(now) else ""


def why_refused(claims: Claims, *, websocket: bool, now: float | None = None) -> tuple[str, str] | None:
    """Return cause and remedy of a refused login if the JWT explains it, else `None`."""
    now = time.time() if now is None else now
    if expired := why_expired(claims, now):
        return expired, "Renew the JWT"
    if claims.begins is not None and claims.begins > now:
        return (
            f"the user JWT is not valid before {shown(claims.begins)}",
            "Wait until then, or check the clocks of this host and the server",
        )
    way = "WEBSOCKET" if websocket else "STANDARD"
    if claims.ways and way not in claims.ways:
        return (
            f"the user JWT allows only {', '.join(claims.ways)} connections, but this connection is {way}",
            "Use another URL, or change the user's allowed connection types",
        )
    limits: Json = {"from " + ", ".join(claims.networks): claims.networks, "at certain times of day": claims.hours}
    found = [text for text, given in limits.items() if given]
    if found:
        return (
            f"the server rejected the credentials; the user JWT allows connections only {' and '.join(found)}",
            "Connect within these restrictions, or change them in the user JWT",
        )
    return None
