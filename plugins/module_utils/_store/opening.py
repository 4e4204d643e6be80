# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the object store that an address names."""

from __future__ import annotations

from .cloud import CloudStore
from .jetstream import NatsStore
from .place import NATS, Login, StoreError, parse_place
from .store import Store


def open_store(address: str, login: Login, *, brief: bool = False) -> Store:
    """The store at an address such as `s3://bucket/prefix`. Raises StoreError.

    `brief`: no request takes longer than `BRIEF`. That is for small objects only.
    """
    place = parse_place(address)
    if place.scheme == NATS:
        return NatsStore(place, login, brief=brief)
    foreign = login.nats.keys() - ({"credentials"} if place.scheme == "gs" else set())
    if foreign:
        raise StoreError(
            f"{place} is not a NATS object store. Remove {', '.join(sorted(foreign))} from the store option.",
            error="invalid_options",
        )
    return CloudStore(place, login, brief=brief)
