# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of live progress."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of live progress; their specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
options:
  progress:
    description:
      - How to display live progress. Tasks that use C(async) show no progress.
      - V(auto) updates a single line on a terminal. In logs, in AWX or automation controller, and with multiple
        hosts, it prints a line every 10 seconds.
      - V(line) always updates a single line, and V(log) always prints periodic lines. V(none) disables the display.
      - Ansible buffers its output when C(ansible-playbook) writes to a pipe or a file. Set E(PYTHONUNBUFFERED) to
        V(1) to see each line immediately.
      - Progress requires a tested ansible-core version and a C(local) or C(ssh) connection, with or without
        Mitogen.
    type: str
    choices: [auto, line, log, none]
    default: auto
  progress_file:
    description:
      - File on the managed node that receives progress updates in JSON Lines format. The module truncates it at
        startup and keeps it afterward.
      - Defaults to a temporary file.
    type: path
"""
