# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An Ansible callback that records the module calls of a run, or replays them with one call broken.

A host named `record` runs all modules. A host named `<fault>-<number>` gets the recorded results, so that no server
changes. Only its call with that number really runs, with the fault.
"""

import json
import os
import pickle
import time
from pathlib import Path

from ansible.plugins.action import ActionBase
from ansible.plugins.callback import CallbackBase

DOCUMENTATION = """
name: natsops_faults
type: aggregate
short_description: Record module calls, and replay them with a fault
description:
  - Keeps its files in the directory that the environment variable E(NATSOPS_FAULTS) names.
requirements:
  - enabled in configuration
"""

PLACE = Path(os.environ.get("NATSOPS_FAULTS", ""))
_execute, _sleep = ActionBase._execute_module, time.sleep


def calls_of(host):
    file = PLACE / f"{host}.calls"
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def execute(self, module_name=None, module_args=None, tmp=None, task_vars=None, **more):
    host, args = task_vars["inventory_hostname"], dict(self._task.args if module_args is None else module_args)
    module = str(module_name or self._task.action).rpartition(".")[2]
    earlier = calls_of(host)
    own = args["calls"][0]["options"] if "calls" in args else args
    call = {"module": module, "task": self._task.name, "options": sorted(own), "check": bool(self._task.check_mode)}
    with (PLACE / f"{host}.calls").open("a") as file:
        print(json.dumps(call), file=file)
    if host == "record":
        result = _execute(self, module_name, args, tmp, task_vars, **more)
        (PLACE / f"{len(earlier)}.result").write_bytes(pickle.dumps(result))
        return result
    fault, _dash, number = host.partition("-")
    if number != str(len(earlier)):
        return replayed(call, earlier)
    if fault == "rejected":
        return _execute(self, module_name, {**args, "no_such_option": 1}, tmp, task_vars, **more)
    # Modules that do not connect need no nats-py, so they lose a part of Python instead.
    connects = "servers" in own and args.get("operation") not in ("discover", "plan")
    python = PLACE / (f"{fault}_offline" if fault == "library" and not connects else fault)
    return _execute(self, module_name, args, tmp, {**task_vars, "ansible_python_interpreter": str(python)}, **more)


def replayed(call, earlier):
    """The result of the same call. After a fault, a run may ask more often, or with other options."""
    recorded = list(enumerate(calls_of("record")))
    alike = [number for number, one in recorded if one == call]
    alike = alike or [number for number, one in recorded if one["module"] == call["module"]]
    if not alike:
        return {"failed": True, "error": "not_recorded", "msg": f"{call['module']} was not recorded."}
    return pickle.loads((PLACE / f"{alike[min(earlier.count(call), len(alike) - 1)]}.result").read_bytes())


class CallbackModule(CallbackBase):
    """Keeps the message of each host's last failure."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "natsops_faults"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self._messages = {}
        ActionBase._execute_module = execute
        if calls_of("record"):
            # Recorded results do not improve with time.
            time.sleep = lambda seconds: _sleep(min(seconds, 0.05))

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self._messages[str(result.host)] = str(result.result.get("msg"))

    def v2_playbook_on_stats(self, stats):
        ends = {host: self._messages[host] if stats.failures.get(host) else None for host in stats.processed}
        (PLACE / "ends.json").write_text(json.dumps(ends))
