# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What was lost with a server, and what came back."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import BUCKETS
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import RESTORED, only_perhaps

from ..report import Loss, ResultEntry, Step, Warnings, in_account, result_entry
from .accounts import add_logins, directories, directory_ids, index_of
from .cluster import unlisted_accounts, whole_again
from .facts import BaseDecision, ClusterFacts, Output, Recoveries
from .modules import CLUSTER_INFO, Ask, Call, Module, checked, each, entry_of, ran
from .repository import account_path, source_options, store_login, store_options, stored_backups, unreadable
from .results import Backup, Holding, RecoveredConsumer, RecoveredStream, Recovery, Removal
from .variables import ClusterVariables, logins

# These streams are missing with everything that their backup holds.
_MISSING = ("failed", "unreachable")


class Extent(t.TypedDict, total=False):
    last_seq: int | None
    messages: int


class LossFacts(ClusterFacts, total=False):
    """The facts of the runbooks about dead servers."""

    #: The entries of `*_accounts` that the repair covers, each with the name of its account directory.
    directories: dict[str, str]
    #: In check mode: the recovery and the hold of each account.
    previews: Recoveries
    previews_held: Recoveries
    #: By account and stream: the last sequence in the saved cluster state, and the messages that would be left.
    saved_streams: dict[str, dict[str, Extent]]
    #: What the tasks of the role registered.
    held: Recoveries


#: An account and a stream.
Key = tuple[str, str]


def add_directories(ask: Ask, own: ClusterVariables, facts: LossFacts) -> dict[str, str]:
    """Add the fact `directories`, and return it. In operator mode, the account ID selects the directory."""
    found = facts["directories"] = {name: name for name in covered_entries(ask, own, facts)}
    if index_of(facts).operator_mode:
        stored = facts.get("backups") or stored_backups(ask, own)
        index = index_of({"cluster": facts["cluster"], "accounts": facts["accounts"], "backups": stored})
        by_account, taken = directories(index, stored), directory_ids(stored)
        for name in found:
            account = index.of_login(name)
            found[name] = by_account.get(account) or (index.id_of(account) if name in taken else name)
    return found


def covered_entries(ask: Ask, own: ClusterVariables, facts: LossFacts) -> list[str]:
    """One entry of `*_accounts` for each account. A failed login blocks a repair only if its account is affected."""
    names = facts["accounts"] = [str(one["name"]) for one in own["accounts"]]
    add_logins(ask, own, facts["cluster"])
    index = index_of(facts)
    failed = {one["name"] for one in facts["cluster"].get("logins") or () if one["error"]}
    if failed:
        sources = {"accounts": own["accounts"], "last_picture": facts.get("last_picture"), **source_options(own)}
        seen = checked(ask(CLUSTER_INFO, {**sources, "given_up": own["given_up"], "sample_interval": 0}))
        affected = {*unlisted_accounts(seen), *(one["account"] for one in seen.get("only_on_dead") or ())}
        failed = {name for name in failed if index.of_login(name) not in affected}
    return [name for name in names if name not in failed and index.login_of(index.of_login(name)) == name]


def each_account(
    ask: Ask,
    own: ClusterVariables,
    module: Module[Recovery],
    sources: t.Mapping[str, str],
    *,
    check: bool,
    salvaged: str = "",
    streams: t.Mapping[str, t.Sequence[str]] | None = None,
    **more: t.Any,
) -> Recoveries:
    """A module's results for the backups of each account, as a loop of Ansible registers them.

    `salvaged`: a path to read instead of the repository. `streams`: limits it to these accounts and their streams.
    `sources`: the fact `directories`. `more`: further options of the module.
    """
    root, store = (salvaged, store_login(own)) if salvaged else (own["repository"], source_options(own))
    names, login = [one for one in sources if streams is None or one in streams], logins(own, own["system"])

    def call(name: str) -> Call:
        options = {"path": account_path(root, sources[name]), "placement": own["placement"] or None, **store}
        options.update(streams=streams[name] if streams else None, **more)
        return Call(name, options, login(name), alone=not check)

    found = each(ask, module, map(call, names), check=check)
    return {"results": [{**one, "item": name} for name, one in zip(names, found)]}


def held_notes(own: ClusterVariables, decision: BaseDecision) -> list[Output]:
    """Where the notes about held streams go. An account without backups has nothing to hold streams for."""
    names = map(account_directory_name, decision["directories"].values())
    return [Output(f"{own['repository']}/{name}", "repository", if_exists=True) for name in names]


