# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report of every runbook: look once more, and write it on the host."""

from __future__ import annotations

import contextlib
import functools
import json
import traceback
import typing as t

from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import replace_files
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import markdown
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import last, terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import taken_back
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host import notified
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import is_fatal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine, failures, next_steps
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import RunbookAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call, call_of
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import (
    Json,
    Report,
    add_warnings,
    lead_with,
    now,
    plain,
    sentence_of,
    texts,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import credentials_dir
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.repository import store_options
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.variables import ClusterVariables
from ansible_collections.natsops.jetstream.plugins.plugin_utils.sentence import several_hosts
from ansible_collections.natsops.jetstream.plugins.plugin_utils.terminal import table_width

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
        verb = str(args["verb"])
        plan = args["plan"] if "decision" in args["plan"] else self._without_plan(task_vars)
        own = credentials_dir.extend(self.own(task_vars, plan["paths"]), plain(plan.get("discovered") or {}))
        report, stats, files = self._conclude(plan, own, task_vars)
        add_warnings(report, plain(plan["unknown"]), first=True)
        lead_with(report, [*plain(plan.get("login_warnings") or []), *self.overrides])
        job = task_vars.get("common_job")
        if job == "approved" and not check:
            failures.refuse_unconfirmed(report, plan["decision"])
        call = call_of(verb, task_vars, plain(plan["paths"]))
        report = next_steps.completed(report, call)
        causes = report.pop("causes", [])

        stem, warnings = "", list[str]()
        if not check:
            stamp = report["finished_at"].replace("-", "").replace(":", "")
            stem = self._save(report, call, f"{own['reports']}/{verb}-{stamp}", files, task_vars)
        unreachable = self.host_unreachable or (check and bool(plan.get("host_unreachable")))
        if unreachable and report["outcome"] in ("refused", "failed"):
            # Ansible compiles each import in every run.
            from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import lost_host  # noqa: PLC0415

            lost_host.advise(report, own, call, task_vars, self._templar)
        if not check:
            for part in (functools.partial(self._measure, own), self._notify):
                done = part(report, stem, task_vars)
                warnings += texts(done.get("warnings"))
                if done.get("fatal"):
                    next_steps.fail(report, [done["msg"]], call)
                    stem = stem and self._save(report, call, stem, {}, task_vars)

        host = several_hosts(task_vars)  # runbook_result puts it before each line
        width = table_width() - (len(f"{host}: ") if host else 0)
        file = f"{stem}.json" if stem else ""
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
            # The files of a job may vanish with it, and approvers have only its output.
            lines=terminal({**report, "causes": causes}, stem and f"{stem}.md", unabridged=bool(job), width=width),
            host_unreachable=self.host_unreachable or unreachable,
            ansible_stats={"data": {f"natsops_{verb}": {**outcome, **stats}}, "per_host": False, "aggregate": False},
            _ansible_verbose_override=True,
        )
        if warnings:
            result["warnings"] = warnings
        return result

    def _without_plan(self, task_vars: Json) -> Json:
        """What stands in for the plan if its task has failed."""
        given = {"reports": str(self._task.args["directory"])}
        paths, warnings, _failure = self.resolve_paths(given, task_vars)
        return {"facts": {}, "decision": {}, "started_at": now(), "paths": {**given, **paths}, "unknown": warnings}

    def _conclude(self, plan: Json, own: ClusterVariables, task_vars: Json) -> tuple[Report, Json, dict[str, str]]:
        """The report, the facts for a workflow, and the files to write beside the report."""
        args, verb = self._task.args, own["verb"]
        facts = taken_back({"facts": plan["facts"]})["facts"]
        known: engine.Run = {
            "facts": plain(facts),
            "decision": plain(plan["decision"]),
            "problems": plain(plan.get("problems") or []),
            "started_at": plain(plan["started_at"]),
            "done": taken_back(args.get("done") or {}),
            "failure": plain(args.get("failure") or ""),
            "check_mode": bool(self._task.check_mode),
        }
        try:
            report, stats = engine.finish(verb, own, self.asking(task_vars), known)
            return report, stats, engine.files_to_keep(verb, facts, plan["decision"])
        except Exception as exc:  # the boundary: without a report, nobody would be notified
            Display().vvv(traceback.format_exc())
            return engine.unfinished(verb, known, exc), dict(engine.runbook_of(verb).stats), {}

    def _save(self, report: Report, call: Call, stem: str, others: dict[str, str], task_vars: Json) -> str:
        """Write the report on the host, and return `stem`. If that fails, say so in the report, and return nothing."""
        files = {
            **others,
            f"{stem}.json": json.dumps(report, indent=4, sort_keys=True, ensure_ascii=False) + "\n",
            f"{stem}.md": markdown(report),
        }
        if all(name.startswith(("/", "~/")) for name in files) and self.is_like_its_modules(task_vars):
            with contextlib.suppress(OSError, UnicodeError):  # the module says what is wrong
                replace_files(files)
                return stem
        done = self._module("runbook_write", {"files": files}, task_vars)
        if not done.get("failed"):
            return stem
        text = f"The report could not be written to {stem.rpartition('/')[0]}"
        add_warnings(report, [f"{text}: {sentence_of(done)}"], first=True)
        next_steps.fail(report, [sentence_of(done)] if is_fatal(done) else [], call)
        report["sentence"] += f" {text}."
        return ""

    def _measure(self, own: ClusterVariables, _report: Report, stem: str, task_vars: Json) -> Json:
        """Write the metrics for Prometheus."""
        options = self._task.args.get("metrics")
        path = {"path": own["repository"], **store_options(own)} if own.get("repository") else {}
        path.pop("as_of", None)
        file = {"report": f"{stem}.json"} if stem else {}
        if not (options and own["verb"] in _MEASURED and self._task.args.get("given") and (path or file)):
            return {}
        if not isinstance(options, t.Mapping):
            return _no_dictionary("jetstream_metrics")
        done = self._module("jetstream_backup_metrics", {**path, **options, **file}, task_vars)
        return _judged(done, "The metrics were not written")

    def _notify(self, report: Report, stem: str, task_vars: Json) -> Json:
        """Send the report to people. If the host cannot, the controller does."""
        options = self._task.args.get("notify")
        failed = report["outcome"] in ("refused", "failed")
        if not options or (failed and notified.recently()):
            return {}
        if not isinstance(options, t.Mapping):
            return _no_dictionary("jetstream_notifications")
        content = {**report, "streams": [], "details": {}, "warning_details": []}
        done = self._module("jetstream_notify", {**options, "about": f"{stem}.json" if stem else content}, task_vars)
        judged = _judged(done, "The report was not sent")
        sent = done.get("sent")
        undelivered = done.get("warnings") and not sent and self._connection.transport != "local"
        if done.get("failed") or undelivered:
            # It imports the libraries for HTTP and mail, which a run seldom needs.
            from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import (  # noqa: PLC0415
                notifications,
            )

            failures.fail(t.cast("Report", content), [judged["msg"]] if judged["fatal"] else [])
            sent, warnings = notifications.send({**plain(options), "about": content})
            judged["warnings"] += [*(f"The controller sent the report to {name}." for name in sent), *warnings]
        if failed and sent:
            notified.record()
        return judged

    def _module(self, name: str, options: Json, task_vars: Json) -> Json:
        """Run a module of this collection, unless the host has just been unreachable."""
        if self.host_unreachable:
            return {"failed": True, "msg": "The backup host is unreachable."}
        return self.attempt(lambda: self.execute(f"natsops.jetstream.{name}", options, task_vars), task_vars)


def _no_dictionary(variable: str) -> Json:
    return {
        "warnings": [],
        "fatal": True,
        "msg": f"{variable} must be a dictionary of options. See docs/automation.md.",
    }


def _judged(done: Json, trouble: str) -> Json:
    """A receiver that is down only gives a warning. Options that never work, or a missing library, fail the run."""
    message = f"{trouble}: {sentence_of(done)}" if done.get("failed") else ""
    fatal = is_fatal(done) or done.get("error") == "invalid_options"
    warnings = [*texts(done.get("warnings")), *([message] if message and not fatal else [])]
    return {"warnings": warnings, "fatal": fatal, "msg": message}
