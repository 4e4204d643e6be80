---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: sentence
  short_description: Run a module, and print its message
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Do not name it in a task.
    - Ansible runs it for each module of this collection that has no live progress. It prints the message of the module, also without C(-v).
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
    natsops.jetstream.jetstream_info:

RETURN: {}
