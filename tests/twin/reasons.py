# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The warnings that a restore or a merge may give, each with the precondition and the bound that the judge observes."""

from __future__ import annotations

from .case import line_of
from .excuses import Rules
from .picture import START, filters_of, is_queue, matches, origins

#: The fields of a consumer that got another deliver policy.
OTHER_START = {*START, "metadata natsops.start"}
#: No message has this sequence. It keeps the bound of a true warning from being empty.
NOTHING = 0
_COMMON = Rules()


class Scene:
    """The second twin as it was `saved`, `before` the run, and `now`."""

    def __init__(self, twins, moment, before, options):
        self.twins, self.moment, self.before, self.options = twins, moment, before, options
        self.saved, self.now = (moment.earlier or moment).pictures, twins.second.pictures
        self.line, self.clustered = line_of(twins.case.version), twins.case.servers > 1
        self.merges = options.get("on_conflict") == "merge"

    def states(self, warning):
        """Each stream, consumer and worker's memory from which the run can have taken the position of a consumer."""
        moments = [(one.pictures, one.memories) for one in (self.moment.earlier, self.moment, self.moment.later) if one]
        for pictures, memories in moments + [(self.before, self.twins.second.memories)] * self.merges:
            picture = pictures.get(warning.stream)
            if picture and warning.consumer in picture.consumers:
                yield picture, picture.consumers[warning.consumer], memories[warning.stream, warning.consumer]

    def offset(self, stream):
        """By how much a merge has raised the live sequences."""
        places = {one.time: seq for seq, one in self.now[stream].messages.items()}
        return max((places.get(one.time, seq) - seq for seq, one in self.before[stream].messages.items()), default=0)

    def returned(self, stream):
        live, now = self.before[stream].messages, self.now[stream].messages
        return {seq for seq, one in self.saved[stream].messages.items() if now.get(seq) == one != live.get(seq)}

    def missing(self, stream):
        """What a backup can have, and the stream lacks."""
        moments = [one.pictures[stream] for one in (self.moment.earlier, self.moment, self.moment.later) if one]
        now = self.now[stream].messages
        return {seq for picture in moments for seq, one in picture.messages.items() if now.get(seq) != one}

    def reborn(self, stream):
        return stream in self.twins.reborn

    def moved_positions(self):
        """The last copy of each source that went back or was renumbered, as it is and as it was.

        From 2.15 on, the manual lets a restore correct the sequence in its header.
        """
        moments = [one.pictures for one in (self.moment.earlier, self.moment, self.moment.later) if one]
        for name, picture in self.now.items() if self.line >= (2, 15) else ():
            known = {
                one.time: one
                for each in (*moments, self.before)
                if name in each
                for one in each[name].messages.values()
            }
            last = {one.source[0]: one for one in picture.messages.values() if one.time in known}
            for origin in last.keys() & self.now.keys():
                was, end = known[last[origin].time], self.now[origin].last_seq
                if self.reborn(origin) or last[origin].source[1] == end < was.source[1]:
                    yield last[origin], was

    def needs_v2(self, stream):
        """A V1 snapshot holds neither a stream nor a consumer in memory."""
        now = self.now[stream]
        return now.config["storage"] == "memory" or any(
            one["config"].get("mem_storage") for one in now.consumers.values()
        )

    def sources(self, warning):
        entries = self.saved[warning.stream].config.get("sources", ())
        return [one for one in entries if warning.origin in (None, one["name"])]

    def copied(self, entry):
        """The last sequence that a copy has read. At rest, it had all that its origin ever stored for it."""
        origin = entry["name"]
        if not filters_of(entry):
            return self.twins.second.ends[origin]
        ends = self.twins.second.subject_ends[origin].items()
        return max((seq for subject, seq in ends if matches(filters_of(entry), subject)), default=0)


def from_first_open(memory):
    """What a worker had received, from the first message on that it had not finished."""
    unfinished = memory.seen - memory.finished
    return {seq for seq in memory.seen if unfinished and seq >= min(unfinished)}


# ------------------------------------------------------------
# Ordinary accounts


@_COMMON.rule("messages_redelivered", "pending_unknown", excuses="work_again")
def _pending_unknown(scene, warning):
    """Neither an incremental backup lists pending messages, nor a cluster: server bug `snapshot_lacks_pending`."""
    if not (scene.twins.incremental or (scene.clustered and scene.line >= (2, 15))):
        return None
    return {seq for _picture, _info, memory in scene.states(warning) for seq in from_first_open(memory)}


