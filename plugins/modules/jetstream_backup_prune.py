#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remove old sets of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_prune
short_description: Prune JetStream backup sets according to a retention policy
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Applies retention rules to an account's backup sets and deletes the expired ones.
    M(natsops.jetstream.jetstream_account_backup) creates these sets with
    O(natsops.jetstream.jetstream_account_backup#module:sets=true).
  - A set is retained if it matches any C(keep_*) option. At least one of these options is required.
  - The newest set and the newest complete set are always retained. A complete set contains a current backup of
    every stream. The newest set that passed a full verification, and the newest that passed a drill, are also
    retained.
  - Sets pinned with M(natsops.jetstream.jetstream_backup_pin) are never deleted.
  - Sets that are required to restore a stream are also retained. RV(kept) lists the reason for each retained set.
  - Deleting a set does not affect data that it shares with other sets.
  - For off-site copies, the module also honors what M(natsops.jetstream.jetstream_backup_copy) recorded at the
    destination in its last run, such as pins, verifications and drills.
  - Retention never deletes an intact set in favor of a damaged one.
options:
  path:
    description:
      - Account directory in a repository, C(<repository>/<account>).
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP).
    type: path
    required: true
  copies:
    description:
      - Destination URLs of this directory's off-site copies, as in
        O(natsops.jetstream.jetstream_backup_copy#module:dest) of M(natsops.jetstream.jetstream_backup_copy). A
        backup set is retained until it has been copied to all of them. The module does not contact the
        destinations.
      - A destination that has never received a copy does not delay pruning, because it starts with the newest set.
      - Remove decommissioned destinations from this list.
    type: list
    elements: str
    default: []
  keep_last:
    description: Number of most recent backup sets to keep.
    type: int
  keep_hourly:
    description: Number of hourly backup sets to keep. Hours without a set are not counted.
    type: int
  keep_daily:
    description:
      - Number of daily backup sets to keep. Days without a set are not counted.
      - If a period contains several sets, the newest complete set is kept. Periods are in UTC. This also applies to
        the hourly, weekly, monthly and yearly rules.
    type: int
  keep_weekly:
    description: Number of weekly backup sets to keep. Weeks start on Monday, and weeks without a set are not
      counted.
    type: int
  keep_monthly:
    description: Number of monthly backup sets to keep. Months without a set are not counted.
    type: int
  keep_yearly:
    description: Number of yearly backup sets to keep. Years without a set are not counted.
    type: int
  keep_days:
    description: Keep all backup sets that finished within this many days of the newest set.
    type: float
  keep_within:
    description:
      - Keep all backup sets that finished within this duration of the newest set, such as V(1y6mo), V(14d) or
        V(36h).
      - Years and months follow the calendar. In this option, the unit V(m) means months and causes a warning. Use
        V(min) for minutes.
      - The duration is measured from the newest set, not from the current time. If backups stop, the remaining sets
        therefore do not expire.
    type: str
  keep_recovery_window:
    description:
      - Keep everything that a point-in-time restore needs for any time within this duration of the newest set, such
        as V(14d). That includes the last set before the window. The format is that of O(keep_within).
      - Without this option, the history of continuous backups is kept for 7 days, but no further back than the oldest
        set that the other rules keep. V(0d) disables that.
    type: str
    aliases: [recovery_window]
    version_added: 1.3.0
notes:
  - In an object store, the data that a killed run uploaded is deleted after seven days.
  - While a stream's backups are suspect because of corruption on the server, the last backup that has each corrupt
    message is retained. A backup without a full verification may lack the message too, so earlier backups are
    retained as well, back to one that passed a full verification. Verify them to find the backup that has the
    message.
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.attributes.full
  - natsops.jetstream.store
attributes:
  check_mode:
    details:
      - The module deletes nothing.
  diff_mode:
    details:
      - Shows a table with each backup set, the action taken and the deciding rule, and the recovery window.
  idempotent:
    details:
      - A second run deletes nothing unless there are new backup sets.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_backup_pin
"""

EXAMPLES = r"""
- name: Keep 31 days of backups, and at least 7 backup sets
  natsops.jetstream.jetstream_backup_prune:
    path: /var/backups/nats/APP
    keep_days: 31
    keep_last: 7

# ansible-playbook --check --diff shows a table with each set and the rule that keeps it.
- name: Keep 7 daily, 4 weekly and 12 monthly backup sets
  natsops.jetstream.jetstream_backup_prune:
    path: /var/backups/nats/APP
    keep_daily: 7
    keep_weekly: 4
    keep_monthly: 12

- name: Keep 24 monthly off-site copies
  natsops.jetstream.jetstream_backup_prune:
    path: s3://backups/nats/APP
    keep_monthly: 24
    store:
      endpoint: https://s3.example.net:9000
      profile: prune
"""

RETURN = r"""
path:
  description: Directory or URL of the account's backup sets.
  type: str
  returned: success
removed:
  description:
    - Names of the backup sets that were deleted, or would be in check mode, oldest first.
  type: list
  elements: str
  returned: success
kept:
  description: Retained backup sets, each with C(set), C(finished_at) (alias C(finished)) and the C(reason) for
    retaining it.
  type: list
  elements: dict
  returned: success
not_copied:
  description: Destinations in O(copies) for which expired sets are retained, each with C(dest) and the names of
    those C(sets).
  type: list
  elements: dict
  returned: success
damaged:
  description: Retained sets whose data is missing or overwritten, or in which a verification or drill found damage.
  type: list
  elements: str
  returned: success
  version_added: 1.1.0
recovery_window:
  description:
    - The time ranges with continuous history C(before) and C(after) the prune, oldest first. Each has C(from) and
      C(to).
    - A prune needs no key, so these ranges do not show the gaps of single streams. For those, see
      RV(natsops.jetstream.jetstream_backup_info#module:restorable).
  type: dict
  returned: success
  version_added: 1.3.0
bytes:
  description: Size of the deleted data, in bytes.
  type: int
  returned: when O(path) is an object store URL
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_prune import BACKUP_PRUNE, backup_prune
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_PRUNE, backup_prune, connects=False)


if __name__ == "__main__":
    main()
