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
      - How to prevent two runs at the same time. Lock files in the directory always protect it on one host.
      - V(file) uses only these lock files. It is enough if all runs are on one host.
      - V(kv) also holds an entry in a JetStream key-value bucket of the account while the run lasts. It keeps runs on
        different hosts apart, such as the execution nodes of a controller. The module does not back up this bucket.
    type: str
    choices: [file, kv]
    default: file
  lock_bucket:
    description:
      - Bucket of the lock. The module creates it if it does not exist. It gets three replicas if the cluster has
        enough servers.
    type: str
    default: natsops-locks
  lock_key:
    description:
      - Key of the lock in its bucket. If two runs write into different directories and may run at the same time, give
        them different keys.
    type: str
    default: backup
  lock_expiry:
    description:
      - Seconds after which the lock of a silent run expires. At least 3.
      - If a run cannot refresh its lock, it stops itself before that time, with C(error=lock_lost).
    type: float
    default: 60.0
  lock_wait:
    description:
      - Seconds to wait for the lock of another run. After that the run fails with C(error=locked), and names the
        holder of the lock.
    type: float
    default: 0.0
"""
