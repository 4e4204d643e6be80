# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Argument specifications that modules share, and the constraints between their options."""

from __future__ import annotations

import dataclasses
import math
import typing as t

from ansible.module_utils.basic import env_fallback
from ansible.module_utils.errors import AnsibleFallbackNotFound

from .._base.choices import InputError, one_of
from .._base.notes import KINDS, Critical
from .._nats.errors import OptionsError

Spec = dict[str, t.Any]
#: The environment variables that gave an option its value.
variables_used: set[str] = set()
#: Options of the modules that take long, beside their own.
PROGRESS: Spec = {
    "progress": {"type": "str", "choices": ["auto", "line", "log", "none"], "default": "auto"},
    "progress_file": {"type": "path"},
}
#: Several hosts that share the streams of an account; documented in the fragment `shard`.
SHARD: Spec = {"shard_hosts": {"type": "list", "elements": "str", "default": []}, "shard_host": {"type": "str"}}
#: The secret key of encrypted copies; documented in the fragment `identity`.
IDENTITY: Spec = {"identity_file": {"type": "path"}, "identity_command": {"type": "str"}}
PLACEMENT: Spec = {
    "type": "dict",
    "options": {"cluster": {"type": "str"}, "tags": {"type": "list", "elements": "str"}},
}
ALL = "all"
CRITICAL: dict[str, t.Any] = {
    "critical_warnings": {"type": "list", "elements": "str", "default": []},
    "accept_warnings": {"type": "list", "elements": "str", "default": []},
}


@dataclasses.dataclass(frozen=True)
class ArgumentSpec:
    """What AnsibleModule takes: the options and the constraints between them. Immutable; `merge` makes a new one."""

    argument_spec: Spec = dataclasses.field(default_factory=dict)
    mutually_exclusive: tuple[tuple[str, ...], ...] = ()
    required_together: tuple[tuple[str, ...], ...] = ()
    required_one_of: tuple[tuple[str, ...], ...] = ()
    required_if: tuple[tuple[t.Any, ...], ...] = ()
    required_by: dict[str, tuple[str, ...]] = dataclasses.field(default_factory=dict)
    #: Rewrites what a task gave, before the options are read.
    prepare: t.Callable[[t.Mapping[str, t.Any]], Spec] | None = None

    def merge(self, other: ArgumentSpec) -> ArgumentSpec:
        """This one and another; an option of both is the other's."""
        return ArgumentSpec(
            argument_spec={**self.argument_spec, **other.argument_spec},
            mutually_exclusive=self.mutually_exclusive + other.mutually_exclusive,
            required_together=self.required_together + other.required_together,
            required_one_of=self.required_one_of + other.required_one_of,
            required_if=self.required_if + other.required_if,
            required_by={**self.required_by, **other.required_by},
            prepare=other.prepare or self.prepare,
        )

    def to_kwargs(self) -> dict[str, t.Any]:
        """Keyword arguments for AnsibleModule."""
        return {field.name: getattr(self, field.name) for field in dataclasses.fields(self) if field.name != "prepare"}


def _from_environment(variable: str) -> t.Any:
    """The value of an environment variable, for an option that is not set. Ansible calls this."""
    value = env_fallback(variable)
    # As in the nats CLI, empty means unset: a play cannot remove a variable. But a user's password can be empty.
    if not value and variable != "NATS_PASSWORD":
        raise AnsibleFallbackNotFound
    variables_used.add(variable)
    return value


def variables_by_option() -> dict[str, str]:
    """The connection options that have their values from the environment, each with its variable."""
    variables = {name: one["fallback"][1][0] for name, one in CONNECTION.argument_spec.items() if "fallback" in one}
    return {name: variable for name, variable in variables.items() if variable in variables_used}


def _option(variable: str | None = None, **kwargs: t.Any) -> Spec:
    if variable:
        kwargs["fallback"] = (_from_environment, [variable])
    return {"type": "str", **kwargs}


