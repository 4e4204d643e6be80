# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files of `backup_host_files` on the controller, for runs without the backup host."""

from __future__ import annotations

import json
import os
import typing as t
import uuid

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import write_new
from ansible_collections.natsops.jetstream.plugins.plugin_utils.relative_paths import CREDENTIALS

_VARIABLE = "backup_host_files"
_OPTIONS = (*CREDENTIALS, "context", "identity_file")


def content_of(value: t.Any) -> bytes:
    """Before 2.19, Ansible parses text that looks like JSON. Its file lookup strips the newline that ends a key."""
    text = json.dumps(value) if isinstance(value, (dict, list, bool, type(None))) else str(value)
    return text.removesuffix("\n").encode() + b"\n"


def stage(content: bytes, suffix: str = "") -> str:
    """Write a file where the module copy keeps its `content`. Ansible removes that directory when it ends."""
    path = os.path.join(constants.DEFAULT_LOCAL_TMP, uuid.uuid4().hex + suffix)
    write_new(path, content)
    return path


def replace_absent(value: t.Any, replace: t.Callable[[str], str], name: str = "") -> t.Any:
    """A copy of options, with `replace(path)` for each credentials or key file that this machine does not have."""
    if isinstance(value, dict):
        return {key: replace_absent(inner, replace, key) for key, inner in value.items()}
    if isinstance(value, list):
        return [replace_absent(inner, replace) for inner in value]
    if name in _OPTIONS and isinstance(value, str) and value.startswith("/") and not os.path.exists(value):
        return replace(value)
    return value


def declared(task_vars: t.Mapping[str, t.Any], templar: t.Any) -> dict[str, t.Any]:
    """The contents by path. They are templated one by one, so that a file that no run needs cannot stop it."""
    files = task_vars.get(_VARIABLE)
    files = templar.template(files) if isinstance(files, str) else files
    return {os.path.normpath(path): one for path, one in files.items()} if isinstance(files, t.Mapping) else {}


def with_declared(options: t.Any, task_vars: t.Mapping[str, t.Any], templar: t.Any) -> t.Any:
    """The options of a local module, with a temporary copy in place of each declared file that is absent."""

    def staged(path: str) -> str:
        try:
            files, name = declared(task_vars, templar), os.path.normpath(path)
            if name in files:
                return stage(content_of(templar.template(files[name])), f"-{os.path.basename(name)}")
        except AnsibleError:
            # Its message can quote the secret. The module reports the missing file, if it needs it.
            Display().warning(f"{_VARIABLE} cannot be resolved. Check its templates, lookups and vault.")
        return path

    return replace_absent(options, staged) if _VARIABLE in task_vars else options
