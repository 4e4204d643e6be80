# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Connection options from the task, the environment and a context of the `nats` command line."""

from __future__ import annotations

import dataclasses
import json
import math
import os
import pathlib
import pwd
import re
import typing as t
import urllib.parse

from .._base.choices import InputError
from .._base.files import CERTIFICATE, CONTEXT, SECRET, file_size, read_text, unreadable
from .._base.notes import Note
from .._base.paths import path_of_url
from .._base.shapes import not_json
from .._base.spellings import TlsFirst, tls_first
from .._base.text import HIDDEN, secrets_in, shown
from .errors import OptionsError

DEFAULT_SERVER = "nats://127.0.0.1:4222"
#: The server that this process last connected to, for each list of `servers`. Errors name them.
connected: dict[tuple[str, ...], str] = {}
_KEYS = ("credentials", "nkey_seed", "user_jwt", "user_seed")
#: What a login in the task replaces of the context's. The rest is sent with it, for an auth callout.
_REPLACES = {
    "user": ("user", "password", *_KEYS),
    "token": ("user", "password", "token"),
    "credentials": ("user", "password", *_KEYS),
    "nkey_seed": ("user", "password", *_KEYS),
    "user_jwt": ("user", "password", *_KEYS),
}
#: As for the command line, a login in an address takes the place of these. A JWT is sent with it.
_NOT_WITH_ADDRESS = ("user", "password", "token", "nkey_seed")
# The command line uses the first of these that a context has, and adds its token.
_CONTEXT_IDENTITIES = ("user", "creds", "nkey", "user_jwt")
_FIELDS = {
    "url": "servers",
    "user": "user",
    "password": "password",
    "token": "token",
    "creds": "credentials",
    "nkey": "nkey_seed",
    "user_jwt": "user_jwt",
    "user_seed": "user_seed",
    "ca": "ca_cert",
    "cert": "client_cert",
    "key": "client_key",
    "tls_first": "tls_first",
    "jetstream_domain": "domain",
    "jetstream_api_prefix": "api_prefix",
    "inbox_prefix": "inbox_prefix",
}
_FILES = ("creds", "nkey", "ca", "cert", "key")
_SECRETS = ("password", "token", "user_jwt", "user_seed")
_UNSUPPORTED = {
    "nsc": "find the credentials file with `nsc` and set `creds` to its path",
    "socks_proxy": "connect without a SOCKS proxy",
    "windows_cert_store": "use certificate files",
}
_SUFFIX = ".json"
_REFERENCES = ("op://", "nsc://", "data:", "env://", "file://")
SCHEMES = ("nats", "tls", "ws", "wss")
_SECRET = re.compile(r"//[^\s,]*@")
# A comma in a password cuts the address into pieces. Then something other than a port follows the first colon.
_CUT_PASSWORD = re.compile(r"://[^:/@,\[]*:(?!\d+/?,)([^@/]*,[^@/]*)@")
_NOT_SHOWN = "(hidden because it may be a secret)"
_LIKE_A_FILE = re.compile(r"[\w./~+@-]{1,200}\.(?:creds|nk|nkey|seed|jwt|pem|crt|cer|cert|key|json|txt)")


