# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the modules that make and keep mirrors, and judges their results."""

from __future__ import annotations

from dataclasses import replace

from ..case import Fault, line_of
from ..picture import as_stored, differences, filters_of, matches, origins
from ..system import NotYet, until

LIMITS = ("max_msgs", "max_bytes", "max_msgs_per_subject")
_RECOVERED = {"name": "RECOVERED", "subjects": ["recovered.>"], "allow_msg_ttl": True}
_STRIPPED = ("Nats-Expected-", "Nats-Batch-")


class ReaderLeftBehind(Exception):
    """A queue has moved without the copy that read all its jobs. The run is red with reason, and the case ends."""


def require_green(twins, module, result):
    if not result.get("failed"):
        return
    pictures, line = twins.first.pictures, line_of(twins.case.version)
    unmoved = [one for name, one in pictures.items() if "mirror" in one.config or name in twins.refused]
    read = {entry["name"] for one in unmoved for entry in origins(one.config)}
    red = [one for one in result.get("streams", ()) if one["action"] == "failed"]
    if red and all(
        one["stream"] in read
        and "cannot have a mirror" in one["reason"]
        and _cannot_have_mirror(twins.second.pictures[one["stream"]], line)
        for one in red
    ):
        raise ReaderLeftBehind
    raise Fault(f"{module}_red", result["msg"])


def as_mirrored(message):
    return replace(message, headers=tuple(one for one in message.headers if not one[0].startswith(_STRIPPED)))


def _stored(picture):
    return {seq: as_stored(as_mirrored(one)) for seq, one in picture.messages.items()}


async def set_up(twins):
    second = twins.second
    await twins.each(lambda app: app.wait_for_timers())
    result = await twins.site_module("mirror", origin_domain="A")
    if result.get("failed"):
        raise Fault("setup_red", result["msg"])
    refused = {one["stream"]: one["reason"] for one in result["refused"]}
    for name, reason in refused.items():
        if not _cannot_have_mirror(second.pictures[name], line_of(twins.case.version)):
            raise Fault("false_refusal", f"{name} gets no mirror: {reason}")
    second.mirrored, twins.refused = {one["stream"] for one in result["mirrors"]}, set(refused)
    made = set(await second.system.other.names())
    if made != second.mirrored or made != second.pictures.keys() - refused.keys():
        raise Fault("setup_untrue", f"the other site has {sorted(made)}, and {sorted(refused)} were refused")
    await _follow(twins)


def _cannot_have_mirror(picture, line):
    """Servers refuse what its mirror needs, or that would take jobs for which no worker waits."""
    config = picture.config
    if config.get("consumer_limits", {}).get("max_ack_pending"):
        return True
    if config.get("allow_msg_schedules") and line < (2, 14):
        return True
    filters = [filters_of(one["config"]) for one in picture.consumers.values()]
    if not picture.queue or [] in filters or [">"] in filters:
        return False
    # What nobody is interested in is stored for the mirror. It counts for the limits meanwhile.
    if config["retention"] == "interest" and max(config[key] for key in LIMITS) <= 0:
        return not filters
    if {"mirror", "sources", "subject_transform"} & set(config):
        return True
    return any("*" in subject or not any(matches(one, subject) for one in filters) for subject in config["subjects"])


async def _follow(twins):
    """Wait until new mirrors read. They must not have changed their origins."""
    await twins.second.connect_copies()
    await twins.second.rest(twins.second.pictures)
    twins.compare()


async def _mirrors(twins):
    """The mirrors, once their timers have caught up with those of their origins."""
    second = twins.second

    async def expired():
        found = {name: await second.system.other.picture(name) for name in sorted(second.mirrored - second.apart)}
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
    result = await twins.site_module("sync")
    if result.get("failed"):
        raise Fault("sync_red", result["msg"])
    await second.look()
    twins.compare()
    mirrors = await _mirrors(twins)
    result = await twins.site_module("info")
    if result.get("failed"):
        raise Fault("status_red", result["msg"])
    entries = {one["stream"]: one for one in result["streams"]}
    for name, mirror in mirrors.items():
        _judge_state(name, entries.get(name, {"state": "left out"}), second.pictures[name], mirror)
    return {name: entries[name]["state"] for name in mirrors}


def _judge_state(name, entry, origin, mirror):
    said = f"{name} is {entry['state']} ({entry.get('reason')})"
    wanted, found = _stored(origin), _stored(mirror)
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

    async def quiet():
        found = await system.other.pictures()
        return not any(one.ticking for one in found.values() if not twins.fenced) and [found]

    old = (await until(quiet, "timer_lost", "the site that returned fires its schedules"))[0]
    options = {"republish_to": "recovered.{subject}"} if republish else {}
    await system.ask(f"STREAM.CREATE.{_RECOVERED['name']}", _RECOVERED)
    result = await twins.site_module("rejoin", here=True, safety_path=twins.safety, **options)
    require_green(twins, "rejoin", result)
    entries = {one["stream"]: one for one in result["streams"]}
    for name, last_seq in twins.left.items():
        entry = entries.get(name, {})
        own = [seq for seq in (old[name].messages if name in old else ()) if seq > last_seq]
        # When it starts again, a stream can copy once more what it had copied and deleted.
        end = old[name].last_seq if name in old and old[name].config.get("sources") else float("inf")
        listed = [one["sequence"] for one in entry.get("diverged", ()) if one["sequence"] <= end]
        if entry.get("action") != "rejoined" or (name not in second.apart and listed != own):
            raise Fault("rejoin_untrue", f"only the old site has the messages {own} of {name}, and it says {entry}")
    await _judge_republished(system, result, old, republish)
    second.mirrored, twins.left, twins.fenced = set(twins.left), {}, {}
    await require_equal_mirrors(twins, {})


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
        found = {seq: one for seq, one in _stored(mirror).items() if not mirror.brief(mirror.messages[seq])}
        origin = twins.second.pictures[name]
        if origin.config["max_msgs"] > 0 and origin.last_seq > ends.get(name, origin.last_seq):
            found = {seq: one for seq, one in found.items() if seq >= min(origin.messages, default=origin.last_seq)}
        if lines := differences("message", _stored(origin), found):
            raise Fault("mirror_differs", f"the old {name} is a mirror now, and has {'; '.join(lines[:6])}")
