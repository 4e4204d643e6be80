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
      - Whether to include consumers in the backup.
      - Work queue and interest streams always require their consumers, because the server discards their messages
        without them.
    type: bool
    default: true
  health_check:
    description:
      - Whether nats-server versions before 2.15 check every message before they take the snapshot.
      - B(This option can cause data loss.) A server that finds corruption refuses the snapshot and discards the
        remaining messages in the affected block. Take a backup without this option first.
      - O(verify=full) detects the same corruption without modifying the server's data.
    type: bool
    default: false
  verify:
    description:
      - Verification level for a new backup, and for an existing backup before it is reported as unchanged.
      - V(quick) verifies the SHA-256 checksum and the size. It also checks the snapshot file's framing, header and
        trailer, and the checksums of uncompressed blocks.
      - V(full) also decompresses every block and verifies its checksum, parses every record, and counts the
        messages. An unchanged backup is fully verified only once. Later runs rely on its SHA-256 checksum.
      - V(none) checks only file sizes.
    type: str
    choices: [quick, full, none]
    default: quick
  force:
    description:
      - Whether to transfer unchanged streams, and to overwrite a damaged backup whose stream cannot be identified.
      - Without backup sets, this also allows overwriting a backup that contains messages the stream has lost.
    type: bool
    default: false
  mode:
    description:
      - Backup type for a stream that has changed since its last backup.
      - V(full) transfers all messages.
      - V(incremental) transfers only new messages, records deletions, and appends both to the existing backup
        chain. If the module cannot confirm that the stream continues that chain, it warns and takes a full backup.
        RV(ignore:full_reason) in the stream's result explains why.
      - V(auto) takes an incremental backup only when it is cheaper than a full backup. That ends when half of the
        messages are new. For small messages in a directory, it ends at about a fifth, but not below 50,000.
      - For streams with many interior deletes, incremental backups keep an index in C(~/.cache/natsops) or
        E(NATSOPS_CACHE_PATH). Without it, each run scans the stream, and uploads up to two bytes per gap to an object store.
      - The C(nats) CLI cannot restore incremental backups. To use it, first consolidate them into a full backup
        with M(natsops.jetstream.jetstream_backup_merge).
    type: str
    choices: [full, incremental, auto]
    default: full
  chain_max:
    description:
      - Maximum number of incremental backups in a backup chain. At this limit, the module consolidates the chain's
        files into a new full backup. It also does so when the incremental backups exceed both 64 MiB and the size
        of the full backup. After a day or many incremental backups, 1 MiB is enough. V(0) disables consolidation.
      - A value with a unit, such as V(2GiB), limits their total size on disk instead.
      - The number does not apply while a continuous backup extends the same chains.
      - In an object store, the module takes a new full backup instead of consolidating. There, V(0) limits only the size.
    type: str
    default: "0"
  chunk_size:
    description:
      - Size of the chunks that the server sends, in bytes, from V(1024) to V(1048576). It must not exceed the
        account's C(max_payload) on the server.
      - By default, the size adapts to the stream and the network link, up to C(max_payload). Over a leafnode
        connection (with O(domain) or an API prefix), the default is at most 64 KiB.
      - Every server along the route must accept this size. A hub that receives more than its own C(max_payload)
        closes the leafnode connection, which affects all clients.
    type: int
  window_size:
    description:
      - Maximum number of unacknowledged bytes that the server may send, up to V(33554432). Servers before 2.12.5
        ignore this option and use their own value.
      - With the default value, the window shrinks on slow links and grows on high-latency links. Large streams are
        queued if the link cannot carry them all at once. Any other value is a fixed window for each stream.
    type: int
    default: 8388608
  stall_timeout:
    description: Fail the backup if no data arrives for this many seconds.
    type: float
    default: 30.0
  timeout:
    description: Timeout for transferring one stream, in seconds. V(0) disables the timeout.
    type: float
    default: 0.0
"""