@dataclasses.dataclass(frozen=True)
class Options:
    """Servers and login. Times are in seconds. Files are paths on the host that runs the module."""

    servers: tuple[str, ...] = ()
    user: str | None = None
    password: str | None = dataclasses.field(default=None, repr=False)
    token: str | None = dataclasses.field(default=None, repr=False)
    credentials: str | None = None
    nkey_seed: str | None = None
    user_jwt: str | None = dataclasses.field(default=None, repr=False)
    user_seed: str | None = dataclasses.field(default=None, repr=False)
    ca_cert: str | None = None
    client_cert: str | None = None
    client_key: str | None = None
    validate_certs: bool = True
    tls_first: TlsFirst = False
    domain: str | None = None
    api_prefix: str | None = None
    inbox_prefix: str = "_INBOX"
    connect_timeout: float = 5.0
    request_timeout: float = 10.0
    #: Builds the options again, if they come from a context.
    reload: t.Callable[[], Options] | None = dataclasses.field(default=None, repr=False, compare=False)

    def renewed(self) -> Options:
        """The options with the credentials that their context has now, unless it names other servers by now."""
        try:
            new = self.reload() if self.reload else self
        except OptionsError:  # the file can be half written
            return self
        if set(new.servers).isdisjoint(self.servers):
            return self
        return dataclasses.replace(self, **{name: getattr(new, name) for name in ("user", *_SECRETS, *_KEYS)})

    def safe_servers(self) -> list[str]:
        """Return the addresses without users and passwords, for messages."""
        return [without_secrets(server) for server in self.servers]


def make_options(
    params: t.Mapping[str, t.Any], environ: t.Mapping[str, str] | None = None, *, defer_login: bool = False
) -> Options:
    """Build options from module parameters. They override those of their `context`. `None` means not set.

    `defer_login`: an unreadable credentials or seed file is an error only for the connection that uses it.
    """
    options = _merge(params, environ)
    _check(options, () if defer_login else ("credentials", "nkey_seed"))
    return options


def _merge(params: t.Mapping[str, t.Any], environ: t.Mapping[str, str] | None = None) -> Options:
    merged: dict[str, t.Any] = {}
    if params.get("context"):
        merged.update(load_context(params["context"], environ))
        merged["reload"] = lambda: make_options(params, environ)  # the repr of a partial would show secrets
    names = {field.name for field in dataclasses.fields(Options)}
    given = {name: value for name, value in params.items() if name in names and value is not None}
    if given.get("servers") == []:
        raise OptionsError("servers is empty. List at least one URL, or omit the option.")
    if given.get("password") == "" and not given.get("user"):
        del given["password"]
    if given.get("user") and given.get("password") is None:
        # Like the command line: a user without a password is a token.
        given["token"] = given.pop("user")
    for name in (name for own, replaced in _REPLACES.items() if given.get(own) for name in replaced):
        merged.pop(name, None)
    merged.update(given)
    _take_login(merged, given)
    return Options(**merged)


def context_overrides(params: t.Mapping[str, t.Any], used: Options, variables: t.Mapping[str, str]) -> list[Note]:
    """Warnings about what the environment has changed in a context. `variables`: those that were used, by option."""
    if not params.get("context") or not variables.keys() - {"context"}:
        return []
    context, found = params["context"], []

    def warn(cause: str, options: t.Iterable[str], what: str, effect: str) -> None:
        names = " and ".join(variables[one] for one in options if one in variables)
        text = f"The environment ({names}) overrides the {what} of NATS context {context}{effect}."
        found.append(Note("context_overridden", f"{text} Unset {names} to use the context.", cause=cause))

    try:
        meant = _merge({name: one for name, one in params.items() if name == "context" or name not in variables})
        has_servers = "servers" in load_context(context)
    except OptionsError as exc:  # the environment has replaced an invalid URL
        warn("servers", ["servers"], "servers", f": using {', '.join(used.safe_servers())}. {str(exc).rstrip('.')}")
        return found
    if has_servers and not _endpoints(used) <= _endpoints(meant):
        new, old = (", ".join(one.safe_servers()) for one in (used, meant))
        warn("servers", ["servers"], "servers", f": using {new} instead of {old}")
    login = ("user", *_SECRETS, *_KEYS)
    changed = {
        name for name in _FIELDS.values() if getattr(meant, name) and getattr(meant, name) != getattr(used, name)
    }
    if changed.intersection(login):
        options = [name for name in variables if name in login and params[name]] or ["servers"]
        warn("login", options, "login", f" for {', '.join(used.safe_servers())}")
    for name in ("domain", "ca_cert", "client_cert"):
        # Without a domain, the context means that of its server.
        if name in changed or (name == "domain" and used.domain != meant.domain):
            warn(name, [name], name, f": using {getattr(used, name)}")
    return found


