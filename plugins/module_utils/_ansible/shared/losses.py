# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the live streams with the backups and the saved cluster state that the options of a module name."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import math
import os
import re
import typing as t

from ..._backup.continuity import with_answers
from ..._base.batch import WORKERS
from ..._base.notes import Note
from ..._base.paths import is_address
from ..._base.threads import overlapping
from ..._base.times import parse_ns, time_text
from ..._cluster.accounts import AccountIndex
from ..._cluster.findings.losses import NOT_COMPARED, PURGES, Accepted, Earlier, Losses, find_losses
from ..._cluster.picture.inventory import KnownBackup, newest
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, OptionsError
from ..._nats.listing import AT_ONCE
from ..._repository.checks.evidence import Stored, is_urgent, restores_since
from ..._repository.checks.reader import Opener, Query, opened_directory
from ..._repository.errors import BackupError
from ..._repository.local import merge_log
from ..._repository.local.directory import STREAM_FILES
from ..._repository.local.vanished import known_kind
from ..._repository.repository import never
from ..._snapshot.states import Key, State, time_ns
from ..._snapshot.verdict import Evidence, judge
from ..._store.place import StoreError
from ..module import Context
from . import inventory
from .inventory import History

if t.TYPE_CHECKING:
    from ..._repository.timeline.search import Search
    from .place_streams import StoredHistory

_BETWEEN, _AT = " > ", " @ "
_PURGES = re.compile(f"{PURGES}(?: ([0-9]{{1,20}}))?")
# The events after which the stream should still have the messages. A changed configuration is a decision.
_EVENTS = ("purged", "deleted", "recreated", "rolled_back", "restored")
# For so many sources of a stream, the server is asked for messages. The others count as open.
_MOST_ASKED = 12
#: Opens the JetStream API of an account, and yields it with the account's ID; `None` if there is no login for it.
Login = t.Callable[[str], t.Optional[t.AsyncContextManager[tuple[JetStream, str]]]]


def given_up(context: Context, accounts: AccountIndex) -> list[Accepted]:
    """The streams of `given_up`, with or without `@ SEQUENCE` and `@ TIME`. Raises OptionsError for wrong entries."""
    found = []
    for one in map(parse_given_up, context.params["given_up"]):
        # Runbooks store entries with a time. Before 1.3.0, those had the account's name at that time.
        lookup = accounts.of_stored if one.until else accounts.of_input
        account = lookup(one.account)
        if account == one.account and _BETWEEN in account:
            # The entry of a consumer.
            owner, _between, stream = account.rpartition(_BETWEEN)
            account = f"{lookup(owner)}{_BETWEEN}{stream}"
        found.append(dataclasses.replace(one, account=account))
    return found


def parse_given_up(label: str) -> Accepted:
    """An entry of `given_up`, with the account as it names it. Raises OptionsError."""
    account, between, rest = label.rpartition(_BETWEEN)
    stream, *limits = (one.strip() for one in rest.split(_AT))
    sequence, until = (*limits, "", "")[:2]
    moment, purges = time_ns(until), _PURGES.fullmatch(sequence)
    named = between and account.strip() and stream
    limited = len(limits) <= 2 and bool(limits) == bool(sequence.isdecimal() or purges) and bool(until) == bool(moment)
    if not (named and limited):
        raise OptionsError(
            f"given_up: {label!r} is not a valid entry. Use ACCOUNT > STREAM, as shown in the findings. To accept "
            "only the loss of messages after a sequence, use ACCOUNT > STREAM @ SEQUENCE. To limit that to messages "
            "stored before a time, use ACCOUNT > STREAM @ SEQUENCE @ 2026-11-22T10:15:00Z. To accept only purges, use "
            f"ACCOUNT > STREAM @ {PURGES}."
        )
    last_seq = int(sequence) if sequence.isdecimal() else None
    extent = int(purges[1]) if purges and purges[1] else None
    return Accepted(account.strip(), stream, last_seq, moment / 1e9 if moment else None, bool(purges), extent)


def _account_of(path: str) -> str:
    """The directory of the account, if a backup is in a set."""
    return os.path.dirname(os.path.dirname(path))


def _content(state: State) -> tuple[int, int]:
    """Tells the recovery points of a stream apart. A purge keeps the time of the last message."""
    return state.last_ts, state.messages


