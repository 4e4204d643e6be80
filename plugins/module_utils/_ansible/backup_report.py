# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that writes the page about a repository, as three files."""

from __future__ import annotations

import errno
import json
import os
import time
import typing as t

from .._base.files import REPORT, FileError, make_directories, read_bytes, replace_file
from .._base.lookup import is_dir, subdirectories
from .._base.notes import Note
from .._base.threads import in_thread
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._render.overview import Limits, make_overview
from .._render.repository_page import markdown, page, verdict
from .._render.timeline import is_notable
from .._repository.checks.overview import Overview
from .._repository.checks.reader import Query, RepositoryReader
from .._repository.errors import PathError
from .._repository.local.directory import looks_like_backup, normal_path, os_errors, path_error
from .._repository.local.sets import holds_sets
from .._repository.local.wrong_path import REPOSITORY, SETS, STREAMS, kind, wrong_path_error
from .._repository.repository import Stop
from .._repository.window import describe_window
from .argspec import OPENS, ArgumentSpec, positive
from .module import Context, Outcome
from .shared.sentences import report_sentence
from .shared.sets import Selection

BACKUP_REPORT = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "dest": {"type": "path", "required": True},
        "title": {"type": "str", "default": "JetStream backups"},
        "max_age": {"type": "float"},
        "max_unverified": {"type": "float"},
        **OPENS,
    }
)
_SUFFIX = ".html"


async def backup_report(context: Context) -> Outcome:
    """The work of jetstream_backup_report."""
    params = context.params
    for name in ("max_age", "max_unverified"):
        if params[name] is not None:
            positive(params, name)
    dest = normal_path(params["dest"])
    if not dest.endswith(_SUFFIX) or dest == _SUFFIX:
        raise OptionsError(f"dest must be a file name that ends in {_SUFFIX}, not {params['dest']}.")
    return await in_thread(lambda stop: _report(params, dest, context.check_mode, stop))


def _report(params: t.Mapping[str, t.Any], dest: str, check: bool, stop: Stop) -> Outcome:
    limits = Limits(params["max_age"], params["max_unverified"], time.time())
    found = open_accounts(params)
    overview = overview_of(found, title=params["title"], limits=limits)
    accounts = dict(zip(found.readers, overview["accounts"]))
    warnings = [note for notes in found.each(lambda one: _add_timeline(one, accounts[one], stop)) for note in notes]
    stem = dest[: -len(_SUFFIX)]
    files = {
        f"{stem}.json": json.dumps(overview, sort_keys=True) + "\n",
        f"{stem}.md": markdown(overview),
        dest: page(overview),
    }
    before = {name: earlier(name, disposable=True) for name in files}
    changed = [name for name in files if before[name] != files[name]]
    if not check:
        with os_errors(dest):
            make_directories(os.path.dirname(dest))
            for name in changed:
                replace_file(name, files[name].encode(errors="backslashreplace"))
    diff = [
        {"before_header": name, "after_header": name, "before": before[name], "after": files[name]}
        for name in changed
        if name.endswith(".md")
    ]
    values: Json = {
        "path": overview["path"],
        "files": sorted(files),
        "sentence": verdict(overview)[0],
        "summary": overview["summary"],
        "problems": overview["problems"],
    }
    sentence = report_sentence(dest, values["sentence"], changed=bool(changed), check=check)
    return Outcome(bool(changed), values, diff=diff, warnings=tuple(warnings), sentence=sentence)


def _add_timeline(reader: RepositoryReader, account: Json, stop: Stop) -> list[Note]:
    """Add the events to an account of the overview, unless the run lacks its key. Returns warnings."""
    from .._repository.timeline.search import AccountHistory, Search  # noqa: PLC0415  metrics do without it

    if account.get("encrypted"):
        return []
    search = Search(AccountHistory.of(reader), ("*",), (), stop)
    account["timeline"] = list(filter(is_notable, search.results(account["account"])[0]))
    return [*search.warnings, *reader.warnings]


def open_accounts(params: t.Mapping[str, t.Any]) -> Selection:
    """The accounts in the option `path`, also those without sets. Raises PathError, StoreError."""
    return Selection(params, Query(), _accounts)


def overview_of(found: Selection, *, title: str = "", limits: Limits) -> Json:
    """The content of a report. Raises PathError, StoreError."""
    overview = Overview(len(found.readers))

    def described(reader: RepositoryReader) -> Json:
        account = reader.overview(overview)
        cells = (cell for row in account["streams"] for cell in row["cells"].values())
        # Full backups are only points in time, which the sets show.
        if any(one["continuous"] for one in account["sets"]) or any("since" in cell for cell in cells):
            current = {row["stream"]: (row["newest"] or {}).get("current_at") or "" for row in account["streams"]}
            account.update(describe_window(account["sets"], reader.history(window=True), current))
        return account

    accounts = list(found.each(described))
    return make_overview(found.path, accounts, sum(overview.sizes), title=title, limits=limits)


def _accounts(given: str) -> tuple[str, list[str], list[str]]:
    """See `Local`. The accounts are the given directory, or those below it that hold backups."""
    path, accounts = os.path.realpath(normal_path(given)), []
    if is_dir(path):
        if looks_like_backup(path):
            raise PathError(
                f"path {path} is the backup of a single stream. Specify an account directory or a repository.",
                error="path_not_backup",
            )
        accounts = [path] if _is_account(path) else list(filter(_is_account, subdirectories(path)))
    if not accounts:
        raise wrong_path_error(path, (REPOSITORY, SETS, STREAMS), "a backup repository")
    return path, accounts, []


def _is_account(path: str) -> bool:
    """Raises UnreadableError if no backup is found, and a directory cannot be read."""
    return holds_sets(path) or kind(path, depth=1) == STREAMS


def earlier(name: str, *, disposable: bool = False) -> str:
    """What a file of an earlier report holds. Raises PathError for a link, and for anything else that is not a file.

    `disposable`: nothing of it is kept, so it need not be readable.
    """
    try:
        return read_bytes(name, REPORT).decode(errors="replace")
    except FileNotFoundError:
        return ""
    except FileError as exc:
        if exc.errno == errno.EFBIG or (disposable and exc.errno in (errno.EACCES, errno.EPERM)):
            return ""  # it is replaced, or that fails
        raise path_error(name, exc) from exc
