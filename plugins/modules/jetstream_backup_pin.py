#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Pin a set of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_pin
short_description: Pin a JetStream backup set to protect it from pruning
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Exempts a backup set from the retention rules of M(natsops.jetstream.jetstream_backup_prune), either until a
    given time or indefinitely.
  - Pin a set before an upgrade or migration, or during an incident investigation.
  - In a local repository, the pin is stored in the file C(<set>.pin) next to the set.
  - In an object store, the module can also replace or remove a pin that M(natsops.jetstream.jetstream_backup_copy)
    uploaded. If the local repository still has that pin, the next copy reinstates it.
  - For an encrypted set, O(reason) is also encrypted. A private key is required only to show the previous reason in
    diff mode.
options:
  path:
    description: Account directory in a repository, C(<repository>/<account>), or an object store URL such as
      V(s3://bucket/prefix/APP).
    type: path
    required: true
  set:
    description: Name of the backup set, or V(latest) for the newest finished set.
    type: str
    default: latest
  reason:
    description: Reason for retaining the set. Required with O(state=present).
    type: str
  until:
    description: Expiry time of the pin, including the time zone, such as V(2027-06-30T00:00:00Z). If omitted, the
      pin never expires.
    type: str
  state:
    description: V(present) pins the backup set, and V(absent) unpins it.
    type: str
    choices: [present, absent]
    default: present
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
  - natsops.jetstream.store
  - natsops.jetstream.identity
seealso:
  - module: natsops.jetstream.jetstream_backup_prune
"""

EXAMPLES = r"""
- name: Pin the last backup set before an upgrade
  natsops.jetstream.jetstream_backup_pin:
    path: /var/backups/nats/APP
    reason: last backup before the upgrade to 2.15
    until: "2027-06-30T00:00:00Z"

- name: Unpin a backup set so that the retention rules apply again
  natsops.jetstream.jetstream_backup_pin:
    path: /var/backups/nats/APP
    set: 20261122T101500Z
    state: absent
"""

RETURN = r"""
path:
  description: Directory or URL of the account's backup sets.
  type: str
  returned: success
set:
  description: Name of the backup set.
  type: str
  returned: success
pinned:
  description: Whether the set is pinned now. In check mode, whether it would be.
  type: bool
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_pin import BACKUP_PIN, backup_pin
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_PIN, backup_pin, connects=False)


if __name__ == "__main__":
    main()
