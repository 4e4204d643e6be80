# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks accounts, an earlier picture and backups which streams a dead server held."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import itertools
import math
import os
import typing as t

from ..._base.account_directories import Activity, successors
from ..._base.connection_options import INHERITED
from ..._base.files import PICTURE, read_text, unreadable
from ..._base.lookup import is_dir, subdirectories
from ..._base.notes import Note
from ..._base.paths import account_of, is_account_id, is_address
from ..._base.times import parse_ns
from ..._cluster.accounts import AccountIndex, fingerprints
from ..._cluster.errors import LastPictureError
from ..._cluster.findings.losses import Accepted, Earlier, Older
from ..._cluster.findings.strays import meta_log_lead
from ..._cluster.picture.holdings import AccountNames, LastPicture
from ..._cluster.picture.inventory import (
    Inventory,
    KnownBackup,
    list_names,
    list_streams,
    lists_its_streams,
    take_inventory,
)
from ..._cluster.picture.model import Picture, of_live
from ..._cluster.watch import Watch
from ..._nats import connect as nats_connect
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, OptionsError
from ..._nats.logins import user_claims
from ..._nats.model import StreamState
from ..._nats.options import Options, make_options
from ..._repository.checks.compare import state_of
from ..._repository.checks.files import find_data, read_backup_json
from ..._repository.errors import InvalidBackupError, PathError
from ..._repository.local import merge_log
from ..._repository.local.directory import looks_like_backup, normal_path, os_errors
from ..._repository.local.sets import LATEST, BackupSet, sets_of
from ..._repository.manifest import Manifest, load_manifest
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import Key, State, of_backup
from ..argspec import ACCOUNTS, OPENS, ArgumentSpec
from ..module import Context

LAST_PICTURE = ArgumentSpec({"last_picture": {"type": "path"}, **OPENS})
#: After these seconds, the servers list a new stream.
_PAUSE = 2.0
_CONCURRENT_LOGINS = 16
#: Asks one account: its API, and its name.
_Ask = t.Callable[[JetStream, str], t.Awaitable[AccountNames]]
BACKUPS = ArgumentSpec({"backups": {"type": "list", "elements": "path", "default": []}})
# A repository holds accounts, an account sets, a set streams.
_DEPTH = 3
#: What `read_backups` returns.
Known = tuple[list[KnownBackup], list[Note]]
HOLDINGS = ACCOUNTS.merge(LAST_PICTURE).merge(BACKUPS)


def account_options(context: Context) -> dict[str, Options]:
    """Connection options by account name. An entry without addresses or TLS options gets those of the module."""
    found: dict[str, Options] = {}
    for entry in context.params.get("accounts") or ():
        given = {key: value for key, value in entry.items() if value is not None}
        name = str(given.pop("name"))
        if name in found:
            raise OptionsError(f"accounts: {name!r} is listed twice.")
        if "context" not in given:
            for key in INHERITED:
                # This includes options from the CLI context of the module.
                given.setdefault(key, getattr(context.connection, key))
        found[name] = make_options(given, defer_login=True)
    return found


@contextlib.asynccontextmanager
async def account_api(name: str, options: Options) -> t.AsyncIterator[JetStream]:
    """The JetStream API of an entry in `accounts`. Raises OptionsError if the credentials belong to another account."""
    async with _login(name, options) as (api, _account_id):
        yield api


@contextlib.asynccontextmanager
async def started_api(name: str, options: Options) -> t.AsyncIterator[tuple[JetStream, str]]:
    """The same after its first request, so that it can get messages, and with the ID of the account."""
    async with _login(name, options) as (api, account_id):
        await api.start()
        yield api, account_id


