#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up the streams on the disk of a server that does not start any more."""

DOCUMENTATION = r"""
module: jetstream_salvage
short_description: Salvage JetStream streams from the disk of a dead server
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates backups of the single-replica (R1) streams in a dead server's store directory, including their durable
    consumers. Replicated streams are skipped by default, because other servers in the cluster also store them.
  - The store directory is never modified. The module copies the streams and loads the copy into a temporary
    standalone nats-server on the loopback interface. Afterward, it stops that server and deletes the copy.
  - B(Never restart a removed server in its cluster.) It erases its stream data within two seconds.
options:
  store_dir:
    description:
      - The dead server's store directory, or a copy of it, on the managed node. This is the C(store_dir) setting in
        the server configuration.
    type: path
    required: true
  path:
    description:
      - Output directory for the backups, with one subdirectory per account.
      - For an object store, use C(<repository>/.salvage/<name>). The module creates one backup set per account
        there, with the same encryption as the repository. The temporary directory then requires free space of twice
        the total stream size.
    type: path
    required: true
  server_binary:
    description:
      - The nats-server binary to use. It must be the dead server's version, or a later version in the same release
        series.
    type: str
    default: nats-server
  account_names:
    description:
      - Mapping from the account directory names in O(store_dir) to account names. In operator mode, these
        directories are named after the account IDs.
    type: dict
    default: {}
  streams:
    description: Names or glob patterns of the streams to include.
    type: list
    elements: str
    default: ["*"]
  encryption_key:
    description: Encryption key of an encrypted store directory, as set in the server configuration.
    type: str
  cipher:
    description: Cipher of an encrypted store directory.
    type: str
    choices: [chachapoly, aes]
    default: chachapoly
  start_timeout:
    description: Maximum time for the temporary server to load one account's streams, in seconds.
    type: float
    default: 120.0
  replicated:
    description:
      - Whether to also salvage replicated streams. Use this if no other server with a replica can be restarted.
      - Another server's disk may contain newer messages. If you have several disks, compare RV(streams[].last_seq)
        across the results.
      - A consumer with fewer replicas than its stream exists on only some disks, so also compare
        RV(streams[].consumers).
      - These backups are configured with one replica. Set
        O(natsops.jetstream.jetstream_stream_restore#module:replicas) when you restore them.
      - Not supported for an encrypted store directory.
    type: bool
    default: false
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.result
  - natsops.jetstream.attributes.full
attributes:
  diff_mode:
    support: none
  idempotent:
    details:
      - Streams that have not changed since the last run are not backed up again.
seealso:
  - module: natsops.jetstream.jetstream_account_recover
"""

EXAMPLES = r"""
- name: Salvage the streams that existed only on the dead server
  natsops.jetstream.jetstream_salvage:
    store_dir: /mnt/n2/var/lib/nats
    path: /var/backups/nats-salvage/n2
    server_binary: /usr/local/bin/nats-server-2.12
"""

RETURN = r"""
path:
  description: Location of the backups.
  type: str
  returned: success, or when individual streams failed
version:
  description: Version of the temporary nats-server.
  type: str
  returned: success, or when individual streams failed
streams:
  description: Per-stream results.
  type: list
  elements: dict
  returned: success, or when individual streams failed
  contains:
    account:
      description: Name of the account.
      type: str
    stream:
      description: Name of the stream.
      type: str
    status:
      description: V(transferred), V(unchanged) or V(failed). In check mode, V(would_salvage).
      type: str
    messages:
      description: Number of messages in the stream.
      type: int
    first_seq:
      description: First sequence number in the stream.
      type: int
    last_seq:
      description: Last sequence number in the stream.
      type: int
    consumers:
      description: Number of consumers on the stream.
      type: int
    bytes:
      description: Number of bytes transferred. In check mode, the size on disk.
      type: int
    path:
      description: Location of the backup.
      type: str
    reason:
      description: Why the backup failed.
      type: str
left_out:
  description:
    - Replicated streams that were skipped, each with C(account), C(stream), C(replicas) and C(consumers).
    - For an encrypted store directory, the number of C(replicas) is unknown.
  type: list
  elements: dict
  returned: success, or when individual streams failed
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.salvage import SALVAGE, salvage_store


def main():
    """Entry point."""
    run_module(SALVAGE.merge(RESULT), salvage_store, connects=False)


if __name__ == "__main__":
    main()
