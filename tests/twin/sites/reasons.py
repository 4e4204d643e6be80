# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The warnings that the site modules may give: what the judge must see for each, and what each excuses."""

from __future__ import annotations

from dataclasses import dataclass

from ..case import line_of
from ..excuses import Rules
from ..picture import START, fields_of, filters_of, matches, origins

LIMITS = ("max_msgs", "max_bytes", "max_msgs_per_subject")
MIRRORS, PROMOTION, REJOIN = Rules(), Rules(), Rules()


@dataclass(frozen=True)
class Scene:
    """The streams of the `old` site, and those of the `new` one. `synced`: of a dead site at its last sync."""

    twins: object
    old: dict
    new: dict
    synced: dict | None = None

    @property
    def line(self):
        return line_of(self.twins.case.version)

    def in_memory(self, name):
        """Server bug `no_memory_snapshot`: no restore can give it a position."""
        return self.new[name].config["storage"] == "memory" and self.line < (2, 15)

    def consumer(self, warning):
        return self.old[warning.stream].consumers[warning.consumer]["config"]

    def removed_copies(self, name, origin):
        """The messages of a source after the last one whose copy the stream still had."""
        entry = next(one for one in origins(self.old[name].config) if one["name"] == origin)
        copies = [one.source[1] for one in self.old[name].messages.values() if one.source[0] == origin]
        after = max(copies, default=entry.get("opt_start_seq", 1) - 1)
        had = {**self.old[origin].messages, **self.new[origin].messages}
        return {seq for seq, one in had.items() if seq > after and matches(filters_of(entry), one.subject)}


def unserved(picture):
    """Whether a stream can store a message that none of its consumers reads."""
    filters, config = [filters_of(one["config"]) for one in picture.consumers.values()], picture.config
    if [] in filters or [">"] in filters:
        return False
    if {"mirror", "sources", "subject_transform"} & set(config):
        return True
    return any("*" in subject or not any(matches(one, subject) for one in filters) for subject in config["subjects"])


def obstacles(picture, line):
    """Why a stream cannot have a mirror, by the names of the server bugs."""
    config = picture.config
    # What nobody is interested in is stored for the mirror. It counts for the limits meanwhile.
    roomy = config["retention"] == "interest" and max(config[key] for key in LIMITS) <= 0 and picture.consumers
    found = {
        "consumer_limits_stop_copies": config.get("consumer_limits", {}).get("max_ack_pending"),
        "mirror_refuses_schedules": config.get("allow_msg_schedules") and line < (2, 14),
        "copy_takes_jobs": picture.queue and not roomy and unserved(picture),
    }
    return {name for name, holds in found.items() if holds}


def differing(wanted, found):
    wanted, found = fields_of(wanted), fields_of(found)
    return {key for key in {*wanted, *found} if wanted.get(key) != found.get(key)}


# ------------------------------------------------------------
# Setup, sync and status


@MIRRORS.rule("stream_skipped", "mirror_refused")
def _mirror_refused(scene, warning):
    return obstacles(scene.old[warning.stream], scene.line)


@MIRRORS.rule("jobs_at_risk", "mirror_holds_origin")
def _mirror_holds_origin(scene, warning):
    return scene.old[warning.stream].queue and scene.line >= (2, 14)


@MIRRORS.rule("jobs_at_risk", "mirror_may_take_jobs")
def _mirror_may_take_jobs(scene, warning):
    queue = scene.old[warning.stream]
    return queue.queue and any(one["config"].get("inactive_threshold") for one in queue.consumers.values())


@MIRRORS.rule("jobs_at_risk", "mirror_replay_original")
def _mirror_replay_original(scene, warning):
    return scene.old[warning.stream].queue and scene.consumer(warning)["replay_policy"] == "original"