@contextlib.asynccontextmanager
async def _login(name: str, options: Options) -> t.AsyncIterator[tuple[JetStream, str]]:
    try:
        connection = await nats_connect.connect(options)
    except NatsError as exc:
        exc.args = (exc.message,) = (f"accounts entry {name}: {exc.message}",)
        raise
    try:
        api = JetStream(connection)
        user = await api.user_info()
        actual = str(user.get("account") or "")
        # In operator mode, the name of an entry is only a label.
        if actual not in ("", name) and not is_account_id(actual):
            raise OptionsError(
                f"accounts: the credentials for {name!r} belong to account {actual!r}. Correct the name or the "
                "credentials."
            )
        yield api, actual
    finally:
        await connection.close()


async def identify(context: Context, names: t.Mapping[str, str]) -> AccountIndex:
    """The accounts in `names`, with their logins. In operator mode, each entry in `accounts` logs in once for that."""
    entries, slots = account_options(context), asyncio.Semaphore(_CONCURRENT_LOGINS)

    async def log_in(name: str, options: Options) -> None:
        try:
            async with slots, _login(name, options) as (_api, account_id):
                context.logins[name] = (account_id or _claimed_account(options), "")
        except OptionsError:
            raise
        except NatsError as exc:
            context.logins[name] = (_claimed_account(options), exc.message)

    if AccountIndex(names).operator_mode or any(one.credentials or one.user_jwt for one in entries.values()):
        await asyncio.gather(*(log_in(name, one) for name, one in entries.items() if name not in context.logins))
    found = {name: context.logins.get(name, ("", "")) for name in entries}
    return AccountIndex(names, {name: found[name][0] for name in sorted(found, key=lambda one: bool(found[one][1]))})


def _claimed_account(options: Options) -> str:
    """The account ID in the user JWT; empty if that is unreadable, or does not decide."""
    try:
        claims = user_claims(options)
    except NatsError:
        return ""
    return claims.account if claims and is_account_id(claims.account) else ""


class Evidence(t.NamedTuple):
    """The saved cluster state and the newest backups, with the display names of `accounts`."""

    accounts: AccountIndex
    last: LastPicture | None
    backups: list[KnownBackup]
    warnings: list[Note]


def match_accounts(
    accounts: AccountIndex,
    live: t.Iterable[State],
    last: LastPicture | None,
    known: Known,
    accepted: t.Iterable[Accepted] = (),
) -> Evidence:
    """Match stored data with the accounts of the cluster. `accepted` includes the streams that runbooks restored."""
    backups, warnings = known
    accounts = accounts.with_former((one.account, one.directory) for one in sorted(backups, key=lambda one: one.taken))
    saved = AccountIndex(last.account_ids if last else {})
    stored = [one.earlier().state for one in backups]
    stored += [dataclasses.replace(one, account=saved.id_of(one.account)) for one in (last.states if last else ())]
    # A state that was saved in a new deployment has the names of the old backups for other IDs.
    accounts = accounts.with_former(one for one in saved.names.items() if one[1] not in accounts.former)
    # The times of a busy stream move on, but the record of its restore remains.
    backed_up = {one.account for one in backups}
    foreign = (one for one in accepted if one.account not in backed_up and one.last_seq is not None)
    restored = (
        (accounts.of_id(one.account), (one.stream, one.last_seq)) for one in foreign if is_account_id(one.account)
    )
    accounts = accounts.with_successors(
        itertools.chain(fingerprints(stored), ((one.account, (one.stream, one.last_seq)) for one in backups)),
        itertools.chain(fingerprints(live), restored),
    ).with_former(saved.names.items())
    return Evidence(accounts, last and last.renamed(accounts), [one.renamed(accounts) for one in backups], warnings)


def read_last_picture(context: Context) -> LastPicture | None:
    """The cluster state in the file or the object store that `last_picture` names, if any."""
    path = context.params.get("last_picture")
    if not path:
        return None
    if is_address(path):
        from .cluster_records import ClusterRecords  # noqa: PLC0415  it loads slowly

        if state := ClusterRecords(path, context.params).state():
            return state
        raise LastPictureError(f"last_picture {path} has no saved cluster state. The assess runbook saves it.")
    try:
        text = read_text(path, PICTURE)
    except OSError as exc:
        raise LastPictureError(f"last_picture {path} {unreadable(exc)}") from None
    return LastPicture.parse(text, path)


