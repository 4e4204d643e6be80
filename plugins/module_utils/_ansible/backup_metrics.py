# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that writes figures about a repository for the node exporter's textfile collector."""

from __future__ import annotations

import asyncio
import os
import time
import typing as t

from .._base.files import UnreadableError, replace_file
from .._base.locks import locked_directory
from .._base.lookup import is_dir
from .._base.paths import account_directory_name
from .._nats.errors import MissingLibraryError, OptionsError
from .._nats.model import Json
from .._render import metrics
from .._render.overview import Limits
from .._repository.errors import LockedError, PathError
from .._repository.local.directory import normal_path, os_errors
from .._store.place import StoreError, parse_place
from .argspec import OPENS, ArgumentSpec, positive
from .backup_report import earlier, open_accounts, overview_of
from .module import Context, Outcome
from .notify import read_report
from .shared.repository import parse_address
from .shared.sentences import metrics_sentence

BACKUP_METRICS = ArgumentSpec(
    {
        "path": {"type": "path"},
        "dest": {"type": "path", "required": True},
        "interval": {"type": "float", "default": 86400.0},
        "report": {"type": "path"},
        **OPENS,
    },
    required_one_of=(("path", "report"),),
)
_SUFFIX = ".prom"
#: The runbook whose report has the lag of each stream.
_SITES = "site_status"
# The node exporter runs as a user of its own.
_MODE = 0o644
# Seconds to wait for another run. It needs a moment.
_PATIENCE = 30.0


async def backup_metrics(context: Context) -> Outcome:
    """The work of jetstream_backup_metrics."""
    if not metrics.FOUND:
        raise MissingLibraryError("prometheus-client is not installed", "prometheus-client")
    positive(context.params, "interval")
    return await asyncio.get_running_loop().run_in_executor(None, _measure, context)


def check_dest(given: str) -> str:
    """The file to write. Raises OptionsError, PathError."""
    dest = normal_path(given)
    if not dest.endswith(_SUFFIX):
        raise OptionsError(f"dest {dest} must end in {_SUFFIX}. The node exporter ignores other files.")
    if not is_dir(os.path.dirname(dest)):
        raise PathError(
            f"dest: directory {os.path.dirname(dest)} does not exist. Use the node exporter's "
            "--collector.textfile.directory.",
            error="path_not_found",
        )
    return dest


def write_samples(
    dest: str,
    samples: t.Sequence[metrics.Sample],
    *,
    check: bool = False,
    some: bool = False,
    retired: metrics.Places = (),
) -> tuple[str, str]:
    """Write the file, unless `check` is set. Returns its text before and after. The rest: as in `metrics.merged`."""
    with os_errors(dest), locked_directory(os.path.dirname(dest), _PATIENCE) as locked:
        if not locked:
            raise LockedError(
                f"Cannot write {dest}: another process has held the directory lock for {_PATIENCE:g} s. Find the "
                "process with lslocks, resume or stop it, then run again."
            )
        before = earlier(dest)
        try:
            after = metrics.merged(before, samples, some=some, retired=retired)
        except ValueError as exc:
            raise OptionsError(
                f"dest: {dest} was not written by this module: {exc}. Choose another file name."
            ) from exc
        if not check and after != before:
            replace_file(dest, after.encode(), mode=_MODE)
    return before, after


def _place(path: str | None, run: Json) -> str:
    """What a run was about: a repository, or without one a standby site."""
    if not path:
        return str(run["details"].get("site") or "")
    return parse_address(path)


def _measure(context: Context) -> Outcome:
    params = context.params
    dest = check_dest(params["dest"])
    run = read_report(params["report"], "report") if params["report"] else None
    found: Json = {"accounts": [], "problems": []}
    unreadable, repositories = None, {}
    try:
        if params["path"]:
            opened = open_accounts(params)
            found = overview_of(opened, limits=Limits(now=time.time()))
            repositories = {one.repository.address: one.repository for one in opened.readers}
    except (PathError, UnreadableError, StoreError) as exc:
        if run is None:
            raise
        unreadable = exc if isinstance(exc, UnreadableError) else None
        # The run has said so itself. That it failed is what the figures must show now.
    samples: list[metrics.Sample] = []
    listed = (run or {}).get("details", {}).get("listed_places") or {"accounts": [], "places": []}
    places, names = (
        {str(parse_place(one)) for one in listed["places"]},
        set(map(account_directory_name, listed["accounts"])),
    )
    retired = set()
    for account in found["accounts"]:
        own = list(metrics.of_account(account, found["problems"], params["interval"]))
        if superseded := "superseded_by" in account:
            retired.add((own[0].labels["place"], account["account"]))
        else:
            samples += own
        updates = not context.check_mode and names & {os.path.basename(account["directory"]), account["named"]}
        for one in repositories[account["directory"]].copies(places if updates else None):
            if one.retired or superseded:
                retired.add((one.place, account["account"]))
            else:
                samples += metrics.of_copy(account, one.place, one.newest, params["interval"])
    if run is not None:
        samples += metrics.of_run(run, _place(params["path"], run))
        for part in run.get("details", {}).get("copy_and_prune", ()):
            place = str(parse_place(part["place"])) if part["place"] else _place(params["path"], run)
            samples += metrics.of_part(run, part, place)
        samples += metrics.of_sites(run) if run["verb"] == _SITES and run["streams"] else ()
    before, after = write_samples(dest, samples, check=context.check_mode, retired=retired)
    accounts = [account["account"] for account in found["accounts"]]
    diff = {"before_header": dest, "after_header": dest, "before": before, "after": after}
    sentence = metrics_sentence(dest, len(accounts), changed=after != before, check=context.check_mode)
    return Outcome(
        after != before, {"dest": dest, "accounts": accounts}, diff=diff, failure=unreadable, sentence=sentence
    )
