# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs the modules of this collection on the controller from where they are installed.

Ansible would read and pack their files in each run, and Python would compile them in each task. That takes longer than
most modules do. So Ansible gets `launcher.py` in place of its archive. Everything else is done by Ansible as always.

This overrides private methods of Ansible, so it is done only on the tested versions, with Ansible's own connection.
"""

from __future__ import annotations

import contextlib
import dataclasses
import gc
import importlib
import json
import os
import sys
import typing as t
import uuid

from ansible import constants, release
from ansible.module_utils.common.validation import check_type_bool
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.cache import cache_directory, shipped_directory
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import SMALL, read_bytes, write_new
from ansible_collections.natsops.jetstream.plugins.plugin_utils import launcher

Json = dict[str, t.Any]
#: The variable that has Ansible pack the modules also on a local connection.
SETTING = "natsops_pack_modules"
#: Modules of Ansible that only read, and need no action of their own.
LOOKING = ("ansible.builtin.find", "ansible.builtin.stat")
_ANSIBLE = os.path.dirname(os.path.realpath(release.__file__))
_LAUNCHER = os.path.realpath(launcher.__file__)
_PLUGINS = os.path.dirname(os.path.dirname(_LAUNCHER))
_PACKAGE = "ansible_collections.natsops.jetstream.plugins"
# A module with nothing to pack. Ansible chooses or discovers its Python as for any other.
_EMPTY = "natsops_empty"
# A file in the playbook's directory must not pass for a part of Python's library.
_SCRIPT = "import sys\nsys.path[:] = [one for one in sys.path if one not in ('', '.')]\nexec({!a})\nmain{!a}\n"
VERSION = tuple(int(part) for part in release.__version__.split(".")[:2])
#: The oldest and the newest ansible-core of tests/tools/cores.py.
TESTED_CORES = ((2, 16), (2, 22))
TESTED = TESTED_CORES[0] <= VERSION <= TESTED_CORES[1]
# From 2.19 on, a built module is a dataclass, and its arguments are written by a profile.
_NEWER = VERSION >= (2, 19)
LOCAL = "ansible.plugins.connection.local"


class ModuleAction(ActionBase):  # type: ignore[misc]
    """An action that runs modules. It runs in a worker process, which ends with its task."""

    #: While a module runs unpacked: the path of a file that the launcher must delete before it starts the module.
    _ticket = ""

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Begin the task."""
        # Ansible parses each file that it packs. By default, Python spends a third of that time looking for garbage.
        gc.set_threshold(100_000)
        return dict(super().run(tmp, task_vars))

    def execute(self, name: str, args: Json, task_vars: Json, *, wrap_async: bool = False) -> Json:
        """Run a module of this collection or one of LOOKING, and return its result."""
        if self._is_plain_and_local(task_vars):
            ticket = self._ticket = os.path.join(_linked_files(), f"ticket-{uuid.uuid4().hex}")
            try:
                result = dict(self._execute_module(name, args, task_vars=task_vars))
            finally:
                self._ticket = ""
            try:
                os.unlink(ticket)
            except FileNotFoundError:
                return result
            # The module has not started, and now it cannot. Its Python is too old, or cannot use these files.
        # Mitogen would keep the state of one module for the next, and read no progress until the module has ended.
        task_vars.setdefault("mitogen_task_isolation", "fork")
        return dict(self._execute_module(name, args, task_vars=task_vars, wrap_async=wrap_async))

    def is_like_its_modules(self, task_vars: Json) -> bool:
        """Whether a module would be this process again: the same host, user, Python and environment."""
        if not self._is_plain_and_local(task_vars) or any(self._task.environment or ()):
            return False
        built = self._empty_module(task_vars)
        return bool((built[0].shebang if _NEWER else built[1]) == f"#!{sys.executable}")

    def _is_plain_and_local(self, task_vars: Json) -> bool:
        """Whether the module runs here as this user, and nothing is asked for that needs Ansible's archive."""
        # Not by the name of the transport: Mitogen's is `local` too, and it runs modules in its own way.
        if not TESTED or type(self._connection).__module__ != LOCAL or self._connection.become or self._task.async_val:
            return False
        limit = constants.config.get_config_value("PYTHON_MODULE_RLIMIT_NOFILE", variables=task_vars)
        if limit or constants.DEFAULT_KEEP_REMOTE_FILES:
            return False
        try:
            return not check_type_bool(self._templar.template(task_vars.get(SETTING, False))) and bool(_linked_files())
        except TypeError:
            Display().warning(
                f"{SETTING} must be true or false. Assuming true, so modules are packaged with AnsiballZ."
            )
            return False

    def _empty_module(self, task_vars: Json) -> t.Any:
        self._shared_loader_obj.module_loader.add_directory(_linked_files())
        return super()._configure_module(f"ansible.legacy.{_EMPTY}", {}, task_vars)

    def _configure_module(self, module_name: str, module_args: Json, task_vars: Json) -> t.Any:
        if not self._ticket:
            return super()._configure_module(module_name, module_args, task_vars)
        loader = self._shared_loader_obj.module_loader
        found = loader.find_plugin_with_context(module_name, collection_list=self._task.collections)
        package = "ansible" if module_name in LOOKING else _PACKAGE
        arguments = _encoded({"ANSIBLE_MODULE_ARGS": module_args})
        call = (
            self._ticket,
            [*filter(None, [shipped_directory()]), cache_directory() or constants.DEFAULT_LOCAL_TMP],
            f"{package}.modules.{str(found.resolved_fqcn).rpartition('.')[2]}",
            arguments,
            _known_secrets(arguments),
        )
        write_new(self._ticket, b"")
        script = _SCRIPT.format(read_bytes(_LAUNCHER, SMALL), call).encode()
        built = self._empty_module(task_vars)
        if _NEWER:
            return dataclasses.replace(built[0], module_style="new", b_module_data=script), found.plugin_resolved_path
        return "new", built[1], script, found.plugin_resolved_path

    def _is_pipelining_enabled(self, *words: t.Any, **named: t.Any) -> bool:
        # Without it, four more shells would make a directory for the script, and remove it.
        return bool(self._ticket or super()._is_pipelining_enabled(*words, **named))