async def _names_of_accounts(
    context: Context, picture: Picture, ask: _Ask
) -> tuple[list[AccountNames], dict[str, str]]:
    """The names that the accounts list, and the reasons why some accounts could not. This raises no error for them."""
    names: list[AccountNames] = []
    silent: dict[str, str] = {}
    meta = picture.meta
    lost = meta is not None and not (meta.has_quorum and meta.leader)
    accounts = await identify(context, picture.accounts)
    for given, options in account_options(context).items():
        name = accounts.of_login(given)
        if lost:
            # Only the meta leader answers such a request. Without one, it fails after 10 s.
            silent[name] = "Only the meta leader can list streams, and the meta group has no leader."
            continue
        try:
            async with account_api(given, options) as api:
                names.append(await ask(api, name))
        except OptionsError:
            raise
        except NatsError as exc:
            silent[name] = exc.message
    return names, silent


async def _stream_names(api: JetStream, account: str) -> AccountNames:
    return AccountNames(account, await list_streams(api, account))


async def unassigned_streams(context: Context, picture: Picture) -> set[Key]:
    """Streams that their accounts do not list, on servers whose meta log is ahead of the leader's.

    Nothing else tells an orphaned R1 stream from an ordinary one.
    """
    suspects = {(one.account, one.name) for one in picture.streams if meta_log_lead(picture, one.copies) > 0}
    if not suspects:
        return set()
    names, _silent = await _names_of_accounts(context, picture, _stream_names)
    listed = {one.account: one.streams for one in names}
    return {(account, stream) for account, stream in suspects if account in listed and stream not in listed[account]}


async def streams_without_copy(
    context: Context, watch: Watch, picture: Picture
) -> tuple[list[Key], list[str], dict[str, str]]:
    """Streams that accounts list but no server has, although all members answer; notes about accounts not asked; and
    the accounts that could not answer, each with the reason.

    Somebody may create or delete a stream between the two questions. So it counts only if a second look shows the same.
    """
    meta = picture.meta
    if meta is None or not (meta.has_quorum and meta.leader) or meta.members - picture.usable:
        # The missing streams may be on the servers that do not answer.
        return [], [], {}
    found: set[Key] | None = None
    while True:
        names, silent = await _names_of_accounts(context, picture, _stream_names)
        live = {(stream.account, stream.name) for stream in picture.streams}
        bare = {(one.account, stream) for one in names for stream in one.streams} - live
        if found is not None or not bare:
            unasked = sorted({*picture.accounts.values()} - {one.account for one in names} - silent.keys())
            blind = (
                [
                    (
                        f"Streams of {', '.join(unasked)} that have no live replica. To find them, add credentials to "
                        "the accounts option."
                    )
                ]
                if unasked
                else []
            )
            return sorted(bare & (found or set())), [*_unlisted(silent), *blind], silent
        found = bare
        await watch.sleep(_PAUSE)
        picture = await watch.look()


def _unusable(directory: str, why: str) -> list[Note]:
    text = f"backups: {directory} cannot be used: {why}"
    return [Note("no_backup", text, cause="unusable", stream=os.path.basename(directory))] if why else []


def _unlisted(silent: t.Mapping[str, str]) -> list[Note]:
    return [
        Note(
            "not_compared",
            f"Could not list the streams of account {name}. {why}",
            cause="account_unlisted",
            account=name,
        )
        for name, why in silent.items()
    ]