@MIRRORS.rule("jobs_at_risk", "declaration_fails")
@REJOIN.rule("jobs_at_risk", "declaration_fails")
@PROMOTION.rule("jobs_at_risk", "declaration_fails", excuses="declaration_fails")
def _declaration_fails(scene, warning):
    """Server bug `mirror_blocks_workers`."""
    queue = (scene.new or scene.old)[warning.stream]
    filtered = filters_of(queue.consumers[warning.consumer]["config"])
    return queue.config["retention"] == "workqueue" and scene.line < (2, 14) and filtered and {"error 10100"}


@MIRRORS.rule("jobs_at_risk", "mirror_purged")
@PROMOTION.rule("messages_gone", "purged_jobs")
def _mirror_purged(scene, warning):
    """A job in the range is gone, and a consumer never got it."""
    app, name = scene.twins.second, warning.stream
    gone = [one for seq, one in app.history[name].items() if seq not in scene.old[name].messages]
    return any(
        warning.covers(one.seq)
        and matches(filters_of(info["config"]), one.subject)
        and one.seq not in app.memories[name, consumer].seen
        for one in gone
        for consumer, info in scene.old[name].consumers.items()
    )


# ------------------------------------------------------------
# Switchover and failover


@PROMOTION.rule("clients_must_move", "buckets")
def _buckets(scene, warning):
    return any(name.startswith(("KV_", "OBJ_")) for name in scene.old)


@PROMOTION.rule("clients_must_move", "workers")
def _workers(scene, warning):
    return any(one.consumers or any("consumer" in each for each in origins(one.config)) for one in scene.old.values())


@PROMOTION.rule("stream_skipped", "declaration_fails", excuses="not_promoted")
def _stream_skipped_declaration_fails(scene, warning):
    return {"mirror"} & set(scene.old[warning.stream].config)


@PROMOTION.rule("configuration_changed", "declaration_fails", excuses="configs_differ")
def _configuration_changed_declaration_fails(scene, warning):
    name, fields = warning.stream, set()
    wanted, old, new = scene.twins.first.pictures[name].config, scene.old[name], scene.new[name]
    if "cluster" in wanted.get("placement", ()) and scene.twins.moves == 1:
        fields.add("placement")
    if wanted["storage"] == "memory" and wanted.get("allow_msg_counter") and scene.line < (2, 15):
        fields.add("storage")
    if scene.in_memory(name) and not old.messages:
        fields |= {f"start of {one['name']}" for one in origins(wanted)}
    # A dead site cannot say what it has removed. With discard new, a stream keeps more than a lowered limit allows.
    unknown = scene.synced and (new.messages.keys() - old.messages.keys() or (old.queue and new.messages))
    if unknown or len(old.messages) > wanted["max_msgs"] > 0:
        fields |= {key for key in LIMITS if new.config[key] > wanted[key] > 0}
    return fields & differing(wanted, new.config)


@PROMOTION.rule("consumer_changed", "declaration_fails", excuses="consumers_differ")
def _consumer_changed_declaration_fails(scene, warning):
    """Server bug `consumer_cannot_move`, and server bug `snapshot_lacks_consumer`."""
    name, consumer = warning.stream, warning.consumer
    wanted, found = (side[name].consumers[consumer]["config"] for side in (scene.twins.first.pictures, scene.new))
    fixed = scene.line < (2, 14) or wanted["deliver_policy"] in ("new", "last", "last_per_subject")
    volatile = scene.in_memory(name) or (wanted.get("mem_storage") and scene.line < (2, 15))
    reused = scene.new[name].last_seq + 1 < wanted.get("opt_start_seq", 0) <= scene.old[name].last_seq + 1
    return ((fixed and volatile) or reused) and differing(wanted, found) & {*START, "metadata natsops.start"}


@PROMOTION.rule("messages_redelivered", "given_up", excuses="work_again")
def _given_up(scene, warning):
    memory, queue = scene.twins.second.memories[warning.stream, warning.consumer], scene.new[warning.stream]
    return scene.consumer(warning)["max_deliver"] > 0 and queue.queue and memory.seen & queue.messages.keys()


