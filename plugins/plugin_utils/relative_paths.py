# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Relative paths in the playbooks of this collection start where the user ran the command.

Ansible starts them beside the playbook, which is inside the installed collection. Releases up to 1.1.0 stored backups
there, and `ansible-galaxy collection install --force` deletes that directory.
"""

from __future__ import annotations

import glob
import os
import shlex
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.batch import CALLS
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import looks_like_path

Json = dict[str, t.Any]

PLAYBOOKS = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__)))), "playbooks")
#: Options of modules, and variables of roles without their prefix, that name files and directories.
PATHS = (
    *("about", "backup", "backup_path", "backups", "declared", "dest", "fetch_path", "identity_file", "last_picture"),
    *("metrics", "page", "path", "report", "reports", "repository", "safety_path", "salvage_path", "save_path", "seed"),
    *("credentials_dir", "store", "store_dir", "temp_path"),
)
#: A secret that was pasted into one of these must stay as it is, so that the module hides it.
CREDENTIALS = ("credentials", "nkey_seed", "ca_cert", "client_cert", "client_key")
# These hold options of their own: logins, and the calls of a batch.
_NESTED = ("accounts", "origin", "store", "system", CALLS, "options")
# A stream's backup is up to three levels below a repository: account, set, stream.
_STORED = ("latest-picture.json", *(f"{'*/' * depth}backup.json" for depth in range(4)))


def is_own_playbook(task_vars: t.Mapping[str, t.Any]) -> bool:
    """Whether the current play is one of this collection, also if a user's playbook has imported it."""
    return os.path.realpath(str(task_vars.get("playbook_dir"))) == PLAYBOOKS


def is_relative(value: object) -> bool:
    """Whether it is a relative path. The module expands `~` and variables, as the user that it runs as."""
    return isinstance(value, str) and bool(value) and not value.startswith(("/", "~", "$")) and not is_address(value)


def absolute(name: str, value: t.Any) -> t.Any:
    """The value of an option, with absolute paths in it."""
    if isinstance(value, list) and name in (*_NESTED, "backups"):
        return [absolute(name, one) for one in value]
    if isinstance(value, dict):
        return absolute_options(value) if name in _NESTED else value
    if is_relative(value) and (
        name in PATHS
        or (name in CREDENTIALS and looks_like_path(value))
        # A bare name is looked up in PATH.
        or (name == "server_binary" and os.sep in value)
    ):
        return os.path.abspath(value)
    return value


def absolute_options(options: t.Mapping[str, t.Any]) -> Json:
    """The options of a module, or the variables of a role, with absolute paths."""
    return {name: absolute(name, value) for name, value in options.items()}


def locate(path: str, *, writes: bool, backup_set: str = "") -> tuple[str, str]:
    """The directory to use for a relative path, and a warning if an earlier release has left data in the collection.

    A run that `writes` backups never adds to those in the collection. Others read them if the user's directory has
    none, or lacks the requested `backup_set`.
    """
    new, old = os.path.abspath(path), os.path.normpath(os.path.join(PLAYBOOKS, path))
    if os.path.realpath(new) == os.path.realpath(old) or not _has(old, _STORED):
        return new, ""
    wanted = [f"*/{glob.escape(backup_set)}"] if backup_set not in ("", "latest") else _STORED
    uses_old = not writes and not _has(new, wanted) and _has(old, wanted)
    copy = f"mkdir -p -m 700 {shlex.quote(new)} && cp -an {shlex.quote(f'{old}/.')} {shlex.quote(new)}"
    warning = (
        f"An earlier release left backups or reports inside the installed collection, in {old}. The next"
        f" ansible-galaxy collection install --force deletes them. This run uses {'them' if uses_old else new}."
        f" To move them, run this and then delete the old directory: {copy}"
    )
    return old if uses_old else new, warning


def _has(directory: str, patterns: t.Iterable[str]) -> bool:
    """Whether a directory has such an entry. It may have one if this user cannot read it, or a directory in it."""
    base = glob.escape(directory)
    inner = (directory, *glob.glob(f"{base}/*/"))
    if any(os.path.isdir(one) and not os.access(one, os.R_OK | os.X_OK) for one in inner):
        return True
    return any(next(glob.iglob(f"{base}/{pattern}"), None) for pattern in patterns)
