# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that modules for streams and buckets share."""

from __future__ import annotations


class ModuleDocFragment:
    """What a declaration may cost; the specification is in module_utils/_ansible/shared/declared.py."""

    DOCUMENTATION = r"""
options:
  state:
    description:
      - V(present) creates or updates the resource to match the options. V(absent) deletes it.
      - A stream that has messages or consumers, or that other streams mirror or source, is deleted only with
        O(force=true).
    type: str
    choices: [present, absent]
    default: present
  purge_unset:
    description:
      - Whether to treat the declaration as complete, and reset every unspecified field to its default.
      - With V(false), unspecified fields keep their current values.
    type: bool
    default: false
  allow_data_loss:
    description:
      - Whether to allow changes that discard messages, such as lowering a limit.
      - With V(false), the module fails and reports how many messages would be lost.
    type: bool
    default: false
  recreate:
    description:
      - How to handle a change to a field that the server cannot update on an existing stream.
      - V(never) fails and reports the field.
      - V(backup) backs up the stream, deletes it, and restores its messages and consumers with the new
        configuration. Publishers receive errors during this time and must retry. If the restore fails, the module
        rolls back to the original stream.
      - If the run is killed, run it again with the same O(backup_path) to restore the stream from its backup.
    type: str
    choices: [never, backup]
    default: never
  backup_path:
    description:
      - Directory on the managed node for the safety backups taken before streams are deleted. Each is stored in
        C(<backup_path>/<account>/<stream>/replaced-<time>). The module never deletes them.
      - With O(state=absent), the stream is backed up only if this option is set.
      - With O(recreate=backup), the default is C(/var/lib/natsops/safety) for root, and
        C(~/.local/state/natsops/safety) for other users.
      - It must not be inside a backup, or inside an account directory that contains backup sets.
    type: path
  force:
    description:
      - Whether to delete a stream even if it has messages or consumers, is mirrored or sourced, or has an
        unfinished restore.
      - If an interrupted run left only the stream's backup, V(true) creates an empty stream instead of restoring
        it.
    type: bool
    default: false
  wait_timeout:
    description:
      - Maximum time to wait for the servers to complete a replica or placement change, in seconds.
      - On timeout, the module fails. The servers continue with the change, and the next run resumes waiting.
    type: float
    default: 600.0
    version_added: 1.1.0
"""

    BUCKET = r"""
options:
  bucket:
    description: Name of the bucket. It may contain ASCII letters, digits, C(-) and C(_).
    type: str
    required: true
    aliases: [name]
  description:
    description: Description of the bucket.
    type: str
  storage:
    description: Storage type. Changing it on an existing bucket requires O(recreate=backup).
    type: str
    choices: [file, memory]
  replicas:
    description: Number of replicas, from 1 to 5.
    type: int
  metadata:
    description: User-defined key-value pairs. They replace all existing user-defined metadata.
    type: dict
attributes:
  check_mode:
    support: full
    details:
      - The module predicts the server's response without making changes.
      - Check mode cannot determine whether the cluster can satisfy O(placement).
  diff_mode:
    support: full
    details:
      - The diff shows the changed options.
  idempotent:
    support: full
"""
