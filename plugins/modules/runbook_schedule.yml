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
    - Internal. Used only by this collection's roles, and may change in any release.
    - Validates the variables of the C(backup_host) role and its jobs. Writes the job configuration and an archive of
      this collection to temporary files on the controller. The result contains no secrets.
  options:
    unreadable:
      description: Files on the backup host that must be copied so that the service user can read them.
      type: list
      elements: str
      default: []
    has_server:
      description: Whether the service user can run the nats-server binary for restore drills.
      type: bool
      default: true
    python:
      description: Path and version of the Python for the virtual environment.
      type: str
      default: ""
      version_added: 1.3.0
    compare:
      description: Whether to refuse conflicts with the instances that the role has found on the host.
      type: bool
      default: false
      version_added: 1.3.0
    show:
      description: Only print this line, or these lines. Unlike a debug task, it also works with C(display_ok_hosts=false).
      type: raw
      version_added: 1.4.0
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - The action never modifies the backup host.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Validate the variables
    natsops.jetstream.runbook_schedule:
    register: plan

RETURN:
  paths:
    description: The paths that the role manages on the backup host.
    returned: unless O(show) is set
    type: dict
  units:
    description: The systemd services and timers.
    returned: unless the state is absent
    type: list
    elements: dict
  configuration:
    description: The temporary source file for each configuration file on the backup host.
    returned: unless the state is absent
    type: dict
