# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What servers do wrong, or unexpectedly, without this collection. Nothing else may blame a server.

Each row is a reproduction with a plain client, which returns whether the behaviour shows. A restriction of the draws,
or an allowance of the judge, names its row as "server bug `name`". When a row no longer shows, these have to go.
"""

from __future__ import annotations

import asyncio
import json
import time
from typing import NamedTuple

from .account import HOUR
from .draw import VERSIONS
from .system import PATIENCE, until

BUGS = {}
V12, V14, V15 = VERSIONS


class Bug(NamedTuple):
    shows: object
    versions: tuple
    servers: int


def bug(*versions, servers=1):
    """Without `versions`, it shows on all that cases draw."""

    def register(shows):
        BUGS[shows.__name__] = Bug(shows, versions or VERSIONS, servers)
        return shows

    return register


class Client:
    """The requests of the reproductions. Their stream is S, and its copy is C."""

    def __init__(self, system):
        self.system = system

    async def ask(self, subject, **body):
        answer = await self.system.ask(subject, body or None)
        assert "error" not in answer, f"{subject}: {answer}"
        return answer

    async def stream(self, **config):
        await self.ask("STREAM.CREATE.S", name="S", subjects=["S.*"], **config)

    async def copy(self, **config):
        await self.ask("STREAM.CREATE.C", name="C", **(config or {"mirror": {"name": "S"}}))
        await until(self.system.readers, "copy_cut_off", "C reads S")

    async def update(self, **change):
        return await self.system.ask("STREAM.UPDATE.S", (await self.ask("STREAM.INFO.S"))["config"] | change)

    async def consumer(self, name="w", **config):
        return await self.system.create_consumer("S", name, {"ack_policy": "explicit", "ack_wait": HOUR, **config})

    async def publish(self, keys, headers=None):
        return [json.loads((await self.system.request(f"S.{key}", b"job", headers)).data) for key in keys][-1]

    async def take(self, answer=None, name="w"):
        """The next message, if one comes within a second."""
        request = b'{"batch": 1, "expires": 1000000000}'
        message = await self.system.client.request(
            f"$JS.API.CONSUMER.MSG.NEXT.S.{name}", request, PATIENCE, old_style=True
        )
        if message.reply and answer:
            await self.system.request(message.reply, answer)
        return message if message.reply else None

    async def info(self):
        return await self.ask("CONSUMER.INFO.S.w")

    async def state(self, stream="S"):
        return (await self.ask(f"STREAM.INFO.{stream}"))["state"]

    async def reaches(self, stream="S", seconds=PATIENCE, **state):
        async def reached():
            return state.items() <= (await self.state(stream)).items()

        return await soon(reached, seconds)

    async def give_up(self):
        """The consumer w uses up its only delivery of the first message, and finishes the second."""
        await self.consumer(max_deliver=1)
        await self.publish("ab")
        await self.take(b"-NAK")
        await self.take(b"+ACK")
        assert await self.reaches(messages=1)

    async def snapshot_and_restore(self):
        client, chunks = self.system.client, []
        inbox = await client.subscribe(client.new_inbox())
        saved = await self.ask("STREAM.SNAPSHOT.S", deliver_subject=inbox.subject)
        while (chunk := await inbox.next_msg(PATIENCE)).data:
            chunks.append(chunk.data)
            if chunk.reply:
                await chunk.respond(b"")
        await self.ask("STREAM.DELETE.S")
        target = await self.ask("STREAM.RESTORE.S", config=saved["config"], state=saved["state"])
        for data in (*chunks, b""):
            await self.system.request(target["deliver_subject"], data)

    async def lists(self, name="w"):
        return name in ((await self.ask("CONSUMER.NAMES.S"))["consumers"] or ())

    async def logs(self, words):
        async def logged():
            return words in self.system.endpoint.log()

        return await soon(logged)


async def soon(condition, seconds=PATIENCE):
    deadline = time.monotonic() + seconds
    while not await condition():
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.05)
    return True


# ------------------------------------------------------------
# Consumers


@bug(V12, servers=3)
async def refused_consumer_stays(c):
    """A cluster goes on listing a consumer that the stream has refused."""
    await c.stream(retention="workqueue")
    await c.consumer()
    await c.system.create_refused_consumer("S", "second", {"ack_policy": "explicit", "filter_subject": "S.a"})
    await asyncio.sleep(1)
    return await c.lists("second")


@bug(V12)
async def purge_forgets_nak(c):
    """After a purge of other messages, a refused message is not delivered again until `ack_wait` ends."""
    await c.stream()
    await c.consumer()
    await c.publish("ab")
    await c.take(b"+ACK")
    await c.take(b"-NAK")
    await c.ask("STREAM.PURGE.S", filter="S.a")
    return not await c.take() and (await c.info())["num_ack_pending"] == 1


@bug()
async def redelivery_order_forgotten(c):
    """Messages are redelivered in the order of their NAKs. A snapshot does not keep that order."""
    await c.stream()
    await c.consumer()
    await c.publish("ab")
    pending, subjects = [await c.take(), await c.take()], []
    for restores in (False, True):
        await c.system.request(pending[1].reply, b"-NAK")
        if restores:
            await c.snapshot_and_restore()
        for message in pending:
            await c.system.request(message.reply, b"-NAK")
        subjects += [(await c.take()).subject, (await c.take()).subject]
    return subjects == ["S.b", "S.a", "S.a", "S.b"]


@bug()
async def purge_forgets_given_up(c):
    """After a purge of other messages, a consumer forgets the job that reached `max_deliver`. Nothing then holds it."""
    await c.stream(retention="interest")
    await c.give_up()
    await c.consumer("before")
    await c.take(b"+ACK", "before")
    held = not await c.reaches(seconds=1, messages=0)
    await c.ask("STREAM.PURGE.S", filter="S.c")
    await c.consumer("after")
    await c.take(b"+ACK", "after")
    return held and await c.reaches(messages=0)


@bug(V12)
async def floor_starts_at_zero(c):
    """A consumer that starts in the middle of a stream reports the acknowledgement floor 0."""
    await c.stream()
    await c.publish("aa")
    await c.consumer(deliver_policy="new", ack_policy="all")
    return not (await c.info())["ack_floor"]["stream_seq"]


@bug(V12)
async def removal_acknowledges(c):
    """With `ack_policy: all`, the removal of a pending message acknowledges all earlier ones."""
    await c.stream()
    await c.consumer(ack_policy="all")
    await c.publish("ab")
    await c.take()
    await c.take()
    await c.ask("STREAM.MSG.DELETE.S", seq=2)

    async def acknowledged():
        return not (await c.info())["num_ack_pending"]

    return await soon(acknowledged)


@bug()
async def position_not_shown(c):
    """A consumer has passed messages beyond the position that it reports. A wider filter does not bring them."""
    await c.stream()
    await c.consumer(filter_subject="S.a")
    await c.publish("abb")
    await c.take(b"+ACK")
    await c.take()
    await c.consumer()
    return (await c.info())["delivered"]["stream_seq"] == 1 and not await c.take()


# ------------------------------------------------------------
# Streams


@bug()
async def unwanted_dropped_late(c):
    """An interest stream stores messages before the start of its consumer, and drops them when it next checks."""
    await c.stream(retention="interest")
    await c.consumer(deliver_policy="by_start_sequence", opt_start_seq=3)
    await c.publish("aaa")
    stored = await c.reaches(messages=3)
    await c.take(b"+ACK")
    await c.system.restart()
    return stored and await c.reaches(messages=0)


@bug(servers=3)
async def replicas_drop_given_up(c):
    """A replicated interest stream deletes a job that has reached `max_deliver`, when it next checks."""
    await c.stream(retention="interest", num_replicas=3)
    await c.give_up()
    await c.system.restart()
    return await c.reaches(messages=0)


@bug()
async def ack_none_keeps_jobs(c):
    """A stream that gets interest retention by an update keeps what a consumer without acknowledgements received."""
    await c.stream()
    await c.update(retention="interest")
    await c.consumer(ack_policy="none")
    await c.publish("a")
    return await c.take() and not await c.reaches(seconds=2, messages=0)


@bug(servers=3)
async def seal_breaks_stream(c):
    """The members of a cluster refuse the seal of a counter stream after the meta leader has accepted it."""
    await c.stream(allow_msg_counter=True)
    await c.update(sealed=True)
    return await c.logs("counter stream cannot use discard new")


@bug()
async def removed_id_forgotten(c):
    """A stream rebuilds its de-duplication window from the messages that it still has."""
    await c.stream()
    await c.publish("a", {"Nats-Msg-Id": "1"})
    await c.ask("STREAM.PURGE.S")
    await c.system.restart()
    return not (await c.publish("a", {"Nats-Msg-Id": "1"})).get("duplicate")


# ------------------------------------------------------------
# Snapshots


@bug(V15, servers=3)
async def snapshot_lacks_pending(c):
    """The snapshot of a cluster has only the acknowledgement floor of a consumer."""
    await c.stream()
    await c.consumer()
    await c.publish("ab")
    await c.take()
    await c.take(b"+ACK")
    await c.snapshot_and_restore()
    await soon(c.lists)
    return not (await c.system.picture("S")).consumers["w"]["delivered"]["stream_seq"]


@bug(V12, V14)
async def snapshot_lacks_consumer(c):
    """A V1 snapshot has only the consumers with files on the stream's leader."""
    await c.stream()
    await c.consumer(mem_storage=True)
    await c.snapshot_and_restore()
    return not await c.lists()


