# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Files on the host. Ansible's own modules return the same for a path that is absent and one that cannot be read."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from ..report import Json
from .modules import FIND, SLURP, STAT, Ask, FatalError, checked
from .results import FileState, Find, Slurp


def find(ask: Ask, options: Json) -> Find:
    """The result of ansible.builtin.find. Raises InputError if it skipped a path that may have matches."""
    found = checked(ask(FIND, options))
    for path, why in (found.get("skipped_paths") or {}).items():
        if (state := _state_of(ask, path))["exists"]:
            raise _unreadable(path, why, state)
    return found


def read(ask: Ask, path: str) -> Slurp:
    """The result of ansible.builtin.slurp; empty if there is no such file. Raises InputError if it cannot be read."""
    state = _state_of(ask, path)
    if not state.get("readable", True):
        raise _unreadable(path, "Permission denied", state)
    return checked(ask(SLURP, {"src": path})) if state["exists"] else {}


def _state_of(ask: Ask, path: str) -> FileState:
    """Raises FatalError if a directory above the path cannot be searched."""
    try:
        return checked(ask(STAT, {"path": path, "follow": True, "get_checksum": False, "get_mime": False}))["stat"]
    except InputError as exc:
        raise FatalError(str(_unreadable(path, str(exc), {}))) from exc


def _unreadable(path: str, why: str, state: FileState) -> InputError:
    owner = f" It is owned by {state['pw_name']}." if state.get("pw_name") else ""
    return InputError(f"Cannot read {path}: {why.strip().rstrip('.')}.{owner} Check its owner and mode.")
