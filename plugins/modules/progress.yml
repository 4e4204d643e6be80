---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: progress
  short_description: Run a module and display live progress
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Do not call this action directly.
    - Ansible uses it for every module in this collection that has a C(progress) option. It displays live progress, then
      prints the module's result message.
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
  - name: Run a module that uses this action implicitly
    natsops.jetstream.jetstream_stream_backup:
      stream: ORDERS
      path: /srv/backups/ORDERS

RETURN: {}
