# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The records of runbooks in an object store: the saved cluster state, accepted losses and earlier repairs."""

from __future__ import annotations

import functools
import hashlib
import json
import typing as t

from ..._base import shapes as s
from ..._base.paths import CLUSTER_RECORDS
from ..._base.times import format_ns
from ..._cluster.errors import LastPictureError
from ..._cluster.picture.holdings import LastPicture
from ..._nats.definition import Definition
from ..._nats.model import Json
from ..._repository import formats
from ..._repository.remote.records import PrivateRecords
from ..._snapshot.states import State
from ..._store.place import StoreError
from .places import keys, newest_set, store_at

_STATE = ("state", "latest")
_LOSSES, _REPAIRS = "accepted-losses", "repairs"
_ACCEPTED = s.record({"given_up": s.listed(s.text)})


def _summary_of(stream: State, definition: Definition | None) -> Json:
    """The parts of a stream's entry in the saved cluster state that runbooks compare with backups."""
    found = {name: getattr(stream, name) for name in ("account", "stream", "messages", "first_seq", "last_seq")}
    found.update({name: format_ns(getattr(stream, name)) for name in ("created", "first_ts", "last_ts")})
    if definition is None:
        return found
    consumers = [
        {"consumer": name, "config": one.config, "created": format_ns(one.created)}
        for name, one in definition.consumers.items()
    ]
    return {**found, "config": definition.config, "consumers": consumers}


class ClusterRecords:
    """The records of the repository at `address`. Methods raise StoreError."""

    def __init__(self, address: str, params: t.Mapping[str, t.Any]) -> None:
        self._store = store_at(address.rstrip("/"), params)
        self._where = f"{self._store.place}/{CLUSTER_RECORDS}"
        identities = functools.cache(lambda: keys(params))
        self._records = PrivateRecords(self._store, CLUSTER_RECORDS, functools.cache(self._recipients), identities)

    def _recipients(self) -> t.Sequence[str]:
        newest = newest_set(self._store)
        if newest is None:
            # The address may be wrong, and nothing says whether to encrypt.
            raise StoreError(
                f"{self._store.place} contains no backups yet. Check the URL, or take a backup first.",
                error="set_not_found",
            )
        return newest.all_recipients

    def state(self) -> LastPicture | None:
        """The saved cluster state, if there is one. Raises LastPictureError if it is unusable."""
        try:
            content = self._records.read(*_STATE)
        except StoreError as exc:
            if exc.error not in ("wrong_key", "backup_invalid"):
                raise
            raise LastPictureError(f"last_picture: {exc.message}") from None
        return LastPicture.parse(content.decode(errors="replace"), self._where) if content else None

    def summary(self) -> Json:
        """The result `records` of runbook_write."""
        taken: float | None
        state = None
        try:
            taken = state.taken - state.clock_offset if (state := self.state()) else None
        except LastPictureError:
            taken = 0.0  # The module that uses it reports why.
        given_up = [label for labels in self._losses().values() for label in labels]
        streams = [_summary_of(one, state.definitions.get(one.key)) for one in state.states] if state else []
        return {
            "taken": taken,
            "clock_offset": state.clock_offset if state else 0.0,
            "streams": streams,
            "account_ids": state.account_ids if state else {},
            "given_up": given_up,
            "repairs": list(self._records.read_all(_REPAIRS)),
        }

    def save(
        self, state: str = "", given_up: t.Sequence[str] = (), replaces: t.Sequence[str] = (), repair: str = ""
    ) -> None:
        """Add records. `replaces`: accepted losses that `given_up` sums up. Those of a concurrent run stay."""
        content = json.dumps(s.stamped({"given_up": given_up})).encode()
        own = hashlib.sha256(content).hexdigest()
        if given_up:
            self._records.write(_LOSSES, own, content)
        if repair:
            self._records.write(_REPAIRS, repair, json.dumps(s.stamped({})).encode())
        if state:
            self._records.write(*_STATE, state.encode())
        for name, labels in self._losses().items() if replaces else ():
            if name != own and set(labels) <= set(replaces):
                self._records.delete(_LOSSES, name)

    def _losses(self) -> dict[str, list[str]]:
        return {name: self._accepted(name, one) for name, one in self._records.read_all(_LOSSES).items()}

    def _accepted(self, name: str, content: bytes) -> list[str]:
        where = self._records.location(_LOSSES, name)
        try:
            return list(formats.read_note(content, _ACCEPTED, where)["given_up"])
        except ValueError as exc:
            text = f"The record of accepted losses {where} is damaged: {exc}. Delete it, and accept those losses again."
            raise StoreError(text, error="backup_invalid") from None
