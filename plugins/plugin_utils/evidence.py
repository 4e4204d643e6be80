# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides whether a module has done its work. Only a result that proves it counts as a success.

`failed_when: false` clears `failed`, and Ansible takes `{}` for a success. So every failure gets an error code, which
nothing clears.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown, without_secrets

Json = dict[str, t.Any]

#: Error codes of a module that could not do its work at all. They say nothing about the servers or the backups.
FATAL = ("module_failed", "host_unreachable", "missing_library", "python_too_old", "unexpected")
#: A key of every successful result. For the modules of this collection, it is `duration`.
_PROOF = {
    "ansible.builtin.command": "rc",
    "ansible.builtin.file": "state",
    "ansible.builtin.find": "files",
    "ansible.builtin.service": "changed",
    "ansible.builtin.slurp": "content",
    "ansible.builtin.stat": "stat",
    "ansible.builtin.unarchive": "handler",
    "kubernetes.core.k8s": "result",
    "kubernetes.core.k8s_info": "resources",
    "kubernetes.core.k8s_scale": "result",
}
_LONGEST = 300


def with_evidence(module: str, result: Json) -> Json:
    """The result of a module. Unless it is a proven success or has an error code, it fails with `module_failed`."""
    if result.get("error") or result.get("skipped"):
        return result
    if "module_stdout" in result or "module_stderr" in result:
        output = str(result.get("module_stderr") or "").strip() or str(result.get("module_stdout") or "").strip()
        # ssh writes its farewell to stderr, and the terminal has the traceback.
        if output.startswith("Shared connection to"):
            output = str(result.get("module_stdout") or "").strip()
        cause = shown(without_secrets(output.rpartition("\n")[2].strip()))[-_LONGEST:] or "no output"
        return _failure(result, f"{module} exited without a result: {cause.rstrip('.')}. Run with -vvv for details.")
    proof = _PROOF.get(module, "duration")
    # A command that has an exit code has run. Its caller judges the code.
    if proof in result and (proof == "rc" or not result.get("failed")):
        return result
    if result.get("failed"):
        return _failure(result, result.get("msg") or f"{module} failed without a message.")
    return _failure(result, f"{module} returned an empty result. Check ansible_python_interpreter, and run with -vvv.")


def _failure(result: Json, message: object) -> Json:
    return dict(result, failed=True, error="module_failed", msg=message)


def not_run(cause: Exception) -> Json:
    """The result of a module that Ansible could not start, for example because `become` failed."""
    return _failure({}, shown(without_secrets(str(cause))))


def unreachable(host: str, cause: Exception) -> Json:
    """The result of a module whose host does not answer."""
    message = f"The host {host} is unreachable: {shown(without_secrets(' '.join(str(cause).split())))}"
    return dict(_failure({}, message), error="host_unreachable")


def is_fatal(result: t.Mapping[str, t.Any]) -> bool:
    """Whether the module could not do its work at all."""
    return result.get("error") in FATAL