def need_store(ask: Ask, own: ClusterVariables) -> bool:
    """Whether the repository is an object store with backups. Raises InputError for one that cannot be read."""
    stored = stored_backups(ask, own) if store_options(own) else {}
    if why := unreadable(stored):
        raise InputError(f"Nothing was changed: the repository cannot be read. {why}")
    return bool(stored.get("sets"))


def why_unplanned(facts: LossFacts) -> str:
    """Why it is not known what can be restored; empty if it is."""
    previews = [*recoveries(facts, "previews"), *recoveries(facts, "previews_held")]
    reasons = (f"{one['account']}: {why}" for one in previews if (why := unreadable(one)))
    return next(reasons, "") or unreadable(ran(facts.get("backups")))


def need_previews(facts: LossFacts) -> None:
    """Raise InputError unless it is known what can be restored."""
    if why := why_unplanned(facts):
        raise InputError(f"Nothing was changed: cannot determine which streams can be restored. {why}")


def accepted(held: t.Iterable[Holding], unknown: t.Iterable[str] = ()) -> list[str]:
    """The losses of a plan, as `accept_loss_of` of jetstream_peer_remove. `unknown`: accounts that nobody listed."""
    return [*(one["name"] for one in held), *unknown]


def warn_of_unknown(accounts: t.Sequence[str], servers: str) -> list[str]:
    """A warning if the plan accepts losses that it cannot list."""
    warning = (
        f"Cannot determine which streams of {text.listing(accounts)} exist only on {servers}. Confirming the "
        "removal accepts their loss."
    )
    return [warning] if accounts else []


def recoveries(facts: LossFacts, name: t.Literal["previews", "previews_held", "held", "recovered"]) -> list[Recovery]:
    """The results of a loop over accounts, each with its `account`, by the name that the picture has for it.

    `item` of each is the name of its entry in `*_accounts`.
    """
    index = index_of(facts)
    found: list[Recovery] = []
    for item in ran(facts.get(name)).get("results") or ():
        if not item.get("skipped"):
            given = item.get("item") or item.get("account") or ""
            found.append({**item, "account": index.names.get(item.get("account", "")) or index.of_login(given)})
    return found


def by_stream(items: t.Iterable[Recovery]) -> dict[Key, RecoveredStream]:
    """Their `streams`, by account and stream."""
    return {(item["account"], stream["stream"]): stream for item in items for stream in item.get("streams") or ()}


def restored(items: t.Iterable[Recovery]) -> dict[Key, RecoveredStream]:
    """The streams that are back at their backups. An interrupted run may have left only the release to this one."""
    return {
        key: one
        for key, one in sorted(by_stream(items).items())
        if one["status"] == "restored" or (one["status"] == "released" and one.get("live_seq") == one["last_seq"])
    }


def unrestored(facts: LossFacts) -> list[Key]:
    """Account and name of streams that a recovery has to do with yet, by the check mode results `previews`."""
    streams = by_stream(recoveries(facts, "previews"))
    return [key for key, one in sorted(streams.items()) if one["status"] in ("would_restore", "released", *_MISSING)]


def restore_steps(facts: LossFacts, emptied: str) -> list[Step]:
    """The plan for `unrestored`. `emptied`: the reason for streams where nothing is in the way."""
    streams = by_stream(recoveries(facts, "previews"))
    steps: list[Step] = []
    for key in unrestored(facts):
        trouble = streams[key].get("reason") if streams[key]["status"] in _MISSING else ""
        steps.append({"step": "restore", "object": " > ".join(key), "reason": trouble or emptied})
        steps += kept_changes(key, streams[key])
    return steps


def kept_changes(key: Key, stream: RecoveredStream) -> list[Step]:
    """A step for each change since the stream's backup."""
    name = " > ".join(key)
    return [
        {"step": "keep", "object": name, "reason": "changed since the backup", "effect": one}
        for one in stream.get("changes") or ()
    ]


