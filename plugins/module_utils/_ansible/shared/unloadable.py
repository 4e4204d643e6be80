# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks the accounts of jetstream_cluster_info which streams are offline. The system account cannot see that."""

from __future__ import annotations

import contextlib
import typing as t

from ..._cluster.accounts import AccountIndex
from ..._cluster.findings import unloadable
from ..._cluster.findings.finding import CRITICAL, POSITION_LOST, Finding
from ..._cluster.picture.model import Picture
from ..._nats.errors import NatsError
from ..module import Context
from .inventory import account_api, account_options


async def unloadable_streams(
    context: Context, picture: Picture, accounts: AccountIndex, found: t.Iterable[Finding]
) -> list[unloadable.Unloadable]:
    """All that the servers or the accounts reveal. Only accounts that seem to have lost something are asked."""
    # A server stops a stream for a consumer that it does not support, and then reports it without consumers.
    grave = (one for one in found if one.severity == CRITICAL or one.id == POSITION_LOST)
    labels = {label for one in grave for label in one.objects[:1]}
    streams = unloadable.unloadable_in(picture, labels)
    suspects = labels - {one.label for one in streams}
    # With a dead member, the list takes seconds, and the missing streams have another explanation.
    if picture.meta and (picture.meta.members - picture.usable or not picture.meta.leader):
        return streams
    server = "" if picture.meta else picture.names(picture.alive)
    listed: list[unloadable.Unloadable] = []
    for entry, options in account_options(context).items():
        name = accounts.of_login(entry)
        if any(label.startswith(f"{name} > ") for label in suspects):
            with contextlib.suppress(NatsError):  # account_not_checked reports a login that fails
                async with account_api(entry, options) as api:
                    listed += unloadable.offline(name, accounts.id_of(name), (await api.streams()).offline, server)
    return [*listed, *streams]
