# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a runbook keeps aside for its later tasks: long lists, which Ansible would print, and copy for each task."""

from __future__ import annotations

import json
import os
import secrets
import typing as t

from ansible import constants
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import ANY, read_bytes, write_new
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

_KEY = "kept_for_report"
#: Bytes of JSON of a value that is printed.
_PRINTED = 4096
_OF_ANSIBLE = ("deprecations", "diff", "invocation", "warnings")
#: Facts of a plan that grow with the streams, and that no task of a role reads.
BULKY_FACTS = ("backups", "called", "cluster", "histories", "infos", "live", "overview", "picture", "previews")


def set_aside(result: Json, only: t.Container[str] | None = None) -> Json:
    """The result without its large values, or `only` without those. If they cannot be kept, the whole result."""
    wanted = (key for key in result if key not in _OF_ANSIBLE and (only is None or key in only))
    large = {
        key: result[key]
        for key in wanted
        if isinstance(result[key], (list, dict)) and len(json.dumps(result[key], default=str)) > _PRINTED
    }
    if not large:
        return result
    name = secrets.token_hex(8)
    try:
        write_new(_path(name), json.dumps(large, default=str).encode())
    except OSError:
        return result
    return {**{key: value for key, value in result.items() if key not in large}, _KEY: name}


def taken_back(done: t.Mapping[str, t.Any]) -> Json:
    """What the tasks of a role registered, with all that was set aside."""
    return {name: _whole(result) for name, result in done.items()}


def _whole(result: t.Any) -> t.Any:
    if isinstance(result, list):
        return [_whole(one) for one in result]
    if not isinstance(result, dict):
        return result
    if _KEY in result:
        large = json.loads(read_bytes(_path(str(result[_KEY])), ANY))
        result = {**{key: value for key, value in result.items() if key != _KEY}, **large}
    return {**result, "results": _whole(result["results"])} if "results" in result else result


def _path(name: str) -> str:
    # Ansible makes this private directory for each run, and removes it. A host cannot name a file outside of it.
    return os.path.join(constants.DEFAULT_LOCAL_TMP, f"natsops-{os.path.basename(name)}.json")
