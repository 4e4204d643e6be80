# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report of every runbook: look once more, and write it on the host."""

from __future__ import annotations

import contextlib
import json
import typing as t

from ansible.errors import AnsibleError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import replace_files
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import last, markdown, terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import taken_back
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import RunbookAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import call_of, complete
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import (
    Json,
    now,
    plain,
    sentence_of,
    texts,
)

_NO_PLAN: Json = {"facts": {}, "decision": {}}
#: The runbooks that keep a repository current, or look at a standby site.
_MEASURED = ("backup", "verify", "drill", "site_status")


class ActionModule(RunbookAction):
    """See the documentation in plugins/modules/runbook_report.yml."""

    _VALID_ARGS = frozenset(
        {"verb", "given", "options", "kubernetes", "plan", "done", "failure", "directory", "notify", "metrics"}
    )

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return the outcome, its sentence as `msg`, and the `lines` for the terminal."""
        result = dict(super().run(tmp, task_vars))
        args, check = self._task.args, bool(self._task.check_mode)
        verb, directory = str(args["verb"]), str(args["directory"])
        plan = args["plan"] if "decision" in args["plan"] else {**_NO_PLAN, "started_at": now()}
        known: engine.Run = {
            "facts": plain(plan["facts"]),
            "decision": plain(plan["decision"]),
            "started_at": plain(plan["started_at"]),
            "done": taken_back(args.get("done") or {}),
            "failure": plain(args.get("failure") or ""),
            "check_mode": check,
        }
        own = self.own(task_vars)
        report, stats = engine.finish(verb, own, self.asking(task_vars), known)
        report["warnings"] = [*plain(plan.get("unknown") or []), *report["warnings"]]
        report = complete(report, call_of(verb, task_vars or {}))
        file_path = ""
        if not check:
            stamp = report["finished_at"].replace("-", "").replace(":", "")
            file_path = f"{directory}/{verb}-{stamp}"
            files = {
                **engine.files_to_keep(verb, plan["facts"], plan["decision"]),
                f"{file_path}.json": json.dumps(report, indent=4, sort_keys=True, ensure_ascii=False) + "\n",
                f"{file_path}.md": markdown(report),
            }
            trouble = self._write(files, task_vars)
            if trouble:
                # The sentence matters more than its file.
                text = f"The report could not be written to {directory}: {trouble}"
                report["warnings"] = [text, *report["warnings"]]
                file_path = ""
        file = f"{file_path}.json" if file_path else ""
        warnings = self._notify(file, args.get("notify") or {}, task_vars)
        if not check and verb in _MEASURED and args.get("given"):
            warnings += self._measure(file, own.get("repository"), args.get("metrics") or {}, task_vars)
        outcome = {**{key: report[key] for key in ("outcome", "sentence", "changed")}, "report": file}
        result.update(
            # Otherwise the tasks say what they changed.
            changed=check and report["changed"] and not plan.get("act"),
            msg=last(report),
            outcome=report["outcome"],
            report=file,
            known={
                **(plan.get("known") or {"NATSOPS_RUNBOOK": verb}),
                "NATSOPS_OUTCOME": report["outcome"],
                "NATSOPS_SENTENCE": shown(report["sentence"]),
                "NATSOPS_REPORT": file,
            },
            content=report,
            lines=terminal(report, f"{file_path}.md" if file_path else ""),
            ansible_stats={"data": {f"natsops_{verb}": {**outcome, **stats}}, "per_host": False, "aggregate": False},
            _ansible_verbose_override=True,
        )
        if warnings:
            result["warnings"] = warnings
        return result

    def _notify(self, file: str, options: Json, task_vars: t.Any) -> list[str]:
        """Send the report to people. Returns what went wrong with that, which never makes a run fail."""
        if not (file and options):
            return []
        return self._also("notify", {**options, "about": file}, "The report was not sent", task_vars)

    def _measure(self, file: str, repository: str | None, options: Json, task_vars: t.Any) -> list[str]:
        """Write figures for Prometheus. Returns what went wrong with that, which never makes a run fail."""
        if not options or not (repository or file):
            return []
        given = {**({"path": repository} if repository else {}), **options, **({"report": file} if file else {})}
        return self._also("backup_metrics", given, "The metrics were not written", task_vars)

    def _also(self, module: str, options: Json, trouble: str, task_vars: t.Any) -> list[str]:
        done = self.execute(f"natsops.jetstream.jetstream_{module}", options, task_vars)
        failure = [f"{trouble}: {sentence_of(done)}"] if done.get("failed") else []
        return [*texts(done.get("warnings")), *failure]

    def _write(self, files: Json, task_vars: t.Any) -> str:
        """Write the files on the host; return why that was not possible."""
        if all(name.startswith(("/", "~/")) for name in files) and self.is_like_its_modules(task_vars):
            with contextlib.suppress(OSError, UnicodeError):  # the module says what is wrong
                replace_files(files)
                return ""
        try:
            done = self.execute("natsops.jetstream.runbook_write", {"files": files}, task_vars)
        except AnsibleError as exc:
            return str(exc)
        return sentence_of(done) if done.get("failed") else ""
