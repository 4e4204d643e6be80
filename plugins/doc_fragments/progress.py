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
      - How to show progress while the module works. Nothing is shown for a task with C(async).
      - V(auto) draws one line again and again on a terminal. In logs, in a controller and with several hosts it prints a
        line every 10 seconds.
      - V(line) and V(log) choose one of the two. V(none) shows nothing.
      - If the output of ansible-playbook goes into a pipe or a file, Ansible writes it late. Set the environment variable
        C(PYTHONUNBUFFERED=1) to see each line at once.
      - Progress is shown on the connections C(local) and C(ssh), also under Mitogen, with a tested ansible-core.
    type: str
    choices: [auto, line, log, none]
    default: auto
  progress_file:
    description:
      - A file on the host for the progress, as JSON lines. The module empties the file first, and keeps it at the end.
      - By default it is a temporary file.
    type: path
"""
