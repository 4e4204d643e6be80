# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a switch or a failover, judges its result, and moves the application to the other site."""

from __future__ import annotations

import time
from dataclasses import replace

from ..case import Fault
from ..picture import origins
from .declarations import declare_again, declare_anew
from .mirrors import as_mirrored, require_equal_mirrors
from .reasons import LIMITS, PROMOTION, Scene

# The limits of the draws that are far away are larger than this.
_TIGHT = 10_000


async def promote(twins, module, reached=None, synced=None):
    """If the origin is dead, `reached` has its streams as the mirrors last heard them, and `synced` as the sync did."""
    second = twins.second
    names = second.mirrored | second.cut_off
    if not names:
        return
    last, old = second.pictures, await _with_fired(second, reached) if reached else second.pictures
    options = {"confirm": "A", "wait": 0.1} if reached else {}
    publisher = _publisher(twins, old, names, dead=bool(reached))
    result = await twins.site_module(
        module, publisher=publisher, safety_path=twins.safety, streams=sorted(names), **options
    )
    moved = {one["stream"]: one for one in result["streams"] if one["action"] == "promoted"}
    await _move_application(twins, module, moved, old)
    await twins.catch_up(publisher)
    twins.admit(PROMOTION, result, Scene(twins, old, second.pictures, synced))
    for name in names - moved.keys():
        twins.excuses.require("not_promoted", name, ["mirror"], f"{name} was not promoted")
        if lost := old[name].messages.keys() - second.pictures[name].messages.keys():
            raise Fault("messages_lost", f"the mirror {name} lacks {sorted(lost)}")
    anew = old.keys() - moved.keys()
    for name in moved:
        _renumber(twins, name, old[name])
    for name, entry in moved.items():
        _judge_lost(name, entry, old[name], last[name], dead=bool(reached))
        if synced:
            await _remove_unknowable(twins, name, synced[name], old[name])
        await _set_limits_back(twins, name, old[name])
        twins.require_declared(name)
        if _lost_position(twins, name, entry, old[name]):
            anew |= twins.with_copies([name])
        else:
            twins.require_messages(name)
        for one in entry["consumers"]:
            info = (synced or old)[name].consumers.get(one["name"])
            twins.again[name, one["name"]] = info and (info["ack_floor"]["stream_seq"], one["again"])
    await declare_anew(twins, anew)
    if module == "switch":
        second.mirrored = moved.keys() - anew
        await require_equal_mirrors(twins, {name: entry["last_seq"] for name, entry in moved.items()})
    await declare_again(twins)
    await twins.require_fence()
    if module == "failover" and _survives_restart(twins):
        await _restart(twins)
    tight = [name for name in second.pictures if _counts_other_bytes(twins, name)]
    await twins.both({"do": "edit", "stream": name, "change": {"max_bytes": _TIGHT * 100}} for name in tight)


def _publisher(twins, old, names, *, dead):
    """The clients of a dead site reconnect to the other. After a deleted tail, `_renumber` needs the mirror's end."""
    names = [name for name in names if not dead or old[name].last_seq in old[name].messages]
    if publisher := twins.publisher(names, twins.second.system.other if dead else None):
        # An update on the standby site would promote its mirror: see site/test_redeclared_streams.py.
        publisher.redeclares = not dead
    return publisher


async def _move_application(twins, module, moved, old):
    second = twins.second
    await second.system.exchange()
    second.restored_at = time.monotonic()
    second.mirrored, second.cut_off = set(), set()
    # Nothing waits for these until `declare_anew`.
    second.apart |= old.keys() - moved.keys()
    twins.begin_move()
    if module == "failover":
        twins.left = {name: entry["last_seq"] for name, entry in moved.items()}
        if second.system.other.client:
            twins.fenced = {name: await second.system.other.picture(name) for name in moved}
    await second.connect_copies()
    await twins.each(lambda app: app.wait_for_timers())
    await second.look()


def _lost_position(twins, name, entry, old):
    """Whether a stream has copied messages again, or will miss some, within the bounds of a warning."""
    now = twins.second.pictures[name]
    again = [one for seq, one in now.messages.items() if seq > entry["last_seq"] and one.source[0]]
    for one in again:
        twins.excuses.require("copied_again", name, [one.source[1]], f"{name} has {one}", origin=one.source[0])
    if not again and twins.excuses.granted("copies_missed", name):
        twins.require_messages(name)
        return True
    # Each new copy can push out one message, or all as a rollup.
    gone, rollup = old.messages.keys() - now.messages.keys(), any(one.header("Nats-Rollup") for one in again)
    room = (now.last_seq - entry["last_seq"]) * any(now.config[key] > 0 for key in LIMITS)
    if again and len(gone) > room and not rollup:
        raise Fault("messages_lost", f"{name} lacks {sorted(gone)} after its promotion")
    return bool(again)


def _survives_restart(twins):
    """Whether there are sources, and a restart alone would change nothing. Server bug `source_position_lost`."""
    pictures = twins.second.pictures.values()
    scene = Scene(twins, twins.second.pictures, twins.second.pictures)
    sources = [(one.config["name"], each["name"]) for one in pictures for each in one.config.get("sources", ())]
    configs = [info["config"] for one in pictures for info in one.consumers.values()]
    volatile = any(one.queue or one.config["storage"] == "memory" for one in pictures) or any(
        one.get("mem_storage") for one in configs
    )
    return (
        sources and not volatile and (scene.line >= (2, 15) or not any(scene.removed_copies(*one) for one in sources))
    )


async def _restart(twins):
    twins.log.append("the new site restarts")
    await twins.second.system.restart()
    await twins.second.connect_copies()
    await twins.second.rest(twins.second.pictures)
    twins.compare()


async def _with_fired(second, reached):
    """A schedule can fire between the last look and the loss of the site. Then its message may be in the mirror."""
    found = dict(reached)
    for name in [name for name in second.mirrored | second.cut_off if reached[name].ticking]:
        mirror, old = await second.system.other.picture(name), reached[name]
        fired = {seq: one for seq, one in mirror.messages.items() if seq > old.last_seq and one.by_server}
        found[name] = replace(old, last_seq=old.last_seq + len(fired), messages=old.messages | fired)
    return found


def _renumber(twins, name, old):
    """Server bug `mirror_lacks_deleted_tail`: the new site can give these sequences to other messages."""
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
        await second.remove(name, seq)
    await second.rest(second.pictures)


async def _set_limits_back(twins, name, old):
    """A promotion raises limits for what the dead site may have deleted. The operator does what the warning says."""
    second = twins.second
    config = second.pictures[name].config
    if limits := {key: old.config[key] for key in LIMITS if config[key] != old.config[key]}:
        twins.excuses.require("configs_differ", name, limits, f"{name} has other limits than {limits}")
        await second.system.ask(f"STREAM.UPDATE.{name}", {**config, **limits})
        await second.rest(second.pictures)


def _counts_other_bytes(twins, name):
    """Whether a tight `max_bytes` would keep other messages than on its twin, whose headers or records are longer."""
    wanted, found = twins.first.pictures[name], twins.second.pictures[name]
    return 0 < wanted.config["max_bytes"] < _TIGHT and (
        any(twins.numbering[one["name"]] for one in (wanted.config, *origins(wanted.config)))
        or any(as_mirrored(one) != one for one in wanted.messages.values())
        or wanted.config["storage"] != found.config["storage"]
    )