@bug(V15, servers=3)
async def second_create_hides_consumers(c):
    """If a stream is created twice before it has a consumer, its snapshots have none."""
    await c.stream(num_replicas=3)
    await c.stream(num_replicas=3)
    await c.consumer()
    await c.snapshot_and_restore()
    return not await soon(c.lists, 6)


@bug(V15, servers=3)
async def deleted_consumer_returns(c):
    """Up to five seconds after a restore, a cluster creates the restored consumers again that it misses."""
    await c.stream()
    await c.consumer()
    await c.snapshot_and_restore()
    await soon(c.lists)
    await c.system.picture("S")
    await c.ask("CONSUMER.DELETE.S.w")
    await asyncio.sleep(1)
    return await soon(c.lists)


# ------------------------------------------------------------
# Mirrors and sources


@bug()
async def mirror_skips_on_connect(c):
    """Whenever a mirror connects, its last sequence jumps to the start of its origin."""
    await c.stream(max_msgs=1)
    await c.copy(mirror={"name": "S", "filter_subject": "S.a"})
    await c.publish("bbb")
    before = (await c.state("C"))["last_seq"]
    await c.system.restart()
    return before == 0 and await c.reaches("C", last_seq=2)


@bug(V12, servers=3)
async def second_create_unanswered(c):
    """A cluster does not respond if a sourcing stream with one replica is created again."""
    await c.stream()
    await c.copy(sources=[{"name": "S"}])
    done, pending = await asyncio.wait([asyncio.ensure_future(c.copy(sources=[{"name": "S"}]))], timeout=5)
    for request in pending:
        request.cancel()
    return not done


