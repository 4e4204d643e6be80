# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the lock between runs."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of the lock; their specification is in module_utils/_ansible/shared/lock.py."""

    DOCUMENTATION = r"""
options:
  lock:
    description:
      - Locking method that prevents concurrent runs. Lock files always protect the directory from other runs on the
        same host.
      - V(file) uses only the lock files. This is sufficient if all runs use one host.
      - V(kv) also holds a lock in a JetStream key-value bucket in the account during the run. Use it for runs on
        different hosts, such as AWX execution nodes. The lock bucket is not backed up.
    type: str
    choices: [file, kv]
    default: file
  lock_bucket:
    description:
      - Key-value bucket that stores the lock. If it does not exist, the module creates it, with three replicas if
        the cluster has enough servers.
    type: str
    default: natsops-locks
  lock_key:
    description:
      - Name of the lock's key in O(lock_bucket). Use different keys for jobs that write to different directories
        and may run concurrently.
    type: str
    default: backup
  lock_expiry:
    description:
      - Time after which a lock expires unless it is refreshed, in seconds. The minimum is V(3).
      - A run that cannot refresh its lock aborts before the lock expires, with RV(ignore:error=lock_lost).
    type: float
    default: 60.0
  lock_wait:
    description:
      - Maximum time to wait for another run to release the lock, in seconds. On timeout, the module fails with
        RV(ignore:error=locked) and reports the lock holder.
    type: float
    default: 0.0
"""
