# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the subjects of our fences and probe streams from overlapping with streams such as `*.*.>`.

No subject is safe from a leading wildcard, but one with another number of tokens can be. `JetStream.call` sends a free
spelling and reads it back as the usual one, so that other code knows only `$NATSOPS.<KIND>.<stream>`.
"""

from __future__ import annotations

import re
import typing as t

from .._base.paths import is_probe
from .model import Json
from .subjects import overlaps

_FENCE = re.compile(r"\$NATSOPS[._]([A-Z]+)[._]([^.]+)(?:\._)*")
_SPELLINGS = ("$NATSOPS.{}.{}", "$NATSOPS_{}_{}", "$NATSOPS_{}.{}", "$NATSOPS.{}.{}" + "._" * 13)
_WRITES = ("STREAM.CREATE.", "STREAM.UPDATE.")


def spellings(subject: str) -> list[str]:
    """All spellings of a fence subject, the usual one first; none for any other subject."""
    found = _FENCE.fullmatch(subject)
    return [one.format(*found.groups()) for one in _SPELLINGS] if found else []


class OwnSubjects:
    """The leading wildcards of one account, as far as this run has seen them.

    A wildcard stays known while its stream is fenced or deleted, because that stream needs its subjects back.
    """

    def __init__(self) -> None:
        self._wildcards: set[str] = set()

    def avoid(self, configs: t.Iterable[t.Mapping[str, t.Any]]) -> None:
        """Leave the subjects of these streams free."""
        self._wildcards.update(one for config in configs for one in _subjects(config) if one.startswith(("*", ">")))

    def normalize(self, api: str, answer: Json) -> None:
        """Note the wildcards in a response, and give its fence subjects their usual spelling."""
        single = [answer] if api.startswith((*_WRITES, "STREAM.INFO.")) else []
        configs = [one.get("config") or {} for one in (answer.get("streams") or () if api == "STREAM.LIST" else single)]
        self.avoid(configs)
        for config in configs:
            if found := _fence_spellings(config):
                config["subjects"] = found[:1]

    def alternatives(self, api: str, request: Json | None) -> t.Sequence[Json | None]:
        """Equivalent requests, to be tried in this order while the server reports overlapping subjects."""
        if request and api.startswith("STREAM.RESTORE.") and "config" in request:
            return [{**request, "config": one} for one in self._configs(request["config"])]
        return self._configs(request) if request and api.startswith(_WRITES) else [request]

    def _configs(self, config: Json) -> list[Json]:
        found = [{**config, "subjects": [one]} for one in _fence_spellings(config)] or [config]
        probe = next(iter(_subjects(config)), "").partition(".")[0]
        if is_probe(probe):
            # A probe must also fit beside `>`. Only a stream with a source, which need not exist, can lack subjects.
            rest = {key: value for key, value in config.items() if key not in ("subjects", "allow_msg_schedules")}
            found.append({**rest, "sources": [{"name": f"{probe}_none"}]})
        return sorted(found, key=self._collides)

    def _collides(self, config: Json) -> bool:
        return any(overlaps(one, wildcard) for wildcard in self._wildcards for one in _subjects(config))


def _subjects(config: t.Mapping[str, t.Any]) -> list[str]:
    # The configurations of backups have not been validated yet.
    subjects = config.get("subjects")
    return [str(one) for one in subjects] if isinstance(subjects, list) else []


def _fence_spellings(config: Json) -> list[str]:
    subjects = _subjects(config)
    return spellings(subjects[0]) if len(subjects) == 1 else []
