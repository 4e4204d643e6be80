# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds and resolves the inventory variables that scheduled runbooks read."""

from __future__ import annotations

import contextlib
import re
import typing as t

import jinja2
import yaml
from ansible.errors import AnsibleError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import read_text
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import looks_like_path
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import VERSION
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import own_variables, refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.hooks import read_hooks, words_in_task_files
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

from .payload import COLLECTION, SOURCE

_ROLES = COLLECTION / "roles"
_UNDEFINED = re.compile(r"'\w+' is undefined|has no attribute '\w+'")
_NO_FILE = re.compile(r"(?:access(?:ing)? the file '|could not locate file in lookup: )([^'\n]+)")
_CONDITIONS = ("when", "changed_when", "failed_when", "until", "that")
# Every run gets these from Ansible.
_MAGIC = re.compile(r"(ansible|inventory|role)_.*|(host)?vars|groups|group_names|omit|play_hosts|playbook_dir")


class Variables:
    """The variables of a host, as the runbooks would see them. Its methods raise InputError."""

    def __init__(self, task_vars: Json, templar: t.Any, loader: t.Any) -> None:
        self._task_vars, self._templar, self._loader = task_vars, templar, loader

    def options(self, role: str) -> Json:
        """The argument specification of a role."""
        return dict(self._load(role, "meta/argument_specs.yml")["argument_specs"]["main"]["options"])

    def effective(self, role: str, names: t.Collection[str] = ()) -> Json:
        """The validated values of a role's options, by default of all, without their prefix."""
        options = self.options(role)
        given = {name: self._resolve(name, role) for name in names or options}
        if wrong := refusal(role, given, options):
            raise InputError(wrong)
        # own_variables escapes control characters, which would change a secret.
        raw = {name.removeprefix(f"{role}_"): one for name, one in given.items() if isinstance(one, dict)}
        return {**own_variables(role, given, options), **raw}

    def read_by(self, runbook: str) -> Json:
        """The options that the user has set, and the shared variables behind the defaults of the others."""
        defaults = self._defaults(runbook)
        own = [name for name in defaults if self._is_set(name, runbook)]
        readers = [str(default) for name, default in defaults.items() if name not in own]
        readers.append(read_text(_ROLES / "common/tasks/runbook.yml", SOURCE))
        found = {name: self._resolve(name, runbook) for name in own}
        for name in sorted(set(re.findall(r"\bjetstream_\w+", " ".join(readers)))):
            if self._is_set(name, "common"):
                found[name] = self._resolve(name, runbook)
            elif name in self._defaults("common"):
                with contextlib.suppress(InputError):  # undefined without the credentials of AWX
                    found[name] = self._resolve(name, runbook)
        return found

    def shared(self, name: str) -> t.Any:
        """The value of a shared variable, or None."""
        return self._resolve(name, "common") if self._is_set(name, "common") else None

    def named_in(self, task_file: str) -> Json:
        """The user's variables that a file of tasks names."""
        names = set(_names(self._loader.load_from_file(task_file))).intersection(self._task_vars)
        return {name: self._resolve(name, "common") for name in names if not _MAGIC.fullmatch(name)}

    def in_hooks(self) -> set[str]:
        """The words in the task files of all hooks."""
        given = None
        if "jetstream_hooks" in self._task_vars:
            with contextlib.suppress(InputError):  # a removal needs no vault
                given = self._resolve("jetstream_hooks", "common")
        return words_in_task_files(read_hooks(given)[0], self._loader.load_from_file)

    def _load(self, role: str, file: str) -> t.Any:
        trust = {"trusted_as_template": True} if VERSION >= (2, 19) else {}
        return self._loader.load_from_file(str(_ROLES / role / file), **trust)

    def _defaults(self, role: str) -> Json:
        return dict(self._load(role, "defaults/main.yml"))

    def _is_set(self, name: str, role: str) -> bool:
        """A play that also imports the role has its defaults. Those that are templates stay so on the host."""
        default = self._defaults(role).get(name)
        return name in self._task_vars and not ("{{" in str(default) and self._task_vars[name] == default)

    def _resolve(self, name: str, role: str) -> t.Any:
        known = {**self._defaults("common"), **self._defaults(role), **self._task_vars}
        try:
            value = self._templar.copy_with_new_env(available_variables=known).template(known[name])
            return _native(value, self._task_vars.get("omit", object()))
        except AnsibleError as exc:
            # Ansible's message can quote the value.
            undefined = _UNDEFINED.search(str(exc))
            why = undefined[0] if undefined else "check its templates, lookups and vault, and tag passwords !unsafe"
            if file := _NO_FILE.search(str(exc)):
                why = (
                    f"lookup('file', ...) cannot read {file[1] if looks_like_path(file[1]) else 'its file'} on the "
                    "controller. Ansible resolves a relative path in the playbook's directory. For a file beside the "
                    "inventory, use lookup('file', inventory_dir ~ '/NAME')"
                )
        raise InputError(f"{name} cannot be resolved: {why}.")


def _native(value: t.Any, omit: object) -> t.Any:
    """A value in Python's own types, with vaulted strings decrypted."""
    if isinstance(value, t.Mapping):
        return {_native(key, omit): _native(inner, omit) for key, inner in value.items() if inner != omit}
    if isinstance(value, (list, tuple)):
        return [_native(inner, omit) for inner in value]
    for kind in (bool, int, float):
        if isinstance(value, kind):
            return kind(value)
    return None if value is None else str.__str__(str(value))


def _names(value: t.Any, key: str = "") -> t.Iterator[str]:
    """The names in the templates and conditions of tasks."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from _names(inner, name)
    elif isinstance(value, list):
        for inner in value:
            yield from _names(inner, key)
    elif isinstance(value, str):
        with contextlib.suppress(jinja2.TemplateSyntaxError):
            tree = jinja2.Environment(autoescape=True).parse(f"{{{{ {value} }}}}" if key in _CONDITIONS else value)
            yield from (one.name for one in tree.find_all(jinja2.nodes.Name))


class _Dumper(yaml.SafeDumper):  # type: ignore[misc]
    def represent_data(self, data: t.Any) -> yaml.Node:
        if isinstance(data, str) and ("{" in data or data.startswith("#jinja2")):
            return self.represent_scalar("!unsafe", data, style='"')
        return super().represent_data(data)


def as_yaml(variables: Json) -> str:
    """YAML in which Ansible does not template the resolved values again."""
    return str(yaml.dump(_native(variables, object()), Dumper=_Dumper, explicit_start=True))
