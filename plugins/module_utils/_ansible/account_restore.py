# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_account_restore: what it does with its options, and what it returns."""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from .._base.threads import in_thread
from .._base.times import with_both_names
from .._nats.errors import OptionsError
from .._nats.session import Session
from .._nats.subscriptions import TO_CHANGE_STREAMS
from .._repository.errors import CriticalWarningError, RestoreError
from .._repository.local.vanished import lacking
from .._repository.repository import Repository
from .._repository.results import RestoreResult, recovery_times, restore_json, summary_of_failures
from .._repository.selection import is_one_name
from .._restore.account import AccountRestore, AccountRestoreOptions
from .._restore.errors import nothing_done
from .argspec import OPENS, ArgumentSpec, named
from .module import Context, Outcome
from .shared.restore import RESTORE, check_chunk, restore_diff, restore_options, selection_warnings, stray_finder
from .shared.restore_source import AccountSource, account_source, restoring
from .shared.sentences import restore_sentence

ACCOUNT_RESTORE = ArgumentSpec(
    {
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "str", "default": "auto"},
        "on_error": {"type": "str", "choices": ["continue", "stop"], "default": "continue"},
        "on_conflict_streams": {"type": "list", "elements": "str"},
        "stale": {"type": "bool", "default": False},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        **OPENS,
        **RESTORE,
    }
)
_DONE = {
    "would_create": "created",
    "would_replace": "replaced",
    "would_merge": "merged",
    "would_finish": "finished",
    "would_reset": "reset",
}


async def account_restore(context: Context) -> Outcome:
    """The work of jetstream_account_restore."""
    params = context.params
    parallel = params["parallel"]
    if parallel != "auto" and not (parallel.isdecimal() and int(parallel) > 0):
        raise OptionsError(f"parallel must be auto or a positive integer, not {parallel!r}.")
    streams = named(params)
    for name in ("until", "since"):
        if (params[name] or "").strip().isdigit() and not is_one_name(streams):
            raise OptionsError(
                f"{name} is a sequence number, which applies to a single stream. Select only that stream, or specify "
                "a time."
            )
    options = AccountRestoreOptions(
        streams=streams,
        exclude=tuple(params["exclude"]),
        parallel=0 if parallel == "auto" else int(parallel),
        on_error=params["on_error"],
        on_conflict_streams=None if params["on_conflict_streams"] is None else frozenset(params["on_conflict_streams"]),
        stale=params["stale"],
        stream=restore_options(params),
    )
    if params["set"] and params["before"]:
        raise OptionsError("set and before are mutually exclusive. Specify a backup set or a point in time.")
    source = account_source(params)
    return await restoring(context, source.address, functools.partial(_restore_account, context, options, source))


async def _restore_account(
    context: Context, options: AccountRestoreOptions, source: AccountSource, repository: Repository
) -> Outcome:
    params = context.params
    path, chosen, options, _moment = await in_thread(lambda _stop: source.open(repository, options))
    skipped = source.skipped(repository, chosen)
    async with Session(context.connection) as session, stray_finder(context, session) as (strays, notes):
        check_chunk(session, params)
        await session.js.connection.subscriptions.require(TO_CHANGE_STREAMS)
        options = dataclasses.replace(
            options, stream=dataclasses.replace(options.stream, strays=strays, repository=repository)
        )
        if options.stream.critical.kinds and not context.check_mode:
            await _refuse_critical_warnings(session, path, options)
        restore = AccountRestore(session, path, options, check=context.check_mode)
        results = await restore.run()
        account = session.account
    lost = lacking(chosen, restore.selector) if chosen else []
    absent = sorted(restore.behind.keys() - {result.stream for result in results})
    lost += [restore.behind[name].warning(name) for name in absent if name in restore.selector]
    reached = [result.recovery_point for result in results if result.recovery_point]
    idle = (*restore.selector.warnings("backup"), *selection_warnings(results, options.stream.selection))
    statuses = [_DONE.get(result.status, result.status) for result in results]
    refused = {
        key: {one["name"]: one for result in results for one in getattr(result.failure, "values", {}).get(key, ())}
        for key in ("stray_copies", "unloadable_streams")
    }
    names = (
        "created",
        "replaced",
        *(("merged",) if params["on_conflict"] == "merge" or "merged" in statuses else ()),
        "finished",
        *(("reset",) if params["reset_consumers"] else ()),
        "unchanged",
        "skipped",
        "failed",
    )
    return Outcome(
        changed=any(result.changed for result in results),
        values={
            "path": repository.address_of(path),
            "account": account,
            "streams": [restore_json(result) for result in results],
            "summary": {name: statuses.count(name) for name in names},
            **({"recovery_point": min(reached)} if reached else {}),
            **({} if "failed" in statuses else recovery_times(results)),
            **{key: list(found.values()) for key, found in refused.items() if found},
            **(with_both_names({"set": chosen.name, "set_finished_at": chosen.finished_at}) if chosen else {}),
        },
        diff=restore_diff(results),
        warnings=(*skipped, *idle, *(warning for result in results for warning in result.warnings), *lost, *notes),
        raised=tuple(note for result in results for note in getattr(result.failure, "warnings", ())),
        failure=_failure(results) or nothing_done(results, options.stream.selection),
        sentence=restore_sentence(results, context.took),
    )


async def _refuse_critical_warnings(session: Session, path: str, options: AccountRestoreOptions) -> None:
    """Look at every stream before the first one is restored. Raises the error of a warning that counts as one."""
    looking = dataclasses.replace(options, stream=dataclasses.replace(options.stream, verify="quick"))
    results = await AccountRestore(session, path, looking, check=True).run()
    failures = [result.failure for result in results if isinstance(result.failure, CriticalWarningError)]
    warnings = options.stream.critical.among(warning for result in results for warning in result.warnings)
    if failures or warnings:
        text = failures[0].message if failures else f"{options.stream.critical.reason(warnings)} Nothing was changed."
        raise CriticalWarningError(text, warnings=[*(note for one in failures for note in one.warnings), *warnings])


def _failure(results: t.Sequence[RestoreResult]) -> RestoreError | None:
    text, word = summary_of_failures(results, "restored")
    return RestoreError(text, error=word or "restore_incomplete") if text else None
