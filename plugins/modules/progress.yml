---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: progress
  short_description: Run a module, and show its progress
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Do not name it in a task.
    - Ansible runs it for each module of this collection that has the option C(progress). It shows how far the module is, and prints its message at the end.
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: A task names the module, and Ansible finds this action
    natsops.jetstream.jetstream_stream_backup:
      stream: ORDERS
      path: /srv/backups/ORDERS

RETURN: {}
