#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow an account, and archive what is new every few seconds."""

DOCUMENTATION = r"""
module: jetstream_account_archive
short_description: Archive the new messages of an account every few seconds
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Follows the streams of an account. In each interval it backs up what is new, as
    M(natsops.jetstream.jetstream_account_backup) does with O(natsops.jetstream.jetstream_account_backup#module:mode=incremental)
    and O(natsops.jetstream.jetstream_account_backup#module:sets=true). So a loss costs seconds, not a night.
  - Each interval keeps the order of O(natsops.jetstream.jetstream_account_backup#module:consistent), so a restore loses no
    work between streams.
  - Every module and runbook that reads sets finds the newest increment in the newest set.
  - A new set replaces the one before it, if it has all of its moments. The archive removes the older one after some
    intervals. It never removes a set that another run made, that is pinned, or that somebody reads.
  - SIGTERM and SIGINT write one more increment, and the module ends with success. It also ends so when
    C(ansible-playbook) was killed.
  - If servers, the connection or the object store are lost, the module waits for them and goes on.
  - If a stream is deleted or loses messages, new sets keep its last backup for 10 minutes, and while a restore is
    running. After that they show the stream as it is. The set with the lost messages stays.
options:
  path:
    description:
      - The account's directory in a repository of sets, C(<repository>/<account>).
      - Or its address in an object store, such as V(s3://bucket/prefix/APP). The host then needs no persistent disk.
    type: path
    required: true
  streams:
    description: Names of the streams, or globs. A name without a glob must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
  interval:
    description:
      - Seconds from the beginning of one increment to the next, from 5 to 3600.
    type: float
    default: 10.0
  duration:
    description:
      - Seconds after which the module writes the last increment and ends. V(0) means that only a signal ends it.
      - The next run continues without a gap.
    type: float
    default: 0.0
  parallel:
    description:
      - How many streams to read at once.
      - Up to 32 streams with less than 16 KiB to transfer come on top, unless this is below V(4).
    type: int
    default: 4
  chain_max:
    description:
      - The maximum number of increments behind a full backup. Then the run merges them into a new full backup, from its
        own files. V(0) means 10000.
      - Or their maximum size on the disk, with a unit, such as V(2GiB).
      - In an object store, a new full backup ends the chain. Each stream gets it between half of this limit and all of it,
        so that they are not all transferred in one interval.
      - The set before the merge stays, because only it has the earlier moments.
    type: str
    default: "0"
  metrics:
    description:
      - File that the textfile collector of the node exporter reads. Its name ends in C(.prom).
      - The module renews the recovery points of the account and its streams every 15 seconds. It keeps all other figures,
        which M(natsops.jetstream.jetstream_backup_metrics) writes.
    type: path
  lock_key:
    description:
      - Key of the lock in its bucket, with O(lock=kv). Backups have another key, because they may run at the same time.
    type: str
    default: archive
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.warnings
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.copies
  - natsops.jetstream.lock
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module looks at the streams once, and writes nothing.
  diff_mode:
    support: none
    details:
      - A backup has no text that could be compared.
  idempotent:
    support: full
    details:
      - A run that finds nothing new adds no set.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Archive the account for almost an hour, every 10 seconds
  natsops.jetstream.jetstream_account_archive:
    context: production-app
    path: /var/backups/nats/APP
    interval: 10
    duration: 3540

- name: Archive it into an encrypted object store, until a signal
  natsops.jetstream.jetstream_account_archive:
    context: production-app
    path: s3://backups/site-a/APP
    recipients: ["{{ backup_public_key }}"]
    identity_file: /etc/natsops/backup.key
"""

RETURN = r"""
account:
  description: The server's name for the account. In operator mode this is the account's id.
  type: str
  returned: success and failure of the last interval
account_name:
  description: Name of the account, or its id if the server does not report the name.
  type: str
  returned: success and failure of the last interval
path:
  description: Directory or address of the account's sets.
  type: str
  returned: success and failure of the last interval
set:
  description: Name of the newest set.
  type: str
  returned: success and failure of the last interval, not in check mode
consistent:
  description: Whether the streams of that set are proven to fit together. If not, a warning says why.
  type: bool
  returned: success and failure of the last interval, not in check mode
  version_added: 1.1.0
intervals:
  description: Number of intervals that succeeded.
  type: int
  returned: success and failure of the last interval, not in check mode
increments:
  description: Number of intervals that found something new.
  type: int
  returned: success and failure of the last interval, not in check mode
failed_intervals:
  description: Number of intervals that failed. The next one did their work.
  type: int
  returned: success and failure of the last interval, not in check mode
failures:
  description: The first 100 of these failures.
  type: list
  elements: dict
  returned: success and failure of the last interval, not in check mode
  contains:
    at: {description: When it failed. RFC 3339., type: str}
    error: {description: 'Stable word for what went wrong, see docs/errors.md.', type: str}
    msg: {description: The sentence of the error., type: str}
messages:
  description: Messages that were archived.
  type: int
  returned: success and failure of the last interval, not in check mode
bytes:
  description: Bytes that were archived.
  type: int
  returned: success and failure of the last interval, not in check mode
behind:
  description: Seconds since the last moment in the archive. A loss now would cost what came after it.
  type: float
  returned: success and failure of the last interval, not in check mode
behind_most:
  description: The largest value of RV(behind) during the run. It is null after a single interval.
  type: float
  returned: success and failure of the last interval, not in check mode
behind_p99:
  description: The same without the worst hundredth of the intervals.
  type: float
  returned: success and failure of the last interval, not in check mode
streams:
  description: Each stream of the account. In check mode only its name.
  type: list
  elements: dict
  returned: success and failure of the last interval
  contains:
    stream: {description: Name of the stream., type: str}
    messages: {description: Messages that were archived during the run., type: int}
    last_seq: {description: Last sequence in the archive., type: int}
    behind: {description: Seconds since the archive had all of the stream. Null if it never had., type: float}
    behind_messages: {description: 'Messages that the archive lacks, as far as known.', type: int}
    reason: {description: Why the stream could not be archived., type: str}
    full_reason: {description: Why the stream last got a full backup in place of an increment., type: str}
warning_kinds:
  description: Kinds of the warnings of this run, as words that never change. The page docs/errors.md explains them.
  type: list
  elements: str
  returned: success and failure of the last interval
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_archive import ARCHIVE, account_archive
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(ARCHIVE.merge(RESULT), account_archive)


if __name__ == "__main__":
    main()