@PROMOTION.rule("restart_needed", "ack_none", excuses="finished_jobs_stay")
def _ack_none(scene, warning):
    """Server bug `ack_none_keeps_jobs`. The bound is the reader of these jobs."""
    return scene.old[warning.stream].queue and scene.consumer(warning)["ack_policy"] == "none" and {warning.consumer}


@PROMOTION.rule("restart_needed", "unconsumed_subjects", excuses="finished_jobs_stay")
def _unconsumed_subjects(scene, warning):
    """Server bug `ack_none_keeps_jobs`, and server bug `copy_holds_no_interest`. The reader is the mirror."""
    queue = scene.old[warning.stream]
    return queue.config["retention"] == "interest" and scene.line < (2, 14) and unserved(queue) and {"the mirror"}


@PROMOTION.rule("duplicates_possible", "copies_deleted", excuses="copied_again")
@PROMOTION.rule("position_unproven", "source_unknown", excuses="copied_again")
def _copies_deleted(scene, warning):
    """Server bug `source_position_lost`. From 2.15 on, a living site shows the position."""
    return (scene.synced or scene.line < (2, 15)) and scene.removed_copies(warning.stream, warning.origin)


@PROMOTION.rule("duplicates_possible", "not_restored", excuses="copied_again")
def _not_restored(scene, warning):
    return scene.in_memory(warning.stream) and scene.removed_copies(warning.stream, warning.origin)


@PROMOTION.rule("origin_went_back", "copies_kept")
def _lost_tail(scene, warning):
    """Server bug `mirror_lacks_deleted_tail`."""
    return range(scene.new[warning.origin].last_seq + 1, scene.old[warning.origin].last_seq + 1)


@PROMOTION.rule("origin_went_back", "will_miss")
def _will_miss(scene, warning):
    """A mirror that stays on the old site has read the lost tail."""
    mirror = scene.old[warning.stream]
    return "mirror" in mirror.config and mirror.last_seq in _lost_tail(scene, warning)


@PROMOTION.rule("origin_went_back", "headers_set_back", excuses="position_differs")
def _headers_set_back(scene, warning):
    """The copies of a lost tail. The old site keeps their headers, also as a mirror."""
    copies = {seq: one.source for seq, one in scene.old[warning.stream].messages.items() if one.source[0]}
    return {seq for seq, (origin, position) in copies.items() if position > scene.new[origin].last_seq}


@PROMOTION.rule("origin_went_back", "not_restored", excuses="copies_missed")
def _origin_went_back_not_restored(scene, warning):
    return scene.in_memory(warning.stream) and _lost_tail(scene, warning)


# ------------------------------------------------------------
# Rejoin


@REJOIN.rule("sites_diverged", "own_messages")
def _own(scene, warning):
    return [one for seq, one in scene.old[warning.stream].messages.items() if seq > scene.twins.left[warning.stream]]


@REJOIN.rule("sites_diverged", "sourced_messages")
def _sourced_messages(scene, warning):
    return any(one.source[0] for one in _own(scene, warning))


@REJOIN.rule("sites_diverged", "foreign_acks")
@REJOIN.rule("messages_redelivered", "republished")
def _foreign_acks(scene, warning):
    end = scene.twins.left[warning.stream]
    return any(one["delivered"]["stream_seq"] > end for one in scene.old[warning.stream].consumers.values())


@REJOIN.rule("duplicates_possible", "republished")
def _republished(scene, warning):
    new = scene.new[warning.stream]
    since = range(scene.twins.left[warning.stream] + 1, new.last_seq + 1)
    return _own(scene, warning) and set(since) - new.messages.keys()


@REJOIN.rule("deleted_messages_back", "not_deleted")
def _not_deleted(scene, warning):
    back = scene.new[warning.stream].messages.keys() - scene.old[warning.stream].messages.keys()
    return sum(seq <= scene.twins.left[warning.stream] for seq in back) == warning.messages
