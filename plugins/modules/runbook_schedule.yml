---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: runbook_schedule
  short_description: Plan the scheduled runbooks of a backup host
  version_added: 1.2.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Checks the variables of the role C(backup_host) and of its jobs. Writes their configuration and an archive of this
      collection to temporary files on the controller. Its result has no secrets.
  options:
    unreadable:
      description: Files on the host of which the service user needs a copy.
      type: list
      elements: str
      default: []
    has_server:
      description: Whether the service user can run the nats-server of the drill.
      type: bool
      default: true
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - It never touches the host.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Check the variables
    natsops.jetstream.runbook_schedule:
    register: plan

RETURN:
  paths:
    description: The paths on the host that belong to the role.
    returned: success
    type: dict
  units:
    description: The services and timers of systemd.
    returned: unless the state is absent
    type: list
    elements: dict
  configuration:
    description: The temporary file for each configuration file of the host.
    returned: unless the state is absent
    type: dict