@_COMMON.rule("configuration_changed", "declaration_fails", excuses="configs_differ")
def _new_identity(scene, warning):
    """Server bug `origin_gets_new_identity`, for a sourcing stream that stays live. A single server has a way round."""
    live, now = scene.before.get(warning.stream), scene.now[warning.stream]
    if not (warning.origin and live and scene.line >= (2, 15)) or live.config["sources"] == now.config["sources"]:
        return None
    origin = scene.now[warning.origin]
    moved = scene.reborn(warning.origin) or origin.last_seq < scene.twins.second.ends[warning.origin]
    forced = scene.clustered or moved or scene.needs_v2(warning.origin)
    return forced and {f"start of {warning.origin}"}


@_COMMON.rule("consumer_not_archived", "left_out")
@_COMMON.rule("consumer_changed", "recreated")
def _declared_twice(scene, warning):
    """Server bug `second_create_hides_consumers`."""
    return scene.clustered and scene.line >= (2, 15) and warning.stream in scene.twins.declared_twice


@_COMMON.rule("new_messages")
def _published_meanwhile(scene, warning):
    publisher = scene.twins.traffic.publisher
    busy = publisher and warning.stream in scene.twins.with_copies([publisher.stream])
    return busy and warning.messages <= len(publisher.writes)


ORDINARY_RESTORE, ORDINARY_MERGE = Rules(_COMMON), Rules(_COMMON)


@ORDINARY_RESTORE.rule("restart_needed", "sequence_went_back")
def _went_back(scene, warning):
    live = scene.before.get(warning.stream)
    # A copy that was created again fills itself up to the run.
    return live and (live.last_seq >= warning.first_seq or (origins(live.config) and scene.reborn(warning.stream)))


@ORDINARY_MERGE.rule("deleted_messages_back")
def _messages_back(scene, warning):
    return scene.returned(warning.stream)


@ORDINARY_MERGE.rule("limit_exceeded")
def _no_room(scene, warning):
    config = scene.now[warning.stream].config
    return (
        scene.missing(warning.stream) and max(config[f"max_{one}"] for one in ("msgs", "bytes", "msgs_per_subject")) > 0
    )


@ORDINARY_MERGE.rule("restart_needed", "renumbered")
def _renumbered(scene, warning):
    return scene.reborn(warning.stream) and scene.before[warning.stream].messages


@ORDINARY_MERGE.rule("messages_redelivered", "jobs_again", excuses="work_again")
def _jobs_again(scene, warning):
    return scene.now[warning.stream].queue and scene.returned(warning.stream)


@ORDINARY_MERGE.rule("messages_redelivered", "finished_again", excuses="work_again")
def _finished_again(scene, warning):
    """A consumer goes back if the server cannot send it single messages, or if its pending ones are unknown.

    A recreated one cannot skip restored messages that are ahead of its position, even if it had finished them.
    """
    found, offset, live = set(), scene.offset(warning.stream), scene.before[warning.stream]
    saved = scene.saved[warning.stream]
    if scene.reborn(warning.stream) and live.messages and warning.consumer in live.consumers.keys() & saved.consumers:
        position = max(live.consumers[warning.consumer]["delivered"]["stream_seq"], min(live.messages))
        passed = saved.consumers[warning.consumer]["delivered"]["stream_seq"]
        memory = scene.moment.memories[warning.stream, warning.consumer]
        found = {seq for seq in scene.returned(warning.stream) if position + offset < seq <= passed}
        found -= memory.seen - memory.finished
    for picture, info, memory in scene.states(warning):
        rewinds = info["config"]["ack_policy"] != "explicit" or info["config"]["max_deliver"] == 1
        own = (
            {*memory.seen, *picture.messages} if rewinds or _beside_snapshot(picture, info) else from_first_open(memory)
        )
        found |= {seq + offset for seq in own} if picture is live else own
    return found


