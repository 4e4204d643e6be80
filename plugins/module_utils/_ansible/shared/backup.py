# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules that back up share: the options of a transfer, and the counts of a result."""

from __future__ import annotations

import contextlib
import math
import typing as t

from ..._backup.options import BackupOptions, Transfer
from ..._backup.plan import UNLIMITED
from ..._nats import units
from ..._nats.errors import OptionsError
from ..._nats.flow import USUAL
from ..._nats.model import Json
from ..._repository.results import StreamResult
from ..argspec import CRITICAL, PROGRESS, critical, positive

TRANSFER: dict[str, t.Any] = {
    "consumers": {"type": "bool", "default": True},
    "health_check": {"type": "bool", "default": False},
    "verify": {"type": "str", "choices": ["quick", "full", "none"], "default": "quick"},
    "force": {"type": "bool", "default": False},
    "mode": {"type": "str", "choices": ["full", "incremental", "auto"], "default": "full"},
    "chain_max": {"type": "str", "default": "0"},
    "chunk_size": {"type": "int"},
    "window_size": {"type": "int", "default": USUAL},
    "stall_timeout": {"type": "float", "default": 30.0},
    "timeout": {"type": "float", "default": 0.0},
    **CRITICAL,
    **PROGRESS,
}


def chain_limits(params: t.Mapping[str, t.Any]) -> tuple[int, int]:
    """The option chain_max, as a number of increments and their bytes; 0 for no limit. Raises OptionsError."""
    text = params["chain_max"].strip()
    if text.isdecimal():
        return int(text), 0
    with contextlib.suppress(OptionsError):
        if text[-1:].isalpha() and (size := units.size(text, "chain_max")) > 0:
            return UNLIMITED, size
    raise OptionsError(
        f"chain_max must be a number of incremental backups (such as 100) or a size (such as 2GiB), not {text!r}."
    )


def backup_options(params: t.Mapping[str, t.Any]) -> BackupOptions:
    """The options of one stream's backup. Raises OptionsError."""
    positive(params, "stall_timeout", "window_size", *(("chunk_size",) if params["chunk_size"] is not None else ()))
    most, size = chain_limits(params)
    if not 0 <= params["timeout"] < math.inf:
        raise OptionsError(f"timeout must be 0 (no limit) or greater, not {params['timeout']}.")
    return BackupOptions(
        consumers=params["consumers"],
        health_check=params["health_check"],
        verify=params["verify"],
        force=params["force"],
        critical=critical(params),
        mode=params["mode"],
        chain_max=most,
        chain_bytes=size,
        transfer=Transfer(
            chunk_size=params["chunk_size"] or 0,
            window_size=params["window_size"],
            stall_timeout=params["stall_timeout"],
            timeout=params["timeout"],
        ),
    )


def counts(results: t.Sequence[StreamResult]) -> Json:
    """How many streams ended how, and the bytes moved."""
    statuses = [result.status.replace("would_transfer", "transferred") for result in results]
    return {
        "summary": {status: statuses.count(status) for status in ("transferred", "unchanged", "skipped", "failed")},
        "bytes": sum(result.bytes for result in results),
    }