CONNECTION = ArgumentSpec(
    {
        "servers": _option("NATS_URL", type="list", elements="str"),
        "context": _option("NATS_CONTEXT"),
        "user": _option("NATS_USER"),
        "password": _option("NATS_PASSWORD", no_log=True),
        "token": _option("NATS_TOKEN", no_log=True),
        "credentials": _option("NATS_CREDS", type="path"),
        "nkey_seed": _option("NATS_NKEY", type="path", no_log=False),
        "ca_cert": _option("NATS_CA", type="path"),
        "client_cert": _option("NATS_CERT", type="path"),
        "client_key": _option("NATS_KEY", type="path", no_log=False),
        "validate_certs": {"type": "bool", "default": True},
        "tls_first": {"type": "raw"},
        "domain": _option("NATS_JS_DOMAIN"),
        "inbox_prefix": _option("NATS_INBOX_PREFIX"),
        "connect_timeout": {"type": "float", "default": 5.0},
        "request_timeout": {"type": "float", "default": 10.0},
    }
)
#: The same for another connection than the module's own: without defaults, and not from the environment.
OTHER_CONNECTION: Spec = {
    name: {key: value for key, value in option.items() if key not in ("fallback", "default")}
    for name, option in CONNECTION.argument_spec.items()
}
# The environment is for the system account, so it does not count here.
_ACCOUNT = {"name": {"type": "str", "required": True}, **OTHER_CONNECTION}
ACCOUNTS = ArgumentSpec({"accounts": {"type": "list", "elements": "dict", "options": _ACCOUNT}})
#: How to reach an object store; documented in the fragment `store`.
STORE: Spec = {
    "store": {
        "type": "dict",
        "options": {
            "endpoint": {"type": "str"},
            "region": {"type": "str"},
            "path_style": {"type": "bool"},
            "ca_cert": {"type": "path"},
            "access_key": {"type": "str", "no_log": False},
            "secret_key": {"type": "str", "no_log": True},
            "session_token": {"type": "str", "no_log": True},
            "profile": {"type": "str"},
            "environment_fallback": {"type": "bool"},
            **OTHER_CONNECTION,
        },
        "required_together": [("access_key", "secret_key")],
    }
}
#: Options of the modules that read from an object store.
OPENS: Spec = {**STORE, **IDENTITY}
#: Options of the modules that write sets into an object store; documented in the fragment `copies`.
COPIES: Spec = {
    "recipients": {"type": "list", "elements": "str", "default": [], "no_log": False},
    "metadata_recipients": {"type": "list", "elements": "str", "default": [], "no_log": False},
    "show_names": {"type": "bool", "default": False},
    "lock_days": {"type": "float"},
    "lock_mode": {"type": "str", "choices": ["governance", "compliance"], "default": "governance"},
    "take_over": {"type": "str", "default": ""},
    **OPENS,
}


def positive(params: t.Mapping[str, t.Any], *names: str) -> None:
    """Raise OptionsError unless these parameters are more than 0, and finite."""
    for name in names:
        if not 0 < params[name] < math.inf:
            raise OptionsError(f"{name} must be a finite number greater than 0, not {params[name]}.")


def named(params: t.Mapping[str, t.Any]) -> tuple[str, ...]:
    """The globs of the option streams. Raises OptionsError if the list is empty, because nothing would be done."""
    if not any(glob.strip() for glob in params["streams"]):
        raise OptionsError("streams is empty. List at least one stream, or omit the option to select all streams.")
    return tuple(params["streams"])


# ------------------------------------------------------------
# The options that make errors of warnings.


def critical(params: t.Mapping[str, t.Any]) -> Critical:
    """The kinds of warnings that count as errors. Raises OptionsError for a word that is none."""
    for option, known in (("critical_warnings", (ALL, *KINDS)), ("accept_warnings", KINDS)):
        for word in params[option]:
            try:
                one_of(word, known, option)
            except InputError as exc:
                raise OptionsError(str(exc)) from None
    wanted = KINDS if ALL in params["critical_warnings"] else params["critical_warnings"]
    return Critical(frozenset(wanted) - frozenset(params["accept_warnings"]))
