# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws a case of the family `sites`."""

from __future__ import annotations

import random as randomness

from ..account import KEYS
from ..case import Case, line_of
from ..draw import Story
from ..picture import is_queue, origins
from .verbs import VERBS


class SiteStory(Story):
    verbs = VERBS
    repositories = ("directory",)

    def __init__(self, seed, version=None, servers=None):
        # Two clusters and their twin are nine servers.
        super().__init__(seed, version, servers or randomness.Random(f"servers {seed}").choice((3, *[1] * 11)))
        self._shared, self._mirrored = set(), False
        self._add_plain_stream()
        for stream in self.account.streams:
            if stream.get("retention") == "interest" and line_of(self._version) < (2, 14):
                stream.pop("num_replicas", None)  # server bug `copy_purges_replica`
            plain = stream.get("subjects") and not {"sources", "subject_transform"} & set(stream)
            if stream.get("retention") == "workqueue" and plain and self._random.random() < 0.3:
                stream["subjects"] = [f"{stream['name']}.{key}" for key in KEYS]
                self._shared.add(stream["name"])

    def case(self):
        random, streams = self._random, self.account.streams
        verb = self._verb()
        early = [self._join(one) for one in streams for _number in range(self._first_consumers(one))]
        early += [self._write(one, key) for one in streams if is_queue(one) and "subjects" in one for key in KEYS]
        early += self._steps(1, 5)
        self._mirrored = True
        middle = self._steps(2, 6)
        if random.random() < 0.3:
            middle += [{"do": "sync"}, *self._steps(1, 3)]
        killed = verb.get("origin") in ("killed", "cut")
        late = self._steps(1, 4, late=True) if killed and random.random() < 0.8 else []
        away, self._restored = [], True
        if verb["do"] == "failback":
            rejoin = {"do": "rejoin", "republish": len(late) % 2 == 1}
            away = [*self._steps(2, 5), *self._removals(), rejoin, *self._steps(0, 2)]
        after = self._steps(1, 4) + [self._write(one, "a", plain=True) for one in streams if one.get("subjects")]
        return Case(self._version, self._servers, streams, early, middle, late, [], verb, after, away=away)

    def _removals(self):
        """Erase a message, or delete a key and compact it."""
        random, stream = self._random, self._random.choice(self.account.streams)
        name, key = stream["name"], random.choice(KEYS)
        if name.startswith("KV_"):
            delete = {"do": "kv", "call": "delete", "stream": name, "key": key, "text": ""}
            return [delete, {"do": "purge", "stream": name, "key": key}]
        return [{"do": "erase", "stream": name, "index": random.choice((-1, 0, 1))}]

    def _some(self, stream, late):
        """Server bug `purge_forgets_given_up`, which the acknowledgement of a mirror sets off."""
        steps = super()._some(stream, late)
        if self._gives_up_jobs(stream):
            return [step for step in steps if not _purges_part(step)]
        return [step for step in steps if not (_rolls_up(step) and self._feeds_such_a_queue(stream))]

    def _gives_up_jobs(self, stream):
        return is_queue(stream) and any(name == stream["name"] for name, _consumer in self._giving_up)

    def _feeds_such_a_queue(self, stream):
        """A rollup also works in the streams that copy it."""
        copies = (one for one in self.account.streams if stream["name"] in [entry["name"] for entry in origins(one)])
        return any(self._gives_up_jobs(one) or self._feeds_such_a_queue(one) for one in copies)

    def _join(self, stream):
        step = super()._join(stream)
        if is_queue(stream) and (self._mirrored or self.account.copied(stream)):
            # Server bug `replay_loses_job`. The setup has to name those that are there before it.
            step["config"].pop("replay_policy", None)
        return step

    def _change(self, stream):
        change = super()._change(stream)
        if "max_msgs" in change and stream.get("retention") == "interest":
            # With a size limit, it can have a mirror only if its consumers take all subjects.
            return {}
        # Server bug `seal_breaks_stream`.
        special = stream.get("allow_msg_schedules") or stream.get("allow_msg_counter")
        return {} if special and "sealed" in change else change

    def _first_consumers(self, stream):
        return len(KEYS) if stream["name"] in self._shared else super()._first_consumers(stream)

    def _copied(self, stream):
        return True

    def _key(self, stream, others):
        """Most work queues get workers for all their jobs. The others cannot have a mirror."""
        if stream["name"] in self._shared:
            return KEYS[others % len(KEYS)]
        if stream.get("retention") == "workqueue" and not others and self._random.random() < 0.7:
            return ""
        return super()._key(stream, others)


def _rolls_up(step):
    return "Nats-Rollup" in step.get("headers", ())


def _purges_part(step):
    return _rolls_up(step) or (step["do"] == "purge" and {"key", "keep", "up_to"} & set(step))