@bug(V15, servers=3)
async def empty_mirror_skips_alone(c):
    """Only the leader of an empty mirror skips to its start. Its followers then stop at the first gap."""
    await c.stream(first_seq=1000)
    await c.copy(num_replicas=3, mirror={"name": "S", "filter_subject": "S.a"})
    await c.publish("ba")
    return await c.logs("failed to apply delete range")


@bug(V12, V14)
async def source_position_lost(c):
    """A sourcing stream goes on after the last copy that it still has, and so copies removed messages again."""
    await c.stream()
    await c.copy(sources=[{"name": "S"}])
    await c.publish("ab")
    await c.reaches("C", last_seq=2)
    await c.ask("STREAM.MSG.DELETE.C", seq=2)
    await c.system.restart()
    return await c.reaches("C", last_seq=3)


@bug()
async def consumer_limits_stop_copies(c):
    """A stream that limits `max_ack_pending` refuses the consumer of a mirror."""
    await c.stream(consumer_limits={"max_ack_pending": 500})
    await c.ask("STREAM.CREATE.C", name="C", mirror={"name": "S"})

    async def refused():
        return (await c.ask("STREAM.INFO.C")).get("mirror", {}).get("error")

    return await soon(refused)


@bug(V15, servers=3)
async def origin_gets_new_identity(c):
    """A sourcing stream takes a restored origin for another stream, and copies everything again."""
    await c.stream()
    await c.copy(sources=[{"name": "S"}])
    await c.publish("a")
    await c.reaches("C", last_seq=1)
    await c.snapshot_and_restore()
    return await c.reaches("C", last_seq=2)


@bug()
async def copy_takes_jobs(c):
    """A copy of a queue counts as a worker: a job that no other consumer reads is deleted."""
    await c.stream(retention="workqueue")
    await c.copy()
    await c.publish("a")
    return await c.reaches(messages=0)


@bug(V12, servers=3)
async def copy_purges_replica(c):
    """The server from which a copy reads a replicated interest stream purges its replica, when it next checks."""
    await c.stream(retention="interest", num_replicas=3)
    await c.consumer()
    await c.publish("abc")
    await c.copy()

    async def purged():
        await c.system.ask("STREAM.LEADER.STEPDOWN.S")
        await asyncio.sleep(1)
        return 0 in await c.system.held_by_replicas("S")

    return await soon(purged)


