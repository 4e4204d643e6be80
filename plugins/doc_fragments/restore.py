# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that the restore modules share."""

from __future__ import annotations


class ModuleDocFragment:
    """What to make of a backup; the specification is in module_utils/_ansible/shared/restore.py."""

    DOCUMENTATION = r"""
options:
  on_conflict:
    description:
      - How to handle an existing stream of the same name that differs from the backup. An identical stream is
        always left unchanged.
      - V(fail) fails and lists the differences. V(skip) leaves the stream unchanged.
      - V(replace) deletes the stream and restores the backup. The module first verifies the backup, and confirms
        that it can create a stream with the requested replicas, placement and storage. In check mode,
        RV(ignore:lost) reports what would be lost.
      - V(replace_empty) replaces a stream only if it has never stored a message (its C(last_seq) is 0). This is
        typical of streams that applications create at startup. For other streams, it behaves like V(fail).
      - V(merge) restores the messages that are missing from the stream, and keeps the live messages, consumers and
        configuration. O(until), O(since), O(subjects) and O(exclude_subjects) select the messages to restore. If
        the stream was recreated, its live messages are renumbered to follow the restored ones. RV(ignore:merge)
        reports the counts, including in check mode. V(merge) was added in version 1.1.0.
      - Before a replacement or merge, the module removes the stream's subjects, so that no message is acknowledged
        and then lost. Publishers receive errors until the new stream exists, and must retry.
    type: str
    choices: [fail, skip, replace, replace_empty, merge]
    default: fail
  redeliver:
    description:
      - With O(on_conflict=merge), whether to redeliver all restored messages to the consumers whose subjects match.
        This includes messages that an earlier merge of the same backup restored without this option.
      - With V(false), consumers keep their positions. The exceptions are work queue, interest and recreated
        streams, whose consumers receive the messages that were unacknowledged at backup time.
    type: bool
    default: false
    version_added: 1.1.0
  reset_consumers:
    description:
      - Return these durable consumers to their positions in the backup, instead of restoring the stream. The stream must
        exist, and keeps its messages and its configuration. Messages that are newer than the backup are no conflict.
      - Each entry is a name or a glob, or V(STREAM > CONSUMER) to select the consumers of certain streams. An entry that
        matches no consumer in the backup is an error. The consumers of mirrors and sourcing streams never match.
      - A consumer moves forwards or backwards, and keeps its configuration. A missing one is created as in the backup.
        RV(ignore:consumers_reset) reports the skipped and redelivered messages, including in check mode.
      - The consumer then receives all messages after its first unacknowledged one in the backup, including those that
        it had acknowledged out of order. A work queue or interest stream cannot redeliver messages that it has deleted.
      - Stop the workers first. Otherwise the counts are outdated, and a second run moves the consumer back again.
      - Before nats-server 2.14, or if its deliver policy does not allow the position, the consumer is recreated with
        the deliver policy C(by_start_sequence), with a warning. On a work queue before 2.14, it starts at the first
        message instead.
      - The module fails with V(other_stream) if the stream was recreated, renumbered by a merge, or rolled back below
        the position. It rejects options that change the stream or select messages. O(until) can be a time, to select
        the positions of an incremental backup.
    type: list
    elements: str
    default: []
    version_added: 1.4.0
  allow_data_loss:
    description:
      - With O(on_conflict=merge), whether to proceed when the merged messages would exceed the stream's limits. The
        oldest messages in the backup are then omitted. With V(false), the module fails and reports how many do not
        fit.
      - This also allows merging a stream that mirrors or sources a work queue or interest stream.
      - With O(reset_consumers), whether to proceed when a work queue or interest stream would delete messages because
        the consumers pass them. No safety backup is taken.
    type: bool
    default: false
    version_added: 1.1.0
  accept_loss_of:
    description:
      - Other streams whose orphaned replicas the restore may destroy. Each entry is an account or
        V(ACCOUNT > STREAM), as in the C(name) fields of RV(ignore:stray_copies).
      - Also streams to restore although a server has files of them that it could not load. The restore deletes those.
      - A replica needs no entry if its messages are in an intact backup in the same local repository or salvage
        directory as O(path).
    type: list
    elements: str
    default: []
    version_added: 1.2.0
  system:
    description:
      - Connection options for the system account. If they do not specify how to reach the servers, those settings
        are inherited from the module.
      - System account access lets the module detect diverged replicas (ahead of the stream leader) and orphaned
        replicas (unknown to the cluster). Without it, a restore can destroy such a replica, or receive no response.
      - If the backup contains that replica's messages, the module clears the replica. Otherwise it fails with error
        code V(stray_copy), unless both O(on_conflict=replace) and O(safety_backup=false) are set.
      - The module also fails with V(stray_copy) if it could make a server delete the orphaned replica of another
        stream, in any account. See O(accept_loss_of).
      - It fails with V(stream_unloadable) if a server has files of the stream, but could not load them. Without this
        option, check mode cannot detect that, and a real run only by briefly creating the stream.
    type: dict
    version_added: 1.1.0
    suboptions:
      servers:
        description: NATS server URLs.
        type: list
        elements: str
      context:
        description: Name of a C(nats) CLI context, or path to its JSON file.
        type: str
      user:
        description: Username for authentication.
        type: str
      password:
        description: Password for O(system.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description: Path to a credentials file (JWT and NKey seed) on the managed node.
        type: path
      nkey_seed:
        description: Path to an NKey seed file on the managed node.
        type: path
      ca_cert:
        description: Path to a PEM file of trusted CA certificates.
        type: path
      client_cert:
        description: Path to the TLS client certificate. Requires O(system.client_key).
        type: path
      client_key:
        description: Path to the private key for O(system.client_cert).
        type: path
      validate_certs:
        description: Whether to validate the server's TLS certificate. Use V(false) only for testing.
        type: bool
      tls_first:
        description: Whether to perform the TLS handshake before the server sends its C(INFO) message.
        type: raw
      domain:
        description: JetStream domain for this connection.
        type: str
      inbox_prefix:
        description: Prefix for reply subjects. Defaults to C(_INBOX).
        type: str
      connect_timeout:
        description: Connection timeout for each server in O(system.servers), in seconds.
        type: float
      request_timeout:
        description: Timeout for each request, in seconds.
        type: float
  safety_backup:
    description:
      - Whether to back up a stream before replacing it. If the restore fails, the module rolls the stream and its
        consumers back to this safety backup, and verifies the result.
      - RV(ignore:safety_backup) reports its location. The module never deletes it.
      - If the safety backup cannot be taken, for example for lack of space or permissions, the module fails without
        making changes.
      - Servers before 2.15 cannot snapshot a memory stream, so the module reads its messages instead. Those servers
        can restore such a backup only to file storage.
      - With V(false), a failed replacement loses all data in the stream. A merge always requires a safety backup.
      - A stream that has never stored a message needs no safety backup, because the module can recreate it from its
        configuration.
    type: bool
    default: true
  safety_path:
    description:
      - Directory for safety backups on the managed node. Each is stored in
        C(<safety_path>/<account>/<stream>/replaced-<time>), and can be restored with
        M(natsops.jetstream.jetstream_stream_restore). The C(nats) CLI can restore it too, except that a merge of a
        stream above 8 MiB can add incremental backups.
      - If O(path) is in a writable object store, safety backups are stored there by default, with the same
        encryption as the backup sets.
      - Otherwise the default is C(/var/lib/natsops/safety) for root, and C(~/.local/state/natsops/safety) for other
        users. If the home directory is not writable, the module uses a directory under C(/var/tmp/natsops-<uid>).
      - It must not be inside a backup, inside an account directory that contains backup sets, or directly in a
        repository. It can be next to them.
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  config:
    description:
      - Stream configuration fields that override those in the backup. Use JetStream API field names, with durations
        in nanoseconds. A V(null) value removes the field.
      - The stream name, replica count, placement and storage type have dedicated options.
    type: dict
    default: {}
  replicas:
    description: Number of replicas. Overrides the value in the backup.
    type: int
  placement:
    description: Stream placement. Overrides the placement in the backup.
  storage:
    description:
      - Storage type. Overrides the value in the backup. V(memory) requires nats-server 2.15 or later.
    type: str
    choices: [file, memory]
  drop_unsupported:
    description:
      - Whether to drop configuration fields that the target server version does not support. With V(false), the
        module fails and lists those fields.
    type: bool
    default: false
  verify:
    description:
      - Verification level applied to the backup before the module makes any change.
      - V(quick) verifies the SHA-256 checksum and the size against the manifest. It also checks the snapshot file's
        framing, header and trailer, and the checksums of uncompressed blocks.
      - If C(google-crc32c) is installed and a large stream does not exist on the target, V(quick) first verifies
        the manifest's CRC-32C. The SHA-256 checksum is then computed during the transfer. On a mismatch, the module
        aborts the transfer and deletes the partial stream.
      - V(full) also decompresses every block and verifies its checksum, parses every record, and counts the
        messages.
    type: str
    choices: [quick, full]
    default: quick
  until:
    description:
      - Restore only messages up to and including this point, for a point-in-time restore. Accepts a timestamp such
        as V(2026-11-22T10:15:00Z) or, for a single stream, a sequence number.
      - Later messages are omitted. New messages are numbered from the last restored message onward.
      - With O(until), O(since) or a subject, header or payload filter, the module rewrites the snapshot to a temporary
        file in the target server's format.
    type: str
  since:
    description: Restore only messages at or after this point. Accepts a timestamp or a sequence number, like
      O(until).
    type: str
  consumers_ahead:
    description:
      - How to handle consumers whose position is beyond O(until). V(move) rewinds them to that point. V(leave_out)
        does not restore them. The result lists the affected consumers.
    type: str
    choices: [move, leave_out]
    default: move
  temp_path:
    description:
      - Directory for the temporary file of a rewritten snapshot. Defaults to the system temporary directory.
      - It requires free space equal to the stream size. The file is anonymous, so a killed run does not leave it
        behind.
      - Backups downloaded from an object store, and safety backups uploaded to it, are staged unencrypted in this
        directory.
    type: path
  in_flight:
    description:
      - Maximum number of unacknowledged chunks, from V(1) to V(1024).
      - By default, up to 8 MiB is in flight. On a slow link, the window is smaller and large streams are queued.
    type: int
  chunk_size:
    description:
      - Chunk size in bytes, from V(1024) to V(1048576). It must not exceed the account's C(max_payload) on the
        server.
      - By default, the size adapts to the network link, up to 512 KiB and within C(max_payload). Over a leafnode
        connection (with O(domain) or an API prefix), the default is at most 64 KiB.
      - Every server along the route must accept this size. A hub that receives more than its own C(max_payload)
        closes the leafnode connection, which affects all clients.
    type: int
  stall_timeout:
    description: Fail the restore if no acknowledgement arrives for this many seconds.
    type: float
    default: 30.0
  timeout:
    description: Timeout for restoring one stream, in seconds.
    type: float
    default: 3600.0
  settle_timeout:
    description:
      - Maximum time to wait for replicas to catch up, and for mirrors and sourcing streams to reach their origin
        streams, in seconds. A timeout causes only a warning.
      - Servers can report an empty replica as current for 5.5 seconds. So the module waits at least that long for a
        replicated stream, unless the account's storage usage shows earlier that all replicas have the messages.
    type: float
    default: 60.0
"""
