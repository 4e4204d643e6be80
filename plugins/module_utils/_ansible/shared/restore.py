# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the restore modules share: their options, the checks that need no server, and the diff."""

from __future__ import annotations

import contextlib
import math
import typing as t

from ansible.module_utils.basic import env_fallback

from ..._base.notes import Note
from ..._base.text import listing
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._nats.session import Session
from ..._repository.local.directory import normal_path
from ..._repository.results import RestoreResult
from ..._restore.model import RestoreOptions, Strays
from ..._restore.send import Upload
from ..._snapshot.rewrite.selection import Selection
from ..argspec import CRITICAL, OPENS, OTHER_CONNECTION, PLACEMENT, PROGRESS, critical, positive
from ..module import Context
from .selection import SELECTION, notes_on_bucket, selection, unmatched_filters

RESTORE: dict[str, t.Any] = {
    "path": {"type": "path", "required": True},
    "on_conflict": {"type": "str", "choices": ["fail", "skip", "replace", "replace_empty", "merge"], "default": "fail"},
    "redeliver": {"type": "bool", "default": False},
    "reset_consumers": {"type": "list", "elements": "str", "default": []},
    "allow_data_loss": {"type": "bool", "default": False},
    "safety_backup": {"type": "bool", "default": True},
    "safety_path": {"type": "path", "fallback": (env_fallback, ["NATSOPS_SAFETY_PATH"])},
    "system": {"type": "dict", "options": OTHER_CONNECTION},
    "accept_loss_of": {"type": "list", "elements": "str", "default": []},
    "config": {"type": "dict", "default": {}},
    "replicas": {"type": "int"},
    "placement": PLACEMENT,
    "storage": {"type": "str", "choices": ["file", "memory"]},
    "drop_unsupported": {"type": "bool", "default": False},
    "verify": {"type": "str", "choices": ["quick", "full"], "default": "quick"},
    **SELECTION,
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
_FIXED = ("name", "num_replicas", "placement", "storage")
# The options that say what becomes of a stream and its messages.
_OF_STREAMS = (
    *("on_conflict", "on_conflict_streams", "redeliver", "config", "replicas", "placement", "storage"),
    *("drop_unsupported", "consumers_ahead", *(name for name in SELECTION if name != "until")),
)


def restore_options(params: t.Mapping[str, t.Any]) -> RestoreOptions:
    """The options of one stream's restore. Raises OptionsError."""
    positive(params, "stall_timeout", "timeout")
    chunk_size, in_flight = params["chunk_size"], params["in_flight"]
    if not 0 <= params["settle_timeout"] < math.inf:
        raise OptionsError(f"settle_timeout must be a finite number of at least 0, not {params['settle_timeout']}.")
    if chunk_size is not None and not 1024 <= chunk_size <= 1 << 20:
        raise OptionsError(f"chunk_size must be between 1024 and 1048576 bytes, not {chunk_size}.")
    if in_flight is not None and not 1 <= in_flight <= 1024:
        raise OptionsError(f"in_flight must be between 1 and 1024, not {in_flight}.")
    if params["replicas"] is not None and not 1 <= params["replicas"] <= 5:
        raise OptionsError(
            f"replicas must be between 1 and 5, not {params['replicas']}.",
            error="replicas_unsupported",
        )
    for name in _FIXED:
        if name in params["config"]:
            option = {"num_replicas": "replicas", "name": "stream"}.get(name, name)
            raise OptionsError(f"config must not contain {name}. Use the {option} option instead.")
    _check_reset(params)
    _check_merge(params)
    placement = params["placement"]
    if placement is not None:
        placement = {key: value for key, value in placement.items() if value}
    return RestoreOptions(
        stream=params.get("stream") or "",
        on_conflict=params["on_conflict"],
        redeliver=params["redeliver"],
        reset_consumers=tuple(params["reset_consumers"]),
        allow_data_loss=params["allow_data_loss"],
        accept_loss_of=tuple(params["accept_loss_of"]),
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
        reports_expiry=True,
        probes_files=True,
        safety_backup=params["safety_backup"],
        safety_path=normal_path(params["safety_path"]) if params["safety_path"] else "",
        opens={name: params[name] for name in OPENS},
        settle_timeout=params["settle_timeout"],
        upload=Upload(
            chunk_size=chunk_size or 0,
            in_flight=in_flight or 0,
            stall_timeout=params["stall_timeout"],
            timeout=params["timeout"],
        ),
    )


def _check_merge(params: t.Mapping[str, t.Any]) -> None:
    merges = params["on_conflict"] == "merge"
    if merges and not params["safety_backup"]:
        raise OptionsError(
            "safety_backup cannot be false with on_conflict: merge, which reads the live messages from the safety "
            "backup. Remove safety_backup, and set safety_path if the default directory is short of space."
        )
    if params["redeliver"] and not merges:
        raise OptionsError("redeliver applies only to a merge. Set on_conflict to merge, or remove redeliver.")
    if params["allow_data_loss"] and not (merges or params["reset_consumers"]):
        raise OptionsError(
            "allow_data_loss applies only to a merge and to reset_consumers. Set on_conflict to merge, or remove "
            "allow_data_loss."
        )


def _check_reset(params: t.Mapping[str, t.Any]) -> None:
    if not params["reset_consumers"]:
        return
    given = [name for name in _OF_STREAMS if params.get(name) not in (None, RESTORE.get(name, {}).get("default"))]
    if given:
        raise OptionsError(
            f"reset_consumers changes neither the stream nor its messages, so it cannot be combined with "
            f"{listing(given)}. Restore the stream first, and reset its consumers in a second run."
        )
    if selection(params).until_seq:
        raise OptionsError("With reset_consumers, until must be a time: it selects the positions of that time.")


def check_chunk(session: Session, params: t.Mapping[str, t.Any]) -> None:
    """Refuse a chunk_size that the server does not accept. Raises OptionsError."""
    most = session.js.connection.max_payload
    if (params["chunk_size"] or 0) > most:
        raise OptionsError(
            f"chunk_size {params['chunk_size']} exceeds the server's max_payload of {most} bytes. Lower chunk_size.",
            error="chunk_too_large",
        )


def selection_warnings(results: t.Sequence[RestoreResult], chosen: Selection) -> list[Note]:
    """Warnings about filters that match no message of any stream that was read, and about filtered buckets."""
    read = [result for result in results if result.selected is not None]
    idle = frozenset.intersection(*(one.unmatched for one in read)) if read else frozenset()
    buckets = (note for one in read if one.changed for note in notes_on_bucket(one.stream, chosen))
    return [*unmatched_filters(idle, chosen, "message to restore"), *buckets]


def restore_diff(results: t.Sequence[RestoreResult]) -> list[dict[str, t.Any]]:
    return [
        {"before_header": r.stream, "after_header": r.stream, "before": _shown(r.before), "after": _shown(r.after)}
        for r in results
        if r.changed
    ]


def _shown(config: Json) -> Json:
    """A configuration without the fields that servers add. Check mode cannot know them."""
    metadata = {key: value for key, value in (config.get("metadata") or {}).items() if not key.startswith("_nats.")}
    rest = {key: value for key, value in config.items() if key != "metadata"}
    return {**rest, "metadata": metadata} if metadata else rest


@contextlib.asynccontextmanager
async def _no_strays() -> t.AsyncIterator[tuple[Strays | None, tuple[Note, ...]]]:
    yield None, ()


def stray_finder(context: Context, session: Session) -> t.AsyncContextManager[tuple[Strays | None, tuple[Note, ...]]]:
    """What the option system shows of the account's copies, and warnings."""
    if not context.params["system"]:
        return _no_strays()
    from .strays import watching_strays  # noqa: PLC0415  most restores need nothing about clusters

    return watching_strays(context, session)
