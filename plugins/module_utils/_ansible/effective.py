# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The connection that a module really uses, and where each value came from. It is shown with C(-vvv)."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.connecting.options import Options
from .argspec import CONNECTION, variables_used

_HIDDEN = ("password", "token", "user_jwt", "user_seed")


def effective(params: t.Mapping[str, t.Any], options: Options) -> dict[str, str]:
    """Every value that is not the default, such as C({"servers": "nats://n1 (environment variable NATS_URL)"})."""
    found = {}
    for field in dataclasses.fields(options):
        value = getattr(options, field.name)
        if field.name == "servers":
            value = ", ".join(options.safe_servers())
        elif value == field.default:
            continue
        shown = "(hidden)" if field.name in _HIDDEN else str(value)
        found[field.name] = f"{shown} ({_origin(field.name, params)})"
    return found


def _origin(name: str, params: t.Mapping[str, t.Any]) -> str:
    # A user without a password is a token.
    option = "user" if name == "token" and params.get("user") and not params.get("token") else name
    if params.get(option) is not None:
        variable = next(iter(CONNECTION.argument_spec[option].get("fallback", (None, [""]))[1]))
        return f"environment variable {variable}" if variable in variables_used else f"option {option}"
    if name != "servers" and _in_address(params):
        return "address of the server"
    return f"context {params['context']}" if params.get("context") else "default"


def _in_address(params: t.Mapping[str, t.Any]) -> bool:
    return any("@" in server for server in params.get("servers") or ())
