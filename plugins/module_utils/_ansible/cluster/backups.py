# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backups show which streams there were. Only manifests are read, not the data."""

from __future__ import annotations

import dataclasses
import functools
import os
import typing as t

from ..._archive.states import Key, State, of_backup
from ..._cluster.findings.losses import Accepted, Earlier, Older
from ..._cluster.picture.backups import KnownBackup
from ..._files.names import account_of
from ..._repository.checks.check_files import find_data, read_backup_json
from ..._repository.directory import looks_like_backup, normal_path, os_errors
from ..._repository.errors import InvalidBackupError, PathError
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.sets.sets import LATEST, BackupSet, sets_of
from ..._text.times import parse_ns
from ..argspec import ArgumentSpec
from ..module import Context

BACKUPS = ArgumentSpec({"backups": {"type": "list", "elements": "path", "default": []}})
# A repository holds accounts, an account sets, a set streams.
_DEPTH = 3

#: What L(read_backups) returns.
Known = tuple[list[KnownBackup], list[str]]


def read_backups(context: Context) -> Known:
    """The backups in O(backups), and warnings about those that cannot be used. Raises PathError."""
    known: list[KnownBackup] = []
    warnings: list[str] = []
    for given in context.params.get("backups") or ():
        path = os.path.realpath(normal_path(given))
        if not os.path.isdir(path):
            raise PathError(f"backups: {path} is not a directory.", error="path_not_found")
        with os_errors(path):
            places = list(_places(path, "", _DEPTH))
        if not places:
            raise PathError(f"backups: there is no backup of a stream in {path}.", error="path_not_backup")
        for place, account in places:
            one, why = _known(place, account)
            known.extend([one] if one else [])
            warnings.extend([f"backups: {place} cannot be used: {why}"] if why else [])
    return known, warnings


def _places(path: str, account: str, depth: int) -> t.Iterator[tuple[str, str]]:
    """Directories of streams, each with the account that its place shows. Of a repository, only the newest sets."""
    if looks_like_backup(path):
        yield path, account
        return
    newest = os.path.join(path, LATEST)
    if os.path.isdir(newest):
        yield from _places(os.path.realpath(newest), account_of(os.path.basename(path)), depth - 1)
    elif depth:
        for entry in sorted(os.scandir(path), key=lambda one: one.name):
            if not entry.name.startswith(".") and entry.is_dir(follow_symlinks=False):
                yield from _places(entry.path, account, depth - 1)


def _known(path: str, account: str) -> tuple[KnownBackup | None, str]:
    """What the backup in a directory shows, or the reason why it cannot be used."""
    try:
        manifest = load_manifest(path)
    except InvalidBackupError as exc:
        return None, exc.message
    if manifest is not None:
        return of_manifest(manifest, path, account), ""
    content, problems = read_backup_json(path)
    config, state = content.get("config") or {}, content.get("state") or {}
    stream = str(config.get("name") or "")
    if not stream:
        return None, "; ".join(problem.message for problem in (*problems, *find_data(path)[1])) or "it is empty."
    if not account:
        return None, "it has no manifest and is not in a repository, so its account is not known."
    taken = os.path.getmtime(os.path.join(path, "backup.json"))
    replicas, last_seq = int(config.get("num_replicas") or 1), int(state.get("last_seq") or 0)
    was = of_backup(account, stream, state, {})
    return KnownBackup(account, stream, path, taken, replicas, last_seq, state=was), ""


def of_manifest(manifest: Manifest, path: str, account: str) -> KnownBackup:
    """What a manifest shows. C(account) counts if it names none."""
    account, stream = manifest.account or account, manifest.stream
    durable = [one for one in manifest.consumers if one.config.get("durable_name")]
    floors = {one.name: int(one.ack_floor.get("stream_seq") or 0) for one in durable}
    consumers = {one.name: int(one.delivered.get("stream_seq") or 0) for one in manifest.consumers}
    return KnownBackup(
        account,
        stream,
        path,
        parse_ns(manifest.started_at) / 1e9,
        int(manifest.config.get("num_replicas") or 1),
        int(manifest.state.get("last_seq") or 0),
        consumers,
        frozenset(consumers.keys() - floors.keys()),
        of_backup(account, stream, manifest.state, floors, manifest.created),
    )


