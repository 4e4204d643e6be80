#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up the streams on the disk of a server that does not start any more."""

DOCUMENTATION = r"""
module: jetstream_salvage
short_description: Back up streams from the disk of a dead server
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Backs up the streams that only a dead server held, from its store directory. These are the streams with one
    replica. It backs up their durable consumers too. Streams with more replicas have other copies in the cluster.
  - The module only reads the store directory. It copies these streams, and a private nats-server on loopback, without
    a cluster, loads the copy. At the end the module stops that server and removes the copy.
  - Never start the dead server again in its cluster after it was removed there. It would empty its disk within two
    seconds.
options:
  store_dir:
    description:
      - Store directory of the dead server, or a copy of it, on the host that runs the module. C(store_dir) in the
        server's configuration names it.
    type: path
    required: true
  path:
    description:
      - Directory for the backups. It gets one directory for each account.
      - In an object store, give C(<repository>/.salvage/<name>). Each account gets a backup set there, encrypted like
        the repository. The temporary directory needs twice the size of the streams.
    type: path
    required: true
  server_binary:
    description:
      - The nats-server program to use. It must have the same version as the dead server, or a newer one of the same
        release line.
    type: str
    default: nats-server
  account_names:
    description:
      - Names for the directories of accounts in the store. With operator JWTs, these directories have the accounts'
        ids as names.
    type: dict
    default: {}
  streams:
    description: Names of the streams, or globs.
    type: list
    elements: str
    default: ["*"]
  encryption_key:
    description: Key of an encrypted store, as in the server's configuration.
    type: str
  cipher:
    description: Cipher of an encrypted store.
    type: str
    choices: [chachapoly, aes]
    default: chachapoly
  start_timeout:
    description: Seconds that the private server may take to load the streams of an account.
    type: float
    default: 120.0
  replicated:
    description:
      - Also save the streams with more replicas. Use this if no other server with a copy can start again.
      - The disk of another server can have newer messages. If you have several disks, compare C(last_seq) in the
        results.
      - A consumer with fewer replicas than its stream is only on some of the disks. Compare C(consumers) too.
      - These backups have one replica. Set O(natsops.jetstream.jetstream_stream_restore#module:replicas) when you
        restore them.
      - This does not work with an encrypted store.
    type: bool
    default: false
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.result
  - natsops.jetstream.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module does not back up streams again that have not changed since the last run.
seealso:
  - module: natsops.jetstream.jetstream_account_recover
"""

EXAMPLES = r"""
- name: Save the streams that only the dead server held
  natsops.jetstream.jetstream_salvage:
    store_dir: /mnt/n2/var/lib/nats
    path: /var/backups/nats-salvage/n2
    server_binary: /usr/local/bin/nats-server-2.12
"""

RETURN = r"""
path:
  description: Directory of the backups.
  type: str
  returned: success and failure of single streams
version:
  description: Version of the private server.
  type: str
  returned: success and failure of single streams
streams:
  description: The saved streams.
  type: list
  elements: dict
  returned: success and failure of single streams
  contains:
    account:
      description: Name of the account.
      type: str
    stream:
      description: Name of the stream.
      type: str
    status:
      description: C(transferred), C(unchanged) or C(failed); in check mode C(would_salvage).
      type: str
    messages:
      description: Messages in the stream.
      type: int
    first_seq:
      description: First sequence of the stream.
      type: int
    last_seq:
      description: Last sequence of the stream.
      type: int
    consumers:
      description: Number of its consumers.
      type: int
    bytes:
      description: Bytes transferred; in check mode the bytes on the disk.
      type: int
    path:
      description: Directory of the backup.
      type: str
    reason:
      description: Why the backup failed.
      type: str
left_out:
  description:
    - Streams with more replicas that were not saved, each with C(account), C(stream), C(replicas) and its C(consumers).
    - In an encrypted store, the number of C(replicas) is not known.
  type: list
  elements: dict
  returned: success and failure of single streams
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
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
