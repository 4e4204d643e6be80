# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides which jobs a backup host runs, and builds their configuration."""

from __future__ import annotations

import hashlib
import json
import os
import pathlib
import re
import shlex
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import read_text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.proxies import (
    PROXY_VARIABLES,
    proxy_address,
    python_proxy,
    through,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import backup, hooks, notifications
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

from . import needs
from .instances import DEFAULT
from .payload import SOURCE
from .pitfalls import pitfalls
from .variables import Variables, as_yaml

_DIRECTORIES = ("path", "config_path", "home")
_TIMERS = ("backup", "assess", "verify", "drill")
# Their old reports are deleted. No runbook reads them, unlike those of restores and repairs.
_HOURLY = ("assess", "archive")


def _exports(environment: Json) -> str:
    return "".join(f"export {name}={shlex.quote(str(one))}\n" for name, one in environment.items())


def for_instance(own: Json, options: Json) -> Json:
    """The role's options with the default directories of the instance, and the `prefix` of its units."""
    name = own["instance"] or DEFAULT
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_-]{0,63}", name):
        raise InputError(
            "backup_host_instance must start with a letter or digit, and have at most 64 letters, digits, underscores "
            "and hyphens."
        )
    if name in ("salvage", "survivors"):
        raise InputError(f"backup_host_instance cannot be {name}: the repair runbooks use /var/backups/nats-{name}.")
    suffix = "" if name == DEFAULT else f"-{name}"
    paths = {one: own[one] + suffix for one in _DIRECTORIES if own[one] == options[f"backup_host_{one}"]["default"]}
    return {**own, **paths, "instance": name, "prefix": f"natsops{suffix}"}


def layout(own: Json) -> dict[str, str]:
    """The paths that belong to the role, and that `absent` removes. Raises InputError."""
    for name in _DIRECTORIES:
        # Units and scripts have them without quotes.
        if not re.fullmatch(r"(/[\w.-]+)+/?", str(own[name])):
            raise InputError(
                f"backup_host_{name} must be an absolute path that uses only letters, digits, dots, underscores and "
                "hyphens."
            )
    if not re.fullmatch(r"\w[\w.-]*", own["user"] or ""):
        raise InputError("backup_host_user must be a valid user name.")
    return {
        **{name: os.path.join(own["path"], name) for name in ("venv", "releases", "server")},
        "launcher": os.path.join(own["path"], "bin/natsops-run"),
        "stopped": os.path.join(own["path"], "bin/natsops-stopped"),
        "alerts": os.path.join(own["path"], "bin/natsops-stopped.pyz"),
        "staging": os.path.join(own["path"], ".staged"),
        "config": os.path.join(own["config_path"], "jobs"),
        # Instances can share the home of their user.
        "work": os.path.join(own["home"], f".jobs-{own['user']}{own['prefix'].removeprefix('natsops')}"),
    }