async def inventory_of(context: Context, picture: Picture, peer: str, evidence: Evidence | None = None) -> Inventory:
    """What would be lost with the server `peer`, from `evidence` or else from all sources in the options."""
    accounts, last, backups, warnings = evidence or match_accounts(
        await identify(context, picture.accounts),
        map(of_live, picture.streams),
        await asyncio.to_thread(read_last_picture, context),
        read_backups(context),
    )
    names: list[AccountNames] = []
    silent: dict[str, str] = {}
    if not lists_its_streams(picture, peer):
        names, silent = await _names_of_accounts(
            context, picture, lambda api, name: list_names(api, picture, name, peer)
        )
    # The servers list every account that has streams. A damaged or obsolete credentials file adds none.
    unlisted = () if accounts.operator_mode else silent
    inventory = take_inventory(picture, peer, names, last, backups, unlisted=unlisted)
    return dataclasses.replace(inventory, notes=(*inventory.notes, *_unlisted(silent), *warnings), silent=silent)


# ------------------------------------------------------------
# Backups show which streams there were. Only manifests are read, not the data.


def read_backups(context: Context) -> Known:
    """The backups in `backups`, and warnings about those that cannot be used. Raises PathError."""
    known: list[KnownBackup] = []
    warnings: list[Note] = []
    for given in context.params.get("backups") or ():
        path = os.path.realpath(normal_path(given))
        if not is_dir(path):
            raise PathError(f"backups: {path} is not a directory.", error="path_not_found")
        with os_errors(path):
            directories = list(_places(path, "", _DEPTH))
        if not directories:
            raise PathError(f"backups: no stream backups found in {path}.", error="path_not_backup")
        for directory, account in directories:
            one, why = _known(directory, account)
            known.extend([one] if one else [])
            warnings += _unusable(directory, why)
    return known, warnings


def _places(path: str, account: str, depth: int) -> t.Iterator[tuple[str, str]]:
    """Directories of streams, each with the account that its place shows. Of a repository, only the newest sets."""
    if looks_like_backup(path):
        yield path, account
        return
    newest = normal_path(os.path.join(path, LATEST))
    if is_dir(newest):
        yield from _places(os.path.realpath(newest), account_of(os.path.basename(path)), depth - 1)
    elif depth:
        for directory in subdirectories(path):
            yield from _places(directory, account, depth - 1)


def _known(path: str, account: str) -> tuple[KnownBackup | None, str]:
    """What the backup in a directory shows, or the reason why it cannot be used."""
    try:
        manifest = load_manifest(path)
    except InvalidBackupError as exc:
        return None, exc.message
    if manifest is not None:
        return of_manifest(manifest, path, account), ""
    content, problems = read_backup_json(path)
    config, state = content.get("config") or {}, StreamState(content.get("state") or {})
    stream = str(config.get("name") or "")
    if not stream:
        return None, "; ".join(problem.message for problem in (*problems, *find_data(path)[1])) or "it is empty."
    if not account:
        return None, "it has no manifest and is not in a repository, so its account is unknown."
    taken = os.path.getmtime(os.path.join(path, "backup.json"))
    replicas, last_seq = int(config.get("num_replicas") or 1), state.last_seq
    was = of_backup(account, stream, state, {}, config=config)
    return KnownBackup(account, stream, path, taken, replicas, last_seq, state=was), ""


def of_manifest(manifest: Manifest, path: str, directory: str) -> KnownBackup:
    """What a manifest shows. `directory`: its account's."""
    account, stream = manifest.account or directory, manifest.stream
    state = state_of(manifest, account)
    consumers = {one.name: int(one.delivered.get("stream_seq") or 0) for one in manifest.consumers}
    return KnownBackup(
        account,
        stream,
        path,
        parse_ns(manifest.started_at) / 1e9,
        int(manifest.config.get("num_replicas") or 1),
        manifest.state.last_seq,
        consumers,
        frozenset(consumers.keys() - state.consumers.keys()),
        state,
        merge_log.backup_id(manifest),
        merge_log.place_in(manifest),
        directory=directory,
        corrupt=manifest.suspect.corrupt if manifest.suspect else Ranges(),
    )