def _openers(history: StoredHistory) -> list[Opener]:
    from ..._repository.remote.check import StoreReader  # noqa: PLC0415  only stores need it, and it loads slowly
    from ..._repository.remote.repository import StoreRepository  # noqa: PLC0415

    repository = StoreRepository(history.store, history.directory, lambda: history.identities)
    reader = StoreReader(repository, Query(), history.heads)
    reader.warnings = history.warnings
    return reader.openers()


def _downloaded(history: StoredHistory, backup: KnownBackup) -> t.ContextManager[str]:
    from ..._repository.remote.outline import scratch_files  # noqa: PLC0415  as in _openers

    return scratch_files(history.open(backup.path.split("/")[-2]), backup.stream, STREAM_FILES)


@dataclasses.dataclass
class _Source:
    """`backup`: the one of `earlier`, or the newest one for a picture. `stored`: its messages, if they can be read."""

    earlier: Earlier
    backup: KnownBackup | None
    stored: Stored | None = None

    def add(self, **evidence: t.Any) -> None:
        self.earlier = dataclasses.replace(self.earlier, evidence=self.earlier.evidence._replace(**evidence))


class Comparison:
    """Collects the sources for each stream, asks the accounts what those leave open, and finds the losses.

    `remote`: the accounts in an object store. `only`: the one account to compare. It reads, so create it in a thread.
    """

    def __init__(
        self, context: Context, known: inventory.Evidence, remote: t.Iterable[StoredHistory], only: str = ""
    ) -> None:
        self._known, self._accounts, self._only = known, known.accounts, only
        self._remote = {os.path.dirname(one.sets[-1].path): one for one in remote}
        self._histories = [*inventory.histories(context), *self._remote.values()]
        self._by_path = {os.path.dirname(one.sets[-1].path): one for one in self._histories if one.sets}
        self._newest = {(one.account, one.stream): one for one in newest(known.backups)}
        self._logs_in, self._log = functools.cache(merge_log.in_account), functools.cache(self._read_log)
        self._accepted = given_up(context, known.accounts)
        self._unproven: dict[Key, str] = {}
        self._sources: list[_Source] = []
        #: The timelines show an open loss after each of these times, or could not be read after it.
        self._unsettled: list[int] = []
        last = known.last
        # A backup in the directory from before a rename remains evidence until a later cluster state proves that
        # nothing was lost. No backup run updates it, so it must not count for longer.
        self._proven = last.taken if last and not last.without_backups else 0.0
        self._ended = inventory.superseded_at(self._histories)
        for is_current in (True, False):
            for one in newest(one for one in known.backups if (self._ended(one) == math.inf) == is_current):
                self._add(one)
        histories = list(self._by_path.values())
        for history, search in zip(histories, overlapping(self._search, histories, WORKERS if self._remote else 1)):
            self._add_noted(history)
            if search is not None:
                self._add_timeline(history, search)
        for state in (one for one in (last.states if last else ()) if only in ("", one.account)):
            pictured = Earlier(state, last.taken if last else 0, proves=bool(self._proven))
            self._sources.append(_Source(pictured, self._newest.get(state.key)))

    @property
    def warnings(self) -> list[Note]:
        """About backups that cannot be used."""
        return [*self._known.warnings, *(note for one in self._histories for note in one.warnings)]

    def settled_until(self, now_ns: int) -> str | None:
        """The time from which a later run has to read the timelines."""
        at = min([now_ns, *self._unsettled])
        return time_text(at) if at and self._by_path else None

    def _read_log(self, path: str, stream: str) -> merge_log.Merges:
        if history := self._by_path.get(_account_of(path)):
            return history.logs.merges(stream)
        return merge_log.of_backup(path, self._logs_in).read_if_listed()

    def last_merge(self, stream: State) -> int:
        """The time of a stream's last merge, from the merge log beside its newest backup."""
        log = self._log(backup.path, stream.stream) if (backup := self._newest.get(stream.key)) else ()
        merges = (one.at for one in log if one.produced(stream.created) and not one.plain)
        return max(merges, default=stream.traits.merged)

    def _add(self, backup: KnownBackup, stored: Stored | None = None, **fields: t.Any) -> None:
        if self._only not in ("", backup.account) or self._ended(backup) <= self._proven:
            return
        earlier, remote = dataclasses.replace(backup.earlier(), **fields), self._remote.get(_account_of(backup.path))
        if not earlier.recovery_point:
            files = functools.partial(_downloaded, remote, backup) if remote else None
            stored = Stored(earlier.state, files) if files else Stored.at(earlier.state, backup.path)
        self._sources.append(_Source(earlier, backup, stored))

    def _add_noted(self, history: History) -> None:
        """Add the sets that backup runs have protected, and the losses that were accepted there."""
        if (about := history.sets[-1].about) is None:
            return
        account = self._owner(history)
        for stream, gone in about.vanished.items():
            if gone.given_up:
                # The run that accepts a loss also backs the stream up. Those messages are not given up.
                is_current = gone.exists and stream in about.streams and about.streams[stream].status == "current"
                spared = f"{history.sets[-1].path}/{stream}" if is_current else None
                until = parse_ns(gone.given_up) / 1e9
                self._accepted.append(Accepted(account, stream, until=until, in_set=True, spared=spared))
                continue
            for name in gone.sets:
                if backup := history.lost(name, stream):
                    since = parse_ns(gone.noticed(name)) / 1e9
                    self._add(backup.renamed(self._accounts), evidence=Evidence(known=known_kind(gone)), lost_by=since)

    def _owner(self, history: History) -> str:
        about = history.sets[-1].about
        return self._accounts.of_stored((about and about.account) or history.name)

    @property
    def _since(self) -> int:
        """A saved cluster state spares the sets that its run has seen."""
        return self._known.last.settled_ns if self._known.last and self._proven else 0

    def _search(self, history: History) -> Search | BackupError | StoreError | None:
        """Read the timeline of an account. It runs in a thread, and changes nothing here."""
        from ..._repository.timeline.search import AccountHistory, Search  # noqa: PLC0415  it loads slowly

        if self._only not in ("", self._owner(history)):
            return None
        address = os.path.dirname(history.sets[-1].path)
        try:
            remote = self._remote.get(address)
            openers = _openers(remote) if remote else [functools.partial(opened_directory, one) for one in history.sets]
            return Search(AccountHistory(address, openers, history.logs.merges).since(self._since), ["*"], [], never)
        except (BackupError, StoreError) as exc:
            return exc

    def _add_timeline(self, history: History, search: Search | BackupError | StoreError) -> None:
        """Add the recovery point before each open loss."""
        from ..._repository.timeline.points import Point  # noqa: PLC0415  only repositories need it, and it loads slowly

        last, address = self._known.last, os.path.dirname(history.sets[-1].path)
        account, since = self._owner(history), self._since
        if isinstance(search, Exception):
            text = f"Cannot look for losses before the newest backup set of {address}: {search}"
            history.warnings.append(Note("not_compared", text, cause="timeline", account=account))
            self._unproven.update({key: NOT_COMPARED for key in self._newest if key[0] == account})
            self._unsettled.append(since)
            return
        history.warnings += search.warnings
        self._unsettled += [since] if search.warnings else []
        if last and since and history.sets[0].finished_ns < since:
            earlier = last.unproven.items()
            self._unproven.update(one for one in earlier if one[0][0] == account and one[1] != NOT_COMPARED)
        self._unproven.update({(account, stream): cause for stream, cause in search.ambiguities()})
        noted = {(one.earlier.state.key, _content(one.earlier.state)) for one in self._sources if one.earlier.protected}
        for stream, event in sorted(search.losses(), key=lambda one: -one[1].messages):
            if not (isinstance(point := event.earlier, Point) and event.kind in _EVENTS):
                continue
            # Before 1.4.0, a saved cluster state proved that much, and said nothing about purges.
            is_cleared = not since and event.kind != "purged" and event.later.first_ns < self._proven * 1e9
            if is_cleared:
                continue
            # Also if the live stream has the messages again. It can lose them before they are backed up.
            self._unsettled.append(point.recovery_ns)
            if ((account, stream), _content(point.state)) in noted:
                continue
            path, state = f"{address}/{point.set_names[0]}/{stream}", point.state
            backup = KnownBackup(
                account, stream, path, point.first_ns / 1e9, state=state, id=point.chain, place=point.place
            )
            self._add(
                backup,
                search.stored(point),
                evidence=Evidence(known=event.known),
                recovery_point=time_text(point.recovery_ns),
                is_rough=event.is_rough,
                extent=event.extent,
                lost_by=event.later.first_ns / 1e9,
            )

    def _add_restores(self, source: _Source, now: State, target: str = "") -> None:
        """`target`: the live stream's in merge logs, if a login has shown it."""
        if (backup := source.backup) is None or not (log := self._log(backup.path, now.stream)):
            return
        account = backup.state.account if backup.state else backup.account
        merges = (
            merge_log.in_effect(log, target, now)
            if target
            else merge_log.without_login(log, backup.place, account, now)
        )
        before = source.earlier.state
        before = dataclasses.replace(before, seen_ns=before.seen_ns or int(source.earlier.taken * 1e9))
        source.add(restores=restores_since(before, backup.id, merges, backup.state.seen_ns if backup.state else 0))

    async def ask(self, live: t.Mapping[Key, State], reachable: t.Container[Key], login: Login, at_ns: int) -> None:
        """Add what the merge logs show, and the messages of the `reachable` streams."""
        wanting: dict[str, dict[str, list[_Source]]] = {}

        def from_logs() -> None:
            for source in (one for one in self._sources if one.earlier.state.key in live):
                now = live[source.earlier.state.key]
                source.add(at_ns=at_ns, corrupt=source.earlier.corrupt.count)
                self._add_restores(source, now)
                verdict = judge(source.earlier.state, now, source.earlier.evidence)
                if now.key in reachable and (verdict.wants or verdict.is_loss):
                    wanting.setdefault(now.account, {}).setdefault(now.stream, []).append(source)

        await asyncio.to_thread(from_logs)
        logins, requests = asyncio.Semaphore(AT_ONCE), asyncio.Semaphore(AT_ONCE)

        async def of_stream(api: JetStream, account_id: str, now: State, sources: list[_Source]) -> None:
            async with requests:
                for source in sources[:_MOST_ASKED]:
                    self._add_restores(source, now, merge_log.target_of(api, account_id, now.stream))
                    before, evidence = source.earlier.state, source.earlier.evidence
                    # A download needs signs of a loss.
                    is_near = not is_address(source.earlier.path) or is_urgent(judge(before, now, evidence), evidence)
                    found = await with_answers(api, before, now, evidence, source.stored if is_near else None)
                    source.add(**found._asdict())

        async def of_account(account: str, streams: t.Mapping[str, list[_Source]]) -> None:
            # Other findings name a login that fails, and the verdicts say what they lack.
            with contextlib.suppress(NatsError):
                async with logins, login(account) or contextlib.AsyncExitStack() as opened:
                    if isinstance(opened, tuple):
                        asked = (of_stream(*opened, live[account, name], own) for name, own in streams.items())
                        for failure in filter(None, await asyncio.gather(*asked, return_exceptions=True)):
                            raise failure

        await asyncio.gather(*(of_account(*one) for one in wanting.items()))

    def losses(
        self, live: t.Mapping[Key, State], at_ns: int, known_elsewhere: t.Container[Key], unlisted: str = ""
    ) -> Losses:
        """The findings. It may wait for an object store, so call it in a thread."""
        last = self._known.last
        # A cluster state that was saved with a warning has found a loss after the accepted one.
        accepted = [
            one
            for one in self._accepted
            if not (
                last
                and one.purges
                and one.until
                and (one.account, one.stream) in last.doubted
                and one.until < last.taken
            )
        ]
        found = find_losses(
            live.values(),
            [one.earlier for one in self._sources if one.earlier.path],
            [one.earlier for one in self._sources if not one.earlier.path],
            older=inventory.older_backups(self._histories, self._accounts),
            last_merge=self.last_merge,
            known_elsewhere=known_elsewhere,
            unlisted=unlisted,
            accepted=accepted,
            at_ns=at_ns,
            accounts=self._accounts,
        )
        earlier = {key: cause for key, cause in self._unproven.items() if key in live}
        return found._replace(unproven=dict(sorted({**earlier, **found.unproven}.items())))
