# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The streams and consumers of a backup, as if they were a live account. It needs no server."""

from __future__ import annotations

import os
import typing as t

from ..._base.lookup import names_in
from ..._base.paths import is_address
from ..._declared.export import FoundStream, is_declared
from ..._nats.release_lines import Line
from ..._nats.unfinished import application_config, application_consumer
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import InvalidBackupError
from ..._repository.local.directory import looks_like_backup, normal_path
from ..._repository.local.set_file import load
from ..._repository.local.sets import choose, holds_sets, listed_sets
from ..._repository.local.wrong_path import account_path, check_account, no_account
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.selection import Selector
from ..account_export import chooser
from .repository import open_repository

#: What a backup without a manifest came from is unknown. The newest version treats it as most others do.
_UNKNOWN = "2.15.0"


class BackedUp(t.NamedTuple):
    """`where`: the set. `absent`: streams that the account had, and the set has no backup of, with the reason."""

    where: str
    streams: dict[str, FoundStream]
    line: Line
    absent: dict[str, str]
    selector: Selector


def backup_account(params: t.Mapping[str, t.Any], streams: t.Sequence[str], declared: t.Iterable[str]) -> BackedUp:
    """Read the configurations in the option `backup`: a set, or a directory with streams. Raises PathError."""
    path, set_name, exclude = params["backup"], params["set"] or "", params["exclude"]
    if is_address(path):
        with open_repository(path, params) as repository:
            opened = repository.open_set(set_name or "latest")
            address = repository.address_of(opened.path)
            for name in (name for name, one in opened.streams.items() if one.digest):
                if not load_manifest(os.path.join(opened.path, name), address=f"{address}/{name}"):
                    raise InvalidBackupError(
                        f"The manifest of stream {name} is missing from {address}. Use another backup set."
                    )
            found = _in_folder(opened.path, streams, exclude, declared, has_data=False)
            return found._replace(where=address)
    folder = account_path(normal_path(path))
    check_account(folder, sets=bool(set_name))
    if looks_like_backup(folder):
        raise no_account(folder)
    if holds_sets(folder):
        folder = choose(listed_sets(folder), folder, set_name or "latest").path
    return _in_folder(folder, streams, exclude, declared, has_data=True)


def _in_folder(
    folder: str, streams: t.Sequence[str], exclude: t.Sequence[str], declared: t.Iterable[str], *, has_data: bool
) -> BackedUp:
    described = load(folder)
    known = described.streams if described else {}
    selector = Selector({*names_in(folder), *known, *declared}, streams, exclude)
    wanted = chooser(selector)
    found: dict[str, FoundStream] = {}
    line = Line.of(_UNKNOWN)
    for name in names_in(folder):
        directory = os.path.join(folder, name)
        if not looks_like_backup(directory) or not wanted(name):
            continue
        backup: Backup | Manifest = _read(directory) if has_data else t.cast("Manifest", load_manifest(directory))
        manifest = backup.manifest if isinstance(backup, Backup) else backup
        if manifest:
            line = Line.of(str(manifest.server.get("version") or _UNKNOWN))
        consumers = {one.name: application_consumer(one.config) for one in backup.consumers if is_declared(one.config)}
        config = application_config((manifest or backup).config)
        found[backup.stream] = FoundStream(config, consumers)
    absent = {
        name: member.reason or member.status for name, member in known.items() if name not in found and wanted(name)
    }
    return BackedUp(folder, found, line, absent, selector)


def _read(directory: str) -> Backup:
    backup = inspect(directory, "none")
    if backup.manifest is None:
        # Only the archive knows the consumers.
        backup = inspect(directory, "quick")
    backup.require_valid()
    return backup
