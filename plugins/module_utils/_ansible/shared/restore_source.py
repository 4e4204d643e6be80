# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the options path, set and before mean for the modules that restore."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import re
import typing as t

from ..._base.locks import hold
from ..._base.lookup import is_link
from ..._base.notes import Note
from ..._base.paths import is_address
from ..._base.text import listing
from ..._base.threads import in_thread, to_its_end
from ..._nats.errors import OptionsError
from ..._repository.errors import PathError
from ..._repository.local.as_of import AsOf
from ..._repository.local.damage import skipped_warnings
from ..._repository.local.directory import normal_path
from ..._repository.local.sets import LATEST, BackupSet, holds_sets
from ..._repository.local.wrong_path import account_path, check_account
from ..._repository.repository import Repository
from ..._repository.selection import Selector
from ..._restore.downloads import Downloads
from ..module import Context, Outcome
from .repository import Params, in_repository

if t.TYPE_CHECKING:
    from ..._restore.account import AccountRestoreOptions

_ACCOUNT = r"(?P<address>[^/]+//[^/]*/.+)"
_SAFETY = re.compile(rf"{_ACCOUNT}/safety/(?P<account>[^/]+)/(?P<stream>[^/]+)/(?P<set>replaced-[^/]+)")
_IN_SET = re.compile(rf"{_ACCOUNT}/(?P<set>{LATEST}|\d{{8}}T\d{{6}}Z)/(?P<stream>[^/]+)")


class AccountSource(t.NamedTuple):
    """A repository, and a set or a point in time. With neither, `address` is a directory of stream backups."""

    address: str
    set: str = ""
    before: str = ""
    #: An empty selection fails with `nothing_selected`. For directories, programs expect other error codes.
    must_match: bool = False

    def open(
        self, repository: Repository, options: AccountRestoreOptions
    ) -> tuple[str, BackupSet | None, AccountRestoreOptions, AsOf | None]:
        """The directory to restore, the set that it is, the options for it, and the backups for a point in time."""
        if not (self.set or self.before):
            # Another run may change a link such as latest while the streams are restored.
            path = os.path.realpath(self.address) if is_link(self.address) else self.address
            hold(path)
            return path, None, options, None
        moment = repository.open_moment(self.before) if self.before else None
        chosen = (moment.chosen or moment.later) if moment else repository.open_set(self.set, ())
        if moment:
            options = dataclasses.replace(
                options, held=moment.held, until_ns=moment.time_ns, only_held=not moment.chosen, behind=moment.behind
            )
        names = {*options.held, *(name for name, one in chosen.streams.items() if one.digest and not options.only_held)}
        selector = Selector(names, options.streams, options.exclude)
        if self.must_match and names and not any(name in selector for name in names):
            raise PathError(
                f"No stream in backup set {chosen.name} matches {', '.join(options.streams)}.", error="nothing_selected"
            )
        return chosen.path, chosen, options, moment

    def skipped(self, repository: Repository, chosen: BackupSet | None) -> list[Note]:
        """After `open`: a warning for each damaged set that it has passed over."""
        if not (chosen and (self.before or self.set == LATEST)):
            return []
        return skipped_warnings(repository.skipped(chosen.name, self.before), chosen.name)


def account_source(params: Params) -> AccountSource:
    """Parse the options. For an object store, the default is the newest set. Raises OptionsError and PathError."""
    wanted, before = params["set"] or "", params["before"] or ""
    if is_address(params["path"]):
        return AccountSource(params["path"], "" if before else wanted or LATEST, before, must_match=True)
    path = account_path(local_path(params))
    check_account(path, sets=bool(wanted or before))
    if not (wanted or before) and holds_sets(path):
        raise PathError(
            f"path {path} contains backup sets. Select one with the set option (latest or a name) or the before "
            "option (a point in time).",
            error="path_not_backup",
        )
    return AccountSource(path, wanted, before)


class StreamSource(t.NamedTuple):
    """The backup of `stream` in a set of a repository. Without a set, `address` is the directory of a backup.

    With `account`, `set` is the name of a safety backup.
    """

    address: str
    set: str = ""
    stream: str = ""
    account: str = ""

    @contextlib.asynccontextmanager
    async def fetched(self, repository: Repository) -> t.AsyncIterator[str]:
        """Yield the directory of the backup, with all its files."""
        downloads = Downloads(repository)
        path = await in_thread(lambda _stop: self._open(repository, downloads)) if self.set else self.address
        async with downloads.fetched(path):
            yield path

    def _open(self, repository: Repository, downloads: Downloads) -> str:
        if self.account:
            directory = repository.safety("", self.account, self.stream)
            path = os.path.join(directory.directory, self.set)
            if path not in directory.paths():
                there = listing([os.path.basename(one) for one in reversed(directory.paths())], 10) or "none"
                raise PathError(
                    f"Safety backup {directory.address(path)} does not exist. Available for this stream: {there}.",
                    error="path_not_found",
                )
            directory.fetch(path)
            return path
        opened = repository.open_set(self.set, ())
        names = sorted(name for name, one in opened.streams.items() if one.digest)
        if self.stream not in names:
            raise PathError(
                f"Backup set {repository.address}/{opened.name} does not contain stream {self.stream}. Available "
                f"streams: {listing(names, 20) or 'none'}.",
                error="path_not_found",
            )
        downloads.require([path := os.path.join(opened.path, self.stream)])
        return path


def stream_address(address: str) -> StreamSource | None:
    """Parse the address of one backup, as results have it; `None` for any other address."""
    found = _SAFETY.fullmatch(address.rstrip("/")) or _IN_SET.fullmatch(address.rstrip("/"))
    return StreamSource(**found.groupdict()) if found else None


def local_path(params: Params) -> str:
    """The option path, if it is no address. Raises OptionsError and PathError."""
    if params.get("as_of"):
        raise OptionsError("as_of requires a versioned S3 bucket, but path is a directory. Remove as_of.")
    return normal_path(params["path"])


async def restoring(context: Context, address: str, work: t.Callable[[Repository], t.Awaitable[Outcome]]) -> Outcome:
    """Do `work` in a repository, while retention deletes no data there."""

    async def reading(repository: Repository) -> Outcome:
        await in_thread(lambda _stop: repository.load_merge_logs())
        with contextlib.ExitStack() as marks:
            if not context.check_mode:
                await to_its_end(lambda _stop: marks.enter_context(repository.reading()))
            return await work(repository)

    return await in_repository(address, context.params, reading)