@ORDINARY_MERGE.rule("messages_skipped", excuses="work_lost")
@ORDINARY_MERGE.rule("position_unproven", "maybe_skipped", excuses="work_lost")
def _skipped(scene, warning):
    """Returned messages that a consumer had not finished in the backup, and has passed since."""
    live = scene.before[warning.stream].consumers.get(warning.consumer)
    if not live or scene.options.get("redeliver") or scene.reborn(warning.stream):
        return None
    memory, messages = scene.moment.memories[warning.stream, warning.consumer], scene.saved[warning.stream].messages
    # A source can overwrite a returned key at once, with a value that the same merge has returned to its origin.
    before, now = scene.before[warning.stream], scene.now[warning.stream]
    copied = {one.subject for seq, one in now.messages.items() if one.source[0] and seq > before.last_seq}
    replaces = now.config["max_msgs_per_subject"] > 0
    replaced = {seq for seq, one in messages.items() if replaces and one.subject in copied} - before.messages.keys()
    return {
        seq
        for seq in (scene.returned(warning.stream) | replaced) - memory.finished
        if matches(filters_of(live["config"]), messages[seq].subject)
    }


@ORDINARY_MERGE.rule("messages_gone", "after_backup")
def _in_no_backup(scene, warning):
    live, first = (
        scene.before[warning.stream],
        0 if scene.reborn(warning.stream) else scene.saved[warning.stream].last_seq,
    )
    return set(range(first + 1, live.last_seq + 1)) - live.messages.keys()


@ORDINARY_MERGE.rule("reads_unreliable")
def _reads_unreliable(scene, warning):
    config = scene.before[warning.stream].config
    return warning.stream.startswith(("KV_", "OBJ_")) and (not config["allow_direct"] or scene.needs_v2(warning.stream))


# ------------------------------------------------------------
# All accounts

# A restore repeats these warnings of its safety backup.
_SNAPSHOT = Rules()


def _beside_snapshot(picture, info):
    """Server bug `snapshot_lacks_consumer`."""
    return info["config"].get("mem_storage") or 0 < info["config"]["num_replicas"] < picture.config["num_replicas"]


@_SNAPSHOT.rule("not_compared", "no_answer")
@_SNAPSHOT.rule("consumer_not_archived", "snapshot_failed")
def _refused(scene, warning):
    """Server bug `refused_consumer_stays`."""
    return scene.clustered and scene.twins.second.system.has_refused(warning.stream)


@_SNAPSHOT.rule("consumer_not_archived", "left_out")
def _left_out(scene, warning):
    picture = scene.before[warning.stream]
    info = picture.consumers.get(warning.consumer)
    return _refused(scene, warning) or (info and _beside_snapshot(picture, info))


_RARE = Rules(_SNAPSHOT)


@_RARE.rule("messages_redelivered", "given_up", excuses="work_again")
@_RARE.rule("position_unproven", "given_up", excuses="work_again")
def _given_up(scene, warning):
    return {
        seq
        for picture, info, memory in scene.states(warning)
        for seq in from_first_open(memory)
        if picture.queue and info["config"]["max_deliver"] > 0
    } | {
        # With one delivery, servers count no redelivered messages. A finished job that another one holds is unclear.
        NOTHING
        for picture, info, memory in scene.states(warning)
        if picture.queue and info["config"]["max_deliver"] == 1 and memory.finished & picture.messages.keys()
    }


def _not_in_snapshot(scene, warning):
    """Whether a consumer has to be created, because the snapshot or the live stream lacks it."""
    live = scene.before.get(warning.stream)
    lost = (live and warning.consumer not in live.consumers) or _refused(scene, warning)
    return any(lost or _beside_snapshot(picture, info) for picture, info, _memory in scene.states(warning))


@_RARE.rule("consumer_changed", "recreated", "recreated_at_start", "restored", excuses="work_again")
def _recreated(scene, warning):
    again = {seq for _picture, _info, memory in scene.states(warning) for seq in from_first_open(memory)}
    return _not_in_snapshot(scene, warning) and {NOTHING, *again}


def other_start(scene, warning, wanted):
    """Only from 2.14 on, and with some policies, can a new consumer be moved without another deliver policy."""
    now = scene.now[warning.stream].consumers[warning.consumer]["config"]
    fixed = scene.line < (2, 14) or wanted.get("deliver_policy") in ("new", "last", "last_per_subject")
    return fixed and any(now.get(one) != wanted.get(one) for one in START) and OTHER_START


