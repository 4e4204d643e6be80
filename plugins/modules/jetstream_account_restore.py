#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore the streams of an account."""

DOCUMENTATION = r"""
module: jetstream_account_restore
short_description: Restore the JetStream streams of an account
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Restores all streams of a backup, or those that match. It accepts backups of
    M(natsops.jetstream.jetstream_account_backup) and of the C(nats) command line.
  - It restores origins before the mirrors and sourcing streams that copy from them.
  - If one stream fails, the others go on. The module fails at the end, with a result for every stream. A second run
    restores the rest.
  - Some streams were deleted before the last account backup, or that backup failed for them. The module leaves them
    out, with a warning.
options:
  path:
    description:
      - Directory of the account's backup.
      - Or the address of its sets at a place, such as V(s3://bucket/prefix/APP). By default the newest one is restored. The
        module fetches each stream into O(temp_path) and checks it, while the one before is restored.
    type: path
    required: true
  streams:
    description: Names of the streams, or globs. A name without a glob must be in the backup.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
  parallel:
    description:
      - How many streams to restore at once. V(auto) takes as many as the servers can handle.
      - A larger number is lowered to what the servers can handle. A single server takes one at a time, because
        several at once can kill it.
    type: str
    default: auto
  on_error:
    description: Whether to go on with other streams after one has failed.
    type: str
    choices: [continue, stop]
    default: continue
  on_conflict_streams:
    description:
      - Exact names of the only streams to which O(on_conflict) applies. By default it applies to all.
      - Other streams are created if they are missing, and fail if they exist and differ.
    type: list
    elements: str
    version_added: 1.2.0
  stale:
    description:
      - Whether to restore also streams that were deleted before the last account backup, and older backups of streams
        for which that backup failed.
    type: bool
    default: false
  set:
    description:
      - Name of the set to restore, or V(latest) for the newest finished one.
      - This needs a directory of an account with sets as O(path), C(<repository>/<account>).
    type: str
  before:
    description:
      - A moment with its zone, as in C(2026-11-22T10:15:00Z). Use it instead of O(set).
      - Each stream comes from its last backup before that moment, also if only a later set has it.
      - If a stream has increments that reach that moment, the module restores it as it was then. The value C(moment) in
        C(selected) says how exactly.
    type: str
  as_of:
    description:
      - Read the place as it was at this moment, as in M(natsops.jetstream.jetstream_backup_fetch).
    type: str
    version_added: 1.1.0
  store:
    version_added: 1.1.0
  identity_file:
    version_added: 1.1.0
  identity_command:
    version_added: 1.1.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.warnings
  - natsops.jetstream.restore
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module verifies the backup and examines the target. It creates, deletes and changes nothing.
      - From a place, it fetches data only to compare with a live stream, to convert it, or for O(verify=full).
      - Only the servers know whether any of them fit the placement. The module asks them when the restore really
        runs.
  diff_mode:
    support: full
    details:
      - The configuration of the stream before and after.
  idempotent:
    support: full
    details:
      - The module leaves a stream alone if it is as in the backup.
      - A missing message needs a reason of its own, such as its age, a full stream or a later message of its subject.
      - In a work queue or an interest stream, missing messages count only with O(on_conflict=replace). Otherwise a
        warning says how many are gone.
      - It does not count that a mirror or a sourcing stream copied new messages, or that consumers went on.
      - Messages that were published to a restored stream do not count either, except with O(on_conflict=replace).
      - If an origin goes back in time, messages that its mirrors and sourcing streams copied after that point count
        as differences.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_stream_restore
"""

EXAMPLES = r"""
- name: Restore the account into an empty cluster
  natsops.jetstream.jetstream_account_restore:
    context: production-app
    path: /var/backups/nats/APP
    result_file: none
  register: restored

- name: Show what was left out
  ansible.builtin.debug:
    msg: "{{ restored.streams | selectattr('status', 'eq', 'skipped') | map(attribute='reason') }}"
"""

