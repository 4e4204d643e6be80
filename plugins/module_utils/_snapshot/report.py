# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The result of checking a snapshot, and what each problem means for a restore."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

ERROR, WARNING = "error", "warning"

#: id: what it means for a restore. The ids are part of the modules' results and do not change.
PROBLEMS = {
    "archive_empty": "The snapshot file is empty, so nothing can be restored.",
    "archive_too_large": "Reading the file would exceed the memory or time limits for a genuine snapshot of this "
    "stream.",
    "not_an_archive": "The file is not a stream snapshot, and no server can read it.",
    "s2_frame_invalid": "The restore fails at the invalid frame. On nats-server 2.15, it leaves a partial stream.",
    "s2_truncated": "The file is truncated, so the restore fails or is incomplete.",
    "s2_checksum": "The server rejects the damaged block, so the restore fails partway.",
    "s2_block_invalid": "The server cannot decode the damaged block, so the restore fails partway.",
    "v2_entry_invalid": "A 2.15 server stops at this entry, so the restore fails and leaves a partial stream.",
    "v2_order": "A 2.15 server rejects out-of-order entries, so the restore fails.",
    "v2_sequence": "A 2.15 server rejects out-of-order sequences, so the restore fails partway.",
    "v2_state_invalid": "A 2.15 server rejects the snapshot's state.json before it creates the stream.",
    "v2_consumer_invalid": "A 2.15 server rejects the consumer, so the restore fails and leaves a partial stream.",
    "v2_end_missing": "The snapshot is truncated before its end marker, so the restore fails and leaves a partial "
    "stream.",
    "v2_end_unproven": "The end marker is present, but the last message is too large for a quick verification.",
    "v2_count_high": "The snapshot contains more messages than it declares. All of them are restored.",
    "v2_count_low": "The snapshot contains fewer messages than it declares. Some expired, were deleted, or were "
    "unreadable.",
    "v1_record_invalid": "The server truncates the damaged message block, and loses the messages after the damage.",
    "v1_sequence": "Blocks were reordered or come from another snapshot. The server drops out-of-order messages.",
    "v1_messages_missing": "Messages listed in the snapshot index are missing from its blocks, and cannot be restored.",
    "v1_checksum": "No server can read the damaged messages. An index rebuild also loses the messages after them.",
    "v1_count_high": "The server did not record some deletions, so those messages reappear after a restore.",
    "v1_count_low": "The stream grew during the backup, so the newest messages appear only in the index.",
    "bytes_differ": "The total message size differs from the recorded size. Some messages may differ from the "
    "originals.",
    "tail_invalid": "The damaged incremental backup and all later ones in the chain cannot be restored.",
    "chain_incomplete": "An incremental backup is incomplete. Use an earlier recovery point.",
    "tar_header_invalid": "The server stops at this tar member, so the restore fails.",
    "tar_member_unsafe": "Extracting this tar member could write outside the stream directory. Do not restore this "
    "backup.",
    "tar_member_duplicate": "Two tar members overwrite each other, so the restored stream would differ from the "
    "original.",
    "tar_member_order": "The tar members were reordered or come from another snapshot.",
    "tar_member_missing": "A required tar member is missing, so the restore fails or is incomplete.",
    "tar_member_unknown": "No known server version writes this tar member. It is extracted to the stream directory "
    "and ignored.",
    "tar_end_missing": "The file is truncated between two tar members. The server would restore it as if it were "
    "complete.",
    "trailing_data": "The file has trailing data. It contains two snapshots or was partly overwritten.",
    "errors_txt": "The server recorded a read error in the snapshot, so messages are missing.",
    "meta_invalid": "The stream configuration in the snapshot is unreadable, so the restore fails.",
    "consumer_invalid": "The consumer configuration or state is unreadable, so the consumer is restored incorrectly "
    "or not at all.",
    "consumer_name_unsafe": "The server cannot restore a consumer with a path separator in its name, so the restore "
    "fails.",
    "state_unreadable": "The stream state in the snapshot is unreadable. The server rebuilds it from the messages.",
    "backup_json_invalid": "The restore request is built from this file, so nothing can be restored without it.",
    "stream_differs": "The snapshot file belongs to another stream.",
    "state_differs": "The snapshot file does not match backup.json, so the wrong data would be restored.",
    "config_differs": "The snapshot was taken with a different configuration from the one that would be restored.",
    "consumers_missing": "The missing consumers are not restored. Work queue and interest streams also lose their "
    "messages.",
    "consumers_extra": "The snapshot contains more consumers than backup.json declares. All of them are restored.",
    "consumer_ahead": "The consumer position is past the last sequence, so it delivers nothing until the stream "
    "catches up.",
    "consumer_filter_differs": "The consumer filter matches no stream subject, so the consumer will deliver nothing.",
    "subject_differs": "The data belongs to another stream, or the stream subjects were changed later.",
}


