# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the user allows, and what a plan for one stream says."""

from __future__ import annotations

import dataclasses
import enum
import typing as t

from ..._base.notes import Note
from ..._base.text import count
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.normal import Change
from ..._repository.errors import BackupError
from ..._restore.live.claims import may_have_given_up
from ..._restore.live.consumer_record import Record
from ..._restore.safety_root import SafetyRoot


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

    `complete`: what is not declared gets its default. `recreate`: `never` or `backup`. `safety`: where
    backups go before a stream is deleted; with `saves_deleted` also if it is not created again.
    `force`: delete also what has messages or consumers. `wait_timeout`:
    seconds until changed replicas have their data. `bucket`: the user declared options of a bucket, not its fields.
    """

    complete: bool = False
    allow_data_loss: bool = False
    recreate: str = "never"
    safety: SafetyRoot = dataclasses.field(default_factory=SafetyRoot)
    saves_deleted: bool = False
    force: bool = False
    wait_timeout: float = 600.0
    bucket: bool = False


@dataclasses.dataclass(frozen=True)
class Loss:
    """Messages that a change would delete, or leave without a consumer. `exact`: the number is not only a bound."""

    field: str
    messages: int
    exact: bool
    sentence: str


def lost_json(loss: Loss) -> Json:
    """A loss for results."""
    return {"field": loss.field, "messages": loss.messages, "exact": loss.exact}


def require_consent(what: str, losses: t.Sequence[Loss], rules: Rules) -> None:
    """Raise ApplyError for losses that the rules do not allow. `what`: the stream or consumer."""
    if losses and not rules.allow_data_loss:
        raise ApplyError(
            f"{what}: {'; '.join(loss.sentence for loss in losses)}. To accept the loss, set allow_data_loss.",
            error="would_lose_messages",
            values={"would_lose": [lost_json(loss) for loss in losses]},
        )


@dataclasses.dataclass(frozen=True)
class Applied:
    """A carried out plan. `info`: the stream now, `None` if it is absent. `backup`: the path of the backup made."""

    info: StreamInfo | None
    backup: str = ""
    warnings: tuple[Note, ...] = ()


@dataclasses.dataclass(frozen=True)
class StreamPlan:
    """What has to be done to one stream. `action`: `none`, `create`, `update`, `recreate` or `delete`.

    `wanted`: the normal form with its name, `None` if the stream is to be absent. `resumes`: the backup of a stream
    that a killed run deleted. It comes back, unless the action is `create`. `brings_back`: a stream that is created
    again gets its messages and consumers back.
    """

    name: str
    action: str
    live: StreamInfo | None
    wanted: Json | None
    changes: tuple[Change, ...] = ()
    losses: tuple[Loss, ...] = ()
    warnings: tuple[Note, ...] = ()
    resumes: str = ""
    brings_back: bool = True


@dataclasses.dataclass(frozen=True)
class ConsumerPlan:
    """What has to be done to one consumer. `action`: `none`, `create`, `update`, `recreate` or `delete`.

    `wanted`: the normal form with its name, `None` if the consumer is to be absent. `start`: the sequence at which a
    consumer that is created again, or deleted, has arrived. `again`: how many delivered messages wait for their
    acknowledgement, and will be delivered again. `record`: what a killed run left. `left`: fields that the server
    fills in. `replaced`: those of the `warnings` that are about the declaration itself.
    """

    stream: StreamInfo
    name: str
    action: str
    live: ConsumerInfo | None
    wanted: Json | None
    changes: tuple[Change, ...] = ()
    warnings: tuple[Note, ...] = ()
    start: int = 0
    again: int = 0
    record: Record | None = None
    losses: tuple[Loss, ...] = ()
    left: frozenset[str] = frozenset()
    replaced: tuple[Note, ...] = ()

    @property
    def deletes(self) -> bool:
        """Whether the live consumer is deleted, perhaps to be recreated."""
        return self.live is not None and (self.wanted is None or self.action == "recreate")

    @property
    def open_jobs(self) -> int:
        """The most messages that the live consumer has delivered, and that a work queue still has."""
        if self.live is None or not may_have_given_up(self.live):
            return self.live.num_ack_pending if self.live else 0
        others = self.stream.state.messages - self.live.num_pending
        return max(min(others, int(self.live.delivered.get("consumer_seq") or 0)), self.live.num_ack_pending)

    @property
    def repeats(self) -> int:
        """The most messages that a consumer which is created again delivers a second time."""
        if self.action != "recreate" or self.live is None:
            return 0
        if self.stream.config.get("retention") == "workqueue":
            return self.open_jobs
        passed = int(self.live.delivered.get("stream_seq") or 0) + 1 - self.start
        return max(min(passed, int(self.live.delivered.get("consumer_seq") or 0)), self.again)

    @property
    def repeated(self) -> tuple[Note, ...]:
        """The warning about these messages."""
        if not self.repeats:
            return ()
        note = Note(
            "messages_redelivered",
            f"consumer {self.stream.name} > {self.name}: recreating it redelivers up to "
            f"{count(self.repeats, 'message')}.",
            cause="recreated",
            stream=self.stream.name,
            consumer=self.name,
            messages=self.repeats,
        )
        return (note,)
