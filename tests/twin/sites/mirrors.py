# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the modules that make and keep mirrors, and judges their results."""

from __future__ import annotations

from dataclasses import replace

from ..account import HOUR
from ..case import Fault, line_of
from ..excuses import warnings_of
from ..picture import as_stored, declared, differences
from ..system import NotYet, until
from .reasons import MIRRORS, REJOIN, Scene, obstacles

_RECOVERED = {"name": "RECOVERED", "subjects": ["recovered.>"], "allow_msg_ttl": True}
_WORKER = {"ack_policy": "explicit", "ack_wait": HOUR}
_STRIPPED = ("Nats-Expected-", "Nats-Batch-")


def as_mirrored(message):
    """Server bug `mirror_strips_headers`."""
    return replace(message, headers=tuple(one for one in message.headers if not one[0].startswith(_STRIPPED)))


def with_own_sequence(message):
    headers = dict(message.headers)
    if words := message.header("Nats-Stream-Source").split():
        headers["Nats-Stream-Source"] = " ".join([words[0], str(message.seq), *words[2:]])
    return replace(message, headers=tuple(headers.items()))


def _stored(twins, picture):
    exact = twins.excuses.unexcused("position_differs", picture.config["name"], picture.messages)
    messages = (one if one.seq in exact else with_own_sequence(one) for one in picture.messages.values())
    return {one.seq: as_stored(as_mirrored(one)) for one in messages}


async def _run(twins, module, publisher=None, **options):
    result = await twins.site_module(module, publisher=publisher, **options)
    await twins.catch_up(publisher)
    twins.admit(MIRRORS, result, Scene(twins, twins.second.pictures, {}))
    return result


async def set_up(twins):
    """The operator does on both twins what the plan asks for. Then each stream must get its mirror."""
    second = twins.second
    await twins.each(lambda app: app.wait_for_timers())
    if any(obstacles(one, line_of(twins.case.version)) or _replaying(one) for one in second.pictures.values()):
        await _follow_plan(twins, await _run(twins, "mirror", origin_domain="A", check=True))
    result = await _run(twins, "mirror", twins.publisher(second.pictures), origin_domain="A")
    if result["refused"]:
        raise Fault("false_refusal", str(result["refused"]))
    second.mirrored = {one["stream"] for one in result["mirrors"]}
    made = set(await second.system.other.names())
    if not made == second.mirrored == second.pictures.keys():
        raise Fault("setup_untrue", f"the other site has {sorted(made)}")
    await _follow(twins)


def _replaying(picture):
    """Server bug `replay_loses_job`."""
    configs = {name: one["config"] for name, one in picture.consumers.items() if picture.queue}
    return {
        name: one for name, one in configs.items() if one["replay_policy"] == "original" and one["ack_policy"] != "none"
    }


async def _follow_plan(twins, plan):
    refused = {one["stream"] for one in plan["refused"]}
    named = {(one.stream, one.consumer) for one in warnings_of(plan) if one.cause == "mirror_replay_original"}
    for name, picture in twins.second.pictures.items():
        steps, found = [], obstacles(picture, line_of(twins.case.version)) if name in refused else ()
        for consumer, config in _replaying(picture).items():
            if name not in refused and (name, consumer) not in named:
                raise Fault("warning_missing", f"a mirror can delete jobs of {name} > {consumer}")
            instant = {**declared(config), "replay_policy": "instant"}
            steps += [{"do": "leave", "consumer": consumer}, {"do": "join", "consumer": consumer, "config": instant}]
        if "consumer_limits_stop_copies" in found:
            steps.append({"do": "edit", "change": {"consumer_limits": {}}})
        if "copy_takes_jobs" in found:
            exclusive = picture.config["retention"] == "workqueue"
            steps += [{"do": "leave", "consumer": one} for one in picture.consumers if exclusive]
            steps.append({"do": "join", "consumer": "w1" if exclusive else "rest", "config": _WORKER})
        await twins.both({**step, "stream": name} for step in steps)
        if "mirror_refuses_schedules" in found:
            # Only an upgrade ends the server bug `mirror_refuses_schedules`. The application does without this stream.
            await twins.each(lambda app, name=name: app.system.ask(f"STREAM.DELETE.{name}"))
            await twins.each(lambda app: app.look())


async def _follow(twins):
    """Wait until new mirrors read. They must not have changed their origins."""
    await twins.second.connect_copies()
    await twins.second.rest(twins.second.pictures)
    twins.compare()


async def _mirrors(twins):
    """The mirrors, once their timers have caught up with those of their origins."""
    second = twins.second

    async def expired():
        found = {name: await second.system.other.picture(name) for name in sorted(second.mirrored)}
        brief = [one for mirror in found.values() for one in mirror.messages.values() if mirror.brief(one)]
        brief = [one for one in brief if not one.header("Twin-Soon")]
        return NotYet(f"They have {brief}") if brief else [found]

    return (await until(expired, "timer_lost", "the mirrors expire their messages"))[0]


async def sync(twins):
    """A sync and a status. Returns the state of each mirror."""
    second = twins.second
    await twins.each(lambda app: app.wait_for_timers())
    if not second.mirrored:
        return {}
    await _run(twins, "sync", twins.publisher(second.mirrored))
    await second.look()
    twins.compare()
    mirrors = await _mirrors(twins)
    result = await _run(twins, "info")
    entries = {one["stream"]: one for one in result["streams"]}
    for name, mirror in mirrors.items():
        _judge_state(twins, name, entries.get(name, {"state": "left out"}), second.pictures[name], mirror)
    return {name: entries[name]["state"] for name in mirrors}


