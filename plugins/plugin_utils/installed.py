# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs the modules of this collection on the controller from where they are installed.

Ansible would read and pack their files in each run, and Python would compile them in each task. That takes longer than
most modules do.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import json
import os
import shlex
import sys
import typing as t

from ansible import constants, release
from ansible.module_utils.common.validation import check_type_bool
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible.vars.clean import remove_internal_keys
from ansible_collections.natsops.jetstream.plugins.module_utils._base.cache import cache_directory
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import write_new
from ansible_collections.natsops.jetstream.plugins.plugin_utils import launcher

Json = dict[str, t.Any]
#: The variable that has Ansible pack the modules also on a local connection.
SETTING = "natsops_pack_modules"
#: Modules of Ansible that only read, and need no action of their own.
LOOKING = ("ansible.builtin.find", "ansible.builtin.stat")
_ANSIBLE = os.path.dirname(os.path.realpath(release.__file__))
_PLUGINS = os.path.dirname(os.path.dirname(os.path.realpath(launcher.__file__)))
_PACKAGE = "ansible_collections.natsops.jetstream.plugins"
_DISCOVERED = "discovered_interpreter_python"
_DISCOVERY = ("auto", "auto_legacy", "auto_silent", "auto_legacy_silent")
# From 2.19 on, a module's arguments and its result are written by a profile.
_PROFILES = tuple(int(part) for part in release.__version__.split(".")[:2]) >= (2, 19)


class ModuleAction(ActionBase):  # type: ignore[misc]
    """An action that runs modules. It runs in a worker process, which ends with its task."""

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Begin the task."""
        # Ansible parses each file that it packs. By default, Python spends a third of that time looking for garbage.
        gc.set_threshold(100_000)
        return dict(super().run(tmp, task_vars))

    def execute(self, name: str, args: Json, task_vars: Json, *, wrap_async: bool = False) -> Json:
        """Run a module of this collection or one of LOOKING, and return its result."""
        if self._is_plain_and_local(task_vars):
            done = self._run_installed(name, dict(args), task_vars)
            if done is not None:
                return done
        return dict(self._execute_module(name, args, task_vars=task_vars, wrap_async=wrap_async))

    def is_like_its_modules(self, task_vars: Json) -> bool:
        """Whether a module would be this process again: the same host, user, Python and environment."""
        plain = self._is_plain_and_local(task_vars) and not any(self._task.environment or ())
        return plain and self._interpreter(task_vars) == sys.executable

    def _host_variables(self, task_vars: Json) -> t.Any:
        host = self._task.delegate_to
        return task_vars["ansible_delegated_vars"][host] if host else task_vars

    def _is_plain_and_local(self, task_vars: Json) -> bool:
        """Whether the module runs here as this user, and nothing is asked for that only Ansible's own way does."""
        if self._connection.transport != "local" or self._connection.become or self._task.async_val:
            return False
        limit = constants.config.get_config_value("PYTHON_MODULE_RLIMIT_NOFILE", variables=task_vars)
        if limit or constants.DEFAULT_KEEP_REMOTE_FILES:
            return False
        try:
            return not check_type_bool(self._templar.template(task_vars.get(SETTING, False)))
        except TypeError:
            Display().warning(f"{SETTING} is neither true nor false. The modules are packed, as with true.")
            return False

    def _interpreter(self, task_vars: Json) -> str:
        """The command of the Python that Ansible would use."""
        variables = self._host_variables(task_vars)
        wanted = constants.config.get_config_value("INTERPRETER_PYTHON", variables=variables)
        wanted = self._templar.template(wanted)
        wanted = wanted.strip() if isinstance(wanted, str) else ""
        if wanted not in _DISCOVERY:
            return wanted
        if _DISCOVERED not in variables.get("ansible_facts", ()):
            self._configure_module("ansible.builtin.ping", {}, task_vars)  # this has Ansible look for one
        return str(variables.get("ansible_facts", {}).get(_DISCOVERED) or "")

    def _run_installed(self, name: str, args: Json, task_vars: Json) -> Json | None:
        """The result of the module. `None` if it has not begun: a Python in a container does not see the files."""
        found = self._shared_loader_obj.module_loader.find_plugin_with_context(
            name, collection_list=self._task.collections
        )
        package = "ansible" if name in LOOKING else _PACKAGE
        module = f"{package}.modules.{str(found.resolved_fqcn).rpartition('.')[2]}"
        python = self._interpreter(task_vars)
        try:
            files = _linked_files()
        except OSError:
            return None
        if not python:
            return None
        self._update_module_args(name, args, task_vars)
        cache = os.path.join(cache_directory() or constants.DEFAULT_LOCAL_TMP, "bytecode")
        words = (os.path.realpath(launcher.__file__), files, cache, module)
        command = f"{self._compute_environment_string()} {python} {shlex.join(words)}".strip()
        Display().vvv(f"Using module file {found.plugin_resolved_path}, without packing it")
        ran = self._low_level_execute_command(command, in_data=_encoded({"ANSIBLE_MODULE_ARGS": args}))
        _before, started, output = ran["stdout"].partition(launcher.STARTED)
        if not started:
            return None
        done = self._parse_returned_data({**ran, "stdout": output}, *(("legacy",) if _PROFILES else ()))
        remove_internal_keys(done)
        if self._discovered_interpreter_key:
            done["ansible_facts"] = {self._discovered_interpreter_key: python}
        return dict(done)


def _encoded(document: Json) -> bytes:
    """JSON as Ansible sends it to a module: with the content of vaults, and without marks."""
    library: t.Any = importlib.import_module("ansible.module_utils.common.json")
    if _PROFILES:
        encoder = library.get_module_encoder("legacy", library.Direction.CONTROLLER_TO_MODULE)
        return json.dumps(document, cls=encoder).encode()
    return json.dumps(document, cls=library.AnsibleJSONEncoder, vault_to_text=True).encode()


def _linked_files() -> str:
    """A directory of this run with what Ansible's archive would have, as links. Raises OSError.

    The libraries of the controller are not in it: they may be made for another Python.
    """
    files = os.path.join(constants.DEFAULT_LOCAL_TMP, "natsops-files")
    if os.path.isdir(files):
        return files
    new = f"{files}-{os.getpid()}"
    os.makedirs(os.path.join(new, "ansible"), 0o700)
    write_new(os.path.join(new, "ansible", "__init__.py"), f"__version__ = {release.__version__!r}\n".encode())
    place = new
    for package in _PACKAGE.split("."):
        place = os.path.join(place, package)
        os.mkdir(place)
        write_new(os.path.join(place, "__init__.py"), b"")
    for package in ("modules", "module_utils"):
        os.symlink(os.path.join(_ANSIBLE, package), os.path.join(new, "ansible", package))
        os.symlink(os.path.join(_PLUGINS, package), os.path.join(place, package))
    with contextlib.suppress(OSError):  # the worker of another host was faster
        os.rename(new, files)
    return files
