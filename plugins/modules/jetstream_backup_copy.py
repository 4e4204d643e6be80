#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copy sets of backups to another place."""

DOCUMENTATION = r"""
module: jetstream_backup_copy
short_description: Copy sets of backups into an object store
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Copies the finished sets of accounts to another place, so that they survive the loss of this host.
  - A set appears at the place when all of its data is there. The module compares every file with the manifest while it
    reads it. An S3 store also checks a digest of all data that arrives. With other stores, only a fetch finds damage.
  - A stream that did not change since an earlier set is not sent again.
  - If a run is interrupted, the next one continues. It sends only the files that are missing.
  - If data of the newest set at the place is lost, overwritten or in an archive, the module sends that again. With
    O(sets=all), it does so for every set. O(resend) repairs damage on the disks of a store, which no listing shows.
  - If O(recipients) has changed, it copies the newest set again.
  - The module refuses a place in memory, and a directory whose disk is not mounted.
  - The module refuses a place where the account has other files, or where its newest set is from another repository.
options:
  path:
    description: A repository, or the directory of one account in it, C(<repository>/<account>).
    type: path
    required: true
  accounts:
    description: Copy only these accounts of the repository. By default all.
    type: list
    elements: str
    default: []
  dest:
    description:
      - The place, as V(s3://bucket/prefix), V(gs://bucket/prefix), V(az://container/prefix),
        V(nats-object://bucket/prefix) or V(file:///directory).
      - The sets of each account are in a part of it with the name of the account's directory.
    type: str
    required: true
  sets:
    description:
      - V(new) copies the sets that are newer than the newest one of this host at the place. A new place begins with the
        newest set.
      - V(all) copies every set that the place lacks. It cannot be used with O(shard_hosts).
    type: str
    choices: [new, all]
    default: new
  parallel:
    description: How many files to send at once.
    type: int
    default: 4
  resend:
    description:
      - Send all data of the newest set again, also what the place seems to have. With O(sets=all), that of every set.
      - This repairs an object whose content is damaged, also for other sets that share it. It also fills a directory that
        has lost all copies, such as a new disk. Set it for one run.
    type: bool
    default: false
  given_up:
    description:
      - After O(take_over), streams whose messages may be gone. Each is a name or a glob, or C(ACCOUNT > STREAM).
      - V(*) also gives up sets that cannot be compared, and lets a set without streams follow one that has some.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  identity_file:
    version_added: 1.1.0
  identity_command:
    version_added: 1.1.0
  critical_warnings:
    version_added: 1.1.0
  accept_warnings:
    version_added: 1.1.0
  shard_run:
    description:
      - Required with O(shard_hosts). A text that is the same on all hosts in one run, and different in the next one.
      - The set appears at the place when every host has sent its streams in the same run.
    type: str
    default: ""
  shard_failed:
    description:
      - With O(shard_hosts), the accounts whose backup failed on this host in this run, and made no set.
      - Their earlier backups are sent as carried over. So the set at the place is not complete.
    type: list
    elements: str
    default: []
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.copies
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.shard
  - natsops.jetstream.store
  - natsops.jetstream.warnings
attributes:
  check_mode:
    support: full
    details:
      - The module looks at the place, and sends nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - With O(resend), every run sends data.
seealso:
  - module: natsops.jetstream.jetstream_backup_fetch
  - module: natsops.jetstream.jetstream_account_backup
"""

EXAMPLES = r"""
- name: Keep a copy in another building, which this host cannot read
  natsops.jetstream.jetstream_backup_copy:
    path: /var/backups/nats
    dest: s3://backups/nats
    recipients:
      - age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p
      - age1lggyhqrw2nlhcxprm67z43rta597azn8gknawjehu9d9dl0jq3yqqvfafg
    store:
      endpoint: https://s3.example.net:9000
      access_key: backup
      secret_key: "{{ vault_backup_key }}"
"""

RETURN = r"""
dest:
  description: Address of the place.
  type: str
  returned: success
copied:
  description:
    - The copied sets, the oldest first, each with C(account), C(set), the number of sent C(objects), and their C(bytes)
      before encryption. In check mode, what a real run would send.
  type: list
  elements: dict
  returned: success
accounts:
  description: How far the place is behind. If it does not answer, this is what was there when it last did.
  type: list
  elements: dict
  returned: always
  contains:
    account:
      description: Name of the account.
      type: str
    source:
      description: Address of its sets. M(natsops.jetstream.jetstream_backup_fetch) takes it.
      type: str
    newest:
      description: Name of the newest set at the place.
      type: str
    behind:
      description: How many finished sets of this host are newer.
      type: int
    waits_for:
      description: With O(shard_hosts), the hosts that have not sent their streams in this run.
      type: list
      elements: str
    vanished:
      description:
        - Streams whose messages only sets of an earlier host have, as in M(natsops.jetstream.jetstream_account_backup).
      type: list
      elements: dict
      version_added: 1.1.0
warning_kinds:
  description: Stable words of the warnings, see docs/errors.md.
  type: list
  elements: str
  returned: success
  version_added: 1.1.0
newest:
  description: Name of the newest set at the place.
  type: str
  returned: success
current:
  description: Whether the place has the newest set of each account, with all its data as it was sent.
  type: bool
  returned: success
locked_until:
  description: End of the lock of the newest set and its data, RFC 3339. Nothing without O(lock_days).
  type: str
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_copy import BACKUP_COPY, backup_copy
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_COPY.merge(RESULT), backup_copy, connects=False)


if __name__ == "__main__":
    main()
