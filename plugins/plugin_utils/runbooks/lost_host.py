# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Advice for an unreachable backup host: how to run the same runbook on the controller."""

from __future__ import annotations

import contextlib
import dataclasses
import importlib.util
import os
import shlex
import sys
import typing as t

from ansible.errors import AnsibleError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import run
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import printable_path
from ansible_collections.natsops.jetstream.plugins.plugin_utils import host_files

from .command_line import Call, complete
from .directories import shared_name
from .report import Json, Report, plain

#: The runbooks that cannot wait for a new backup host.
_URGENT = (
    *("assess", "cluster_loss", "history", "node_loss", "quorum_loss", "restore", "salvage"),
    *("site_failback", "site_failover", "site_status", "site_switch"),
)
_OUTPUTS = ("reports", "fetch_path", "safety_path", "save_path")
_KEY = "recovery-key.txt"
_DIRECTORY = "jetstream_credentials_dir"


def advise(report: Report, own: t.Mapping[str, t.Any], call: Call, task_vars: Json, templar: t.Any) -> None:
    """Replace the next commands of the report, which would need the same host."""
    if call.verb not in _URGENT:
        return
    advice = _Advice(own, task_vars, templar)
    opening = f"# If {call.host} is lost, run this on the controller instead."
    if call.controller:
        settings = ", ".join(f"{name}={value}" for name, value in advice.target.items())
        report["next"] = [f"# If {call.host} is lost, set {settings} in the inventory. The job needs its credentials."]
        return
    # The limit names the lost host, and a playbook of the user may ignore natsops_hosts.
    words = [word for before, word in zip(("", *call.words), call.words) if "--limit" not in (before, word)]
    words += ["--check"] if report["check_mode"] else []
    if "found_natsops_hosts" not in task_vars:
        call = dataclasses.replace(call, playbook=f"natsops.jetstream.{call.verb}", selection=())
        advice.steps.append("Add the variables of your play with -e.")
    steps = [f"# {' '.join(advice.steps)}"] if advice.steps else []
    commands = t.cast("Report", {"next": [opening, *steps, run(call.verb, {**advice.target, **advice.paths})]})
    report["next"] = complete(commands, dataclasses.replace(call, words=tuple(words)))["next"]


class _Advice:
    """`target` and `paths`: the variables to override. `steps`: what to do first."""

    def __init__(self, own: t.Mapping[str, t.Any], task_vars: Json, templar: t.Any) -> None:
        self._own, self._task_vars, self._templar = own, task_vars, templar
        self._verb = str(own["verb"])
        self._libraries = {"nats": "nats-py[nkeys]"}
        self.target = {"natsops_hosts": "localhost"}
        self.paths: dict[str, str] = {}
        self.steps: list[str] = []
        self._move_host_variables()
        # The site runbooks read no backups.
        reads_backups = own.get("repository") and not self._verb.startswith("site_")
        destination = self._choose_repository() if reads_backups else {}
        self._provide_credentials(destination)
        self._redirect_outputs()
        if missing := [package for name, package in self._libraries.items() if not importlib.util.find_spec(name)]:
            self.steps.append(
                f"Install the libraries: {shlex.join([sys.executable, '-m', 'pip', 'install', *missing])}"
            )

    def _variable(self, name: str) -> t.Any:
        with contextlib.suppress(AnsibleError):  # the defaults for AWX are undefined without its credentials
            return plain(self._templar.template(self._task_vars.get(name)))
        return None

    def _move_host_variables(self) -> None:
        hostvars, prefixes = self._task_vars["hostvars"], ("jetstream_", f"{self._verb}_", "backup_host_files")
        names = set(hostvars[self._task_vars["inventory_hostname"]]) - set(hostvars["localhost"])
        if lost := sorted(one for one in names if one.startswith(prefixes)):
            self.steps.append(f"Move {', '.join(lost)} and the variables in their values to the group all.")

    def _choose_repository(self) -> Json:
        """Prefer an object store, and return its entry in the off-site destinations."""
        repository = str(self._own["repository"]).rstrip("/")
        listed = self._variable("jetstream_copies") or self._variable("backup_copies")
        entries = [one for one in listed if isinstance(one, dict)] if isinstance(listed, list) else []
        copies = {str(one["dest"]).rstrip("/"): one for one in entries if one.get("dest")}
        remote = [one for one in (repository, *copies) if "://" in one and not one.startswith("file://")]
        chosen = (*remote, *(one for one in copies if one != repository), repository)[0]
        if chosen != repository:
            self.target[f"{self._verb}_repository"] = chosen
            if copies[chosen].get("store") and not self._variable("jetstream_copies"):
                self.steps.append("Rename backup_copies to jetstream_copies, so that its store options apply.")
        if not remote:
            self.steps.append(f"Mount or copy the backups to {chosen}: the inventory names no object store.")
        if "://" in chosen and not chosen.startswith("nats-object://"):
            self._libraries["obstore"] = "obstore"
        return copies.get(chosen, {})

    def _provide_credentials(self, destination: Json) -> None:
        own, key = self._own, self._own.get("identity_file")
        if destination.get("recipients") or key:
            self._libraries["pyrage"] = "pyrage"
            # The key of the scheduled jobs may decrypt only metadata.
            usable = not destination.get("metadata_recipients") and not self._absent({"identity_file": key})
            if not own.get("identity_command") and not (key and usable):
                self.paths[f"{self._verb}_identity_file"] = os.path.abspath(_KEY)
                self.steps.append(f"Save the recovery key as {_KEY}.")
        if directory := self._variable(_DIRECTORY):
            self.paths[_DIRECTORY] = copy = os.path.abspath(os.path.basename(str(directory).rstrip("/")))
            self.steps.append(
                f"{_DIRECTORY} ({directory}) is on that host, so put the accounts' .creds files in {copy}."
            )
        if absent := self._absent([{**own, "identity_file": None}, destination.get("store")]):
            self.steps.append(f"Copy {listing(absent)} to the controller, or add the contents to backup_host_files.")

    def _absent(self, options: object) -> list[str]:
        """The files in these options that neither the controller nor the inventory has."""
        paths: dict[str, str] = {}
        host_files.replace_absent(options, lambda path: paths.setdefault(os.path.normpath(path), path))
        declared: Json = {}
        with contextlib.suppress(AnsibleError):
            declared = host_files.declared(self._task_vars, self._templar)
        return [printable_path(one) for one in paths if one not in declared]

    def _redirect_outputs(self) -> None:
        """The defaults adapt to the user, but a directory that the inventory names does not."""
        for name in (*_OUTPUTS, *(["path"] if self._verb == "salvage" else [])):
            variable = shared_name(self._verb, name)
            path = str(self._variable(variable))
            while path.startswith("/") and not os.path.exists(path):
                path = os.path.dirname(path)
            if path.startswith("/") and not (os.path.isdir(path) and os.access(path, os.W_OK)):
                self.paths[variable] = os.path.abspath(variable.removeprefix("jetstream_").removesuffix("_path"))
