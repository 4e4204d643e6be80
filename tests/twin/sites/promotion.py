# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a switch or a failover, judges its result, and moves the application to the other site."""

from __future__ import annotations

import time
from dataclasses import replace

from ..case import Fault, line_of
from ..picture import filters_of, matches, origins
from .mirrors import LIMITS, as_mirrored, require_equal_mirrors, require_green

# The limits of the draws that are far away are larger than this.
_TIGHT = 10_000
# What a server cannot do, and the words of the warning that has to say so.
_WARNED = {"until a restart": "consumers without acknowledgements", "with positions set back": "now names that end"}
# After these warnings, a stream can copy a message again at once.
_MISPLACED = ("cannot back up such a stream", "among the messages that it has deleted")


async def promote(twins, module, reached=None, synced=None):
    """If the origin is dead, `reached` has its streams as the mirrors last heard them, and `synced` as the sync did."""
    second = twins.second
    if not second.mirrored | second.cut_off:
        if reached:
            second.apart |= set(second.pictures)
            await second.system.exchange()
            await second.look()
        return
    last, old = second.pictures, await _with_fired(second, reached) if reached else second.pictures
    options = {"confirm": "A", "wait": 0.1} if reached else {}
    result = await twins.site_module(module, safety_path=twins.safety, **options)
    require_green(twins, module, result)
    entries = {one["stream"]: one for one in result["streams"]}
    moved = {name: entry for name, entry in entries.items() if entry["action"] == "promoted"}
    for name in (second.mirrored | second.cut_off) - second.apart - moved.keys():
        if entries.get(name, {}).get("action") != "kept" or "mirror" not in old[name].config:
            raise Fault("promotion_untrue", f"{name} was not promoted: {entries.get(name)}")

    await second.system.exchange()
    second.restored_at = time.monotonic()
    second.mirrored, second.cut_off = set(), set()
    twins.moves += 1
    if module == "failover":
        twins.left = {name: entry["last_seq"] for name, entry in moved.items()}
        if not reached:
            twins.fenced = {name: await second.system.other.picture(name) for name in moved}
    misplaced = [name for name in moved.keys() - second.apart if any(twins.warned_of(name, one) for one in _MISPLACED)]
    twins.leave_out("with unknown positions", misplaced, old)
    used = sorted(moved.keys() - second.apart)
    twins.leave_out("without a mirror", old.keys() - entries.keys(), old)
    twins.leave_out("kept as mirrors", old.keys() - moved.keys(), old)
    await second.look()
    await second.connect_copies()
    await twins.each(lambda app: app.wait_for_timers())
    for name in used:
        _renumber(twins, name, old[name])
        if _needs_file(twins, old[name].config) and twins.warned_of(name, "storage"):
            twins.in_files.add(name)
    for name in used:
        _judge_lost(name, moved[name], old[name], last[name], dead=bool(reached))
        if synced:
            await _remove_unknowable(twins, name, synced[name], old[name])
        # With discard new, a stream can keep more messages than a lowered limit allows.
        if synced or len(old[name].messages) > old[name].config["max_msgs"] > 0:
            await _set_limits_back(twins, name, old[name])
        twins.require_messages(name)
        twins.again[name] = {one["name"]: one["again"] for one in moved[name]["consumers"]}
    twins.compare()
    for reason, words in _WARNED.items():
        twins.leave_out(reason, [name for name in used if twins.warned_of(name, words)], old)
    holding = [name for name in used if _holds_finished(twins, second.pictures[name], moved[name])]
    twins.leave_out("that keep finished jobs", holding, old)
    twins.filling = [name for name in used if twins.warned_of(name, "that no consumer takes")]
    if module == "switch":
        second.mirrored = set(moved)
        await require_equal_mirrors(twins, {name: entry["last_seq"] for name, entry in moved.items()})
    await twins.require_fence()
    twins.leave_out("that count bytes or sequences", {name for name in used if _counts(twins, name)}, old)


async def _with_fired(second, reached):
    """A schedule can fire between the last look and the loss of the site. Then its message may be in the mirror."""
    found = dict(reached)
    for name in [name for name in second.mirrored | second.cut_off if reached[name].ticking]:
        mirror, old = await second.system.other.picture(name), reached[name]
        fired = {seq: one for seq, one in mirror.messages.items() if seq > old.last_seq and one.by_server}
        found[name] = replace(old, last_seq=old.last_seq + len(fired), messages=old.messages | fired)
    return found


