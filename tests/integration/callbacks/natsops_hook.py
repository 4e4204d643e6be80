# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An Ansible callback that tells a test when a task is about to run, and waits until the test has done its part."""

from __future__ import annotations

import http.client
import os
from typing import Any

from ansible.plugins.callback import CallbackBase

DOCUMENTATION = """
name: natsops_hook
type: aggregate
short_description: Tells when a task begins
description:
  - Asks the port of E(NATSOPS_HOOK_PORT) on loopback before the first task whose name begins with E(NATSOPS_HOOK_TASK).
requirements:
  - enabled in configuration
"""


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """The task begins when the answer is there."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "natsops_hook"
    CALLBACK_NEEDS_ENABLED = True

    _told = False

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        if self._told or not str(task.name).startswith(os.environ["NATSOPS_HOOK_TASK"]):
            return
        self._told = True
        connection = http.client.HTTPConnection("127.0.0.1", int(os.environ["NATSOPS_HOOK_PORT"]), timeout=120)
        connection.request("GET", "/")
        connection.getresponse().read()
        connection.close()
