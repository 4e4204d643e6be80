# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How a runbook calls modules, and what every result of a module says."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from ..report import Json, ResultEntry, result_entry, sentence_of
from . import results
from .results import Result

#: The `error` of a result if the module's collection is not installed.
NO_MODULE = "no_such_module"

R = t.TypeVar("R", bound=Result)
T = t.TypeVar("T", bound=t.Mapping[str, object])


class StoredRecords(t.TypedDict, total=False):
    """`taken`: the time of the saved cluster state, if there is one. `streams`, `account_ids`: a part of it."""

    taken: float | None
    clock_offset: float
    streams: list[Json]
    account_ids: dict[str, str]
    given_up: list[str]
    repairs: list[str]


class Written(Result, total=False):
    """The result of runbook_write."""

    defaults: dict[str, str]
    unwritable: list[Json]
    records: StoredRecords


class ServerStore(Result, total=False):
    """The result of runbook_server_store."""

    store: str
    target: str
    fingerprint: str
    content: str
    next: int | None
    size: int
    free: int
    total: int
    old_stores: list[str]


class Service(Result, total=False):
    """The result of ansible.builtin.service. `status`: the properties of a systemd unit."""

    status: dict[str, str]


class Module(str, t.Generic[R]):
    """The name of a module. Its type says what the module returns."""

    __slots__ = ()


ACCOUNT_APPLY = Module[results.Apply]("jetstream_account_apply")
ACCOUNT_BACKUP = Module[results.AccountBackup]("jetstream_account_backup")
ACCOUNT_DIFF = Module[results.Diff]("jetstream_account_diff")
ACCOUNT_HOLD = Module[results.Recovery]("jetstream_account_hold")
ACCOUNT_RECOVER = Module[results.Recovery]("jetstream_account_recover")
ACCOUNT_RESTORE = Module[results.Restore]("jetstream_account_restore")
BACKUP_COPY = Module[results.Copy]("jetstream_backup_copy")
BACKUP_INFO = Module[results.Backups]("jetstream_backup_info")
BACKUP_PRUNE = Module[results.Prune]("jetstream_backup_prune")
BACKUP_REPORT = Module[results.Overview]("jetstream_backup_report")
CLUSTER_INFO = Module[results.Picture]("jetstream_cluster_info")
INFO = Module[results.Info]("jetstream_info")
META_RESCUE = Module[results.Rescue]("jetstream_meta_rescue")
PEER_EVACUATE = Module[results.Evacuation]("jetstream_peer_evacuate")
PEER_REMOVE = Module[results.Removal]("jetstream_peer_remove")
SALVAGE = Module[results.Salvage]("jetstream_salvage")
SITE_FAILOVER = Module[results.Takeover]("jetstream_site_failover")
SITE_INFO = Module[results.SiteInfo]("jetstream_site_info")
SITE_MIRROR = Module[results.SiteMirror]("jetstream_site_mirror")
SITE_REJOIN = Module[results.Rejoin]("jetstream_site_rejoin")
SITE_SWITCH = Module[results.Takeover]("jetstream_site_switch")
SITE_SYNC = Module[results.SiteSync]("jetstream_site_sync")
STREAM_RESTORE = Module[results.Restore]("jetstream_stream_restore")
ACCOUNTS = Module[results.Accounts]("runbook_accounts")
WRITE = Module[Written]("runbook_write")
SERVER_STORE = Module[ServerStore]("runbook_server_store")
COMMAND = Module[results.Command]("ansible.builtin.command")
FILE = Module[Result]("ansible.builtin.file")
FIND = Module[results.Find]("ansible.builtin.find")
SERVICE = Module[Service]("ansible.builtin.service")
SLURP = Module[results.Slurp]("ansible.builtin.slurp")
STAT = Module[results.Stat]("ansible.builtin.stat")
UNARCHIVE = Module[Result]("ansible.builtin.unarchive")


class Call(t.NamedTuple):
    """What a module gets for one account, as in `Ask`. `alone`: no other call may run at the same time."""

    account: str
    options: t.Mapping[str, object]
    login: Json | None = None
    alone: bool = False


class Ask(t.Protocol):
    """Runs a module on the host and returns its result, also if the module failed."""

    def __call__(
        self,
        module: Module[R],
        options: t.Mapping[str, object] | list[Call],
        login: Json | None = None,
        *,
        check: bool = False,
        real: bool = False,
    ) -> R:
        """Options without a value are left out. `login`: connection options; by default those of the play.

        `check`: in check mode. `real`: not in check mode, even if the run is.
        A list of calls is for `each`.
        """


class Host(t.Protocol):
    """An inventory host. Both methods raise HostError."""

    name: str

    def variable(self, name: str) -> str:
        """The value that a variable has for this host; empty if it has none."""

    def run(self, module: Module[R], options: Json, seconds: float, *, check: bool = False, no_log: bool = False) -> R:
        """Run a module there, and return its result, also if the module failed."""


class FatalError(InputError):
    """A module could not do its work at all. That stops a plan, even if the plan can do without the result."""


def each(ask: Ask, module: Module[R], calls: t.Iterable[Call], *, check: bool = False) -> list[R]:
    """Run a module for several accounts, and return their results in the same order.

    One start of the module serves all of them, and a few run at a time.
    """
    calls = list(calls)
    if len(calls) < 2:
        return [ask(module, one.options, one.login, check=check) for one in calls]
    return t.cast("list[R]", t.cast("Json", ask(module, calls, check=check))["results"])


def results_in(value: t.Any) -> t.Iterator[Json]:
    """Each result in what a task has registered or `ask` has returned, also those of a loop or a batch."""
    if isinstance(value, list):
        for one in value:
            yield from results_in(one)
    elif isinstance(value, dict):
        yield from results_in(value["results"]) if "results" in value else [value]


def checked(result: R) -> R:
    """The result. Raises InputError with its sentence if the module failed."""
    if has_failed(result):
        raise InputError(sentence_of(result))
    return result


def path_exists(ask: Ask, path: str) -> bool:
    """Whether a path exists on the host."""
    return bool(checked(ask(STAT, {"path": path}))["stat"]["exists"])


def ran(result: T | None) -> T:
    """A module's result among the facts; empty if it did not run."""
    return result if isinstance(result, t.Mapping) and not result.get("skipped") else t.cast("T", {})


def loop_item(result: t.Mapping[str, t.Any], variable: str) -> t.Any:
    """The item for which a task of the role ran. Ansible puts it into the result, under the name of its variable."""
    return result.get(variable, {})


def has_failed(result: Result) -> bool:
    """Whether a module failed, also if the play went on. Its message is the sentence for people."""
    return any(result.get(key) for key in ("failed", "error", "exception", "module_stderr"))


def status_of(result: Result) -> str:
    """The result of a module in one word: failed, done or unchanged."""
    return "failed" if has_failed(result) else "done" if result.get("changed") else "unchanged"


def entry_of(step: str, target: str, result: Result, detail: str) -> ResultEntry:
    """A module's entry in a report's results. The message of a failure replaces `detail`."""
    detail = str(result.get("msg") or "") if has_failed(result) else detail
    return result_entry(step, target, status_of(result), detail, result)


def refusal_words(result: results.Change) -> set[str]:
    """Every reason of a refusal, as stable words."""
    own = {str(result["error"])} if result.get("error") else set()
    return own | {str(one["word"]) for one in result.get("refusals") or ()}