class History:
    """The finished sets of the account `name` in a directory. `place_streams` has the same for a store."""

    def __init__(self, name: str, sets: t.Sequence[BackupSet], logs: merge_log.MergeLogs) -> None:
        self.name, self.sets, self.logs = name, sets, logs
        #: About backups that were needed, and cannot be read.
        self.warnings: list[Note] = []

    def finished(self) -> list[int]:
        """When each set was finished, by the clock of the backup host."""
        return [parse_ns(one.finished_at) for one in self.sets]

    def lost(self, name: str, stream: str) -> KnownBackup | None:
        """The backup of lost messages in the set `name`."""
        directory = os.path.join(os.path.dirname(self.sets[0].path), name, stream)
        one, why = _known(directory, self.name)
        self.warnings += _unusable(directory, why)
        return one

    def backups(self, stream: str) -> t.Iterator[KnownBackup]:
        """The readable backups of a stream, the newest first."""
        for path in (os.path.join(one, stream) for one in _different_backups(self).get(stream, ())):
            with contextlib.suppress(InvalidBackupError):
                if manifest := load_manifest(path):
                    yield of_manifest(manifest, path, self.name)


def histories(context: Context) -> list[History]:
    """The accounts with sets in `backups`."""
    paths = (os.path.realpath(normal_path(one)) for one in context.params.get("backups") or ())
    return [one for path in paths for one in _accounts(path, _DEPTH)]


def superseded_at(found: t.Sequence[History]) -> t.Callable[[KnownBackup], float]:
    """Returns a lookup of when a backup's directory got its last set, if the account has moved to another directory.

    That happens after a rename. For all other backups, the time is infinite.
    """
    activities = [
        Activity(
            parse_ns(about.checked or about.finished_at),
            os.path.dirname(one.sets[-1].path),
            about.account,
            one.finished(),
        )
        for one in found
        if one.sets and (about := one.sets[-1].about)
    ]
    superseded = successors(activities)
    ends = {
        path: one.sets[-1].finished_ns / 1e9
        for one in found
        if one.sets and (path := os.path.dirname(one.sets[-1].path)) in superseded
    }
    return lambda backup: ends.get(os.path.dirname(os.path.dirname(backup.path)), math.inf)


def older_backups(found: t.Sequence[History], accounts: AccountIndex) -> Older:
    """Returns a search for the newest backup of a stream that passes a test, in all sets.

    A backup may be newer than the loss of its stream. Then only an older set has the messages.
    """
    owners = {
        history: {accounts.of_stored(one.about.account) for one in history.sets if one.about}
        for history in sorted(found, key=lambda one: -one.sets[-1].finished_ns if one.sets else 0)
    }

    def older(key: Key, test: t.Callable[[Earlier], bool]) -> Earlier | None:
        account, stream = key
        for history, own in owners.items():
            if "" not in own and account not in own:
                continue
            for known in history.backups(stream):
                if account != accounts.of_stored(known.account):
                    break
                earlier = dataclasses.replace(known, account=account).earlier()
                if test(earlier):
                    return earlier
        return None

    return older


# The searches come account by account.
@functools.lru_cache(maxsize=4)
def _different_backups(history: History) -> dict[str, list[str]]:
    """For each stream the paths of the sets with its backups, the newest first. A shared backup counts once."""
    found: dict[str, list[str]] = {}
    digests: dict[str, str] = {}
    for one in reversed(history.sets):
        for stream, member in one.streams.items():
            if member.digest and member.digest != digests.get(stream):
                digests[stream] = member.digest
                found.setdefault(stream, []).append(one.path)
    return found


def _accounts(path: str, depth: int) -> t.Iterator[History]:
    """The accounts in a repository, or the one in `path`."""
    sets = sets_of(path)
    if sets:
        yield History(
            account_of(os.path.basename(path)), [one for one in sets if one.whole], merge_log.in_account(path)
        )
    elif depth:
        for directory in subdirectories(path):
            yield from _accounts(directory, depth - 1)
