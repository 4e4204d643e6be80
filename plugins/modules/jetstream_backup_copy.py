#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copy sets of backups to another place."""

DOCUMENTATION = r"""
module: jetstream_backup_copy
short_description: Copy JetStream backups off-site to S3 or another object store
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Uploads finished backup sets to an off-site destination, optionally encrypted, so that they survive the loss of
    the backup host.
  - Backup sets are uploaded atomically. The module verifies each file against the manifest while reading it, and S3
    also verifies a checksum on arrival. With other stores, corruption is detected only when the data is read back.
  - If O(path) is a repository, the newest account JWTs and the list of uncovered accounts are uploaded too. They are
    about the entire cluster, regardless of O(accounts).
  - Streams that are unchanged since an earlier set are not uploaded again.
  - After an interruption, the next run resumes and uploads only the missing files.
  - The module uploads the newest set's data again if it was lost, overwritten or moved to an archive storage class.
    With O(sets=all), this applies to every set. Use O(resend) to repair corruption inside the store, which object
    listings do not reveal.
  - If O(recipients) has changed, the newest set is uploaded again.
  - The module rejects memory-backed destinations, and directories whose file system is not mounted.
  - It also rejects a destination where the account's prefix contains unrelated files, or where the newest set comes
    from another repository.
  - Merge logs, pins, and verification and drill results are also transferred, even if no backup set is new.
options:
  path:
    description: Local repository, or one account directory in it, C(<repository>/<account>).
    type: path
    required: true
  accounts:
    description: Accounts to copy. Defaults to all accounts in the repository.
    type: list
    elements: str
    default: []
  dest:
    description:
      - Destination URL, in the form V(s3://bucket/prefix), V(gs://bucket/prefix), V(az://container/prefix),
        V(nats-object://bucket/prefix) or V(file:///directory).
      - Each account's backup sets are stored under a prefix named after the account directory.
    type: str
    required: true
  sets:
    description:
      - Which backup sets to copy.
      - V(new) copies the sets that are newer than this host's newest set at the destination. A new destination
        starts with the newest set.
      - V(all) copies every set that is missing from the destination. It cannot be combined with O(shard_hosts).
    type: str
    choices: [new, all]
    default: new
  parallel:
    description: Number of files to upload concurrently.
    type: int
    default: 4
  resend:
    description:
      - Whether to upload all data of the newest backup set again, even if it appears to exist at the destination.
        With O(sets=all), this applies to every set.
      - This repairs corrupt objects, including for other sets that share them. It also repopulates a directory that
        has lost all its copies, such as a new disk. Enable it for a single run.
    type: bool
    default: false
  given_up:
    description:
      - After O(take_over), the streams whose loss you accept. Each entry is a name, a glob pattern or C(ACCOUNT >
        STREAM).
      - V(*) also accepts the loss of backup sets that cannot be compared, and allows an empty set to follow one
        that contains streams.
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
      - Run identifier, required with O(shard_hosts). It must be identical on all hosts in a run, and differ between
        runs.
      - The backup set becomes visible at the destination once every host has uploaded its streams with the same
        identifier.
    type: str
    default: ""
  shard_failed:
    description:
      - With O(shard_hosts), the accounts whose backup failed on this host in this run without creating a backup
        set.
      - Their earlier backups are uploaded as carried over, so the set at the destination is incomplete.
    type: list
    elements: str
    default: []
notes:
  - The module refuses a NATS object store bucket that is in memory, that has limits which delete objects, or that is
    in the account being backed up. It cannot detect a bucket in another account of the same cluster, which would be
    lost with that cluster.
  - If a directory destination has lost all its earlier copies, the module assumes that its disk is not mounted, and
    fails. After you replace the disk, set O(resend=true) for one run.
  - If the store denies access, the module reads its credentials files again. You can therefore renew them during a
    run.
  - Pins are copied without their reasons. Merge logs are joined with those that the destination already has.
  - A verification or drill result is copied only for a backup that has no result at the destination. A result that
    reports damaged files is not copied, because it applies only to the local files.
  - By default, the module copies the results of the sets since its last run, and those of the newest 500 backups.
    With O(sets=all), it copies all results.
  - If a pin, result or merge log is damaged or inaccessible, the module still copies the backups, and warns with
    C(repository_not_written).
  - With O(shard_hosts), each host copies its own pins, results and merge logs.
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
  - natsops.jetstream.copies
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.shard
  - natsops.jetstream.store
  - natsops.jetstream.warnings
attributes:
  check_mode:
    details:
      - The module inspects the destination and uploads nothing.
  diff_mode:
    support: none
  idempotent:
    details:
      - The module is not idempotent with O(resend=true), which uploads data on every run.
seealso:
  - module: natsops.jetstream.jetstream_backup_fetch
  - module: natsops.jetstream.jetstream_account_backup
"""

EXAMPLES = r"""
- name: Upload an encrypted off-site copy that the backup host cannot decrypt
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
  description: Destination URL.
  type: str
  returned: success
copied:
  description:
    - Backup sets that were copied, or would be in check mode, oldest first. Each entry has C(account), C(set), the
      number of uploaded C(objects), and their size in C(bytes) before encryption.
  type: list
  elements: dict
  returned: success
accounts:
  description: Copy status of each account. If the destination is unreachable, this is its last known state.
  type: list
  elements: dict
  returned: always
  contains:
    account:
      description: Name of the account.
      type: str
    source:
      description: URL of the account's backup sets, for use with M(natsops.jetstream.jetstream_backup_fetch).
      type: str
    newest:
      description: Name of the newest backup set at the destination.
      type: str
    behind:
      description: Number of finished local sets that are newer than RV(accounts[].newest).
      type: int
    waits_for:
      description: With O(shard_hosts), the hosts that have not yet uploaded their streams in this run.
      type: list
      elements: str
    vanished:
      description:
        - Streams with messages that exist only in a previous host's backup sets, in the format of
          M(natsops.jetstream.jetstream_account_backup).
      type: list
      elements: dict
      version_added: 1.1.0
warning_kinds:
  description: Stable codes of the warnings that this run raised. See C(docs/errors.md).
  type: list
  elements: str
  returned: success
  version_added: 1.1.0
newest:
  description: Name of the newest backup set at the destination.
  type: str
  returned: success
current:
  description: Whether the destination has each account's newest backup set, with all its data as uploaded.
  type: bool
  returned: success
locked_until:
  description: Expiry time of the Object Lock on the newest backup set and its data (RFC 3339). V(null) without
    O(lock_days).
  type: str
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_copy import BACKUP_COPY, backup_copy
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_COPY.merge(RESULT), backup_copy, connects=False)


if __name__ == "__main__":
    main()