@dataclasses.dataclass(frozen=True)
class Vanished:
    """Streams that the newest sets list as vanished: their last backups, and the ones that a person has given up."""

    backups: tuple[KnownBackup, ...]
    given_up: tuple[Accepted, ...]
    warnings: tuple[str, ...]


def vanished(context: Context, accounts: t.Mapping[str, str]) -> Vanished:
    """The vanished streams of the sets in O(backups). C(accounts) maps ids to names."""
    known: list[KnownBackup] = []
    given_up: list[Accepted] = []
    warnings: list[str] = []
    for given in context.params.get("backups") or ():
        for name, sets in _accounts(os.path.realpath(normal_path(given)), _DEPTH):
            about = next((one.about for one in reversed(sets) if one.about), None)
            if about is None:
                continue
            for stream, gone in about.vanished.items():
                if gone.given_up:
                    account = accounts.get(about.account, about.account_name or about.account)
                    given_up.append(Accepted(account, stream, until=parse_ns(gone.given_up) / 1e9))
                    continue
                place = os.path.join(os.path.dirname(sets[0].path), gone.set, stream)
                one, why = _known(place, name)
                known.extend([one] if one else [])
                warnings.extend([f"backups: {place} cannot be used: {why}"] if why else [])
    return Vanished(tuple(known), tuple(given_up), tuple(warnings))


def older_backups(context: Context, accounts: t.Mapping[str, str]) -> Older:
    """Returns a search for the newest backup of a stream that passes a test, in all sets of O(backups) since a time.

    A backup may be newer than the loss of its stream. Then only an older set has the messages. The directories are
    read once, at the first search. C(accounts) maps ids to names.
    """

    @functools.cache
    def places() -> list[tuple[str, list[BackupSet]]]:
        given = context.params.get("backups") or ()
        return [one for path in given for one in _accounts(os.path.realpath(normal_path(path)), _DEPTH)]

    # The searches come account by account.
    @functools.lru_cache(maxsize=4)
    def of_account(account: str, since: float) -> list[tuple[str, dict[str, list[str]]]]:
        found = []
        for name, sets in places():
            owners = {one.about.account for one in sets if one.about}
            if "" in owners or account in {name, *owners, *map(accounts.get, owners)}:
                later = [one for one in sets if one.whole and parse_ns(one.finished_at) >= since * 1e9]
                found.append((name, _different_backups(later)))
        return found

    def older(key: Key, test: t.Callable[[State], bool], since: float = 0.0) -> Earlier | None:
        account, stream = key
        for name, backups in of_account(account, since):
            for place in backups.get(stream, ()):
                path = os.path.join(place, stream)
                try:
                    manifest = load_manifest(path)
                except InvalidBackupError:
                    continue
                if manifest is None:
                    continue
                known = of_manifest(manifest, path, name)
                if account not in (known.account, accounts.get(known.account), name):
                    break
                found = dataclasses.replace(known, account=account).earlier()
                if test(found.state):
                    return found
        return None

    return older


def _different_backups(sets: t.Sequence[BackupSet]) -> dict[str, list[str]]:
    """For each stream the paths of the sets with its backups, the newest first. A shared backup counts once."""
    found: dict[str, list[str]] = {}
    digests: dict[str, str] = {}
    for one in reversed(sets):
        for stream, member in one.streams.items():
            if member.digest and member.digest != digests.get(stream):
                digests[stream] = member.digest
                found.setdefault(stream, []).append(one.path)
    return found


def _accounts(path: str, depth: int) -> t.Iterator[tuple[str, list[BackupSet]]]:
    """The directories of accounts in a repository, or the one in C(path): their names and their sets."""
    sets = sets_of(path)
    if sets:
        yield account_of(os.path.basename(path)), sets
    elif depth:
        for entry in sorted(os.scandir(path), key=lambda one: one.name):
            if not entry.name.startswith(".") and entry.is_dir(follow_symlinks=False):
                yield from _accounts(entry.path, depth - 1)
