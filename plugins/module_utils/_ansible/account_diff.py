# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that compares a declared account with a live one, or with a backup."""

from __future__ import annotations

import asyncio
import typing as t

from .._base.notes import Note
from .._base.text import count, listing
from .._declared.account import DeclaredAccount, parse_account
from .._declared.drift import Difference, differences
from .._declared.files import read_account
from .._nats.model import Json
from .._nats.session import Session
from .._repository.errors import BackupError
from .._repository.local.directory import normal_path
from .account_export import CHOSEN, chooser, chosen_account
from .argspec import OPENS, ArgumentSpec, named
from .module import Context, Outcome

#: Where the declared account is.
DECLARED: dict[str, t.Any] = {"path": {"type": "path"}, "declared": {"type": "dict"}}
KINDS = ("missing", "extra", "drifted")
ACCOUNT_DIFF = ArgumentSpec(
    {
        **DECLARED,
        "backup": {"type": "path"},
        "set": {"type": "str"},
        "fail_on": {"type": "list", "elements": "str", "choices": list(KINDS), "default": []},
        **CHOSEN,
        **OPENS,
    },
    mutually_exclusive=(("path", "declared"),),
    required_one_of=(("path", "declared"),),
    required_by={"set": ("backup",)},
)


class DriftError(BackupError):
    """The account is not as declared, and the user wants to fail then."""

    error = "not_as_declared"


def declared_account(path: str | None, declared: t.Any) -> DeclaredAccount:
    """The account in the options `path` (a file or a directory) or `declared`. Raises OptionsError."""
    return read_account(normal_path(path)) if path else parse_account([("", declared)])


async def account_diff(context: Context) -> Outcome:
    """The work of jetstream_account_diff."""
    params = context.params
    streams = named(params)
    declared = declared_account(params["path"], params["declared"])
    warnings = declared.warnings
    if params["backup"]:
        from .shared.backup_account import backup_account  # noqa: PLC0415  it loads slowly

        backup = await asyncio.get_running_loop().run_in_executor(
            None, backup_account, params, streams, declared.streams
        )
        selector = backup.selector
        declared = declared.only(chooser(selector))
        found, line, where = backup.streams, backup.line, backup.where
        unknown = {name: reason for name, reason in backup.absent.items() if name in declared.streams}
        declared = declared.only(lambda name: name not in unknown)
        warnings += tuple(
            Note(
                "not_compared",
                f"stream {name} was not compared: it is not in the backup ({why}).",
                cause="not_in_backup",
                stream=name,
            )
            for name, why in unknown.items()
        )
        result = differences(declared, found, line)
    else:
        from .._declared.limits import limits_for  # noqa: PLC0415  it loads slowly

        async with Session(context.connection) as session:
            selector, live = await chosen_account(session, params, declared.streams)
            declared, found = declared.only(chooser(selector)), live.found
            line, where = session.js.line, f"account {session.account_name or session.account}"
            result = differences(declared, found, line)
            if doubts := {doubt for one in result for doubt in one.doubts}:
                result = differences(declared, found, line, await session.run(lambda js: limits_for(js, doubts)))
    counts = {kind: sum(one.kind == kind for one in result) for kind in KINDS}
    sentence = diff_sentence(result, where)
    failing = [one for one in result if one.kind in params["fail_on"]]
    return Outcome(
        changed=False,
        values={"differences": [shown(one) for one in result], "summary": counts, "as_declared": not result},
        diff=[
            {"before_header": one.label, "after_header": one.label, "before": one.before, "after": one.after}
            for one in result
        ],
        warnings=(*selector.warnings(), *warnings),
        failure=DriftError(sentence) if failing else None,
        sentence=sentence,
    )


def shown(one: Difference) -> Json:
    """A difference as the modules return it."""
    return {
        "kind": one.kind,
        "object": one.label,
        "stream": one.stream,
        "consumer": one.consumer,
        "there": one.before,
        "declared": one.after,
    }


def diff_sentence(found: t.Sequence[Difference], where: str) -> str:
    """One sentence about all differences."""
    if not found:
        return f"No drift: {where} matches the declaration."
    parts = []
    for kind in KINDS:
        labels = [one.label for one in found if one.kind == kind]
        if labels:
            parts.append(f"{count(len(labels), kind + ' object')} ({listing(labels, 3)})")
    return f"Found {count(len(found), 'difference')} between the declaration and {where}: {'; '.join(parts)}."
