# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options of a backup, and their limits."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Critical
from .._nats.api import JetStream
from .._nats.errors import OptionsError
from .._nats.flow import MOST, USUAL
from .._nats.model import ConsumerInfo, Json

if t.TYPE_CHECKING:
    from .tail.cache import DeletionCache
    from .tail.pool import ReaderPool

_SMALLEST_CHUNK, LARGEST_CHUNK = 1024, 1 << 20


@dataclasses.dataclass(frozen=True)
class Transfer:
    """How to move the data: sizes in bytes, times in seconds. `timeout` 0: no limit for the whole transfer.

    `chunk_size` 0: as large as every server on the way accepts. The usual `window_size` is fitted to the link.
    """

    chunk_size: int = 0
    window_size: int = USUAL
    stall_timeout: float = 30.0
    timeout: float = 0.0


@dataclasses.dataclass(frozen=True)
class BackupOptions:
    """What to back up and how to check it. `config` is saved in place of the stream's own configuration.

    `replaces`: the new backup takes the place of the earlier one. `mode`: `full`, `incremental` or `auto`.
    `chain_max`: after so many increments, they are merged into a full backup; 0 for never. `chain_bytes`: also
    when they have more bytes than this. `reads_memory`: read the messages of a stream in memory if the server makes no
    snapshot of it. `positions`: consumers that were read earlier. The backup gets these in place of the present ones.
    """

    consumers: bool = True
    health_check: bool = False
    verify: str = "quick"
    force: bool = False
    critical: Critical = dataclasses.field(default_factory=Critical)
    config: Json | None = None
    transfer: Transfer = dataclasses.field(default_factory=Transfer)
    replaces: bool = True
    mode: str = "full"
    chain_max: int = 0
    chain_bytes: int = 0
    #: The share of its limits at which a chain ends.
    chain_share: float = 1.0
    #: Leave no gap in continuous history: take an increment wherever that is possible.
    seamless: bool = False
    #: A later backup set than the previous one is lost or damaged.
    after_loss: bool = False
    #: Begin a new chain, even if the stream has not changed since the last increment.
    renew: bool = False
    #: When a run last found the stream as its previous backup has it; see `Moment`.
    unchanged_until: int = 0
    reads_memory: bool = False
    positions: tuple[ConsumerInfo, ...] | None = None
    #: The open readers of a continuous backup.
    pool: ReaderPool | None = None
    #: Its cache of deleted sequences.
    deletions: DeletionCache | None = None

    @property
    def is_interval(self) -> bool:
        """Whether these are the options for one interval of a continuous backup."""
        return self.deletions is not None


def check_sizes(js: JetStream, options: BackupOptions) -> None:
    """Refuse a chunk_size or window_size that the server cannot handle. Raises OptionsError."""
    size, window = options.transfer.chunk_size, options.transfer.window_size
    if size and not _SMALLEST_CHUNK <= size <= LARGEST_CHUNK:
        raise OptionsError(f"chunk_size must be between {_SMALLEST_CHUNK} and {LARGEST_CHUNK} bytes, not {size}.")
    most = js.connection.server_max_payload
    if size > most:
        raise OptionsError(
            f"chunk_size {size} exceeds the server's max_payload of {most} bytes. Lower chunk_size.",
            error="chunk_too_large",
        )
    least = size or _SMALLEST_CHUNK
    if not least <= window <= MOST:
        raise OptionsError(f"window_size must be between chunk_size ({least}) and {MOST} bytes, not {window}.")