RETURN = r"""
account:
  description: Name of the account.
  type: str
  returned: success and failure of single streams
path:
  description: Directory of the backup.
  type: str
  returned: success and failure of single streams
streams:
  description: Result of each stream, by name.
  type: list
  elements: dict
  returned: success and failure of single streams
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description:
        - C(created), C(replaced), C(merged), C(finished), C(unchanged), C(skipped) or C(failed).
        - In check mode C(would_create), C(would_replace), C(would_merge) or C(would_finish).
        - C(finished) means that the stream existed, and the module completed its consumers or its configuration.
      type: str
    reason:
      description: Why the stream was replaced or skipped, what was merged, or why it failed.
      type: str
    cause:
      description: V(not_backed_up) if the stream was skipped because the backup of the account did not take it.
      returned: only in that case
      type: str
      version_added: 1.1.0
    path:
      description: Directory of its backup.
      type: str
    messages:
      description: Messages in the stream.
      type: int
    first_seq:
      description: First sequence of the stream.
      type: int
    last_seq:
      description: Last sequence of the stream.
      type: int
    consumers:
      description: Number of consumers of the stream.
      type: int
    consumers_created:
      description: Consumers that were missing in the archive. The module created them from the manifest.
      type: list
      elements: str
    selected:
      description:
        - What was selected, as in M(natsops.jetstream.jetstream_stream_restore), if the module rewrote the archive.
      type: dict
    merge:
      description: What the merge did, or would do, as in M(natsops.jetstream.jetstream_stream_restore).
      type: dict
      returned: with O(on_conflict=merge), if the stream exists
      version_added: 1.1.0
    safety_backup:
      description:
        - The backup of the replaced stream, with its C(path), C(messages), C(last_seq) and C(bytes).
        - In check mode, what that backup would take, and the directory below which it would be written.
      type: dict
    now:
      description:
        - What exists after a failed replacement.
        - "C(old stream): the module did not change it. C(old stream put back): the module restored it from its safety
          backup."
        - "C(missing), C(empty) or C(partial): the old stream could not be put back either, and this much is left."
        - "C(new stream): it has its messages, but a later step failed. C(another stream): somebody else created it
          meanwhile."
        - "C(unknown): the connection ended for good, so the module could not ask."
      type: str
    put_back_warnings:
      description: What could not be kept when the old stream was put back.
      type: list
      elements: str
    relaxed:
      description:
        - Fields of the configuration that differ from the backup, because the server does not accept the old value.
          Each has C(field), C(backup), C(stream) and C(reason).
      type: list
      elements: dict
    lost:
      description: What the replaced stream contained, with its C(messages), C(last_seq) and C(consumers).
      type: dict
    error:
      description: Stable word for what went wrong.
      type: str
    err_code:
      description: JetStream's error code.
      type: int
    differences:
      description: How the existing stream differs from the backup.
      type: list
      elements: str
    warnings:
      description: Warnings about this stream.
      type: list
      elements: str
    warning_kinds:
      description: Kinds of these warnings.
      type: list
      elements: str
    warning_details:
      description: The data of C(warnings), in the same order. As in RV(warning_details), but without C(msg).
      type: list
      elements: dict
      version_added: 1.2.0
summary:
  description:
    - How many streams were C(created), C(replaced), C(finished), C(unchanged), C(skipped) and C(failed).
    - With O(on_conflict=merge) also how many were C(merged).
  type: dict
  returned: success and failure of single streams
set:
  description: Name of the set that was restored.
  type: str
  returned: with O(set) or O(before)
set_finished_at:
  description: When that set was finished, RFC 3339.
  type: str
  returned: with O(set) or O(before)
set_finished:
  description: The same as C(set_finished_at).
  type: str
  returned: with O(set) or O(before)
stray_copies:
  description: The copies that made the module refuse, as M(natsops.jetstream.jetstream_cluster_info) has them.
  returned: if O(system) shows a copy with messages that the backup lacks
  type: list
  elements: dict
  version_added: 1.1.0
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_restore import (
    ACCOUNT_RESTORE,
    account_restore,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(ACCOUNT_RESTORE.merge(RESULT), account_restore)


if __name__ == "__main__":
    main()
