# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The orphaned replicas of other streams that a restore could destroy.

A server whose meta log is longer than the leader's ignores the leader, and so keeps streams that the cluster does not
know. Every restore extends the leader's log. If the server then catches up from a snapshot, it deletes those streams in
all accounts (`applyMetaSnapshot` in nats-server).
"""

from __future__ import annotations

import dataclasses
import os
import typing as t

from ..._base.files import UnreadableError
from ..._base.paths import account_directory_name, wrong_in_name
from ..._base.text import count, listing
from ..._base.threads import in_thread
from ..._repository.checks.backup import inspect
from ..._repository.errors import RestoreError
from ..._repository.local.directory import normal_path
from ..._repository.local.sets import LATEST
from ..._snapshot.states import of_backup
from ..model import Orphan, RestoreOptions
from .strays import has_all


async def orphans_at_risk(
    options: RestoreOptions, directory: str, discarded: t.Container[str] = ()
) -> tuple[Orphan, ...]:
    """The orphaned replicas at risk, with `expendable` set.

    `directory` contains the stream backups of this run. `discarded`: streams that it replaces without a safety backup.
    """

    def judge(orphan: Orphan, stop: t.Callable[[], bool]) -> Orphan:
        named = not {orphan.values["account"], orphan.values["name"]}.isdisjoint(options.accept_loss_of)
        accepted = named or (orphan.own_account and orphan.stream in discarded)
        expendable = accepted or any(_contains(path, orphan, stop) for path in _backups_of(orphan, directory))
        return dataclasses.replace(orphan, expendable=expendable)

    found = options.strays.at_risk if options.strays else ()
    return await in_thread(lambda stop: tuple(judge(one, stop) for one in found)) if found else ()


def _backups_of(orphan: Orphan, directory: str) -> list[str]:
    """Where the layouts of jetstream_salvage and of a repository keep the stream."""
    if wrong_in_name(orphan.stream):
        return []
    parent, account = os.path.dirname(directory), account_directory_name(orphan.values["account"])
    directories = [directory] if orphan.own_account else []
    directories += [os.path.join(parent, account), normal_path(os.path.join(os.path.dirname(parent), account, LATEST))]
    return [os.path.join(one, orphan.stream) for one in dict.fromkeys(directories)]


def _contains(path: str, orphan: Orphan, stop: t.Callable[[], bool]) -> bool:
    """Whether an intact backup has all messages of the replica. Data that is still in an object store is unverified."""
    try:
        backup = inspect(path, "quick", stop)
    except UnreadableError:
        return False  # another user can own the directory of another account
    state = of_backup("", orphan.stream, backup.state, {})
    return backup.valid and all(has_all(state, copy) for copy in orphan.copies)


def refusal_for(stream: str, orphans: t.Sequence[Orphan], accepted: t.Iterable[str]) -> RestoreError | None:
    """The error for a restore that changes `stream`, if it could lose messages of other streams."""
    unsaved = [one.values for one in orphans if not (one.expendable or one.is_of(stream))]
    if not unsaved:
        return None
    servers = listing(sorted({one["server"] for one in unsaved}))
    names = listing([f"{one['name']} ({count(one['messages'], 'message')})" for one in unsaved])
    # Such an entry is no error by itself: its replica is gone when the same command runs again.
    unmatched = sorted(set(accepted) - {one.values[key] for one in orphans for key in ("account", "name")})
    hint = f" These entries match no orphaned replica: {listing(unmatched)}." if unmatched else ""
    return RestoreError(
        f"Cannot restore stream {stream}: any restore can make {servers} delete orphaned replicas whose messages are "
        f"in no verified backup: {names}. Salvage them with jetstream_salvage and replicated: true, then restore the "
        "salvaged backups. The assess runbook prints the commands. If they are saved elsewhere or not needed, name "
        f"them in accept_loss_of.{hint}",
        error="stray_copy",
        values={"stray_copies": [one.values for one in orphans]},
    )
