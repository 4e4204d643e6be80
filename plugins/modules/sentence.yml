---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: sentence
  short_description: Run a module and print its result message
  version_added: 1.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Do not call this action directly.
    - Ansible uses it for this collection's modules that have no live progress. It prints the module's result message,
      even without C(-v).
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
    natsops.jetstream.jetstream_info:

RETURN: {}
