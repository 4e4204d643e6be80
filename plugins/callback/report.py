# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes one HTML page for each run."""

from __future__ import annotations

DOCUMENTATION = """
name: report
type: aggregate
short_description: Write an HTML report for each playbook run
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes one self-contained HTML file for each ansible-playbook run. It shows each runbook's plan, results, warnings
    and next steps, and all tasks with their durations.
  - Results of tasks with C(no_log) are omitted. The file has mode 0600.
requirements:
  - Enable the callback, for example with C(ANSIBLE_CALLBACKS_ENABLED=natsops.jetstream.report).
options:
  directory:
    description: Directory for the HTML reports. It is created if it does not exist.
    type: path
    default: "."
    env:
      - name: NATSOPS_RUN_PAGES
    ini:
      - section: callback_natsops_report
        key: directory
"""

import os
import time
import typing as t

from ansible import context
from ansible.plugins.callback import CallbackBase
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import replace_file
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text, without_secrets
from ansible_collections.natsops.jetstream.plugins.module_utils._render.run_page import run_page
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import shortened
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import now, sentence_of, texts

_HIDDEN = "The output is hidden because the task sets no_log."
_LONGEST = 2000


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """Collects what tasks return, and writes the page when the run ends."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "natsops.jetstream.report"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self, *args: t.Any, **kwargs: t.Any) -> None:
        super().__init__(*args, **kwargs)
        self._started, self._began = now(), time.monotonic()
        self._playbook = ""
        self._begins: dict[tuple[str, str], float] = {}
        self._tasks: list[dict[str, t.Any]] = []
        self._reports: list[dict[str, t.Any]] = []

    def v2_playbook_on_start(self, playbook: t.Any) -> None:
        """Note the name of the playbook."""
        self._playbook = os.path.basename(str(playbook._file_name)).rpartition(".")[0]  # noqa: SLF001

    def v2_runner_on_start(self, host: t.Any, task: t.Any) -> None:
        """Note when a task began on a host."""
        self._begins[str(host), str(task._uuid)] = time.monotonic()  # noqa: SLF001

    def v2_runner_on_ok(self, result: t.Any) -> None:
        """A task that ended well."""
        self._take(result, "changed" if _part(result, "result").get("changed") else "ok")

    def v2_runner_on_failed(self, result: t.Any, ignore_errors: bool = False) -> None:
        """A task that failed."""
        self._take(result, "ignored" if ignore_errors else "failed")

    def v2_runner_on_unreachable(self, result: t.Any) -> None:
        """A host that did not answer."""
        self._take(result, "unreachable")

    def _take(self, result: t.Any, status: str) -> None:
        task, host, values = _part(result, "task"), str(_part(result, "host")), _part(result, "result")
        begun = self._begins.pop((host, str(task._uuid)), time.monotonic())  # noqa: SLF001
        one: dict[str, t.Any] = {"host": host, "task": task.get_name(), "status": status, "message": "", "warnings": []}
        one["seconds"] = round(time.monotonic() - begun, 2)
        if task.no_log or values.get("_ansible_no_log"):
            one["message"] = _HIDDEN
        else:
            bad = status in ("failed", "ignored", "unreachable")
            if bad or ("natsops.jetstream" in str(task.action) and values.get("msg") and "results" not in values):
                one["message"] = shortened(sentence_of(values), _LONGEST)
            one["warnings"] = texts(values.get("warnings"))
            if str(task.action).endswith("runbook_report") and values.get("content"):
                self._reports.append({"host": host, "report": values["content"]})
        self._tasks.append(one)

    def v2_playbook_on_stats(self, stats: t.Any) -> None:  # noqa: ARG002
        """Write the page. A run never fails because of it."""
        run = {
            "playbook": self._playbook,
            "started_at": self._started,
            "finished_at": now(),
            "duration": time.monotonic() - self._began,
            "check_mode": bool(context.CLIARGS.get("check")),
            "reports": self._reports,
            "tasks": self._tasks,
        }
        directory = os.path.abspath(os.path.expanduser(str(self.get_option("directory"))))
        stamp = self._started.replace("-", "").replace(":", "")
        path = os.path.join(directory, f"{self._playbook or 'run'}-{stamp}-{os.getpid()}.html")
        try:
            os.makedirs(directory, exist_ok=True)
            replace_file(path, run_page(each_text(run, without_secrets)).encode(errors="backslashreplace"))
        except OSError as exc:
            self._display.warning(f"Cannot write the HTML report to {directory}: {exc}.")
        else:
            self._display.display(f"page: {path}")


def _part(result: t.Any, name: str) -> t.Any:
    """`task`, `host` or `result`. Before ansible-core 2.19 these have an underscore."""
    return getattr(result, name) if hasattr(result, name) else getattr(result, f"_{name}")