def _endpoints(options: Options) -> set[tuple[str | None, int]]:
    return {(one.hostname, one.port or 4222) for one in map(urllib.parse.urlsplit, options.servers)}


def _take_login(merged: dict[str, t.Any], given: t.Mapping[str, t.Any]) -> None:
    """Move the login from the addresses into the options. `given`: those of the task."""
    servers = split_servers(merged.get("servers") or [DEFAULT_SERVER])
    merged["servers"], login = take_login(servers or (DEFAULT_SERVER,))
    if login is None:
        return
    ways = [name for name in _NOT_WITH_ADDRESS if given.get(name) and name != "password"]
    if ways and "servers" in given:
        raise OptionsError(f"servers: a URL contains credentials, but {ways[0]} is also set. Use only one of them.")
    if ways:
        return
    for name in _NOT_WITH_ADDRESS:
        if name not in given:
            merged.pop(name, None)
    merged.update({name: value for name, value in dataclasses.asdict(login).items() if value is not None})


def _check_file(name: str, path: str) -> None:
    try:
        file_size(path, SECRET if name in ("credentials", "nkey_seed") else CERTIFICATE)
    except FileNotFoundError:
        raise OptionsError(f"{name}: file {printable_path(path)} does not exist on the managed node.") from None
    except OSError as exc:
        raise OptionsError(f"{name}: the file {printable_path(path)} {unreadable(exc)}") from None


def _check(options: Options, login_files: t.Iterable[str]) -> None:
    for name in (*login_files, "ca_cert", "client_cert", "client_key"):
        if getattr(options, name):
            _check_file(name, getattr(options, name))
    if bool(options.client_cert) != bool(options.client_key):
        raise OptionsError("client_cert and client_key must be set together.")
    if options.password and options.user is None:
        raise OptionsError("password is set without user. Set user as well.")
    ways = [n for n in ("user", "credentials", "nkey_seed", "user_jwt") if getattr(options, n)]
    if len(ways) > 1 and ways not in (["user", "credentials"], ["user", "user_jwt"]):
        raise OptionsError(f"More than one authentication method is set ({', '.join(ways)}). Use only one.")
    if re.search(r"[\s*>]|^\.|\.$|\.\.", options.inbox_prefix) or not options.inbox_prefix:
        raise OptionsError(f"inbox_prefix {options.inbox_prefix!r} is not a valid subject prefix.")
    for name, value in (("domain", options.domain), ("api_prefix", options.api_prefix)):
        if value and re.search(r"[\s*>]" + (r"|\." if name == "domain" else ""), value):
            raise OptionsError(f"{name} {value!r} contains characters that are not allowed in a subject token.")
    for name in ("connect_timeout", "request_timeout"):
        if not 0 < getattr(options, name) < math.inf:
            raise OptionsError(f"{name} must be a finite number of seconds greater than 0.")


# ------------------------------------------------------------
# Read contexts of the `nats` command line: JSON files with addresses and logins.


def _problem(text: str) -> OptionsError:
    return OptionsError(text, error="invalid_context")


def _home(environ: t.Mapping[str, str]) -> str:
    """The user's home directory as the `nats` command line finds it: the user database counts more than `HOME`."""
    try:
        return pwd.getpwuid(os.getuid()).pw_dir
    except KeyError:
        return environ.get("HOME") or os.path.expanduser("~")


def _expanded(path: str, environ: t.Mapping[str, str]) -> str:
    path = os.path.expandvars(path)
    return _home(environ) + path[1:] if path == "~" or path.startswith("~/") else path


