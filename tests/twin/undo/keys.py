# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a restore of keys in check mode and twice for real. The first twin has the values of the moment."""

from __future__ import annotations

from dataclasses import replace

from ..case import Fault
from ..excuses import Rules
from ..picture import as_stored, differences, filters_of, matches, message_differences, origins

_MODULE = "jetstream_kv_restore"
_RULES = Rules()


@_RULES.rule("moment_between", excuses="keys_differ")
def _writes_missing(scene, warning):
    """A write after the backup is gone. The bound is the keys that were written between the backup and the moment."""
    twins, saved, live, options = scene
    since = range(saved.last_seq + 1, twins.second.ends[warning.stream] + 1)
    if "before" not in options or not (warning.stream in twins.reborn or set(since) - live.messages.keys()):
        return None
    # No key is empty: the warning is also true if the missing writes came after the moment.
    return {"", *(_key(one) for seq, one in twins.first.history[warning.stream].items() if seq in since)}


@_RULES.rule("key_unmatched")
def _unmatched(scene, warning):
    twins, saved, _live, options = scene
    certain = values(saved.messages).keys() & values(twins.first.pictures[warning.stream].messages).keys()
    return any(not any(matches([pattern], key) for key in certain) for pattern in options["keys"])


@_RULES.rule("origin_differs")
def _sourced(scene, warning):
    return warning.origin in [entry["name"] for entry in origins(scene[2].config)]


def _key(message):
    return message.subject.split(".", 2)[2]


def _value(message):
    return None if message.header("KV-Operation") or message.header("Nats-Marker-Reason") else message.data


def values(messages):
    """What clients get for each key that exists."""
    last = {_key(one): _value(one) for _seq, one in sorted(messages.items())}
    return {key: value for key, value in last.items() if value is not None}


async def restore_keys(twins, name, earlier, options):
    """`earlier`: the last backup before the moment."""
    second = twins.second
    options = {"path": twins.host.source, "safety_path": twins.safety, "bucket": name[3:], **options}
    options |= second.system.endpoint.connection()
    before, live = second.pictures, second.pictures[name]
    plan = await twins.run(_MODULE, options, check=True)
    await _require_untouched(second, name, live, "check_mode")
    # A prune deletes the new keys that it selects, as it is asked to.
    prunes = options["prune"] and {"*", ">"} & set(options["keys"])
    busy = "changes" in plan and not plan.get("failed") and not prunes
    publisher = twins.publisher(twins.uncopied([name])) if busy else None
    result = await twins.run_observed(_MODULE, options, publisher)
    await twins.catch_up(publisher)
    twins.log.append(f"    {result.get('moment')} {result.get('changes')} {result.get('warnings')}")
    twins.outcomes.append(
        f"keys: {result.get('error') or ('exact' if result.get('moment', {}).get('exact') else 'between')}"
    )
    twins.admit(_RULES, result, (twins, earlier.pictures[name], live, options))
    twins.part([{"stream": name}])
    if "changes" not in result or result.get("error") in ("nothing_selected", "bucket_full"):
        _judge_refusal(twins, name, options, result)
        await _require_untouched(second, name, live, "changed_without_consent")
        return
    await second.rest(before)
    now = second.pictures[name]
    if values(live.messages).items() - values(now.messages).items():
        twins.inspector.expect_safety_backups({"streams": [{**result, "stream": name}]}, before, {name: live})
    new = {one.key for one in publisher.writes} if publisher else set()
    published = {seq: one for seq, one in now.messages.items() if _key(one) in new}
    live = replace(live, messages=live.messages | published)
    _judge_values(twins, name, earlier, options, result, live)
    written = _judge_writes(name, result, live, now)
    planned = {one["key"] for one in plan.get("changes", ()) if one["status"] != "kept"}
    if planned != {one["key"] for one in result["changes"] if one["status"] != "kept"}:
        raise Fault("check_mode", f"the plan was {plan.get('changes') or plan}")
    if not result.get("failed"):
        again = await twins.run(_MODULE, options)
        if again.get("changed") or again.get("failed"):
            raise Fault("second_run", f"{again.get('msg')}: {again.get('changes')}")
        await _require_untouched(second, name, now, "second_run")
    await _judge_watchers(twins, name, written)
    await _catch_up(twins, name)


async def _require_untouched(app, name, before, kind):
    now = (await app.look())[name]
    if (lines := message_differences(before, now, as_stored)) or now.created != before.created:
        raise Fault(kind, f"{name} has changed: {'; '.join(lines[:6])}")


