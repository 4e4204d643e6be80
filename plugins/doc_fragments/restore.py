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
      - What to do if a stream of that name exists and differs from the backup. The module always leaves an identical
        stream alone.
      - V(fail) names the differences and fails. V(skip) leaves the stream alone.
      - V(replace) deletes the stream and restores the backup. Before that, the module verifies the backup, and proves
        that it can create a stream with the wanted replicas, placement and storage. In check mode, C(lost) in the
        result says what would be lost.
      - V(replace_empty) does the same, but only for a stream that never had a message (its C(last_seq) is 0).
        Applications that create their streams at start leave such streams. For other streams it is the same as
        V(fail).
      - V(merge) returns the messages of the backup that the stream lacks, and keeps the live ones, the live consumers
        and the live configuration. O(until), O(since), O(subjects) and O(exclude_subjects) say which messages return.
        If the stream was created again, its messages follow those of the backup, with new sequences. C(merge) in the
        result has the numbers, also in check mode. V(merge) was added in 1.1.0.
      - Before the module replaces or merges a stream, it takes away the stream's subjects. So no message is
        acknowledged and then lost. Publishers get an error until the new stream exists, and have to try again.
    type: str
    choices: [fail, skip, replace, replace_empty, merge]
    default: fail
  redeliver:
    description:
      - With O(on_conflict=merge), whether consumers get all returned messages of their subjects again. That includes
        those that an earlier merge of the same backup returned without this option.
      - Otherwise they stay where they are. Only in a queue, and in a stream that was created again, they get what they
        had not finished in the backup.
    type: bool
    default: false
    version_added: 1.1.0
  allow_data_loss:
    description:
      - With O(on_conflict=merge), whether to merge although the stream's limits have no place for all messages. The
        oldest ones of the backup then stay out. Otherwise the module counts them, and refuses.
      - It also allows to merge a stream that copies from a work queue or an interest stream.
    type: bool
    default: false
    version_added: 1.1.0
  system:
    description:
      - A login of the system account, with the usual connection options. If it does not say how to reach the servers,
        the module's own options apply.
      - With it, the module sees stray copies of a stream. Such a copy is ahead of its leader, or the cluster does not
        know it. Without it, a restore can destroy such a copy, or get no answer.
      - If the backup has the messages of the stray copy, the module clears the copy. Otherwise it refuses with
        V(stray_copy), unless O(on_conflict=replace) and O(safety_backup=false) are set.
    type: dict
    version_added: 1.1.0
    suboptions:
      servers:
        description: Addresses of the NATS servers.
        type: list
        elements: str
      context:
        description: A context of the C(nats) command line, by its name or as the path of its JSON file.
        type: str
      user:
        description: User name.
        type: str
      password:
        description: Password of O(system.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description: Path of a credentials file (JWT and nkey seed) on the host that runs the module.
        type: path
      nkey_seed:
        description: Path of a file with an nkey seed on the host that runs the module.
        type: path
      ca_cert:
        description: Path of a PEM file with the certificate authorities to trust.
        type: path
      client_cert:
        description: Path of the client's certificate, with O(system.client_key).
        type: path
      client_key:
        description: Path of the private key of O(system.client_cert).
        type: path
      validate_certs:
        description: Whether the server's certificate must be valid. Set V(false) only for tests.
        type: bool
      tls_first:
        description: Whether to make the TLS handshake before the server's greeting.
        type: raw
      domain:
        description: JetStream domain to use over this connection.
        type: str
      inbox_prefix:
        description: Prefix of the subjects for answers. By default C(_INBOX).
        type: str
      connect_timeout:
        description: Seconds to wait for each server in O(system.servers).
        type: float
      request_timeout:
        description: Seconds to wait for the answer to one request.
        type: float
  safety_backup:
    description:
      - Whether to back up a stream before it is replaced. If the restore then fails, the module puts the old stream
        back from that backup, with its consumers, and compares it.
      - The result names the directory in C(safety_backup). The module never removes it.
      - If the backup is impossible (no room, no permission), the module fails and changes nothing.
      - Before 2.15, servers make no snapshot of a stream in memory. The module reads its messages instead. Such a server
        takes that backup back only with file storage.
      - With V(false) the module replaces the stream without a backup. If the restore then fails, everything in the
        stream is gone. A merge always needs the backup.
      - A stream that never had a message needs no safety backup. The module can create it again from its
        configuration.
    type: bool
    default: true
  safety_path:
    description:
      - Directory for the safety backups, on the host that runs the module. Each backup has its own directory,
        C(<safety_path>/<account>/<stream>/replaced-<time>). This module and the C(nats) command line can restore it.
      - If O(path) is in a writable object store, safety backups go there by default, encrypted like the sets.
      - Otherwise the default is C(/var/lib/natsops/safety) for root, and C(~/.local/state/natsops/safety) for other users.
        Without a writable home, that directory is below C(/var/tmp/natsops-<uid>).
      - It must not be inside a backup, inside the directory of an account with sets, or directly in a repository. It
        can be beside them.
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  config:
    description:
      - Fields of the stream's configuration that override the stored ones. Use the names of the JetStream API. A null
        removes a field. Times are in nanoseconds, as in the API.
      - The name, replicas, placement and storage have their own options.
    type: dict
    default: {}
  replicas:
    description: Number of replicas, instead of the stored one.
    type: int
  placement:
    description: Placement, instead of the stored one.
    type: dict
    suboptions:
      cluster:
        description: Name of the cluster.
        type: str
      tags:
        description: Tags that the servers must have.
        type: list
        elements: str
  storage:
    description:
      - Kind of storage, instead of the stored one. V(memory) needs nats-server 2.15 or newer.
    type: str
    choices: [file, memory]
  drop_unsupported:
    description:
      - Whether to leave out fields of the configuration that the server's version does not know. Otherwise the module
        names these fields and refuses the restore.
    type: bool
    default: false
  verify:
    description:
      - How to check the backup before the module changes anything.
      - V(quick) checks SHA-256 and size against the manifest, the frames of the archive, the checksums of
        uncompressed blocks, and the archive's head and end.
      - With V(quick) and C(google-crc32c), a large stream that does not exist is checked by the CRC-32C of its manifest
        first. Its SHA-256 is computed during the transfer. If that differs, the module aborts the transfer before its
        end, and deletes the partial stream.
      - V(full) also decodes every block and compares its checksum, parses every record, and counts the messages.
    type: str
    choices: [quick, full]
    default: quick
  until:
    description:
      - Restore only messages up to this point, which is included. It is a time, as in C(2026-11-22T10:15:00Z), or for
        a single stream a sequence.
      - Later messages are left out. New messages continue after the last restored one.
      - With this option, O(since), O(subjects) or O(exclude_subjects), the module rewrites the archive into a
        temporary file, in the format of the server.
    type: str
  since:
    description: Restore only messages from this point on, which is included. A time or a sequence, as in O(until).
    type: str
  subjects:
    description: Restore only messages of these subjects. The wildcards are C(*) and C(>). An empty list means all.
    type: list
    elements: str
    default: []
  exclude_subjects:
    description: Leave out messages of these subjects. The wildcards are C(*) and C(>).
    type: list
    elements: str
    default: []
  consumers_ahead:
    description:
      - What to do with consumers that had already read beyond O(until). V(move) moves them back to it. V(leave_out)
        does not restore them. The result names them.
    type: str
    choices: [move, leave_out]
    default: move
  temp_path:
    description:
      - Directory for the temporary file of a rewritten archive. By default the system's directory for temporary
        files.
      - The file needs as much room as the stream has bytes. It has no name, so nothing stays behind if the run is
        killed.
      - Backups from an object store, and safety backups for it, pass through this directory without encryption.
    type: path
  in_flight:
    description:
      - How many chunks to send before the first one is acknowledged, from 1 to 1024.
      - By default as many chunks as make 8 MiB, or fewer on a slow link. Large streams then wait for each other.
    type: int
  chunk_size:
    description:
      - Size of a chunk in bytes. At least 1024, at most 1048576 and the C(max_payload) that the server has for the
        account.
      - By default up to 512 KiB, as the link allows, and never more than that C(max_payload). If the data goes through
        a leafnode (with O(domain) or an API prefix), at most 64 KiB.
      - Every server on the way must accept this size. If a hub gets more than its own C(max_payload), it closes the
        connection of the whole leafnode, for all clients.
    type: int
  stall_timeout:
    description: Seconds without an acknowledgement after which the restore fails.
    type: float
    default: 30.0
  timeout:
    description: Seconds that the restore of one stream may take.
    type: float
    default: 3600.0
  settle_timeout:
    description:
      - Seconds to wait until the replicas of a restored stream have caught up, and until a mirror or sourcing stream
        has reached its origins. After that the module only warns.
      - With several replicas, the wait takes at least 5.5 seconds. Before that, servers can call an empty replica current.
    type: float
    default: 60.0
"""