def context_path(context: str, environ: t.Mapping[str, str]) -> pathlib.Path:
    """Return the file of a context, given its name or path."""
    if context.endswith(".json") or os.sep in context:
        return pathlib.Path(context).expanduser()
    config = environ.get("XDG_CONFIG_HOME") or os.path.join(_home(environ), ".config")
    return pathlib.Path(config) / "nats" / "context" / f"{context}.json"


def load_context(context: str, environ: t.Mapping[str, str] | None = None) -> dict[str, t.Any]:
    """Read a context, given its name or file. Return the fields of `options.Options` that it sets.

    Raises OptionsError with the word `invalid_context`. Reasons: the file is missing or invalid, or needs an
    unsupported feature.
    """
    environ = os.environ if environ is None else environ
    path = context_path(context, environ)
    content = _read(path, context)
    for field, remedy in _UNSUPPORTED.items():
        if content.get(field):
            raise _problem(f"NATS context {path} sets {field!r}, which is not supported: {remedy}.")
    result: dict[str, t.Any] = {}
    chosen = next((field for field in _CONTEXT_IDENTITIES if content.get(field)), None)
    for field, name in _FIELDS.items():
        value: t.Any = content.get(field)
        if not value or (field in _CONTEXT_IDENTITIES and field != chosen):
            continue
        if field == "tls_first":
            value = _tls_first(path, value)
        elif not isinstance(value, str):
            raise _problem(f"NATS context {path}: {field!r} must be a string in double quotes.")
        elif field not in ("user", "password", "token"):
            value = value.strip()  # Only in these three can a space be meant.
        if field in _FILES:
            value = _file(path, field, str(value), environ)
        elif field in _SECRETS:
            value = _secret(path, field, str(value), environ)
        result[name] = split_servers([value]) if field == "url" else value
    if chosen == "user":
        result.setdefault("password", "")
    else:
        result.pop("password", None)
    return result


def _tls_first(path: pathlib.Path, value: object) -> TlsFirst:
    try:
        return tls_first(value, "It")
    except InputError as exc:
        raise _problem(f"NATS context {path}: 'tls_first' is invalid. {exc}") from None


def _known(directory: pathlib.Path) -> list[str]:
    try:
        return sorted(name[: -len(_SUFFIX)] for name in os.listdir(directory) if name.endswith(_SUFFIX))
    except OSError:
        return []


def _read(path: pathlib.Path, context: str) -> dict[str, t.Any]:
    try:
        content = json.loads(read_text(path, CONTEXT))
    except FileNotFoundError:
        # A value that is not clearly a path could be a pasted secret, so do not print it.
        where = (
            f"file {printable_path(context)} does not exist"
            if os.sep in context
            else f"no file of that name in {path.parent}"
        )
        raise _problem(
            f"The NATS context was not found: {where}. Known contexts: {', '.join(_known(path.parent)) or 'none'}."
        ) from None
    except OSError as exc:
        raise _problem(f"NATS context file {printable_path(str(path))} {unreadable(exc)}") from None
    except (ValueError, RecursionError) as exc:
        cause = not_json(exc) if isinstance(exc, json.JSONDecodeError) else "not valid JSON"
        raise _problem(f"NATS context file {path} is {cause}. Correct it, or run `nats context save`.") from None
    if not isinstance(content, dict):
        raise _problem(f"NATS context file {path} is not a JSON object. Correct it, or run `nats context save`.")
    # The command line takes `URL` for `url`.
    return {name.strip().lower(): value for name, value in content.items()}


def _reference(path: pathlib.Path, field: str, value: str, known: t.Container[str]) -> tuple[str, str]:
    """Split a value such as `env://NAME` after its scheme. That is empty for a value that refers to nothing."""
    scheme = next((s for s in _REFERENCES if value.lower().startswith(s)), "")
    if scheme and scheme not in known:
        raise _problem(
            f"NATS context {path}: {field!r} uses an unsupported {scheme} reference. Store the secret in a file, or "
            "pass it as a module option."
        )
    return scheme, value[len(scheme) :]