class Plan:
    """What to install. `own`: the options of the role. Raises InputError or StoreError.

    `unreadable`: the files of which the service user needs a copy. `has_server`: whether it can run nats-server.
    `python`: the path and version of the host's Python.
    """

    def __init__(
        self,
        own: Json,
        variables: Variables,
        loader: t.Any,
        unreadable: t.Container[str],
        *,
        has_server: bool,
        python: str,
    ) -> None:
        _check(own)
        self._own, self._variables, self._loader, self._unreadable = own, variables, loader, unreadable
        self._paths = layout(own)
        #: The content of the files in the configuration directory, by name. Only this has secrets.
        self.contents: dict[str, str] = {}
        self._venv = ""
        self.notices: list[str] = []
        self._files: dict[str, Json] = {}
        self._inventory: Json = {}
        self._credentials_dir = ""
        if directory := variables.shared("jetstream_credentials_dir"):
            self._credentials_dir = needs.absolute("jetstream_credentials_dir", str(directory))
            self._inventory["jetstream_system"] = variables.shared("jetstream_system") or {}
        self.jobs: dict[str, Json] = {}
        for runbook in (*_TIMERS, "archive"):
            if runbook == "backup" or own["continuous" if runbook == "archive" else f"{runbook}_schedule"]:
                self._add_job(runbook, has_server=has_server)
        # Only a run knows the accounts of a credentials directory.
        accounts = [] if self._credentials_dir else self.jobs["backup"]["accounts"]
        of_backups: t.Any = {**self.jobs["backup"], "accounts": accounts}
        backup.check_variables(of_backups)
        self.notices += pitfalls(self.jobs)
        # Such a hook may mount the repository or fetch credentials, and check mode does not run it.
        self._has_hooks = False
        self._units = self._list_units()
        self._configure(python)

    def public(self) -> Json:
        """What the tasks of the role need to know."""
        metrics = (self._inventory.get("jetstream_metrics") or {}).get("dest", "")
        directories = needs.directories(self.jobs, metrics)
        for path in (*directories, self._credentials_dir, *self._files, *map(os.path.normpath, self._own["files"])):
            for managed in self._paths.values():
                if pathlib.PurePath(path).is_relative_to(managed):
                    raise InputError(f"{path} is in {managed}, which the role replaces. Choose another path.")
        return {
            "credentials_dir": self._credentials_dir,
            "venv": self._venv,
            "has_hooks": self._has_hooks,
            "units": self._units,
            "directories": directories,
            "files": [self._files[path] for path in sorted(self._files)],
            "server": "" if self._own["server_url"] else self.jobs.get("drill", {}).get("server_binary", ""),
            "download_hint": through(python_proxy(self._own["server_url"] or "", self._proxy_variables)).strip(),
            "sharded": bool(self.jobs["backup"]["shard_hosts"]),
            "expiring": {name: self.jobs[name]["reports"] for name in _HOURLY if name in self.jobs},
            "notices": self.notices,
        }

    def with_proxy(self) -> str:
        """A script that runs a command with the jobs' proxy variables; empty without a proxy.

        Ansible's keyword `environment` would show a password in its output, in the process list and in sudo's log.
        """
        own = self._proxy_variables
        proxies = {proxy_address(one) for name, one in own.items() if one and name.lower() != "no_proxy"}
        if not proxies:
            return ""
        # Each program prefers another spelling, so none may come from the login's environment.
        unset = " ".join((*PROXY_VARIABLES, *map(str.upper, PROXY_VARIABLES)))
        hint = f"This command ran with the proxy {' and '.join(sorted(proxies))} of backup_host_environment."
        return (
            f'#!/bin/sh\nunset {unset}\n{_exports(own)}"$@" && exit\n'
            f'status=$?\necho {shlex.quote(hint)} >&2\nexit "$status"\n'
        )

    @property
    def _proxy_variables(self) -> dict[str, str]:
        return {name: str(one) for name, one in self._own["environment"].items() if name.lower() in PROXY_VARIABLES}

    def _add_job(self, runbook: str, *, has_server: bool) -> None:
        read, job = self._variables.read_by(runbook), self._variables.effective(runbook)
        environment = self._own["environment"]
        has_accounts = job.get("accounts") or (self._credentials_dir and job.get("system"))
        if runbook == "backup" and not has_accounts and not {"NATS_URL", "NATS_CONTEXT"} & set(environment):
            raise InputError(
                "Scheduled jobs do not inherit your environment. Set jetstream_accounts, or jetstream_system and "
                "jetstream_credentials_dir, or add NATS_URL and the credentials to backup_host_environment."
            )
        if runbook == "assess" and not job["system"]:
            self.notices.append("assess is not scheduled: it requires jetstream_system.")
        elif runbook == "drill" and not has_server:
            if any(name.endswith("_server_binary") for name in read):
                raise InputError(
                    f"The user {self._own['user']} cannot run {job['server_binary']} on this host. Correct"
                    " jetstream_server_binary, or set backup_host_server_url and backup_host_server_checksum."
                )
            self.notices.append(
                "drill is not scheduled: this host has no nats-server. Set jetstream_server_binary, or"
                " backup_host_server_url and backup_host_server_checksum."
            )
        else:
            self.jobs[runbook] = job
            self._inventory.update(read)

    def _list_units(self) -> list[Json]:
        units, prefix = [], self._own["prefix"]
        for runbook in (one for one in _TIMERS if one in self.jobs):
            units.append({"name": f"{prefix}-{runbook}.service", "kind": "service", "runbook": runbook})
            if schedule := self._own[f"{runbook}_schedule"]:
                units.append({**units[-1], "name": f"{prefix}-{runbook}.timer", "kind": "timer", "schedule": schedule})
            else:
                self.notices.append(f"{runbook} is not scheduled: backup_host_{runbook}_schedule is empty.")
        for account in dict.fromkeys(map(str, self._own["continuous"] or ())):
            known = [one["name"] for one in self.jobs["archive"]["accounts"]]
            if known and not self._credentials_dir:
                one_of(account, known, "backup_host_continuous")
            name = f"{prefix}-archive@{_file_name(account)}"
            self.contents[f"{name}.yml"] = as_yaml({"archive_account": account})
            arguments = f" -e @{self._paths['config']}/{name}.yml"
            units.append({"name": f"{name}.service", "kind": "service", "runbook": "archive", "arguments": arguments})
        return units

    def _configure(self, python: str) -> None:
        for name in ("jetstream_notifications", "jetstream_metrics"):
            if not isinstance(self._inventory.get(name) or {}, dict):
                raise InputError(f"{name} must be a dictionary of options. See docs/automation.md.")
        if options := self._inventory.get("jetstream_notifications"):
            notifications.check(options)
        if self._inventory.pop("jetstream_kubernetes", None):
            self.notices.append("The scheduled jobs do not inspect the pods of jetstream_kubernetes.")
        environment = needs.with_files(self._own["environment"], self._locate, "backup_host_environment")
        inventory = {
            # Otherwise a critical finding would notify nobody.
            "assess_fail_on": "critical",
            **self._hook_variables(),
            **needs.with_files(self._inventory, self._locate),
            "backup_shard_host": self.jobs["backup"]["shard_host"],
        }
        if self._own["server_url"]:
            inventory["drill_server_binary"] = f"{self._paths['server']}/nats-server"
        lines = (*needs.requirements(self.jobs, {**inventory, **environment}), *self._own["requirements"])
        requirements = "".join(f"{line}\n" for line in lines)
        # pip gets a new environment for new requirements. It is hidden because the role of 1.2.0 would delete it.
        digest = hashlib.sha256(f"{python}\n{requirements}".encode()).hexdigest()[:16]
        self._venv = f"{self._paths['releases']}/.venv-{digest}"
        host = {"ansible_connection": "local", "ansible_python_interpreter": f"{self._venv}/bin/python"}
        files = sorted({*self._files, *map(os.path.normpath, self._own["files"])})
        self.contents |= {
            "inventory.yml": as_yaml({"all": {"hosts": {"localhost": host}, "vars": inventory}}),
            "environment": _exports(environment),
            "notifications.json": json.dumps(inventory.get("jetstream_notifications") or {}),
            "requirements.txt": requirements,
            # The other instances must neither change nor remove these.
            "files": "".join(f"{path}\n" for path in files),
        }

    def _hook_variables(self) -> Json:
        """The hooks of the jobs, and the variables of their task files, which move to the host."""
        every, wrong = hooks.read_hooks(given := self._inventory.pop("jetstream_hooks", None))
        for runbook in self.jobs:
            wrong = wrong or hooks.task_files(runbook, every, self._loader.load_from_file)[1]
        if wrong:
            raise InputError(wrong)
        kept = [one for one in given or () if any(one["at"] in hooks.points_of(runbook) for runbook in self.jobs)]
        self._has_hooks = any(one["at"].startswith("before_") for one in kept)
        found: Json = {}
        for index, hook in enumerate(kept):
            if hook.get("tasks"):
                path = os.path.abspath(os.path.expanduser(os.path.expandvars(hook["tasks"])))
                decrypted = self._loader.get_real_file(path)
                self.contents[f"hook-{index}.yml"] = read_text(decrypted, SOURCE)
                hook["tasks"] = f"{self._paths['config']}/hook-{index}.yml"
                found.update(self._variables.named_in(path))
        return {**found, "jetstream_hooks": kept}

    def _locate(self, variable: str, path: str) -> str:
        """Note a file that a variable names, and return where the jobs read it."""
        is_key = variable.endswith(needs.IDENTITY)
        directory = os.path.join(self._own["config_path"], "keys") if is_key else self._paths["config"]
        duplicate = f"{directory}/{_file_name(path)}" if path in self._unreadable else ""
        file = {"variable": variable, "path": path, "is_key": is_key, "duplicate": duplicate}
        return str(self._files.setdefault(path, file)["duplicate"] or path)


def _check(own: Json) -> None:
    """Ansible would show the values of these options in its messages, so their type is raw."""
    for name in ("environment", "files"):
        if not isinstance(own[name], dict):
            raise InputError(f"backup_host_{name} must be a dictionary.")
    for path, content in own["files"].items():
        needs.absolute("Each key of backup_host_files", path)
        if not content:
            raise InputError(f"backup_host_files has no content for {path}.")
    if not isinstance(own["requirements"], list):
        raise InputError("backup_host_requirements must be a list.")
    if not all(re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", str(name)) for name in own["environment"]):
        raise InputError("Each key of backup_host_environment must be the name of an environment variable.")
    if own["server_url"] and not re.fullmatch(r"sha(256|384|512):\S+", own["server_checksum"] or ""):
        raise InputError("backup_host_server_url requires backup_host_server_checksum, in the form sha256:<checksum>.")


def _file_name(text: str) -> str:
    """A name for a file or a unit that needs no quoting, and differs for different texts."""
    safe = re.sub(r"[^A-Za-z0-9_.-]", "_", text)[-80:]
    return safe if safe == text else f"{hashlib.sha256(text.encode()).hexdigest()[:8]}{safe}"