def _tight(bucket):
    return 0 < bucket.config["max_bytes"] < 1000


def _judge_refusal(twins, name, options, result):
    wanted, live = twins.first.pictures[name], twins.second.pictures[name]
    # A key of the moment can be in no backup, and gone from the bucket. The result then says that writes are missing.
    then = () if result.get("moment", {}).get("exact") is False else values(wanted.messages)
    known = {*then, *values(live.messages)}
    unmatched = not any(matches(options["keys"], key) for key in known)
    reason = {
        "bucket_not_writable": live.config["sealed"] or "mirror" in live.config,
        "bucket_full": _tight(live),
        "nothing_selected": unmatched,
    }
    if not reason.get(result.get("error")):
        raise Fault("keys_red", f"{result.get('error')}: {result.get('msg')}")


def _judge_values(twins, name, earlier, options, result, live):
    then, had, found = (values(one.messages) for one in (twins.first.pictures[name], live, twins.second.pictures[name]))
    failed = {one["key"] for one in result["changes"] if one["status"] in ("failed", "conflict")}
    if bool(failed) != bool(result.get("failed")) or (failed and not _tight(live)):
        raise Fault("keys_red", f"{result.get('msg')}: {result['changes']}")
    saved = earlier.pictures[name]
    since = [one for seq, one in twins.first.history[name].items() if seq > saved.last_seq]
    for key in sorted({*then, *had, *found, *values(saved.messages)}):
        possible = {then.get(key)}
        # What a purge of the stream removes leaves no revision, so nothing shows when it went.
        unseen = not any(_key(one) == key for one in twins.first.pictures[name].messages.values())
        between = any(key in one.bound for one in twins.excuses.granted("keys_differ", name))
        if between or (unseen and "before" in options):
            possible |= {values(saved.messages).get(key), *(_value(one) for one in since if _key(one) == key)}
        if not options["prune"]:
            possible = {had.get(key) if one is None else one for one in possible}
        if key in failed or not matches(options["keys"], key):
            possible = {had.get(key)}
        if found.get(key) not in possible:
            raise Fault("keys_differ", f"{name}: {key} is {found.get(key)} instead of {possible}: {result['moment']}")


def _judge_writes(name, result, live, now):
    """The bucket has only got the writes that the result lists. Returns these."""
    written = {seq: one for seq, one in now.messages.items() if seq not in live.messages}
    said = {one["revision"]: one["key"] for one in result["changes"] if one["status"] in ("restored", "deleted")}
    if lines := differences("revision", said, {seq: _key(one) for seq, one in written.items()}):
        raise Fault("keys_untrue", f"{name}: {'; '.join(lines[:6])}")
    published = sum(seq > live.last_seq for seq in live.messages)
    if now.last_seq != live.last_seq + published + len(said) or bool(result.get("changed")) != bool(said):
        raise Fault("keys_untrue", f"{name} ends at {now.last_seq}: {result.get('msg')}")
    others = [one for one in live.messages.values() if _key(one) not in said.values()]
    if now.created != live.created or any(now.messages.get(one.seq) != one for one in others):
        raise Fault("changed_without_consent", f"{name} is another bucket, or other keys have changed")
    return written


async def _judge_watchers(twins, name, written):
    for consumer, info in twins.second.pictures[name].consumers.items():
        config = info["config"]
        came = {one.seq for one in await twins.second.drain(name, consumer, lambda seq: True)}
        due = {seq for seq, one in written.items() if matches(filters_of(config), one.subject)}
        if {seq for seq in due - came if seq >= config.get("opt_start_seq", 0)} and not info.get("paused"):
            raise Fault("work_lost", f"{name} > {consumer} delivers {sorted(came)}, without {sorted(due - came)}")


async def _catch_up(twins, name):
    """The first twin gets the values that the restore was not asked to undo. Then both must keep equal values."""
    live = twins.second.pictures[name]
    if _tight(live) or "sources" in live.config:
        return
    wanted, found = values(live.messages), values(twins.first.pictures[name].messages)
    for key in sorted({*wanted, *found}):
        if wanted.get(key) != found.get(key):
            call = {"call": "put" if key in wanted else "delete", "text": wanted.get(key, b"").decode()}
            await twins.first.do({"do": "kv", "stream": name, "key": key, **call})
    twins.by_value.add(name)