@bug(V12)
async def copy_holds_no_interest(c):
    """A copy of a queue has no durable consumer, so it misses the jobs that workers finish first."""
    await c.stream(retention="interest")
    await c.copy()
    return not (await c.ask("CONSUMER.NAMES.S"))["consumers"]


@bug(V14, V15)
async def replay_loses_job(c):
    """While `replay_policy: original` delays a job, the acknowledgement of a copy deletes it."""
    await c.stream(retention="workqueue")
    await c.publish("a")
    await asyncio.sleep(5)
    await c.publish("b")
    await c.consumer(replay_policy="original")
    await c.take(b"+ACK")
    await c.system.client.publish(
        "$JS.API.CONSUMER.MSG.NEXT.S.w", b"1", (await c.system.client.subscribe("jobs")).subject
    )
    await c.copy()
    return await c.reaches(messages=0)


# ------------------------------------------------------------
# What a move to another site cannot carry


@bug()
async def mirror_strips_headers(c):
    """A mirror stores a message without the conditions of its publisher."""
    await c.stream()
    await c.copy()
    await c.publish("a", {"Nats-Expected-Stream": "S"})
    await c.reaches("C", messages=1)
    return (await c.state("C"))["bytes"] < (await c.state())["bytes"]


@bug()
async def mirror_forgets_ids(c):
    """A promoted mirror does not know the ids of the messages that it has."""
    await c.stream()
    await c.copy()
    await c.publish("a", {"Nats-Msg-Id": "1"})
    await c.reaches("C", messages=1)
    await asyncio.sleep(1)
    await c.ask("STREAM.DELETE.S")
    await c.ask("STREAM.UPDATE.C", name="C", subjects=["S.*"])
    return not (await c.publish("a", {"Nats-Msg-Id": "1"})).get("duplicate")


@bug()
async def mirror_lacks_deleted_tail(c):
    """A mirror ends at the last message of its origin, not at its last sequence."""
    await c.stream()
    await c.publish("ab")
    await c.ask("STREAM.MSG.DELETE.S", seq=2)
    await c.copy()
    return not await c.reaches("C", seconds=2, last_seq=2)


@bug()
async def mirror_misses_deletion(c):
    """A mirror keeps a deleted message. Its limit for each subject then drops one that its origin keeps."""
    await c.stream(max_msgs_per_subject=2)
    await c.copy(mirror={"name": "S"}, max_msgs_per_subject=2)
    await c.publish("aa")
    await c.reaches("C", last_seq=2)
    await c.ask("STREAM.MSG.DELETE.S", seq=2)
    await c.publish("a")
    return await c.reaches("C", first_seq=2) and await c.reaches(first_seq=1)


@bug(V12)
async def mirror_refuses_schedules(c):
    """A mirror does not store a message with a schedule."""
    await c.stream(allow_msg_schedules=True, allow_rollup_hdrs=True)
    await c.copy(mirror={"name": "S"}, allow_rollup_hdrs=True)
    await c.publish("a", {"Nats-Schedule": "@at 2200-01-01T00:00:00Z", "Nats-Schedule-Target": "S.b"})
    return await c.reaches(messages=1) and not await c.reaches("C", seconds=2, messages=1)


@bug(V12)
async def mirror_blocks_workers(c):
    """A work queue takes the consumer of its mirror for a worker. It refuses to declare old ones, and new ones."""
    await c.stream(retention="workqueue")
    await c.consumer(filter_subject="S.a")
    await c.copy()
    return "error" in await c.consumer(filter_subject="S.a") and "error" in await c.consumer("b", filter_subject="S.b")


@bug(V12, V14)
async def no_memory_snapshot(c):
    """A stream in memory has no snapshot."""
    await c.stream(storage="memory")
    return "error" in await c.system.ask("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})


@bug(V14, V15)
async def consumer_cannot_move(c):
    """CONSUMER.RESET, which is new in 2.14, refuses a consumer whose start depends on the time of its creation."""
    await c.stream()
    await c.publish("ab")
    await c.consumer(deliver_policy="new")
    return "error" in await c.system.ask("CONSUMER.RESET.S.w", {"seq": 2})


@bug()
async def last_per_subject_forgotten(c):
    """No state has the messages that a `last_per_subject` consumer has yet to skip. It gets them after a restart."""
    await c.stream()
    await c.publish("abb")
    await c.consumer(deliver_policy="last_per_subject", filter_subject="S.*")
    await c.take(b"+ACK")
    await c.system.restart()
    return (await c.take()).metadata.sequence.stream == 2