def _judge_state(twins, name, entry, origin, mirror):
    said = f"{name} is {entry['state']} ({entry.get('reason')})"
    wanted, found = _stored(twins, origin), _stored(twins, mirror)
    if lines := differences("message", wanted, {seq: one for seq, one in found.items() if seq in wanted}):
        kind = "status_untrue" if entry["state"] == "current" else "mirror_lacks"
        raise Fault(kind, f"{said}. Its mirror has {'; '.join(lines[:6])}")
    if entry["state"] != "current" and not (entry["state"] == "purged" and len(found) > len(wanted)):
        raise Fault("false_alarm", f"{said}, and its mirror has all that it has")


async def rejoin(twins, republish=False):
    """The old site becomes the mirror of the new one, unless it is that already."""
    second, system = twins.second, twins.second.system
    if not twins.left:
        return
    await twins.each(lambda app: app.wait_for_timers())
    if system.other.client:
        await twins.require_fence()
    else:
        await system.revive()
        for name in twins.anew:
            await system.other.ask(f"STREAM.DELETE.{name}")

    async def quiet():
        found = await system.other.pictures()
        return not any(one.ticking for one in found.values() if not twins.fenced) and [found]

    old = (await until(quiet, "timer_lost", "the site that returned fires its schedules"))[0]
    options = {"republish_to": "recovered.{subject}"} if republish else {}
    await system.ask(f"STREAM.CREATE.{_RECOVERED['name']}", _RECOVERED)
    # A site that returns unfenced would store each message too.
    publisher = twins.publisher(twins.fenced)
    result = await twins.site_module(
        "rejoin", here=True, publisher=publisher, streams=sorted(twins.left), safety_path=twins.safety, **options
    )
    twins.admit(REJOIN, result, Scene(twins, old, second.pictures))
    entries = {one["stream"]: one for one in result["streams"]}
    for name, last_seq in twins.left.items():
        entry = entries.get(name, {})
        own = [seq for seq in (old[name].messages if name in old else ()) if seq > last_seq]
        # Server bug `source_position_lost`: after its restart, the old stream can still be copying.
        end = old[name].last_seq if name in old and old[name].config.get("sources") else float("inf")
        listed = [one["sequence"] for one in entry.get("diverged", ()) if one["sequence"] <= end]
        if entry.get("action") != "rejoined" or listed != own:
            raise Fault("rejoin_untrue", f"only the old site has the messages {own} of {name}, and it says {entry}")
    await _judge_republished(system, result, old, republish)
    second.mirrored, twins.left, twins.fenced = set(twins.left), {}, {}
    await twins.catch_up(publisher)
    await require_equal_mirrors(twins, {})


async def judge_split(twins, publisher):
    """The application has lifted the fence during a promotion. The operator stops it, and runs the advised rejoin.

    That must list and save each acknowledged message which the new site lacks.
    """
    name, system = publisher.stream, twins.second.system
    old = await system.picture(name)
    result = await twins.site_module("rejoin", streams=[name], safety_path=twins.safety)
    found = {old.messages[one["sequence"]].data for one in result["streams"][0]["diverged"]}
    found |= {one.data for one in (await system.other.picture(name)).messages.values()}
    if lost := [one.text for one in publisher.writes if one.acknowledged and one.text.encode() not in found]:
        raise Fault("acknowledged_lost", f"the new {name} lacks {lost}, and the rejoin does not list them")


async def _judge_republished(system, result, old, republish):
    stored = (await system.picture(_RECOVERED["name"])).messages.values()
    await system.ask(f"STREAM.DELETE.{_RECOVERED['name']}")
    found = sorted((one.subject.partition(".")[2], one.data) for one in stored)
    own = [(entry["stream"], one) for entry in result["streams"] for one in entry["diverged"] if not one["here"]]
    own = [old[name].messages.get(one["sequence"]) for name, one in own if republish]
    own = [one for one in own if one and not one.header("Nats-Stream-Source")]
    if found != sorted((one.subject, one.data) for one in own) or result["republished"] != len(found):
        raise Fault("rejoin_untrue", f"it has published {found} of {own}, and counts {result['republished']}")


async def require_equal_mirrors(twins, ends):
    """Streams that have just become mirrors. `ends`: the last sequences of streams that may have fired since."""
    await _follow(twins)
    for name, mirror in (await _mirrors(twins)).items():
        if "mirror" not in mirror.config or mirror.consumers:
            raise Fault("fence_leaks", f"the old {name} has {sorted(mirror.consumers)} and {mirror.config}")
        # A schedule that has fired since is a deletion like any other. The mirror does not learn of it.
        found = {seq: one for seq, one in _stored(twins, mirror).items() if not mirror.brief(mirror.messages[seq])}
        origin = twins.second.pictures[name]
        if origin.config["max_msgs"] > 0 and origin.last_seq > ends.get(name, origin.last_seq):
            found = {seq: one for seq, one in found.items() if seq >= min(origin.messages, default=origin.last_seq)}
        if lines := differences("message", _stored(twins, origin), found):
            raise Fault("mirror_differs", f"the old {name} is a mirror now, and has {'; '.join(lines[:6])}")
