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
      - V(present) makes it as declared. V(absent) deletes it.
      - The module does not delete what has messages or consumers, or what other streams copy from. See O(force).
    type: str
    choices: [present, absent]
    default: present
  purge_unset:
    description:
      - Whether the declaration is complete. Then each field without an option gets its default.
      - With V(false), such a field stays as it is.
    type: bool
    default: false
  allow_data_loss:
    description:
      - Whether messages may go that do not fit the declaration, for example because of a smaller limit.
      - With V(false), the module counts these messages and fails.
    type: bool
    default: false
  recreate:
    description:
      - What to do if a server cannot change a field of an existing stream.
      - V(never) names the field and fails.
      - V(backup) backs the stream up, deletes it, and restores it with the new configuration, its messages and its
        consumers. Publishers get an error meanwhile, and have to try again. If the restore fails, the module puts the
        old stream back.
      - If such a run is killed, run it again with the same O(backup_path). Then the stream comes back from its backup.
    type: str
    choices: [never, backup]
    default: never
  backup_path:
    description:
      - Directory for backups of streams before they are deleted, on the host that runs the module. Each backup has its
        own directory, C(<backup_path>/<account>/<stream>/replaced-<time>). The module never removes one.
      - With O(state=absent), the stream is backed up only if this is set.
      - With O(recreate=backup), the default is C(/var/lib/natsops/safety) for root, and
        C(~/.local/state/natsops/safety) for other users.
      - It must not be inside a backup, or inside the directory of an account with sets.
    type: path
  force:
    description:
      - Whether to delete also what has messages or consumers, what other streams copy from, and what is not restored
        yet.
      - If a killed run left only the backup of a stream, V(true) creates an empty stream instead.
    type: bool
    default: false
  wait_timeout:
    description:
      - The longest time to wait until the servers have carried out a change of replicas or placement, in seconds.
      - After that time the module fails. The servers go on, and the next run waits again.
    type: float
    default: 600.0
    version_added: 1.1.0
"""
