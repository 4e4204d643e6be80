#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Pin a set of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_pin
short_description: Pin a set of backups so that it is not removed
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Keeps a set of an account's backups, whatever the retention rules of M(natsops.jetstream.jetstream_backup_prune)
    say, until a date or for ever.
  - Pin a set before an upgrade or a migration, or while an incident is investigated.
  - In a directory, the pin is the file C(<set>.pin) beside the set.
  - In an object store, the module also replaces or removes a pin that M(natsops.jetstream.jetstream_backup_copy) has
    copied there. If the directory still has that pin, the next copy brings it back.
  - The reason of an encrypted set is encrypted too. The module needs a key only to show the previous reason in the diff.
options:
  path:
    description: Directory of an account in a repository, C(<repository>/<account>), or an address such as V(s3://bucket/prefix/APP).
    type: path
    required: true
  set:
    description: Name of the set, or V(latest) for the newest finished one.
    type: str
    default: latest
  reason:
    description: Why the set must stay. Required with O(state=present).
    type: str
  until:
    description: When the pin ends, with its time zone, such as V(2027-06-30T00:00:00Z). Leave it out to keep the set for ever.
    type: str
  state:
    description: Whether the set is pinned.
    type: str
    choices: [present, absent]
    default: present
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.store
  - natsops.jetstream.identity
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_backup_prune
"""

EXAMPLES = r"""
- name: Keep the state before the upgrade for half a year
  natsops.jetstream.jetstream_backup_pin:
    path: /var/backups/nats/APP
    reason: last backup before the upgrade to 2.15
    until: "2027-06-30T00:00:00Z"

- name: Let the retention rules decide again
  natsops.jetstream.jetstream_backup_pin:
    path: /var/backups/nats/APP
    set: 20261122T101500Z
    state: absent
"""

RETURN = r"""
path:
  description: Directory or address of the account.
  type: str
  returned: success
set:
  description: Name of the set.
  type: str
  returned: success
pinned:
  description: Whether the set is pinned now. In check mode, whether it would be.
  type: bool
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_pin import BACKUP_PIN, backup_pin
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_PIN, backup_pin, connects=False)


if __name__ == "__main__":
    main()