def warnings(facts: LossFacts) -> Warnings:
    """What the recovery means for applications, according to its run or else its plan."""
    done, holds = recoveries(facts, "recovered"), recoveries(facts, "previews_held")
    items = done or [*recoveries(facts, "previews"), *holds]
    found: Warnings = [
        in_account(one, item["account"])
        for item in items
        for one in item.get("warning_details") or ()
        if one["stream"] and one["code"] not in ("data_lost", "stream_skipped")  # the results have those
    ]
    unlisted = [" > ".join(key) for key, one in by_stream(holds).items() if one.get("changes_complete") is False]
    if unlisted and not done:
        message = (
            f"The plan may lack recent changes to {text.listing(unlisted)}: the cluster hides them for up to 4 "
            "minutes after the failure. The repair keeps them, and waits if necessary."
        )
        found.append(Note("not_compared", message, cause="definition_unlisted"))
    return found


def name_of(entry: Loss) -> str:
    """An entry of a report's `lost`, as people name it."""
    return " > ".join(part for part in (entry["account"], entry["stream"], entry["consumer"]) if part)


def removal(removed: Removal, server: str) -> list[ResultEntry]:
    """The entry of a report's results for the removal of a server, if it ran."""
    if not removed:
        return []
    left = f"remaining members: {', '.join(removed.get('members') or ())}{whole_again(removed.get('whole'))}"
    return [entry_of("remove", server, removed, left)]


def last_known(facts: LossFacts, key: Key, listed: Holding) -> Extent:
    """How far a lost stream was, according to the saved cluster state or else the listing of the dead server."""
    return facts.get("saved_streams", {}).get(key[0], {}).get(key[1]) or {"last_seq": listed.get("last_seq")}


def losses(facts: LossFacts, held: t.Collection[Holding], older: t.Mapping[Key, Backup] | None = None) -> list[Loss]:
    """Entries of a report's `lost`.

    `held`: what only the removed server had (jetstream_peer_remove's `lost`); empty where an earlier run removed it.
    It omits streams that the hold has recreated elsewhere. `older`: backups that only older sets have.
    """
    recovered, on_hold = recoveries(facts, "recovered"), by_stream(recoveries(facts, "held"))
    streams, back = by_stream(recovered), restored(recovered)
    affected = {key for key, one in streams.items() if one["status"] in _MISSING or key in on_hold}
    known = {(one["account"], one["stream"]): one for one in held if not one.get("consumer")}
    found = [_stream(key, last_known(facts, key, known.get(key, {})), one) for key, one in back.items()]
    for key in sorted({*known, *affected} - {*back}):
        extent = last_known(facts, key, known.get(key, {}))
        found.append(_unrestored(key, extent, streams.get(key), (older or {}).get(key)))
    moved = {
        (item["account"], one["stream"], one["consumer"]): one
        for item in recovered
        for one in item.get("consumers") or ()
    }
    for one in held:
        name = (one["account"], one["stream"], one.get("consumer", ""))
        if one.get("consumer") and not one.get("ephemeral") and name[:2] not in back and name[:2] not in known:
            found.append(_consumer(name, moved.get(name)))
    return found


def _entry(
    account: str, stream: str, consumer: str | None = None, *, since: str | None, messages: int | None, reason: str
) -> Loss:
    return {
        "account": account,
        "stream": stream,
        "consumer": consumer,
        "since": since,
        "messages": messages,
        "reason": reason,
    }


def after_backup(known: Extent, backup: Backup | RecoveredStream) -> int | None:
    """How many messages the last picture saw after the backup; nothing if there is none, or if it is the older one."""
    last, saved = int(known.get("last_seq") or 0), backup.get("last_seq")
    return _retained(known, last - int(saved)) if last and saved is not None and last >= int(saved) else None


def _retained(known: Extent, published: int | None) -> int | None:
    """Of so many messages, those that the stream would still have. Finished jobs and expired messages are no loss."""
    left = known.get("messages")
    return published if left is None or published is None else min(published, left)


def _stream(key: Key, known: Extent, stream: RecoveredStream) -> Loss:
    last, count = known.get("last_seq"), after_backup(known, stream)
    reason = f"{RESTORED}, up to sequence {stream['last_seq']}"
    if count is None:
        reason += "; the number of later messages is unknown"
    else:
        reason += f"; last known sequence {last}"
    return _entry(*key, since=stream["since"], messages=count, reason=reason)