@dataclass(frozen=True)
class Problem:
    """One problem. id: a key of PROBLEMS. severity: ERROR or WARNING.

    place: where it is, for example "byte 12", "member meta.inf" or "state.last_seq".
    """

    id: str
    place: str
    message: str
    severity: str = ERROR

    @property
    def meaning(self) -> str:
        """What the problem means for a restore."""
        return PROBLEMS[self.id]


@dataclass(frozen=True)
class SnapshotConsumer:
    """A consumer in a snapshot.

    - config: as in the JetStream API, or empty if unreadable.
    - state: None if the snapshot has no readable state. Else it has "delivered" and "ack_floor", each with
      "consumer_seq" and "stream_seq".
    - state also has "num_ack_pending" and "num_redelivered". They are None if the lists are too long to count.
    """

    name: str
    config: dict[str, Any]
    state: dict[str, Any] | None


@dataclass(frozen=True)
class SnapshotReport:
    """The result of one pass over a snapshot. Times are RFC 3339 with nanoseconds.

    - format: "V1", "V2", or None for other files.
    - size: bytes of the file. sha256: of the file, in hexadecimal. raw_size: decoded bytes.
    - crc32c: of the file, or None without google-crc32c.
    - stream, config: from the snapshot itself, V1 only.
    - state: the state in the snapshot, with the names of the JetStream API, or None. V2 also has consumer_count.
    - first_message, last_message: {"sequence", "subject", "time_ns"}, or None if unknown. V1 has only the first.
    - complete: every entry was read (small V2 snapshots), so messages is their number. Otherwise messages is None.
    - snapshot_time: when the server began to write, in nanoseconds since 1970, or None.
    - content: None, or the counts of a full check: messages, bytes (as in a file store), subjects (None above 100,000),
      largest (bytes), first_seq, first_ts, last_seq, last_ts, largest_seq.
    - engine: the name of the engine of a full check.
    - index_version: of msgs/index.db, V1 only, or 0.
    - early_index: V1 only, the index is older than the messages. Then only a full check knows the state.
    - damaged: sequences of messages with a wrong stored checksum, from a full check of V1.
    """

    format: str | None
    size: int
    sha256: str
    raw_size: int
    stream: str | None = None
    config: dict[str, Any] | None = None
    state: dict[str, Any] | None = None
    consumers: tuple[SnapshotConsumer, ...] = ()
    first_message: dict[str, Any] | None = None
    last_message: dict[str, Any] | None = None
    complete: bool = False
    messages: int | None = None
    snapshot_time: int | None = None
    content: dict[str, Any] | None = None
    engine: str | None = None
    index_version: int = 0
    early_index: bool = False
    damaged: tuple[int, ...] = ()
    problems: tuple[Problem, ...] = ()
    crc32c: int | None = None

    @property
    def valid(self) -> bool:
        """Whether no problem is an error."""
        return not any(problem.severity == ERROR for problem in self.problems)


def is_count(value: Any) -> bool:
    """Return whether a value is an unsigned number of 64 bits. A boolean is not."""
    return isinstance(value, int) and not isinstance(value, bool) and 0 <= value < 1 << 64
