#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a live account as declared."""

DOCUMENTATION = r"""
module: jetstream_account_apply
short_description: Apply a desired state to a JetStream account
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates and updates streams, buckets and consumers so that an account matches its declaration.
  - Changes are applied in dependency order. Origin streams precede their mirrors and sourcing streams. When a subject
    moves between consumers, its messages always have a consumer.
  - The module plans all changes first. If any are impossible, or would lose messages without O(allow_data_loss), it
    lists them and changes nothing.
  - Undeclared objects are kept unless O(prune=true).
  - If a run is interrupted, the next run applies the remaining changes.
options:
  prune:
    description:
      - Whether to delete undeclared streams, including their messages. Undeclared consumers are also deleted from
        streams whose declaration lists consumers or is complete.
      - Requires O(prune_confirm). Also requires O(allow_data_loss) if messages in a remaining stream would lose their
        last consumer.
    type: bool
    default: false
  prune_confirm:
    description:
      - Confirmation for O(prune), consisting of the account name and the number of streams and consumers to delete, for
        example V(APP 3).
      - Without it, the module fails and returns the plan, with the expected value in RV(confirm).
    type: str
  plan_ids:
    description:
      - The RV(plan_ids) from an earlier run in check mode, to restrict this run to that plan.
      - If the current plan has an additional step or message loss, the module changes nothing and fails with error code
        V(changed_meanwhile).
    type: list
    elements: str
    version_added: 1.2.0
  allow_data_loss:
    description:
      - Whether to allow changes that delete messages, such as lowering a limit. This includes leaving messages in a
        work queue or interest stream without a consumer.
      - If V(false), the module fails and reports the number of affected messages.
    type: bool
    default: false
  recreate:
    description:
      - How to handle a field that the server cannot update on an existing stream.
      - V(never) fails and reports the field.
      - V(backup) backs up and deletes the stream, then restores its messages and consumers with the new configuration.
        Publishers receive errors during this time and must retry.
    type: str
    choices: [never, backup]
    default: never
  backup_path:
    description:
      - Directory on the managed node for safety backups, which are taken before streams are deleted. O(prune) backs up
        streams only if this option is set.
      - Also accepts an object store URL, as O(repository) does.
      - With O(recreate=backup), the default is the same as in M(natsops.jetstream.jetstream_stream).
    type: path
  force:
    description:
      - Whether to create an empty stream when an earlier run was interrupted while recreating it.
      - If V(false), the module fails until a run with O(recreate=backup) restores the stream.
    type: bool
    default: false
  wait_timeout:
    description:
      - Maximum time to wait for a replica or placement change to complete, in seconds.
      - On timeout, the module fails. The change continues on the servers, and the next run waits for it again.
    type: float
    default: 600.0
    version_added: 1.1.0
notes:
  - One run cannot swap subjects between two streams, or between two consumers of a work queue. Their subjects must
    not overlap even temporarily, so use two runs.
  - A consumer cannot be recreated on a sealed stream that has C(allow_msg_schedules) or C(subject_delete_marker_ttl).
  - Before nats-server 2.14, the consumers of a work queue cannot be changed while another stream in the account
    mirrors or sources it.
extends_documentation_fragment:
  - natsops.jetstream.declared
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.store.safety
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.streams
"""

EXAMPLES = r"""
- name: Apply a declaration from a file
  natsops.jetstream.jetstream_account_apply:
    context: app
    path: /etc/natsops/app.yml

- name: Apply an inline declaration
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

- name: Apply a declaration and delete three undeclared streams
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
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: str
steps:
  description: The steps in execution order. In check mode, the planned steps.
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: list
  elements: dict
  contains:
    object:
      description: The affected object, for example V(stream ORDERS) or V(consumer ORDERS > billing).
      type: str
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer. Empty for a stream step.
      type: str
    action:
      description: The operation, one of V(create), V(update), V(recreate) or V(delete).
      type: str
    there:
      description: The previous configuration. For an update, only the fields that differ.
      type: dict
    declared:
      description: The declared configuration. For an update, only the fields that differ.
      type: dict
    losses:
      description: Descriptions of the message losses that the step causes.
      type: list
      elements: str
    lost:
      description: RV(steps[].losses) as structured data. Each entry has C(field), C(messages) and C(exact).
      type: list
      elements: dict
      version_added: 1.1.0
    next_sequence:
      description: The consumer position at planning time, as a stream sequence.
      returned: for a recreated consumer
      type: int
      version_added: 1.1.0
    status:
      description: One of V(done), V(failed), V(not_done) (an earlier step failed) or V(planned) (check mode).
      type: str
    backup:
      description: Location of the safety backup taken before the stream was deleted. Empty if none was taken.
      type: str
summary:
  description: Object counts, with the keys C(created), C(updated), C(recreated), C(deleted) and C(unchanged).
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: dict
not_declared:
  description: Undeclared streams and consumers. Consumers are listed as C(stream > name).
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: list
  elements: str
confirm:
  description: The O(prune_confirm) value that authorizes the deletions in this plan. Empty if the plan deletes nothing.
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: str
plan_ids:
  description: The O(plan_ids) value that restricts a later run to this plan.
  returned: on success, when individual steps fail, or when O(prune_confirm) is missing or wrong
  type: list
  elements: str
  version_added: 1.2.0
refusals:
  description: All reasons why the plan cannot be applied.
  returned: when the plan cannot be applied
  type: list
  elements: str
duration:
  description: Module run time, in seconds.
  returned: always
  type: float
error:
  description: Stable error code. See C(docs/errors.md).
  returned: on failure
  type: str
err_code:
  description: JetStream API error code.
  returned: on failure, if JetStream returned an error code
  type: int
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer), C(origin),
      C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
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
