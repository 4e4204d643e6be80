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
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import backup, hooks
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

from . import needs
from .payload import SOURCE
from .pitfalls import pitfalls
from .variables import Variables, as_yaml

_TIMERS = ("backup", "assess", "verify", "drill")
# Their old reports are deleted. No runbook reads them, unlike those of restores and repairs.
_HOURLY = ("assess", "archive")


def layout(own: Json) -> dict[str, str]:
    """The paths that belong to the role, and that `absent` removes. Raises InputError."""
    for name in ("path", "config_path", "home"):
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
        "config": os.path.join(own["config_path"], "jobs"),
        "work": os.path.join(own["home"], f".jobs-{own['user']}"),
    }


class Plan:
    """What to install. `own`: the options of the role. Raises InputError or StoreError.

    `unreadable`: the files of which the service user needs a copy. `has_server`: whether it can run nats-server.
    """

    def __init__(
        self, own: Json, variables: Variables, loader: t.Any, unreadable: t.Container[str], *, has_server: bool
    ) -> None:
        _check(own)
        self._own, self._variables, self._loader, self._unreadable = own, variables, loader, unreadable
        self._paths = layout(own)
        #: The content of the files in the configuration directory, by name. Only this has secrets.
        self.contents: dict[str, str] = {}
        self.notices: list[str] = []
        self._files: dict[str, Json] = {}
        self._inventory: Json = {}
        self.jobs: dict[str, Json] = {}
        for runbook in (*_TIMERS, "archive"):
            if runbook == "backup" or own["continuous" if runbook == "archive" else f"{runbook}_schedule"]:
                self._add_job(runbook, has_server=has_server)
        backup.check_variables(t.cast("backup.Variables", self.jobs["backup"]))
        self.notices += pitfalls(self.jobs)
        self._units = self._list_units()
        self._configure()

    def public(self) -> Json:
        """What the tasks of the role need to know."""
        metrics = (self._inventory.get("jetstream_metrics") or {}).get("dest", "")
        directories = needs.directories(self.jobs, metrics)
        for path in (*directories, *self._files, *map(os.path.normpath, self._own["files"])):
            for managed in self._paths.values():
                if pathlib.PurePath(path).is_relative_to(managed):
                    raise InputError(f"{path} is in {managed}, which the role replaces. Choose another path.")
        return {
            "units": self._units,
            "directories": directories,
            "files": [self._files[path] for path in sorted(self._files)],
            "server": "" if self._own["server_url"] else self.jobs.get("drill", {}).get("server_binary", ""),
            "sharded": bool(self.jobs["backup"]["shard_hosts"]),
            "expiring": {name: self.jobs[name]["reports"] for name in _HOURLY if name in self.jobs},
            "notices": self.notices,
        }

    def _add_job(self, runbook: str, *, has_server: bool) -> None:
        read, job = self._variables.read_by(runbook), self._variables.effective(runbook)
        environment = self._own["environment"]
        if runbook == "backup" and not job["accounts"] and not {"NATS_URL", "NATS_CONTEXT"} & set(environment):
            raise InputError(
                "Scheduled jobs do not inherit your environment. Set jetstream_accounts, or add NATS_URL and the "
                "credentials to backup_host_environment."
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
        units = []
        for runbook in (one for one in _TIMERS if one in self.jobs):
            units.append({"name": f"natsops-{runbook}.service", "kind": "service", "runbook": runbook})
            if schedule := self._own[f"{runbook}_schedule"]:
                units.append({**units[-1], "name": f"natsops-{runbook}.timer", "kind": "timer", "schedule": schedule})
            else:
                self.notices.append(f"{runbook} is not scheduled: backup_host_{runbook}_schedule is empty.")
        for account in dict.fromkeys(map(str, self._own["continuous"] or ())):
            if known := [one["name"] for one in self.jobs["archive"]["accounts"]]:
                one_of(account, known, "backup_host_continuous")
            name = f"natsops-archive@{_file_name(account)}"
            self.contents[f"{name}.yml"] = as_yaml({"archive_account": account})
            arguments = f" -e @{self._paths['config']}/{name}.yml"
            units.append({"name": f"{name}.service", "kind": "service", "runbook": "archive", "arguments": arguments})
        return units

    def _configure(self) -> None:
        for name in ("jetstream_notifications", "jetstream_metrics"):
            if not isinstance(self._inventory.get(name) or {}, dict):
                raise InputError(f"{name} must be a dictionary of options. See docs/automation.md.")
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
        host = {"ansible_connection": "local", "ansible_python_interpreter": f"{self._paths['venv']}/bin/python"}
        requirements = needs.requirements(self.jobs, {**inventory, **environment})
        self.contents |= {
            "inventory.yml": as_yaml({"all": {"hosts": {"localhost": host}, "vars": inventory}}),
            "environment": "".join(f"export {name}={shlex.quote(str(one))}\n" for name, one in environment.items()),
            "notifications.json": json.dumps(inventory.get("jetstream_notifications") or {}),
            "requirements.txt": "".join(f"{line}\n" for line in (*requirements, *self._own["requirements"])),
        }

    def _hook_variables(self) -> Json:
        """The hooks of the jobs, and the variables of their task files, which move to the host."""
        every, wrong = hooks.read_hooks(given := self._inventory.pop("jetstream_hooks", None))
        for runbook in self.jobs:
            wrong = wrong or hooks.task_files(runbook, every, self._loader.load_from_file)[1]
        if wrong:
            raise InputError(wrong)
        kept = [one for one in given or () if any(one["at"] in hooks.points_of(runbook) for runbook in self.jobs)]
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