def _needs_file(twins, config):
    return config["storage"] == "memory" and config.get("allow_msg_counter") and line_of(twins.case.version) < (2, 15)


def _holds_finished(twins, picture, entry):
    """Before 2.14, a consumer with `ack_policy: all` holds the messages that lie before its start."""
    if picture.config["retention"] != "interest" or line_of(twins.case.version) >= (2, 14):
        return False
    configs = [(picture.consumers[one["name"]]["config"], one["start"]) for one in entry["consumers"]]
    return any(
        config["ack_policy"] == "all" and seq < start and matches(filters_of(config), message.subject)
        for config, start in configs
        for seq, message in picture.messages.items()
    )


def _renumber(twins, name, old):
    """A mirror never gets a deleted tail. So the new site can give these sequences to other messages."""
    second = twins.second
    last = second.pictures[name].last_seq
    if last >= old.last_seq:
        return
    twins.numbering[name].cut(last, old.last_seq)
    second.history[name] = {seq: one for seq, one in second.history[name].items() if seq <= last}
    for memory in (one for (stream, _consumer), one in second.memories.items() if stream == name):
        memory.start = min(memory.start, last)
        for known in (memory.seen, memory.holds, memory.finished):
            known -= {seq for seq in known if seq > last}


def _judge_lost(name, entry, old, last, *, dead):
    lost, gone = entry["lost"], [seq for seq in last.messages if seq > old.last_seq]
    if not dead:
        if lost["messages"] or not lost["exact"]:
            raise Fault("lost_untrue", f"{name} has lost nothing, and it says {lost}")
        return
    named = all(any(first <= seq <= (end or seq) for first, end in lost["ranges"]) for seq in gone)
    if lost["exact"] or not named or lost["messages"] > last.last_seq - old.last_seq:
        raise Fault("lost_untrue", f"{name} has lost {gone}, and it says {lost}")


async def _remove_unknowable(twins, name, synced, old):
    """What the dead site has deleted since the last sync may be back. Nobody can know of it."""
    second = twins.second
    now = second.pictures[name]
    back = [seq for seq in now.messages if seq in synced.messages or synced.last_seq < seq <= old.last_seq]
    # A schedule that fired at the last moment can have pushed more out.
    kept = old.messages.keys() & (twins.first.pictures[name] if old.ticking else old).messages.keys()
    back = [seq for seq in back if seq not in kept]
    if not back:
        return
    twins.log.append(f"deleted since the sync, and back in {name}: {back}")
    for seq in back:
        await second.system.ask(f"STREAM.MSG.DELETE.{name}", {"seq": seq, "no_erase": True})
    await second.rest(second.pictures)
    if set(back) & second.pictures[name].messages.keys():
        twins.leave_out("that deny deletions", {name}, second.pictures)
        twins.unknowable[name] = set(back)


async def _set_limits_back(twins, name, old):
    """A promotion raises limits for what the dead site may have deleted. The operator does what the warning says."""
    second = twins.second
    config = second.pictures[name].config
    limits = {key: old.config[key] for key in LIMITS if twins.warned_of(name, f"its {key} is ")}
    if limits:
        await second.system.ask(f"STREAM.UPDATE.{name}", {**config, **limits})
        await second.rest(second.pictures)


def _counts(twins, name):
    """Whether it will behave otherwise than its twin, because its headers are shorter or its sequences lower."""
    picture, shifted = twins.first.pictures[name], {name for name, one in twins.numbering.items() if one}
    sources = [entry for entry in origins(picture.config) if entry["name"] in shifted]
    if 0 < picture.config["max_bytes"] < _TIGHT:
        if sources or any(as_mirrored(one) != one for one in picture.messages.values()):
            return True
        if name in shifted | twins.in_files:
            return True
    starts = [(entry["name"], entry) for entry in sources]
    starts += [(name, one["config"]) for one in picture.consumers.values() if name in shifted]
    return any(one.get("opt_start_seq", 0) > twins.first.pictures[origin].last_seq + 1 for origin, one in starts)