def _unrestored(key: Key, known: Extent, seen: RecoveredStream | None, older: Backup | None) -> Loss:
    last = known.get("last_seq")
    if seen is None and older:
        reason = f"now empty; restore it from the older set {older['set']} (see next)"
        return _entry(*key, since=older.get("started_at"), messages=_retained(known, last), reason=reason)
    if seen is None:
        return _entry(*key, since=None, messages=_retained(known, last), reason="no backup; the stream is now empty")
    count = _retained(known, max(int(last) - int(seen["last_seq"]), 0)) if last else None
    if str(seen["status"]) in (*_MISSING, "absent", "would_restore"):
        count = int(seen["messages"]) + (count or 0)
    why = {
        "behind": "not restored: the stream has already accepted new messages",
        "failed": f"not restored: {seen['reason']}",
        "would_restore": "backup exists, but is not restored yet",
    }.get(str(seen["status"]), str(seen["reason"]))
    return _entry(*key, since=seen["since"], messages=count, reason=why)


def _consumer(key: tuple[str, str, str], moved: RecoveredConsumer | None) -> Loss:
    if moved and moved["status"] in ("moved", "would_move"):
        reason = f"position restored from backup; redelivers from sequence {moved['seq']}"
    else:
        reason = f"position lost: {(moved or {}).get('reason') or 'delivery restarts from the beginning'}"
    return _entry(*key, since=None, messages=None, reason=reason)


def describe(lost: t.Sequence[Loss]) -> str:
    """What was lost, as sentences."""
    streams = [one for one in lost if not one["consumer"] and not only_perhaps(one)]
    back = text.listing(name_of(one) for one in lost if only_perhaps(one))
    return "".join(
        [
            _describe_kind("Lost since the backup", [one for one in streams if one["since"]]),
            _describe_kind("Lost without a backup", [one for one in streams if not one["since"]]),
            f" Restored {back} from backup. Any messages published after the backup are lost." if back else "",
            _describe_kind("Consumer position lost", [one for one in lost if one["consumer"]]),
        ]
    )


def _describe_kind(what: str, lost: t.Sequence[Loss]) -> str:
    counts = [int(one["messages"]) for one in lost if one["messages"]]
    known = f" ({text.count(sum(counts), 'known message')})" if counts else ""
    return f" {what}{known}: {text.listing(map(name_of, lost))}." if lost else ""


def results(facts: LossFacts, recovered: t.Sequence[Recovery]) -> list[ResultEntry]:
    """Entries of a report's results for the holding of publishers and the recovery."""
    found = []
    for (account, name), one in sorted(by_stream(recoveries(facts, "held")).items()):
        found.append(result_entry("hold", f"{account} > {name}", one["status"], one["reason"]))
    for (account, name), one in sorted(by_stream(recovered).items()):
        detail = (
            one["reason"]
            or f"{text.count(one['messages'], 'message')}, up to sequence {one['last_seq']}, as of "
            f"{text.moment(one['since'])}"
        )
        found.append(result_entry("restore", f"{account} > {name}", one["status"], detail))
        found += [result_entry("keep", f"{account} > {name}", "done", change) for change in one.get("changes") or ()]
    for item in recovered:
        for moved in item.get("consumers") or ():
            target = f"{item['account']} > {moved['stream']} > {moved['consumer']}"
            found.append(
                result_entry(
                    "consumer", target, moved["status"], moved["reason"] or f"resumes at sequence {moved['seq']}"
                )
            )
    return found


def remedies(
    lost: t.Iterable[Loss],
    recovered: t.Sequence[Recovery],
    repository: str,
    older: t.Mapping[Key, Backup],
) -> list[str]:
    """Commands that restore what is still missing. `older`: backups that only older sets have."""
    streams, entries = by_stream(recovered), {one["account"]: one.get("item") for one in recovered}
    keys = [(one["account"], one["stream"]) for one in lost]
    backups = {older[key]["path"]: "" for key in keys if key in older}
    merging = {key: streams[key] for key in keys if streams.get(key, {}).get("on_conflict") == "merge"}
    found = commands.restore_from({**backups, **{one["backup"]: "merge" for one in merging.values()}})
    for key, one in zip(keys, lost):
        if streams.get(key, {}).get("status") == "behind" and key not in merging:
            beside = f"{one['stream']}_BACKUP"
            variables: dict[str, t.Any] = {
                "restore_repository": repository,
                "restore_account": entries[one["account"]] or one["account"],
                "restore_streams": [one["stream"]],
                "restore_stream_name": beside,
            }
            if not beside.startswith(BUCKETS):  # a bucket gets its subjects from its name
                variables["restore_config"] = {"subjects": [beside]}
            found.append(commands.run("restore", variables))
    return found
