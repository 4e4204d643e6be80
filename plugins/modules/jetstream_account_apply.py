#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a live account as declared."""

DOCUMENTATION = r"""
module: jetstream_account_apply
short_description: Make a live account as declared
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates and updates streams, buckets and consumers until the account is as declared. It goes by dependency. Origins come
    before the streams that copy from them, and no message is without a consumer while another one takes its subject over.
  - First it makes a plan for everything. If one part is impossible, or would lose messages without O(allow_data_loss), it
    names all such parts and changes nothing.
  - What nobody declared stays, unless O(prune) is set.
  - If a run is killed, the next run does the rest.
options:
  prune:
    description:
      - Delete streams that are not declared, with all their messages. It also deletes consumers that are not declared, of
        streams whose declaration lists consumers or is complete.
      - O(prune_confirm) must confirm it. If messages of a stream that stays lose their last consumer, it also needs
        O(allow_data_loss).
    type: bool
    default: false
  prune_confirm:
    description:
      - Name of the account, and how many streams and consumers are deleted, for example V(APP 3). Without it, the module
        fails, and returns the plan and the right text (RV(confirm)).
    type: str
  plan_ids:
    description:
      - RV(plan_ids) of an earlier run in check mode. The module changes nothing and fails (V(changed_meanwhile)) if it
        would now take a step, or lose messages in a way, that this plan did not have.
    type: list
    elements: str
    version_added: 1.2.0
  allow_data_loss:
    description:
      - Whether messages may go that do not fit the declaration, for example because of a smaller limit. That includes
        messages of an interest or work-queue stream that lose their last consumer.
      - With V(false), the module counts these messages and fails.
    type: bool
    default: false
  recreate:
    description:
      - What to do if a server cannot change a field of an existing stream.
      - V(never) names the field and fails.
      - V(backup) backs the stream up, deletes it, and restores it with the new configuration, its messages and its
        consumers. Publishers get an error meanwhile, and have to try again.
    type: str
    choices: [never, backup]
    default: never
  backup_path:
    description:
      - Directory for backups of streams before they are deleted, on the host that runs the module. With O(prune), streams
        are backed up only if this is set.
      - It can also be an address, like O(repository).
      - With O(recreate=backup), the default is that of M(natsops.jetstream.jetstream_stream).
    type: path
  force:
    description:
      - If an earlier run was killed while it created a stream again, this module refuses until O(recreate=backup) brings the
        stream back. With V(true), it creates the stream empty instead.
    type: bool
    default: false
  wait_timeout:
    description:
      - The longest time to wait until the servers have carried out a change of replicas or placement, in seconds.
      - After that time the module fails. The servers go on, and the next run waits again.
    type: float
    default: 600.0
    version_added: 1.1.0
extends_documentation_fragment:
  - natsops.jetstream.declared
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.store.safety
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Make the account as declared
  natsops.jetstream.jetstream_account_apply:
    context: app
    path: /etc/natsops/app.yml

- name: Declare an account in the playbook
  natsops.jetstream.jetstream_account_apply:
    context: app
    declared:
      streams:
        - name: ORDERS
          subjects: [orders.>]
          max_age: 7d
          consumers:
            - name: billing
              ack_wait: 1m
      kv_buckets:
        - bucket: settings
          history: 5

- name: Also delete the three streams that nobody declared
  natsops.jetstream.jetstream_account_apply:
    context: app
    path: /etc/natsops/app.yml
    prune: true
    prune_confirm: APP 3
    backup_path: /var/backups/nats/pruned
"""

RETURN = r"""
account:
  description: Name of the account.
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: str
steps:
  description: What was done, or would be done in check mode, in order.
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: list
  elements: dict
  contains:
    object:
      description: What the step is about, for example C(stream ORDERS) or C(consumer ORDERS > billing).
      type: str
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer. Empty if the step is about the stream.
      type: str
    action:
      description: C(create), C(update), C(recreate) or C(delete).
      type: str
    there:
      description: What was there before. Of an update, only the fields that differ.
      type: dict
    declared:
      description: What is declared. Of an update, only the fields that differ.
      type: dict
    losses:
      description: Which messages go because of the step.
      type: list
      elements: str
    lost:
      description: The same as numbers, each with C(field), C(messages) and C(exact).
      type: list
      elements: dict
      version_added: 1.1.0
    next_sequence:
      description: The sequence at which the consumer had arrived when the plan was made.
      returned: for a consumer that is created again
      type: int
      version_added: 1.1.0
    status:
      description: C(done), C(failed), C(not_done) because an earlier step failed, or C(planned) in check mode.
      type: str
    backup:
      description: The backup that was made before the stream was deleted. Empty if there is none.
      type: str
summary:
  description: The numbers of objects that are C(created), C(updated), C(recreated), C(deleted) and C(unchanged).
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: dict
not_declared:
  description: Streams, and consumers as C(stream > name), that nobody declared.
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: list
  elements: str
confirm:
  description: The value of O(prune_confirm) that allows all deletions of this plan. Empty if it deletes nothing.
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: str
plan_ids:
  description: The value of O(plan_ids) that allows this plan, and no more.
  returned: success, failure of single steps, and without the right O(prune_confirm)
  type: list
  elements: str
  version_added: 1.2.0
refusals:
  description: All reasons why the plan is impossible.
  returned: when the plan is impossible
  type: list
  elements: str
duration:
  description: How long the module took, in seconds.
  returned: always
  type: float
error:
  description: A stable word for what went wrong.
  returned: on failure
  type: str
err_code:
  description: JetStream's error code.
  returned: on failure, when JetStream answered with one
  type: int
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_apply import (
    ACCOUNT_APPLY,
    account_apply,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(ACCOUNT_APPLY.merge(RESULT), account_apply)


if __name__ == "__main__":
    main()
