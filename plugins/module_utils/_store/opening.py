# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the object store that an address names."""

from __future__ import annotations

import contextlib
import dataclasses
import os

from .cloud import CloudStore
from .jetstream import NatsStore
from .place import NATS, Login, StoreError, parse_place
from .profiles import read_profile
from .s3 import endpoint_variable
from .store import Store

_LOGIN_VARIABLES = {"s3": ("AWS_ACCESS_KEY", "AWS_PROFILE", "AWS_ROLE_ARN"), "gs": ("GOOGLE_",), "az": ("AZURE_",)}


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


def fallback_logins(address: str, login: Login) -> list[Login]:
    """The environment's credentials at its own endpoint, and at that of `login`. Raises StoreError."""
    scheme = parse_place(address).scheme
    if not login.environment_fallback or scheme not in _LOGIN_VARIABLES:
        return []
    elsewhere = endpoint_variable() if scheme == "s3" else ""
    # A library without credentials asks for the machine's role, which only its own cloud accepts.
    endpoint = login.endpoint or elsewhere
    in_cloud = not endpoint or ".amazonaws." in endpoint
    has_login = any(name.startswith(_LOGIN_VARIABLES[scheme]) for name in os.environ)
    with contextlib.suppress(StoreError):  # a damaged profile must not stop a run that has keys
        has_login = has_login or bool(scheme == "s3" and read_profile("default"))
    if not (in_cloud or has_login):
        return []
    keyless = dataclasses.replace(login, access_key="", secret_key="", session_token="", profile="", nats={})
    return [*([Login()] if elsewhere else ()), *([keyless] if keyless != login else ())]