def _known_secrets(arguments: bytes) -> list[str]:
    """What Ansible would tell the module to keep out of the log of the host, such as the content of vaults."""
    if VERSION < (2, 22):
        return []
    masker = vars(importlib.import_module("ansible.module_utils.secrets"))["_secret_masker"]
    return list(masker.secrets_in_json(arguments.decode()))


def _encoded(document: Json) -> bytes:
    """JSON as Ansible sends it to a module: with the content of vaults, and without marks."""
    library: t.Any = importlib.import_module("ansible.module_utils.common.json")
    if _NEWER:
        encoder = library.get_module_encoder("legacy", library.Direction.CONTROLLER_TO_MODULE)
        return json.dumps(document, cls=encoder).encode()
    return json.dumps(document, cls=library.AnsibleJSONEncoder, vault_to_text=True).encode()


def _linked_files() -> str:
    """A directory of this run with what Ansible's archive would have, as links. Empty if it cannot be made.

    The libraries of the controller are not in it: they may be made for another Python.
    """
    files = os.path.join(constants.DEFAULT_LOCAL_TMP, "natsops-files")
    if not os.path.isdir(files):
        # If the worker of another host is faster, its directory stays.
        with contextlib.suppress(OSError):
            _link_files(f"{files}-{os.getpid()}")
            os.rename(f"{files}-{os.getpid()}", files)
    return files if os.path.isdir(files) else ""


def _link_files(new: str) -> None:
    os.makedirs(os.path.join(new, "ansible"), 0o700)
    write_new(os.path.join(new, f"{_EMPTY}.py"), b"#!/usr/bin/python\n")
    write_new(os.path.join(new, "ansible", "__init__.py"), f"__version__ = {release.__version__!r}\n".encode())
    place = new
    for package in _PACKAGE.split("."):
        place = os.path.join(place, package)
        os.mkdir(place)
        write_new(os.path.join(place, "__init__.py"), b"")
    for package in ("modules", "module_utils"):
        os.symlink(os.path.join(_ANSIBLE, package), os.path.join(new, "ansible", package))
        os.symlink(os.path.join(_PLUGINS, package), os.path.join(place, package))