@_RARE.rule("consumer_changed", "declaration_fails", excuses="consumers_differ")
def _moved(scene, warning):
    return _not_in_snapshot(scene, warning) and other_start(scene, warning, next(scene.states(warning))[1]["config"])


@_RARE.rule("consumer_changed", "owner_missing")
@_RARE.rule("consumer_missing", "owner_missing")
def _copy_gone(scene, warning):
    copies = scene.twins.with_copies([warning.stream]) - {warning.stream}
    return scene.saved[warning.stream].queue and copies - scene.now.keys()


@_RARE.rule("restart_needed", "ack_none", excuses="jobs_stay")
def _keeps_jobs(scene, warning):
    """Server bug `ack_none_keeps_jobs`. The bound is the consumers whose jobs may stay."""
    now = scene.now[warning.stream]
    names = {name for name, info in now.consumers.items() if info["config"]["ack_policy"] == "none"}
    return now.config["retention"] == "interest" and names & ({warning.consumer} if warning.consumer else names)


@_RARE.rule("configuration_changed", "declaration_fails", excuses="configs_differ")
def _other_configuration(scene, warning):
    """The start of a source whose position the server cannot keep, or a `first_seq` above returning messages."""
    was = (scene.before if scene.merges else scene.saved)[warning.stream].config
    now, found = scene.now[warning.stream].config, _new_identity(scene, warning) or set()
    for entry in scene.sources(warning):
        if entry not in now["sources"] and _positions_lost(scene, warning):
            found.add(f"start of {entry['name']}")
    if scene.merges and was.get("first_seq") and not now.get("first_seq"):
        found.add("first_seq")
    return found


@_RARE.rule(
    "duplicates_possible", "source_position_lost", "source_position_unknown", "behind_sources", excuses="copied_twice"
)
@_RARE.rule("position_unproven", "source_may_repeat", excuses="copied_twice")
@_RARE.rule("position_unproven", "source_may_miss")
def _positions_lost(scene, warning):
    """Server bug `source_position_lost`. The bound is what the origin had after the last copy that the stream holds."""
    found = set()
    pictures = [one[warning.stream] for one in (scene.saved, scene.before, scene.now) if warning.stream in one]
    for entry in scene.sources(warning):
        for picture in pictures:
            if len(picture.messages) < picture.last_seq or scene.reborn(warning.stream) or entry.get("consumer"):
                held = [one.source[1] for one in picture.messages.values() if one.source[0] == entry["name"]]
                found |= set(range(max(held, default=0) + 1, scene.twins.second.ends[entry["name"]] + 1))
    return found


@_RARE.rule("origin_went_back", "continues")
@_RARE.rule("origin_went_back", excuses="copy_misses")
def _ahead(scene, warning):
    """A copy has read beyond the end of its origin, or in another life of it."""
    for entry in (one for one in origins(scene.now[warning.stream].config) if one["name"] == warning.origin):
        end = 0 if scene.merges and scene.reborn(warning.origin) else scene.now[warning.origin].last_seq
        hedged = warning.cause == "may_miss" or "mirror" in scene.now[warning.stream].config
        return range(end + 1, (scene.twins.second.ends[warning.origin] if hedged else scene.copied(entry)) + 1)
    return None


@_RARE.rule("new_messages")
def _new_messages(scene, warning):
    return (
        scene.now[warning.stream].last_seq > scene.saved[warning.stream].last_seq
        or warning.stream in scene.moment.ticked
    )


@_RARE.rule("messages_gone", "acknowledged_or_deleted", "no_interest", excuses="false_green")
def _jobs_gone(scene, warning):
    return scene.now[warning.stream].queue and scene.missing(warning.stream)


@_RARE.rule("messages_gone", "limits", "ttl_expired")
def _pushed_out(scene, warning):
    return scene.missing(warning.stream) or warning.stream in scene.moment.ticked


@_RARE.rule("messages_expired")
@_RARE.rule("expires_soon", "max_age", "ttl")
def _expired(scene, warning):
    moments = [one for one in (scene.moment.earlier, scene.moment, scene.moment.later) if one]
    ticked = any(warning.stream in one.ticked for one in moments)
    return ticked and not scene.moment.pictures[warning.stream].messages.keys() & scene.missing(warning.stream)


