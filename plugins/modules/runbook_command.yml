---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_command
  short_description: Run a command that stops, starts or copies a server
  version_added: 1.2.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Runs the command without a terminal and with a timeout. The task is skipped if the server has no such command.
  options:
    commands:
      description: The variable C(jetstream_commands).
      type: dict
      required: true
    server:
      description: Name of the server.
      type: str
      required: true
    verb:
      description: Name of the command, such as V(stop).
      type: str
      required: true
    wait_timeout:
      description: The runbook's timeout in seconds. The timeout of the command follows from it.
      type: float
      required: true
    may_fail:
      description: Whether the runbook continues if the command fails, as it must for a host that is gone.
      type: bool
      default: false
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: none
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Stop a server
    natsops.jetstream.runbook_command:
      commands:
        n1:
          stop: [ssh, n1, sudo, systemctl, stop, nats-server]
      server: n1
      verb: stop
      wait_timeout: 600

RETURN:
  msg:
    description: Why the command failed. Empty if it succeeded.
    returned: unless the task is skipped
    type: str
