# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps applications from lifting the fence of a stream, and from recreating it before its restore.

No request reserves the name of a stream. But servers refuse to create or update a stream whose subjects overlap with
those of another one. So an empty stream takes a part of the subjects for that time. The restore is not refused, since
it comes without the stream's own subjects.

The reservation of a site fence outlasts its run. It ends when the fence is lifted, or the stream is replaced.
"""

from __future__ import annotations

import contextlib
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from ..._nats.fence import FENCED, is_fenced
from ..._nats.metadata import has_note
from ..._nats.model import Json, StreamInfo
from ..._nats.own_subjects import spellings
from ..._nats.pages import read_names
from ..._nats.unfinished import RESERVED, application_config
from ..preflight.relax import may_create, probe_name, trial_name
from ..preflight.trial import require_leader
from .delete import delete_probe

_TOKEN = "natsops-reserved"  # noqa: S105  a token of a subject
_WANTS_MAX_BYTES = 10113
#: Metadata of a reservation whose stream no later run has to restore.
DISPOSABLE = "natsops.disposable"
# So many streams are replaced at once, at least and at most.
_FEWEST, _MOST = 4, 32


def reserved_subjects(subjects: t.Iterable[str]) -> list[str]:
    """Subjects that overlap with these. If possible nobody publishes to them, so publishers hear "no responders"."""
    # No application asks for the subject of a fence. The run after a killed one has to set it again.
    own = [one for one in subjects if not spellings(one)]
    samples = [".".join(_TOKEN if token in ("*", ">") else token for token in one.split(".")) for one in own]
    return list(dict.fromkeys([sample for sample, one in zip(samples, own) if sample != one] or own))


def subjects_at_stake(old: Json, new: Json) -> list[str]:
    """The subjects that an application would declare. Those of a mirror that is being promoted are in `new`."""
    return list(application_config(old).get("subjects") or new.get("subjects") or ())


def reserved_for(info: StreamInfo) -> str:
    """The stream that this one is a reservation for; empty for all other streams."""
    name = str((info.config.get("metadata") or {}).get(RESERVED) or "")
    return name if name and info.name == probe_name(name) else ""


def has_room(account: Json, streams: int, replaced: int = 0) -> bool:
    """Whether `max_streams` allows so many `streams`, and the temporary ones of a run that replaces some of them."""
    need = streams + min(max(replaced, _FEWEST), _MOST)
    limits = (one.get("limits") or {} for one in (account, *(account.get("tiers") or {}).values()))
    return not any(0 < int(one.get("max_streams") or 0) < need for one in limits)


class Reservation:
    """The reservation for one stream.

    `made`: it may exist, and this run has to end it. `notes`: more metadata.
    """

    def __init__(self, stream: str) -> None:
        self._stream = stream
        self.name = probe_name(stream)
        self.made = False
        self._size = 0
        self.notes: Json = {}

    @property
    def reserves(self) -> bool:
        """Whether it also takes space. That is one byte, in an account that requires `max_bytes`."""
        return self.made and self._size > 0

    def adopt(self) -> None:
        """Take over the reservation of a killed run."""
        self.made = True

    async def yield_to_trials(self, js: JetStream) -> None:
        """End it if this user may create no trial stream of another name."""
        if trial_name(js, self._stream) == self.name:
            await self.end(js)

    async def make(self, js: JetStream, old: Json, new: Json, *, needs_leader: bool = True) -> None:
        """Reserve the subjects of the configuration `old`, where `new` would be placed. Ignores a refusal.

        `needs_leader`: raise RestoreError if it gets no leader, so that the old stream is not deleted. A crashed server
        is no reason: a restore that goes there is repeated.
        """
        subjects = reserved_subjects(subjects_at_stake(old, new))
        if self.made or not subjects or not may_create(js, self.name):
            return
        config = {key: new[key] for key in ("storage", "num_replicas", "placement") if new.get(key)}
        # It acknowledges nothing, so no publisher relies on it.
        config.update(
            name=self.name, subjects=subjects, no_ack=True, max_msgs=1, metadata={RESERVED: self._stream, **self.notes}
        )
        for size in (-1, 1):
            self.made, self._size = True, size
            try:
                await js.create_stream({**config, "max_bytes": size}, wait=0)
            except RequestTimeoutError:
                # The meta group refuses other streams also while this one has no leader.
                if needs_leader and not js.servers.may_go_to_crashed(config):
                    await require_leader(js, self._stream, self.name)
            except (ApiError, PermissionDeniedError) as exc:
                self.made = False
                if exc.err_code == _WANTS_MAX_BYTES:
                    continue
            return

    async def end(self, js: JetStream) -> None:
        """Free the subjects. Raises NatsError."""
        if not self.made:
            return
        try:
            await js.connection.repeated(lambda: delete_probe(js, self.name))
        except RequestTimeoutError:
            if self.name in await read_names(js, "STREAM.NAMES", "streams", "stream names"):
                raise
        self.made = False


async def reserve_fenced(js: JetStream, config: Json) -> bool:
    """Reserve the subjects of a stream with a site fence. Returns false if an application can still lift the fence."""
    reservation = Reservation(config["name"])
    if not is_fenced({**config, "sources": None}) or not reserved_subjects(subjects_at_stake(config, {})):
        return True
    with contextlib.suppress(PermissionDeniedError, RequestTimeoutError):
        if (found := await js.find_stream(reservation.name)) and reserved_for(found):
            return True
    reservation.notes = {FENCED: "yes", DISPOSABLE: "yes"}
    await reservation.make(js, config, config, needs_leader=False)
    return reservation.made


async def end_reservation(js: JetStream, name: str, *, only_disposable: bool = False) -> None:
    """Free the subjects of a stream, if a killed run has reserved them."""
    with contextlib.suppress(PermissionDeniedError):
        found = await js.find_stream(probe_name(name))
        if found and reserved_for(found) == name and (has_note(found.config, DISPOSABLE) or not only_disposable):
            await delete_probe(js, found.name)
