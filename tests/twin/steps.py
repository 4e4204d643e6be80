# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What applications do, with the calls of a real client. Each step returns what the application learns from it."""

from __future__ import annotations

import asyncio
import datetime
import hashlib
import time

import nats.js.api
import nats.js.errors
from nats.js.kv import KeyValue
from nats.js.object_store import ObjectStore

from .account import KEYS
from .picture import filters_of, matches
from .system import outcome, until
from .worker import Memory

STEPS = {}


def step(function):
    STEPS[function.__name__] = function
    return function


def subject_of(stream, key):
    return f"$KV.{stream[3:]}.{key}" if stream.startswith("KV_") else f"{stream}.{key}"


def _last_of(app, stream, key):
    messages = app.pictures[stream].messages.values()
    return max((one.seq for one in messages if one.subject.endswith(f".{key}")), default=0)


async def _send(app, stream, subject, data, headers):
    picture = app.pictures[stream]
    if picture.config["sealed"] or not picture.config.get("subjects"):
        return "takes no messages"
    if not picture.config.get("no_ack"):
        return outcome(await app.system.request(subject, data, headers or None))

    async def stored():
        return (await app.system.picture(stream)).last_seq > picture.last_seq

    await app.system.client.publish(subject, data, headers=headers or None)
    return await until(stored, "no_answer", f"{stream} of the {app.system.name} twin stores a message")


@step
async def publish(app, stream, key, text, size=0, headers=None, expect="", message_id=""):
    """`expect`: the stream's name, its last sequence, that of the subject, or a wrong one."""
    expectation = {
        "stream": {"Nats-Expected-Stream": stream},
        "last": {"Nats-Expected-Last-Sequence": str(app.pictures[stream].last_seq)},
        "subject": {"Nats-Expected-Last-Subject-Sequence": str(_last_of(app, stream, key))},
        "wrong": {"Nats-Expected-Last-Sequence": "999999"},
    }.get(expect, {})
    headers = {**(headers or {}), **expectation, **({"Nats-Msg-Id": message_id} if message_id else {})}
    return await _send(app, stream, subject_of(stream, key), text.encode().ljust(size, b"."), headers)


@step
async def count(app, stream, key, by):
    return await _send(app, stream, subject_of(stream, key), b"", {"Nats-Incr": f"{by:+}"})


@step
async def schedule(app, stream, key, text, soon):
    """It fires within a second, or in another century."""
    moment = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=1)
    headers = {"Nats-Schedule": "@at 2200-01-01T00:00:00Z", "Nats-Schedule-Target": f"{stream}.{key}"}
    if soon:
        headers |= {"Nats-Schedule": f"@at {moment:%Y-%m-%dT%H:%M:%S.%fZ}", "Twin-Soon": "yes"}
    return await _send(app, stream, f"{stream}.at-{key}", text.encode(), headers)


@step
async def batch(app, stream, keys, text):
    """An atomic batch."""
    if app.pictures[stream].config["sealed"]:
        return "takes no messages"
    for number, key in enumerate(keys, 1):
        headers = {"Nats-Batch-Id": text, "Nats-Batch-Sequence": str(number)}
        headers |= {"Nats-Batch-Commit": "1"} if number == len(keys) else {}
        answer = await app.system.request(f"{stream}.{key}", f"{text}-{number}".encode(), headers)
        if answer.data:
            break
    return outcome(answer)


@step
async def purge(app, stream, key="", keep=0, up_to=0):
    """`up_to`: so many of the oldest messages."""
    picture = app.pictures[stream]
    # Server bug `purge_forgets_given_up`. A timer of the replicas then drops the job, at a random time.
    gives_up = any(one["config"]["max_deliver"] > 0 for one in picture.consumers.values())
    if (key or keep or up_to) and picture.queue and picture.config["num_replicas"] > 1 and gives_up:
        return "would leave messages to a timer"
    body = {"filter": f"$KV.*.{key}" if stream.startswith("KV_") else f"*.{key}"} if key else {}
    if keep:
        body["keep"] = keep
    elif len(picture.messages) > up_to > 0:
        body["seq"] = sorted(picture.messages)[up_to]
    # What it has removed shows in the pictures.
    return "error" in await app.system.ask(f"STREAM.PURGE.{stream}", body)


@step
async def erase(app, stream, index, overwrite=False):
    held = sorted(app.pictures[stream].messages)
    body = {"seq": held[index % len(held)] if held else 1, "no_erase": not overwrite}
    return outcome(await app.system.ask(f"STREAM.MSG.DELETE.{stream}", body))


