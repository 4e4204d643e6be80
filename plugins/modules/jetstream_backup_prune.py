#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remove old sets of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_prune
short_description: Remove old sets of an account's backups
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Removes old sets that M(natsops.jetstream.jetstream_account_backup) created with
    O(natsops.jetstream.jetstream_account_backup#module:sets).
  - A set stays if any of the C(keep_) options covers it. At least one of them is required.
  - The module never removes the newest set and the newest complete one. A complete set has a current backup of every
    stream. It also keeps the newest set that passed a full check, and the newest one that passed a drill.
  - It never removes a set that M(natsops.jetstream.jetstream_backup_pin) pinned.
  - It also keeps sets that are needed to restore a stream. RV(kept) says why each set stays.
  - Data that other sets share with a removed set stays.
  - At a place of copies, the module also keeps what M(natsops.jetstream.jetstream_backup_copy) reported there when it last
    ran, such as pins, checks and drills.
  - An intact set is never removed in favour of a damaged one.
options:
  path:
    description:
      - Directory of an account in a repository, C(<repository>/<account>).
      - Or the account's address in an object store, such as V(s3://bucket/prefix/APP).
    type: path
    required: true
  copies:
    description:
      - Addresses of the places that get copies from this directory, as C(dest) of
        M(natsops.jetstream.jetstream_backup_copy). A set stays until each of them has it. The module does not ask them.
      - A place that never got a copy keeps nothing, because it begins with the newest set.
      - If a place is gone for good, take it out of the list.
    type: list
    elements: str
    default: []
  keep_last:
    description: Keep this many of the newest sets.
    type: int
  keep_hourly:
    description: Keep one set for each of this many hours that have a set. The same rule holds for all periods.
    type: int
  keep_daily:
    description:
      - Keep one set for each of this many days that have a set.
      - If a period has several sets, the newest complete one stays. Periods are in UTC.
    type: int
  keep_weekly:
    description: Keep one set for each of this many weeks that have a set. Weeks begin on Monday.
    type: int
  keep_monthly:
    description: Keep one set for each of this many months that have a set.
    type: int
  keep_yearly:
    description: Keep one set for each of this many years that have a set.
    type: int
  keep_days:
    description: Keep the sets that were finished within this many days before the newest set.
    type: float
  keep_within:
    description:
      - Keep the sets that were finished within this time before the newest set, such as V(1y6mo), V(14d) or V(36h).
      - Years and months are those of the calendar. Here a bare V(m) means months, with a warning; V(min) means minutes.
      - The time counts from the newest set, not from today. So if backups stop, this option does not remove the old ones.
    type: str
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.attributes
  - natsops.jetstream.store
attributes:
  check_mode:
    support: full
    details:
      - The module removes nothing.
  diff_mode:
    support: full
    details:
      - The diff is a table with each set, what happens to it, and the rule.
  idempotent:
    support: full
    details:
      - A second run removes nothing, unless there are new sets.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_backup_pin
"""

EXAMPLES = r"""
- name: Keep a month, and never fewer than seven sets
  natsops.jetstream.jetstream_backup_prune:
    path: /var/backups/nats/APP
    keep_days: 31
    keep_last: 7

# ansible-playbook --check --diff shows a table with each set and the rule that keeps it.
- name: Keep a week of days, a month of weeks, and a year of months
  natsops.jetstream.jetstream_backup_prune:
    path: /var/backups/nats/APP
    keep_daily: 7
    keep_weekly: 4
    keep_monthly: 12

- name: Keep the copies in another building for longer
  natsops.jetstream.jetstream_backup_prune:
    path: s3://backups/nats/APP
    keep_monthly: 24
    store:
      endpoint: https://s3.example.net:9000
      profile: prune
"""

RETURN = r"""
path:
  description: Directory of the account, or the address of its copies.
  type: str
  returned: success
removed:
  description:
    - Names of the removed sets, the oldest first. In check mode, the sets that a real run would remove.
  type: list
  elements: str
  returned: success
kept:
  description: The other sets, each with C(set), C(finished_at) (also as C(finished)) and the C(reason) why it stays.
  type: list
  elements: dict
  returned: success
not_copied:
  description: The places of O(copies) for which old sets stay, each with its C(dest) and the names of these C(sets).
  type: list
  elements: dict
  returned: success
damaged:
  description: Kept sets whose data is missing, overwritten, or was found damaged by a check or a drill.
  type: list
  elements: str
  returned: success
  version_added: 1.1.0
bytes:
  description: Size of the removed data.
  type: int
  returned: for the address of copies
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_prune import BACKUP_PRUNE, backup_prune
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_PRUNE, backup_prune, connects=False)


if __name__ == "__main__":
    main()