@_RARE.rule("expires_soon", "inactive_threshold")
def _consumer_expires(scene, warning):
    """The drawn thresholds are hours, which matters only for the messages of an interest stream."""
    now = scene.now[warning.stream]
    expires = now.consumers[warning.consumer]["config"].get("inactive_threshold")
    return expires and now.config["retention"] == "interest" and (now.messages or scene.missing(warning.stream))


@_RARE.rule("stream_skipped")
def _not_saved(scene, warning):
    return warning.stream not in scene.moment.saved


@_RARE.rule("safety_backup_behind")
def _still_copying(scene, warning):
    return origins(scene.before[warning.stream].config) and scene.twins.with_copies(scene.twins.reborn) >= {
        warning.stream
    }


RESTORE, MERGE = Rules(ORDINARY_RESTORE | _RARE), Rules(ORDINARY_MERGE | _RARE)


@RESTORE.rule("moment_between", excuses="work_again")
def _between(scene, warning):
    """Consumers are as in the earlier backup, so what they have finished since comes again."""
    moment, name = scene.moment, warning.stream
    if not moment.earlier or (
        moment.earlier.pictures[name].same(moment.later.pictures[name]) and name not in moment.earlier.ticked
    ):
        return None
    since = (one.seen - moment.earlier.memories[key].finished for key, one in moment.memories.items() if key[0] == name)
    return {NOTHING}.union(*since)


@MERGE.rule("option_unmatched", "subjects", "exclude_subjects")
def _unmatched(scene, warning):
    names = scene.options.get("streams", scene.moment.saved)
    subjects = {one.subject for name in names for one in scene.saved[name].messages.values()}
    return any(not any(matches([pattern], one) for one in subjects) for pattern in scene.options[warning.cause])


@MERGE.rule("position_unproven", "history_unknown")
def _history_unknown(scene, warning):
    return scene.reborn(warning.stream)


@MERGE.rule("position_unproven", "late_ack")
def _late_ack(scene, warning):
    return scene.reborn(warning.stream) and scene.before[warning.stream].consumers[warning.consumer]["num_ack_pending"]


# ------------------------------------------------------------
# Backups

ORDINARY_BACKUP = Rules()
ORDINARY_BACKUP.rule("consumer_not_archived", "left_out")(_declared_twice)


@ORDINARY_BACKUP.rule("stream_deleted")
@ORDINARY_BACKUP.rule("stream_went_back")
@ORDINARY_BACKUP.rule("consumer_went_back")
def _lost(scene, warning):
    return warning.stream in scene.twins.lost


@ORDINARY_BACKUP.rule("stream_went_back", "unproven")
def _may_be_lost(scene, warning):
    return _lost(scene, warning) or warning.stream in getattr(scene.twins, "unlogged", ())


@ORDINARY_BACKUP.rule("stream_purged", "purged")
def _purged(scene, warning):
    """Somebody has purged it or deleted a message, and it lacks at least so many messages of the previous backup."""
    was, now = scene.twins.backed_up[warning.stream], scene.now[warning.stream]
    absent = {one.time for one in was.messages.values()} - {one.time for one in now.messages.values()}
    return warning.stream in scene.twins.second.purged and 0 < warning.messages <= len(absent)


@ORDINARY_BACKUP.rule("continuity_broken", "stream_changed")
def _another_stream(scene, warning):
    """It has another creation time than in the previous backup, or other messages at the sequences of that."""
    was, now = scene.twins.backed_up[warning.stream], scene.now[warning.stream]
    others = any(was.messages.get(seq) != one for seq, one in now.messages.items() if seq <= was.last_seq)
    return others or was.created != now.created


BACKUP = Rules(ORDINARY_BACKUP | _SNAPSHOT)


@BACKUP.rule("stream_skipped")
def _in_memory(scene, warning):
    return scene.now[warning.stream].config["storage"] == "memory" and scene.line < (2, 15)


@BACKUP.rule("not_consistent")
def _not_consistent(scene, warning):
    """`Pipeline.judge` knows which lines allow it."""
    return scene.twins.second.system.hidden


@BACKUP.rule("increment_failed")
def _queue_in_use(scene, warning):
    """The workers of a pipeline can finish a job before the run has read it."""
    return any(one["name"] == warning.stream and is_queue(one) for one in scene.twins.case.verb.get("line", ()))
