#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up one JetStream stream."""

DOCUMENTATION = r"""
module: jetstream_stream_backup
short_description: Back up a JetStream stream into a directory
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Backs up a stream and its consumers into a directory on the host that runs the module.
  - If the stream's configuration, state and consumers are still those of the existing backup, the module does not
    transfer it again.
  - The module writes the new backup beside the old one and checks it. Then it exchanges them in one step. If a run
    fails or is killed, the earlier backup stays as it was.
  - The C(nats) command line can restore such a directory if it has no increments.
options:
  stream:
    description: Name of the stream.
    type: str
    required: true
    aliases: [name]
  path:
    description:
      - Directory of the backup. The module creates it if needed, with mode 0700. Files in it have mode 0600.
      - It must be empty, or contain a backup of the same stream. It must not be a symbolic link.
      - An address such as V(s3://bucket/prefix/APP/safety) adds a safety backup to the repository of that account. It is
        in no backup set, and each run adds one.
    type: path
    required: true
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.warnings
  - natsops.jetstream.backup
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module writes nothing and takes no snapshot.
  diff_mode:
    support: none
    details:
      - A backup has no text that could be compared.
  idempotent:
    support: full
    details:
      - The module compares the state of the stream. It backs up the stream again if messages came in since.
seealso:
  - module: natsops.jetstream.jetstream_stream_restore
  - module: natsops.jetstream.jetstream_account_backup
"""

EXAMPLES = r"""
- name: Back up the orders
  natsops.jetstream.jetstream_stream_backup:
    servers: nats://127.0.0.1:4222
    credentials: /etc/nats/backup.creds
    stream: ORDERS
    path: /var/backups/nats/APP/ORDERS
  register: backup

- name: Show how much was backed up
  ansible.builtin.debug:
    msg: "{{ backup.messages }} messages up to {{ backup.last_seq }}, {{ backup.bytes }} bytes transferred"
"""

RETURN = r"""
stream:
  description: Name of the stream.
  type: str
  returned: success
status:
  description: C(transferred), C(unchanged), or in check mode C(would_transfer).
  type: str
  returned: success
suspect:
  description:
    - Why the backup may hold less than the stream should have. Its server lost, damaged or left out messages.
    - C(count) is the number of these messages (0 if unknown), out of C(of) messages in the stream. C(sequences) lists
      them as far as they are known. C(kind) and C(text) say what happened.
  type: dict
  returned: when it is
reason:
  description: Why the stream was transferred.
  type: str
  returned: when it was
full_reason:
  description: Why the earlier backup got no increment, although O(mode) allows one.
  type: str
  returned: when that happened
new_messages:
  description: Number of messages in the increment.
  type: int
  returned: if only new messages were transferred
path:
  description: Directory of the backup.
  type: str
  returned: success
format:
  description: C(V1) (a tar archive, written by servers before 2.15) or C(V2).
  type: str
  returned: success, outside check mode or when unchanged
messages:
  description: Messages in the stream when its backup began, by the server's count. O(verify=full) also counts those in the backup.
  type: int
  returned: success, outside check mode or when unchanged
first_seq:
  description: First sequence of the stream.
  type: int
  returned: success, outside check mode or when unchanged
last_seq:
  description: Last sequence of the stream.
  type: int
  returned: success, outside check mode or when unchanged
consumers:
  description: Number of consumers in the backup.
  type: int
  returned: success, outside check mode or when unchanged
bytes:
  description: Bytes transferred; 0 if nothing had changed.
  type: int
  returned: success
started_at:
  description: When the backup began, RFC 3339.
  type: str
  returned: success, outside check mode or when unchanged
started:
  description: The same as C(started_at).
  type: str
  returned: success, outside check mode or when unchanged; not with async, and not from ansible-core 2.21 on
finished_at:
  description: When the backup was finished, RFC 3339.
  type: str
  returned: success, outside check mode or when unchanged
finished:
  description: The same as C(finished_at).
  type: str
  returned: success, outside check mode or when unchanged; not with async, and not from ansible-core 2.21 on
verified:
  description: Level of the check that the backup passed.
  type: str
  returned: success, outside check mode or when unchanged
warning_kinds:
  description: Kinds of the warnings of this run, as words that never change. The page docs/errors.md explains them.
  type: list
  elements: str
  returned: success and failure of single streams
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
err_code:
  description: JetStream's error code.
  type: int
  returned: failure, if JetStream gave one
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream_backup import (
    STREAM_BACKUP,
    stream_backup,
)


def main():
    """Entry point."""
    run_module(STREAM_BACKUP, stream_backup)


if __name__ == "__main__":
    main()
