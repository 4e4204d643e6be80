# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that the backup modules share."""

from __future__ import annotations


class ModuleDocFragment:
    """How to take a snapshot; the specification is in module_utils/_ansible/shared/backup.py."""

    DOCUMENTATION = r"""
options:
  consumers:
    description:
      - Whether to back up consumers as well.
      - Streams with interest or work-queue retention always need their consumers, because the server drops their
        messages without them.
    type: bool
    default: true
  health_check:
    description:
      - Whether servers before 2.15 check every message first.
      - If such a server finds damage, it refuses the snapshot, and forgets the messages behind the damage in the same
        block. So take a backup without this option first.
      - O(verify=full) finds the same damage, and changes nothing on the server.
    type: bool
    default: false
  verify:
    description:
      - How to check a new backup, and an existing one before it counts as unchanged.
      - V(quick) checks SHA-256 and size, the frames of the archive, the checksums of uncompressed blocks, and the
        archive's head and end.
      - V(full) also decodes every block and compares its checksum, parses every record, and counts the messages. It
        checks an unchanged backup only once. From then on the SHA-256 proves that the files are still the same.
      - V(none) checks sizes only.
    type: str
    choices: [quick, full, none]
    default: quick
  force:
    description:
      - Whether to transfer unchanged streams too, and to replace a damaged backup of an unknown stream.
      - Without sets, it also lets the new backup replace one with messages that the stream has lost.
    type: bool
    default: false
  mode:
    description:
      - What to transfer of a stream that has changed since its last backup.
      - V(full) transfers all its messages.
      - V(incremental) transfers only new messages, and notes which ones were deleted. It adds this increment to the
        earlier backup. The module takes a full backup instead if it cannot prove that the stream still continues the
        earlier backup. Then it warns, and C(full_reason) of the stream says why.
      - V(auto) takes an increment only where that is cheaper than a full backup.
      - The C(nats) command line cannot restore increments. M(natsops.jetstream.jetstream_backup_merge) makes a full backup of
        them, which it can.
    type: str
    choices: [full, incremental, auto]
    default: full
  chain_max:
    description:
      - The maximum number of increments behind a full backup. Then the run merges them into a new full backup, from its
        own files. It also does so if the increments are larger than that backup and 64 MiB. V(0) never merges.
      - Or their maximum size on the disk, with a unit, such as V(2GiB). Then the run merges them at that size, or when there
        are 10000.
      - In an object store, a new full backup takes the place of the merge, at the latest after 32 incremental backups.
    type: str
    default: "0"
  chunk_size:
    description:
      - Size of the pieces that the server sends, in bytes. At least 1024, at most 1048576 and the C(max_payload) that
        the server has for the account.
      - By default it is fitted to the stream and the link, and never more than that C(max_payload). If the data goes
        through a leafnode (with O(domain) or an API prefix), at most 64 KiB.
      - Every server on the way must accept this size. If a hub gets more than its own C(max_payload), it closes the
        connection of the whole leafnode, for all clients.
    type: int
  window_size:
    description:
      - How many bytes the server may send before the module acknowledges them, at most 33554432. Servers before
        2.12.5 use their own value.
      - The default is fitted to the link. A slow one gets less, and a long one more. Large streams wait for each other if
        the link has no room for all. Any other value is used as it is, for each stream.
    type: int
    default: 8388608
  stall_timeout:
    description: Seconds without data after which the backup fails.
    type: float
    default: 30.0
  timeout:
    description: Seconds that the transfer of one stream may take; 0 for no limit.
    type: float
    default: 0.0
"""