def _file(path: pathlib.Path, field: str, value: str, environ: t.Mapping[str, str]) -> str:
    """The path of a file that the context names."""
    scheme, rest = _reference(path, field, value, ("file://",))
    return path_of_url(_expanded(rest, environ)) if scheme else _expanded(rest, environ)


def _secret(path: pathlib.Path, field: str, value: str, environ: t.Mapping[str, str]) -> str:
    """A secret, which the context may keep in another place."""
    scheme, rest = _reference(path, field, value, ("env://", "file://"))
    if not scheme:
        return value
    if scheme == "env://":
        if not environ.get(rest):
            raise _problem(
                f"NATS context {path}: {field!r} refers to the environment variable {rest}, which is not set."
            )
        return environ[rest]
    try:
        text = read_text(_file(path, field, value, environ), SECRET)
    except OSError as exc:
        where = f"refers to the file {printable_path(rest)}, which {unreadable(exc)}"
        raise _problem(f"NATS context {path}: {field!r} {where}") from None
    return text.strip("\n") if field in ("password", "token") else text.strip()


# ------------------------------------------------------------
# Parse addresses of servers, and separate the login from them, so that it is never printed.


def without_secrets(text: str) -> str:
    """Remove users, passwords and tokens from all addresses in a text."""
    return _SECRET.sub("//", text)


def secrets_in_addresses(servers: t.Iterable[str]) -> set[str]:
    """Return the passwords and tokens in addresses, encoded and decoded. Invalid addresses are read too."""
    joined = ",".join(str(server) for server in servers)
    found = {part for password in _CUT_PASSWORD.findall(joined) for part in password.split(",") if part}
    for server in split_servers([joined]):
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
    """Return a list of URLs: split at commas, without white space, with `nats://` if the scheme is missing."""
    found = [part.strip() for server in servers for part in server.split(",") if part.strip()]
    return tuple(part if "://" in part else f"nats://{part}" for part in found)


def take_apart(server: str) -> tuple[str, Login | None]:
    """Return an address without its login, and the login. Raises OptionsError for an invalid address."""
    shown = without_secrets(server)
    try:
        parts = urllib.parse.urlsplit(server)
        user_part, has_user, host_port = parts.netloc.rpartition("@")
        host, port = parts.hostname, urllib.parse.urlsplit(f"//{host_port}").port
    except ValueError:
        host, port, parts = None, None, urllib.parse.urlsplit("nats:")
    if not host or parts.scheme not in SCHEMES or port == 0 or "@" in parts.path:
        raise OptionsError(
            f"servers: {shown!r} is not a valid server URL. Use nats://host:port (or tls://, ws://, wss://). "
            "Percent-encode reserved characters such as '@', ':' and '/' in a user name or password."
        )
    clean = urllib.parse.urlunsplit(parts._replace(netloc=host_port))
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
            "servers: the URLs contain different credentials. Remove them from the URLs, and set user and password, "
            "or token."
        )
    return tuple(server for server, _login in taken), logins[0] if logins else None


# ------------------------------------------------------------
# Keep pasted secrets out of messages. People sometimes paste a secret where a path is expected.


def looks_like_path(value: str) -> bool:
    """Return whether a value is a path: it exists, its directory exists, or its ending is typical for such files."""
    if not value or secrets_in(value) or shown(value) != value:
        return False
    try:
        if os.path.lexists(os.path.expanduser(value)):
            return True
    except ValueError:
        return False
    directory = os.path.dirname(os.path.expanduser(value))
    inside = os.path.isabs(directory) and directory != os.sep and os.path.isdir(directory)
    return inside or bool(_LIKE_A_FILE.fullmatch(value))


def printable_path(value: str) -> str:
    """Return the value for a message, or a placeholder if it may be a secret."""
    return value if looks_like_path(value) else HIDDEN if secrets_in(value) else _NOT_SHOWN
