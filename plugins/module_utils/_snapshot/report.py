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
    "archive_empty": "There is nothing to restore: the backup was cut off before its first byte.",
    "archive_too_large": "It would take more memory or time than what servers write: it is not a backup of the stream.",
    "not_an_archive": "No server can read the file: it is not a stream backup.",
    "s2_frame_invalid": "Servers stop reading there: the restore fails, and on 2.15 leaves a partial stream.",
    "s2_truncated": "The file is cut off: the restore fails or loses what is missing.",
    "s2_checksum": "Data was damaged: servers refuse the block and the restore fails half way.",
    "s2_block_invalid": "Data was damaged: servers cannot decode the block and the restore fails half way.",
    "v2_entry_invalid": "A 2.15 server stops at the entry: the restore fails and leaves a partial stream.",
    "v2_order": "A 2.15 server refuses entries in this order: the restore fails.",
    "v2_sequence": "A 2.15 server refuses message sequences in this order: the restore fails half way.",
    "v2_state_invalid": "A 2.15 server refuses the archive's state.json before it creates the stream.",
    "v2_consumer_invalid": "A 2.15 server refuses the consumer: the restore fails and leaves a partial stream.",
    "v2_end_missing": "The archive is cut off before its end marker: the restore fails and leaves a partial stream.",
    "v2_end_unproven": "The end marker is there, but the last message is too large to be checked by a quick look.",
    "v2_count_high": "The archive holds more messages than it says: all are restored.",
    "v2_count_low": "The archive holds fewer messages than it says: some expired, were deleted or could not be read.",
    "v1_record_invalid": "A message block is damaged: servers cut it off there and lose the messages behind it.",
    "v1_sequence": "Message sequences fall: blocks were swapped or come from another archive; servers drop messages.",
    "v1_messages_missing": "Messages that the archive's index has are not in its blocks: they do not come back.",
    "v1_checksum": "Messages are damaged: no server can read them, and an index rebuilt loses those behind them too.",
    "v1_count_high": "The server did not record some deletions: these messages come back.",
    "v1_count_low": "The stream grew while it was backed up: the newest messages are in the index only.",
    "bytes_differ": "The messages' size is not the one that was noted: some may not be those that were backed up.",
    "tail_invalid": "Data was damaged: the increments from there on cannot be restored.",
    "chain_incomplete": "An increment is not complete: do not restore this moment. Use an earlier one.",
    "tar_header_invalid": "Servers stop at the tar member: the restore fails.",
    "tar_member_unsafe": "The member's name or type could write outside the stream's directory: do not restore it.",
    "tar_member_duplicate": "Two members overwrite each other: what is restored is not what was backed up.",
    "tar_member_order": "Members are not as servers write them: parts were swapped or come from another archive.",
    "tar_member_missing": "A part that every server writes is not there: the restore fails or is incomplete.",
    "tar_member_unknown": "No known server writes the member; it is restored into the stream's directory and ignored.",
    "tar_end_missing": "The file is cut off between two parts: servers restore it as if it was whole.",
    "trailing_data": "Something follows the archive's end: two archives in one file, or one overwritten in part.",
    "errors_txt": "The server could not read all of its own data and said so in the archive: messages are missing.",
    "meta_invalid": "The stream's configuration in the archive cannot be read: the restore fails.",
    "consumer_invalid": "The consumer's configuration or state cannot be read: it comes back changed or not at all.",
    "consumer_name_unsafe": "Servers cannot restore a consumer with a path separator in its name: the restore fails.",
    "state_unreadable": "The archive's own state cannot be read; servers rebuild it from the messages.",
    "backup_json_invalid": "The restore request is made from this file: without it nothing can be restored.",
    "stream_differs": "The data file belongs to another stream.",
    "state_differs": "The data file and backup.json do not belong together: other data would be restored.",
    "config_differs": "The archive was taken under another configuration than the one that would be restored.",
    "consumers_missing": "They do not come back; on interest and work-queue streams messages go with them.",
    "consumers_extra": "The archive has more consumers than backup.json counts; all are restored.",
    "consumer_ahead": "The consumer is ahead of the stream's end: it delivers nothing until the stream has caught up.",
    "consumer_filter_differs": "The consumer wants other subjects than the stream takes in: it will deliver nothing.",
    "subject_differs": "The data is another stream's, or the stream's subjects were changed later.",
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