@step
async def edit(app, stream, change):
    config = {**app.pictures[stream].config, **change}
    special = config.get("allow_msg_schedules") or config.get("allow_msg_counter")
    if config["sealed"] and special and len(app.system.nodes) > 1:
        return "would break the stream"  # server bug `seal_breaks_stream`
    answer = await app.system.ask(f"STREAM.UPDATE.{stream}", config)
    return outcome(answer)


@step
async def join(app, stream, consumer, config):
    if consumer in app.pictures[stream].consumers:
        return "it exists"
    picture = app.pictures[stream]
    waits = config.get("opt_start_seq", 0) > picture.last_seq + 1
    if waits and picture.config["retention"] == "interest":
        return "would leave messages that nobody waits for"  # server bug `unwanted_dropped_late`
    if picture.config["retention"] == "workqueue" and _overlaps(picture, config):
        return await app.system.create_refused_consumer(stream, consumer, config)
    answer = await app.system.create_consumer(stream, consumer, config)
    if "error" not in answer:
        # Without single acknowledgements, all above the floor stays. See server bug `floor_starts_at_zero`.
        position = answer["delivered" if config["ack_policy"] == "explicit" else "ack_floor"]
        app.memories[stream, consumer] = Memory(start=position["stream_seq"])
    return outcome(answer)


def _overlaps(picture, config):
    others = [filters_of(info["config"]) for info in picture.consumers.values()]
    subjects = [f"S.{key}" for key in KEYS if matches(filters_of(config), f"S.{key}")]
    return any(matches(filters, subject) for filters in others for subject in subjects)


@step
async def leave(app, stream, consumer):
    # Server bug `refused_consumer_stays`: nobody would answer the deletion.
    if consumer not in app.pictures[stream].consumers:
        return "no such consumer"
    if len(app.system.nodes) > 1:
        # Server bug `deleted_consumer_returns`.
        await asyncio.sleep(app.restored_at + 5.5 - time.monotonic())
    return outcome(await app.system.ask(f"CONSUMER.DELETE.{stream}.{consumer}"))


@step
async def resume(app, stream, consumer):
    return outcome(await app.system.ask(f"CONSUMER.PAUSE.{stream}.{consumer}", {}))


@step
async def work(app, stream, consumer, answers):
    """Take one message for each answer. A push consumer sends all that it has, so those are all acknowledged."""
    worker = app.worker(stream, consumer)
    if not worker:
        return "no such consumer"
    taken = []
    await worker.refuse_again()
    async with worker:
        push = worker.config.get("deliver_subject")
        while (push or len(taken) < len(answers)) and (delivery := await worker.take()):
            await worker.answer(delivery, "ack" if push else answers[len(taken)])
            taken.append(delivery)
    return taken


async def _call(app, stream, call):
    """A call of the client library. A refusal is an answer like any other."""
    if app.pictures[stream].config["sealed"] or app.pictures[stream].config.get("mirror"):
        return "takes no messages"

    async def answered():
        try:
            return [await call()]
        except nats.js.errors.NoStreamResponseError:
            return None
        except nats.js.errors.Error as refusal:
            return [type(refusal).__name__]

    return (await until(answered, "no_answer", f"the {app.system.name} twin listens for {stream}"))[0]


@step
async def kv(app, stream, call, key, text):
    # Not direct: a mirror or a replica may answer then, with an older value.
    bucket = KeyValue(stream[3:], stream, f"$KV.{stream[3:]}.", app.system.js, direct=False)

    async def get():
        entry = await bucket.get(key)
        return entry.revision, entry.value

    calls = {
        "get": get,
        "put": lambda: bucket.put(key, text.encode()),
        "create": lambda: bucket.create(key, text.encode()),
        "update": lambda: bucket.update(key, text.encode(), last=_last_of(app, stream, key)),
        "delete": lambda: bucket.delete(key),
        "purge": lambda: bucket.purge(key),
    }
    return await _call(app, stream, calls[call])


@step
async def objects(app, stream, call, key, text, size):
    bucket = ObjectStore(stream[4:], stream, app.system.js)

    async def put():
        meta = nats.js.api.ObjectMeta(name=key, options=nats.js.api.ObjectMetaOptions(max_chunk_size=1000))
        return (await bucket.put(key, text.encode().ljust(size, b"."), meta)).digest

    async def delete():
        return bool(await bucket.delete(key))

    async def get():
        info = await bucket.get_info(key)
        chunks = [one.data for one in app.pictures[stream].messages.values() if one.subject.endswith(info.nuid)]
        return info.digest, hashlib.sha256(b"".join(chunks)).hexdigest()

    return await _call(app, stream, {"put": put, "delete": delete, "get": get}[call])
