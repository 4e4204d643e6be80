# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the user allows, and what a plan for one stream says."""

from __future__ import annotations

import dataclasses
import enum
import typing as t

from .._nats.model import Json, StreamInfo
from .._repository.errors import BackupError
from .._state.compare import Change


class ApplyError(BackupError):
    """A stream or consumer cannot become what is declared, or not without an option that allows it."""

    error = "update_impossible"


class Unknown(enum.Enum):
    """The caller did not look at the live object. The plan asks the server."""

    LIVE = "live"


UNKNOWN: t.Final = Unknown.LIVE


@dataclasses.dataclass(frozen=True)
class Rules:
    """What the user allows.

    C(complete): what is not declared gets its default. C(recreate): C(never) or C(backup). C(backup_path): where
    backups go before a stream is deleted. C(force): delete also what has messages or consumers.
    """

    complete: bool = False
    allow_data_loss: bool = False
    recreate: str = "never"
    backup_path: str = ""
    force: bool = False


@dataclasses.dataclass(frozen=True)
class Loss:
    """Messages that the server would delete because of a change. C(exact): the number is not only a bound."""

    field: str
    messages: int
    exact: bool
    sentence: str


@dataclasses.dataclass(frozen=True)
class Applied:
    """A carried out plan. C(info): the stream now, C(None) if it is absent. C(backup): the path of the backup made."""

    info: StreamInfo | None
    backup: str = ""
    warnings: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class StreamPlan:
    """What has to be done to one stream. C(action): C(none), C(create), C(update), C(recreate) or C(delete).

    C(wanted): the normal form with its name, C(None) if the stream is to be absent. C(resumes): the backup of a stream
    that a killed run deleted, and that has to come back. C(brings_back): a stream that is created again gets its
    messages and consumers back.
    """

    name: str
    action: str
    live: StreamInfo | None
    wanted: Json | None
    changes: tuple[Change, ...] = ()
    losses: tuple[Loss, ...] = ()
    warnings: tuple[str, ...] = ()
    resumes: str = ""
    brings_back: bool = True
