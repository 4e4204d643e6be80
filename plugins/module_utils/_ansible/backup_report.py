# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that writes the page about a repository, as three files."""

from __future__ import annotations

import asyncio
import errno
import json
import os
import time
import typing as t

from .._base.files import REPORT, FileError, make_directories, read_bytes, replace_file
from .._base.lookup import is_dir, subdirectories
from .._base.paths import is_address
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._render.overview import Limits, make_overview
from .._render.repository_page import markdown, page, verdict
from .._repository.checks.overview import Overview
from .._repository.errors import PathError
from .._repository.local.directory import looks_like_backup, normal_path, os_errors, path_error
from .._repository.local.sets import holds_sets
from .._repository.local.wrong_path import REPOSITORY, SETS, STREAMS, kind, wrong_path_error
from .argspec import OPENS, ArgumentSpec, positive
from .module import Context, Outcome
from .shared.sentences import report_sentence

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
    return await asyncio.get_running_loop().run_in_executor(None, _report, params, dest, context.check_mode)


def _report(params: t.Mapping[str, t.Any], dest: str, check: bool) -> Outcome:
    limits = Limits(params["max_age"], params["max_unverified"], time.time())
    overview = overview_of(params, title=params["title"], limits=limits)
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
    return Outcome(bool(changed), values, diff=diff, sentence=sentence)


def overview_of(params: t.Mapping[str, t.Any], *, title: str = "", limits: Limits) -> Json:
    """The content of a report about the directory or store in the option `path`. Raises PathError, StoreError."""
    if not is_address(params["path"]):
        return read_overview(params["path"], title=title, limits=limits)
    from .shared.place_info import store_overview  # noqa: PLC0415  only stores need its libraries, which load slowly

    return make_overview(params["path"].rstrip("/"), *store_overview(params), title=title, limits=limits)


def read_overview(given: str, *, title: str = "", limits: Limits) -> Json:
    """The content of a report about a directory. Raises PathError."""
    path = os.path.realpath(normal_path(given))
    if not is_dir(path):
        raise wrong_path_error(path, (REPOSITORY, SETS, STREAMS), "a backup repository")
    if looks_like_backup(path):
        raise PathError(
            f"path {path} is the backup of a single stream. Specify an account directory or a repository.",
            error="path_not_backup",
        )
    places = _accounts(path)
    overview = Overview(len(places))
    accounts = [overview.with_sets(one) if holds_sets(one) else overview.plain(one) for one in places]
    if not accounts:
        raise wrong_path_error(path, (REPOSITORY, SETS, STREAMS), "a backup repository")
    return make_overview(path, accounts, overview.disk, title=title, limits=limits)


def _accounts(path: str) -> list[str]:
    """The directories of accounts: the given one, or those below it that hold backups."""
    if holds_sets(path) or _holds_streams(path):
        return [path]
    return [place for place in subdirectories(path) if holds_sets(place) or _holds_streams(place)]


def _holds_streams(path: str) -> bool:
    """Raises UnreadableError if no backup is found, and a directory cannot be read."""
    return kind(path, depth=1) == STREAMS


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
