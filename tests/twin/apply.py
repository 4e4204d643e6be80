# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The family `apply`: somebody edits the declaration of an account, and the collection makes the second twin so.

A plain client then makes the same changes on the first twin. It takes from the result only which consumers were created
again, and where they begin. What these deliver is judged by what the application knew before.
"""

from __future__ import annotations

import collections
import copy
import dataclasses
import time

from .account import HOUR, KEYS
from .application import Application
from .case import Fault, arguments
from .declaration import EDITS, Wish, declaration, own_fields, wishes
from .draw import Story
from .excuses import Rules
from .picture import START, as_stored, fields_of, filters_of, matches, message_differences, origins
from .reasons import NOTHING, OTHER_START, RESTORE, Scene, from_first_open, other_start
from .system import until
from .twins import Twins
from .verbs import verb
from .worker import Memory

VERBS = {}
_APPLY, _DIFF = "jetstream_account_apply", "jetstream_account_diff"
# Edits after which some consumer still waits for every message.
_HARMLESS = ("add", "new_stream", "drop_stream", "replicate", "renew", "seal")
_HOLDER = "for-copy-holder"
_LIMITS = ("max_msgs", "max_bytes", "max_msgs_per_subject")


class ApplyStory(Story):
    """The `losses` of its cases are the edits of the declaration."""

    verbs = VERBS
    repositories = ("directory",)

    def case(self):
        self._add_plain_stream()
        random, case = self._random, super().case()
        count = random.choice((0, 1, 2, 2, 3, 3, 4, 5, 6))
        edits = [self._edit(random.choice(case.streams)) for _number in range(count)]
        # A stream can become a queue, which consumers without single acknowledgements do not join.
        steps = case.after + self._steps(1, 2)
        after = [one for one in steps if one["do"] != "join" or _fits_queues(one["config"])]
        untouched = [one["name"] for one in case.streams if all(one["name"] != edit["stream"] for edit in edits)]
        edits += [{"do": "renew", "stream": name} for name in untouched if random.random() < 0.5]
        return dataclasses.replace(case, late=[], losses=edits, after=after)

    def _edit(self, stream):
        random, name = self._random, stream["name"]
        consumers = self._consumers[name]
        limits = [{"description": next(self._texts)}, {"max_msgs": random.choice((2, 4, -1))}, {"max_bytes": 700}]
        choices = [
            {"do": "limit", "fields": random.choice([*limits, {"max_msgs_per_subject": random.choice((1, 3))}])},
            {"do": random.choice(("retain", "retain", "seal", "drop_stream", "renew", "renew"))},
            {
                "do": "new_stream",
                "name": f"N{next(self._texts)}",
                "retention": random.choice(("limits", "interest")),
                "takes": random.choice(("nothing", "subject", "messages")),
            },
            *[{"do": "replicate"}] * 2 * (self._servers > 1),
            *[{"do": "add"}] * (not name.startswith("OBJ_")),
        ]
        if consumers:
            own = {"consumer": random.choice(consumers)}
            fields = {"max_waiting": 9, "ack_policy": random.choice(("all", "explicit")), "mem_storage": True}
            fields |= {"max_deliver": random.choice((-1, 1, 2)), "inactive_threshold": HOUR, "max_ack_pending": 50}
            keys = random.sample(KEYS, 3)
            choices += [
                {"do": "drop", **own},
                {"do": "share", "keys": random.choice((keys, [keys[:2], keys[2:]], [keys[:1], keys[1:]]))},
                *[{"do": "rename", **own, "policy": random.choice(("all", "all", "all", "new"))}] * 2,
                *[{"do": "refilter", **own, "keys": sorted(keys[: random.randint(0, 3)])}] * 2,
                *[{"do": "tune", **own, "fields": dict([random.choice(sorted(fields.items()))])}] * 3,
            ]
        step = {**random.choice(choices), "stream": name}
        if step["do"] == "add":
            return {**self._join(stream), "do": "add"}
        if step["do"] == "rename":
            consumers.append(step.setdefault("to", f"w{len(consumers) + 1}"))
        return step


def _fits_queues(config):
    return config["ack_policy"] == "explicit" and config.get("deliver_policy") != "last_per_subject"


class _Listening(Application):
    """`drained`: the sequences that each consumer delivered when it was drained last."""

    def __init__(self, system):
        super().__init__(system)
        self.drained = {}

    async def drain(self, stream, consumer, succeeds):
        taken = await super().drain(stream, consumer, succeeds)
        self.drained[stream, consumer] = {one.seq for one in taken}
        return taken


class ApplyTwins(Twins):
    verbs = VERBS
    busy_backup_mode = None

    def __init__(self, case, directory, collections_path):
        super().__init__(case, directory, collections_path)
        self.second = _Listening(self.second.system)

    async def both(self, steps):
        for step in steps:
            picture = self.first.pictures.get(step.get("stream"))
            # Server bug `refused_consumer_stays`.
            queue = step["do"] == "join" and picture and picture.config["retention"] == "workqueue"
            refused = queue and _overlaps(picture, step["config"])
            if step["do"] != "backup" and not refused:
                await super().both([step])

    def compare(self):
        """Without what nobody notices: a pause that is over, and the field for which a stream is created again.

        `_Judge.starts` has compared where consumers start. The first twin can only move them by their deliver policy.
        """
        kept = self.first.pictures, self.second.pictures
        for app in (self.first, self.second):
            app.pictures = {name: _noticed(one) for name, one in app.pictures.items()}
        try:
            super().compare()
        finally:
            self.first.pictures, self.second.pictures = kept


def _overlaps(picture, config):
    others = [filters_of(info["config"]) for info in picture.consumers.values()]
    return any(matches(one, f"S.{key}") and matches(filters_of(config), f"S.{key}") for one in others for key in KEYS)


def _noticed(picture):
    config = {name: value for name, value in picture.config.items() if name != "persist_mode"}
    consumers = {name: {**info, "config": _without_start(info["config"])} for name, info in picture.consumers.items()}
    return dataclasses.replace(picture, config=config, consumers=consumers)


def _without_start(config):
    return {key: value for key, value in fields_of(own_fields(config)).items() if key not in OTHER_START}


def _start_of(config):
    return {"deliver_policy": "all"} | {key: value for key, value in fields_of(config).items() if key in OTHER_START}


# A stream that is created again is restored from a backup.
_RULES = Rules(RESTORE)


@_RULES.rule("messages_redelivered", "recreated", excuses="work_again")
def _created_again(scene, warning):
    """A new consumer has one position, so it repeats what the old one had finished beyond a message that is to do."""
    was, now = (one[warning.stream].consumers[warning.consumer] for one in (scene.before, scene.now))
    memory = scene.moment.memories[warning.stream, warning.consumer]
    refiltered = filters_of(was["config"]) != filters_of(now["config"])
    return was["created"] != now["created"] and (memory.seen if refiltered else from_first_open(memory))


@_RULES.rule("consumer_changed", "subjects_moved", excuses="work_again")
def _renamed(scene, warning):
    before, now = scene.before[warning.stream].consumers, scene.now[warning.stream].consumers
    return now.keys() - before.keys() and {NOTHING, *scene.moment.memories[warning.stream, warning.consumer].seen}


@_RULES.rule("consumer_changed", "declaration_fails", excuses="consumers_differ")
def _moved(scene, warning):
    wish = scene.options["wishes"][warning.stream].consumers[warning.consumer]
    return other_start(scene, warning, wish)


@_RULES.rule("consumer_idle", "no_listener")
def _no_listener(scene, warning):
    """Workers subscribe only during their steps."""
    return scene.now[warning.stream].consumers[warning.consumer]["config"].get("deliver_subject")


@_RULES.rule("consumer_idle", "filter_unmatched")
def _unmatched(scene, warning):
    now = scene.now[warning.stream]
    subjects = [one.rstrip("*>") + key for one in now.config.get("subjects", ()) for key in KEYS]
    filters = filters_of(now.consumers[warning.consumer]["config"])
    return any(not any(matches([one], subject) for subject in subjects) for one in filters)


@verb(1, VERBS, complete=(True, False), consent=(True, True, False))
async def apply(twins, complete, consent):
    """`consent`: if the run refuses to lose messages, it is run again with `allow_data_loss`."""
    await twins.both(twins.case.middle)
    moment = await twins.moment()
    before = moment.pictures
    old = wishes(await twins.first.look())
    new = copy.deepcopy(old)
    for step in twins.case.losses:
        if step["stream"] in new:
            own = {name: value for name, value in arguments(step).items() if name != "stream"}
            EDITS[step["do"]](new, new[step["stream"]], **own)
    run = _Run(twins, before, declaration(old, new, complete))
    publisher = _publisher(twins, old, new)
    result = await run.agreed(consent, publisher)
    if result is None:
        return
    await twins.catch_up(publisher)
    judge = _Judge(twins, before, result)
    await judge.replicas(old, new)
    await twins.second.look()
    twins.admit(_RULES, result, Scene(twins, moment, before, {"wishes": new}))
    judge.deletions(new)
    judge.starts(new)
    await run.again()
    await _by_hand(twins.first, old, new, result["steps"])
    await judge.take_up(new)
    await twins.drain()
    judge.deliveries()


def _publisher(twins, old, new):
    """For a stream whose configuration changes, or else its consumers, or else nothing."""
    changed = {name for name in old if old[name] != new.get(name)}
    edits = [one for one in twins.case.losses if one["stream"] in changed]
    unfit = {one["stream"] for one in edits if not _ignores_new_messages(one, old[one["stream"]])}
    names = [name for name in old if not twins.with_copies([name]) & unfit]
    return (
        twins.publisher(name for name in names if old[name].config != new[name].config)
        or twins.publisher(changed.intersection(names))
        or twins.publisher(names)
    )


def _ignores_new_messages(edit, wish):
    """Whether an edit has the same effect, and the same planned losses, before and after a publish."""
    return (
        edit["do"] in ("renew", "replicate")
        or (edit["do"] in ("tune", "drop") and wish.retention == "limits")
        or edit.get("policy") == "all"
        or not {"description", "max_waiting", "max_ack_pending"}.isdisjoint(edit.get("fields", ()))
    )


class _Run:
    """The modules: diff, check mode and apply have to say the same."""

    def __init__(self, twins, before, account):
        self._twins, self._before = twins, before
        self._declared = {"declared": account}
        self._options = {**self._declared, "prune": True, "recreate": "backup", "backup_path": twins.safety}
        twins.log.append(f"declared: {account}")

    async def agreed(self, consent, publisher):
        """The result of a green run, or None after a refusal."""
        twins = self._twins
        found = await twins.module(_DIFF, self._declared)
        if found.get("failed"):
            raise Fault("diff_red", found["msg"])
        planned = await self._check()
        if planned.get("error") == "would_lose_messages" and consent:
            await self._refused(planned)
            self._options["allow_data_loss"] = True
            planned = await self._check()
        if "steps" not in planned:
            await self._refused(planned)
            return None
        await self._untouched("check mode")
        result = await twins.module(_APPLY, {**self._options, "prune_confirm": planned["confirm"]}, publisher=publisher)
        twins.log += [f"    {one}" for one in result.get("steps", ())]
        if result.get("failed"):
            raise Fault("apply_red", result["msg"])
        steps = [[(one["object"], one["action"], one["lost"]) for one in each["steps"]] for each in (planned, result)]
        named = [{(one["stream"], one["consumer"]) for one in each} for each in (found["differences"], result["steps"])]
        if steps[0] != steps[1] or named[0] != named[1] or result["changed"] != bool(steps[1]):
            raise Fault("plans_differ", f"diff {named[0]}, check mode {steps[0]}, apply {steps[1]}")
        lost = [one for one in result["steps"] if one["lost"] and (one["consumer"] or one["action"] != "delete")]
        if lost and not self._options.get("allow_data_loss"):
            raise Fault("no_consent", lost)
        twins.outcomes += [f"apply {one['action']}" for one in result["steps"]] + ["apply lost"] * bool(lost)
        return result

    async def _check(self):
        """Without a confirmation of `prune`, the answer is a failure that has the plan."""
        return await self._twins.module(_APPLY, self._options, check=True)

    async def _refused(self, planned):
        twins = self._twins
        result = await twins.module(_APPLY, self._options)
        if "refusals" not in planned or sorted(result.get("refusals", ())) != sorted(planned["refusals"]):
            raise Fault("plans_differ", f"check mode: {planned['msg']} Apply: {result['msg']}")
        edits = twins.case.losses
        # The new consumer of a rename gets all messages of the old one, if it begins at the start.
        harmless = all(one["do"] in _HARMLESS or one.get("policy") == "all" for one in edits)
        if not edits or (harmless and result["error"] == "would_lose_messages" and not self._has_leftovers()):
            raise Fault("refused_in_vain", result["msg"])
        twins.outcomes.append(f"apply refused {result['error']}")
        await self._untouched("a refusal")

    def _has_leftovers(self):
        """Whether an interest stream still has a message that no consumer takes."""
        return any(
            not any(matches(filters_of(info["config"]), message.subject) for info in one.consumers.values())
            for one in self._before.values()
            for message in one.messages.values()
            if one.config["retention"] == "interest"
        )

    async def _untouched(self, what):
        self._twins.second.system.forget()
        now = await self._twins.second.look()
        for name in {*now, *self._before}:
            if name not in now or name not in self._before or _state(now[name]) != _state(self._before[name]):
                raise Fault("touched", f"{what} changed {name}: {now.get(name)} instead of {self._before.get(name)}")

    async def again(self):
        found, result = await self._twins.module(_DIFF, self._declared), await self._twins.module(_APPLY, self._options)
        if not found.get("as_declared") or result.get("failed") or result["changed"]:
            raise Fault("not_idempotent", f"{found['msg']} {found.get('differences')} {result['msg']}")


def _state(picture):
    consumers = {name: info["config"] for name, info in picture.consumers.items()}
    return picture.config, picture.messages, consumers, picture.positions


class _Judge:
    """Holds the second twin against what it had before the run. Only the result excuses a loss."""

    def __init__(self, twins, before, result):
        self._twins, self._app, self._before = twins, twins.second, before
        self._steps = result["steps"]
        self._memories = copy.deepcopy(twins.second.memories)
        self._lost = collections.defaultdict(list)
        for step in self._steps:
            self._lost[step["stream"]] += step["lost"]
        self._after = {}
        self._app.system.forget()

    async def replicas(self, old, new):
        """New replicas have all messages at once."""
        for name in old.keys() & new.keys():
            if old[name].config["num_replicas"] < new[name].config["num_replicas"] and not self._lost[name]:
                held = await self._app.system.held_by_replicas(name)
                if held != [len(self._twins.first.pictures[name].messages)] * 3:
                    raise Fault("replicas_behind", f"the servers have {held} messages of {name}")

    def deletions(self, new):
        self._after = after = self._app.pictures
        if set(after) != set(new):
            raise Fault("streams_differ", f"{sorted(after)} instead of {sorted(new)}")
        for name in self._before.keys() & after.keys():
            kept = {seq: as_stored(one) for seq, one in after[name].messages.items()}
            gone = [seq for seq, one in self._before[name].messages.items() if kept.get(seq) != as_stored(one)]
            if len(gone) > sum(one["messages"] for one in self._lost[name]):
                raise Fault("messages_lost", f"{name} lacks {gone}, and the result names {self._lost[name]}")
            if after[name].config.get("persist_mode", "default") != new[name].config.get("persist_mode", "default"):
                raise Fault("configs_differ", f"{name}: persist_mode")

    def starts(self, new):
        """Each consumer has the deliver policy that was declared."""
        for name, wish in new.items():
            for consumer, config in wish.consumers.items():
                found = self._after[name].consumers[consumer]["config"]
                self._twins.require_fields(name, _start_of(config), _start_of(found), consumer)

    async def take_up(self, new):
        """Tell both applications what has changed."""
        twins = self._twins
        if any(step["action"] == "recreate" and not step["consumer"] for step in self._steps):
            self._app.restored_at = time.monotonic()
        twins.loosen(name for name in new if twins.excuses.granted("copied_twice", name))
        for app in (twins.first, twins.second):
            await app.look()
            for step in (one for one in self._steps if one["consumer"] and one["stream"] in app.pictures):
                _take_up(app, self._before.get(step["stream"]), step)
        await twins.each(lambda app: app.connect_copies())
        await twins.each(self._copy)
        await twins.each(lambda app: app.rest(app.pictures))
        for name, picture in twins.second.pictures.items():
            # Server bug `unwanted_dropped_late`. Each twin has made the servers check at other times.
            if picture.queue and name in self._before and message_differences(twins.first.pictures[name], picture):
                twins.loose.add(name)

    async def _copy(self, app):
        async def copied():
            pictures = await app.look()
            return all(
                one.last_seq >= len(pictures[entry["name"]].messages)
                for name, one in pictures.items()
                for entry in origins(one.config)
                if name not in self._before
            )

        await until(copied, "no_rest", f"the new copies of the {app.system.name} twin get their messages")

    def deliveries(self):
        """After the drain: all work that was open has come, and finished work only with a warning."""
        for name in self._before.keys() & self._after.keys():
            before, after = self._before[name], self._after[name]
            got = {consumer: self._app.drained.get((name, consumer), set()) for consumer in after.consumers}
            stranded = set()
            for consumer, message in self._open_work(name):
                takers = [one for one, info in after.consumers.items() if _takes(info, message)]
                if not (before.queue and after.queue):
                    takers = [one for one in takers if one == consumer]
                    if not takers:
                        continue
                if not any(message.seq in got[one] or after.consumers[one].get("paused") for one in takers):
                    stranded.add(message.seq)
            counted = sum(one["messages"] for one in self._lost[name] if one["field"] not in _LIMITS)
            if len(stranded) > counted:
                raise Fault("work_stranded", f"nobody gets {sorted(stranded)} of {name}; the result counts {counted}")
            heirs = {
                one["to"]: one["consumer"] for one in self._twins.case.losses if "to" in one and one["stream"] == name
            }
            for consumer, sequences in got.items():
                earlier = heirs[consumer] if heirs.get(consumer) not in (None, *got) else consumer
                twice = sequences & self._memories[name, earlier].finished if earlier in before.consumers else set()
                self._twins.excuses.require("work_again", name, twice, f"{name} > {consumer} repeats work", earlier)

    def _open_work(self, name):
        """Each message that is still there, with a consumer that had to deliver it, or that has got its subject."""
        before, after = self._before[name], self._after[name]
        copied = any(entry["name"] == name for one in self._before.values() for entry in origins(one.config))
        for message in (one for seq, one in before.messages.items() if seq in after.messages):
            takers = [consumer for consumer, info in before.consumers.items() if _takes(info, message)]
            for consumer in takers:
                info, memory = before.consumers[consumer], self._memories[name, consumer]
                # A new max_deliver ends the tries, as declared. Only in a queue is that a loss that needs consent.
                now = info if after.queue else after.consumers.get(consumer, info)
                endless = max(info["config"]["max_deliver"], now["config"]["max_deliver"]) < 0
                open_ones = memory.seen - memory.finished if endless else ()
                if info["config"]["ack_policy"] == "all" and self._twins.first.system.line < (2, 14):
                    # Server bug `removal_acknowledges`.
                    open_ones = {seq for seq in open_ones if seq > info["ack_floor"]["stream_seq"]}
                skips = info["config"]["deliver_policy"] == "last_per_subject"
                if message.seq in open_ones or (message.seq > info["delivered"]["stream_seq"] and not skips):
                    yield consumer, message
            if not takers and before.config["retention"] == "workqueue" and not copied:
                yield from ((consumer, message) for consumer, info in after.consumers.items() if _takes(info, message))


def _takes(info, message):
    return matches(filters_of(info["config"]), message.subject)


def _take_up(app, before, step):
    """What the application knows of a changed consumer."""
    stream, name = step["stream"], step["consumer"]
    picture = app.pictures[stream]
    info = picture.consumers.get(name)
    if info is None or step["action"] != "update":
        position = info and info["delivered" if info["config"]["ack_policy"] == "explicit" else "ack_floor"]
        app.memories[stream, name] = Memory(start=position["stream_seq"] if position else 0)
        return
    # A consumer with a wider filter can have passed messages without showing it: server bug `position_not_shown`.
    if picture.config["retention"] != "workqueue" and filters_of(info["config"]) != filters_of(
        before.consumers[name]["config"]
    ):
        ahead = [
            seq for seq, one in picture.messages.items() if seq > info["delivered"]["stream_seq"] and _takes(info, one)
        ]
        passed = ahead[: max(len(ahead) - info["num_pending"], 0)]
        app.memories[stream, name].passed = {
            seq for seq in passed if not _takes(before.consumers[name], picture.messages[seq])
        }


async def _by_hand(app, old, new, steps):
    """Make the first twin as wished. Nobody publishes meanwhile."""

    async def ask(subject, body=None):
        answer = await app.system.ask(subject, body)
        if "error" in answer:
            raise Fault("refused_by_hand", f"{subject} {body}: {answer['error']}")

    for name in old.keys() - new.keys():
        await ask(f"STREAM.DELETE.{name}")
    for name, wish in sorted(new.items(), key=lambda one: one[0] not in old):
        if name not in old:
            await ask(f"STREAM.CREATE.{name}", {key: value for key, value in wish.config.items() if key != "sources"})
        own = [one for one in steps if one["stream"] == name and one["consumer"]]
        before = old.get(name, Wish({}))
        if before.retention == "interest" and wish.retention == "limits":
            await _update(app, ask, {**before.config, "retention": "limits"})
        await _change_consumers(ask, before.retention == wish.retention == "interest", wish, own)
        config = {**wish.config, "persist_mode": before.config.get("persist_mode", "default")}
        if config != {"persist_mode": "default", **before.config}:
            await _update(app, ask, config)


async def _update(app, ask, config):
    async def whole():
        group = (await app.system.ask(f"STREAM.INFO.{config['name']}")).get("cluster") or {}
        peers = [one for one in group.get("replicas") or () if one["current"]]
        return "desired" not in group and len(peers) + 1 == config.get("num_replicas", 1)

    await ask(f"STREAM.UPDATE.{config['name']}", config)
    await until(whole, "no_rest", f"the first twin has the replicas of {config['name']}")


async def _change_consumers(ask, hold, wish, steps):
    """With `hold`, another consumer waits for all messages meanwhile."""
    stream = wish.config["name"]

    async def create(name, config):
        await ask(
            f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {"durable_name": name, **config}}
        )

    if hold and steps:
        await create(_HOLDER, {"ack_policy": "explicit"})
    for step in steps:
        name, config = step["consumer"], wish.consumers.get(step["consumer"])
        if step["action"] in ("delete", "recreate"):
            await ask(f"CONSUMER.DELETE.{stream}.{name}")
        if step["action"] == "recreate" and wish.retention != "workqueue":
            config = {key: value for key, value in config.items() if key not in START}
            config |= {"deliver_policy": "by_start_sequence", "opt_start_seq": step["next_sequence"]}
        if config:
            await create(name, config)
    if hold and steps:
        await ask(f"CONSUMER.DELETE.{stream}.{_HOLDER}")
