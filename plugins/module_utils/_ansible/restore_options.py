# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options of the restore modules: their specifications, and the checks that need no server."""

from __future__ import annotations

import math
import typing as t

from ansible.module_utils.basic import env_fallback

from .._nats.errors import OptionsError
from .._nats.session import Session
from .._repository.directory import normal_path
from .._restore.plan import RestoreOptions
from .._restore.sender import Upload
from .argspec import OPENS, OTHER_CONNECTION, PLACEMENT, PROGRESS, ArgumentSpec, positive
from .critical import CRITICAL, critical
from .selection import selection

_RESTORE: dict[str, t.Any] = {
    "path": {"type": "path", "required": True},
    "on_conflict": {"type": "str", "choices": ["fail", "skip", "replace", "replace_empty"], "default": "fail"},
    "safety_backup": {"type": "bool", "default": True},
    "safety_path": {"type": "path", "fallback": (env_fallback, ["NATSOPS_SAFETY_PATH"])},
    "system": {"type": "dict", "options": OTHER_CONNECTION},
    "config": {"type": "dict", "default": {}},
    "replicas": {"type": "int"},
    "placement": PLACEMENT,
    "storage": {"type": "str", "choices": ["file", "memory"]},
    "drop_unsupported": {"type": "bool", "default": False},
    "verify": {"type": "str", "choices": ["quick", "full"], "default": "quick"},
    "until": {"type": "str"},
    "since": {"type": "str"},
    "subjects": {"type": "list", "elements": "str", "default": []},
    "exclude_subjects": {"type": "list", "elements": "str", "default": []},
    "consumers_ahead": {"type": "str", "choices": ["move", "leave_out"], "default": "move"},
    "temp_path": {"type": "path"},
    "in_flight": {"type": "int"},
    "chunk_size": {"type": "int"},
    "stall_timeout": {"type": "float", "default": 30.0},
    "timeout": {"type": "float", "default": 3600.0},
    "settle_timeout": {"type": "float", "default": 60.0},
    **CRITICAL,
    **PROGRESS,
}
STREAM_RESTORE = ArgumentSpec({"stream": {"type": "str", "aliases": ["name"]}, **_RESTORE})
ACCOUNT_RESTORE = ArgumentSpec(
    {
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "str", "default": "auto"},
        "on_error": {"type": "str", "choices": ["continue", "stop"], "default": "continue"},
        "stale": {"type": "bool", "default": False},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        **OPENS,
        **_RESTORE,
    }
)
_FIXED = ("name", "num_replicas", "placement", "storage")


def restore_options(params: t.Mapping[str, t.Any]) -> RestoreOptions:
    """The options of one stream's restore. Raises OptionsError."""
    positive(params, "stall_timeout", "timeout")
    chunk_size, in_flight = params["chunk_size"], params["in_flight"]
    if not 0 <= params["settle_timeout"] < math.inf:
        raise OptionsError(f"settle_timeout must be 0 or more and finite, not {params['settle_timeout']}.")
    if chunk_size is not None and not 1024 <= chunk_size <= 1 << 20:
        raise OptionsError(f"chunk_size {chunk_size} is not between 1024 and 1048576 bytes.")
    if in_flight is not None and not 1 <= in_flight <= 1024:
        raise OptionsError(f"in_flight {in_flight} is not between 1 and 1024.")
    if params["replicas"] is not None and not 1 <= params["replicas"] <= 5:
        raise OptionsError(
            f"replicas: {params['replicas']} replicas are not possible; there can be 1 to 5.",
            error="replicas_unsupported",
        )
    for name in _FIXED:
        if name in params["config"]:
            option = {"num_replicas": "replicas", "name": "stream"}.get(name, name)
            raise OptionsError(f"config must not set {name}: use the option {option}.")
    placement = params["placement"]
    if placement is not None:
        placement = {key: value for key, value in placement.items() if value}
    return RestoreOptions(
        stream=params.get("stream") or "",
        on_conflict=params["on_conflict"],
        config=params["config"],
        replicas=params["replicas"],
        placement=placement,
        storage=params["storage"],
        verify=params["verify"],
        selection=selection(params),
        consumers_ahead=params["consumers_ahead"],
        temp_path=params["temp_path"] or "",
        drop_unsupported=params["drop_unsupported"],
        critical=critical(params),
        safety_backup=params["safety_backup"],
        safety_path=normal_path(params["safety_path"]) if params["safety_path"] else "",
        settle_timeout=params["settle_timeout"],
        upload=Upload(
            chunk_size=chunk_size or 0,
            in_flight=in_flight or 0,
            stall_timeout=params["stall_timeout"],
            timeout=params["timeout"],
        ),
    )


def check_chunk(session: Session, params: t.Mapping[str, t.Any]) -> None:
    """Refuse a chunk_size that the server does not accept. Raises OptionsError."""
    most = session.js.connection.max_payload
    if (params["chunk_size"] or 0) > most:
        raise OptionsError(
            f"chunk_size {params['chunk_size']} is larger than the server's max_payload of {most} bytes. Choose a"
            " smaller one.",
            error="chunk_too_large",
        )
