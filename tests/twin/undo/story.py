# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the cases of the family `undo`."""

from __future__ import annotations

import dataclasses

from ..account import KEYS
from ..case import PHASES
from ..draw import BackupStory
from ..picture import is_queue, origins
from .verbs import VERBS


class UndoStory(BackupStory):
    verbs = VERBS

    def case(self):
        self._drawn = super()._verb()
        if self._drawn["do"] == "keys" and not self._buckets():
            self.account.add_buckets()
            self._consumers = {one["name"]: [] for one in self.account.streams}
        case = super().case()
        return _without_late_deletions(dataclasses.replace(case, **getattr(self, f"_for_{case.verb['do']}")(case)))

    def _verb(self):
        return self._drawn

    def _buckets(self):
        return [one for one in self.account.streams if one["name"].startswith("KV_")]

    def _for_merge(self, case):
        """Both twins play `late` between the backup and the losses, and `away` between these and the merge."""
        random = self._random
        hit = [one for one in case.streams if random.random() < 0.6] or [random.choice(case.streams)]
        hit += [random.choice(hit) for _number in range(random.choice((0, 0, 0, 1, 2)))]
        writable = [one for one in case.streams if one.get("subjects")]
        middle = [self._write(one, key) for one in writable for key in random.choices(KEYS, k=2)] + case.middle
        away = [self._write(one, random.choice(KEYS)) for one in writable if random.random() < 0.7]
        away += self._steps(0, 4)
        # What removes messages on purpose, or counts on those that are lost, parts the twins. So it is rare.
        away = [one for one in away if one["do"] not in ("purge", "erase", "edit", "leave") or random.random() < 0.3]
        away = [{key: value for key, value in one.items() if key != "expect"} for one in away]
        late = case.late if random.random() < 0.4 else []
        return {"middle": middle, "late": late, "losses": [self._accident(one) for one in hit], "away": away}

    def _accident(self, stream):
        random, own = self._random, {"stream": stream["name"]}
        part = random.choice(({}, {}, {"key": random.choice(KEYS)}, {"keep": 1}, {"up_to": random.choice((1, 2, 3))}))
        choices = [
            *[{"do": "purge", **own, **part}] * (0 if stream.get("deny_purge") else 3),
            *[{"do": "erase", **own, "index": random.choice((-1, 0, 1, 2))}] * (not stream.get("deny_delete")),
            *[{"do": "create_again", **own, "consumers": random.random() < 0.7}] * 2,
        ]
        return random.choice(choices)

    def _for_keys(self, case):
        """Only the second twin plays `late`, after the moment."""
        random = self._random
        bucket = random.choice([one for one in self._buckets() for _n in range(1 if "mirror" in one else 6)])
        written = next(one for one in (bucket, *self._buckets()) if "mirror" not in one)

        def writes(keys, least, most):
            return [self._write(written, random.choice(keys)) for _number in range(random.randint(least, most))]

        keys = (*KEYS, "d.x", "d.y")
        # A sealed bucket is only refused.
        early, middle = (
            [one for one in steps if "sealed" not in one.get("change", ()) or random.random() < 0.2]
            for steps in (case.early, case.middle)
        )
        return {
            "early": early + writes(keys, 2, 6),
            "middle": middle + writes(keys, 0, 4),
            "late": writes((*keys, "new", "d.new"), 2, 8),
            "losses": [self._accident(written)] if random.random() < 0.25 else [],
            "verb": {**case.verb, "stream": bucket["name"]},
            "after": writes(keys, 1, 4) + case.after,
        }

    def _for_pipeline(self, case):
        """The jobs go through `line`. The order of its names is that in which a backup would take the streams."""
        random, line = self._random, []
        names = [f"P{number}" for number in range(1, random.choice((2, 3, 3, 4)) + 1)]
        for name in random.sample(names, len(names)):
            config = {"name": name, "subjects": [f"{name}.job"], "num_replicas": random.choice((1, self._servers))}
            share = 0 if len(line) == len(names) - 1 else 0.15 if any(map(is_queue, line)) else 0.5
            if random.random() < share:
                config["retention"] = random.choice(("workqueue", "workqueue", "interest"))
            line.append(config | ({"compression": "s2"} if random.random() < 0.15 else {}))
        return {"verb": {**case.verb, "line": line}}


def _without_late_deletions(case):
    """Servers delete given-up messages of some queues when they like, also on the first twin.

    See server bug `replicas_drop_given_up`, server bug `purge_forgets_given_up` and server bug `replay_loses_job`.
    """
    steps = [step for phase in PHASES for step in getattr(case, phase)]
    forgetting = {one["stream"] for one in steps if one["do"] == "purge" and {"key", "keep", "up_to"} & set(one)}
    forgetting |= {one["stream"] for one in steps if "Nats-Rollup" in one.get("headers", ())}
    copied = {entry["name"] for one in case.streams for entry in origins(one)}
    names = {
        one["name"]
        for one in filter(is_queue, case.streams)
        if one["name"] in forgetting & copied or (one["retention"] == "interest" and one.get("num_replicas", 1) > 1)
    }

    shared = {one["name"] for one in filter(is_queue, case.streams)} & copied

    def patient(step):
        if step["do"] != "join":
            return step
        left_out = {"max_deliver": names, "replay_policy": shared}
        config = {key: value for key, value in step["config"].items() if step["stream"] not in left_out.get(key, ())}
        return {**step, "config": config}

    return dataclasses.replace(case, **{phase: list(map(patient, getattr(case, phase))) for phase in PHASES})
