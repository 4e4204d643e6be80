# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Errors of looks at a cluster and of changes of its membership."""

from __future__ import annotations

from .._nats.errors import WorkError


class ClusterError(WorkError):
    """Base of the errors of this package."""


class NotClusteredError(ClusterError):
    """A standalone server has no membership to change."""

    error = "not_clustered"


class UnknownServerError(ClusterError):
    """A selector names no server."""

    error = "unknown_server"


class UnknownDomainError(ClusterError):
    """No server of the JetStream domain answers."""

    error = "unknown_domain"


class RefusedError(ClusterError):
    """The plan is not safe. Nothing was changed. `error` is the word of the first reason."""


class NotWholeError(ClusterError):
    """The change was made, but not all servers showed its result in time."""

    error = "not_whole"


class NotConfirmedError(ClusterError):
    """A request got no answer, and no server shows its effect. The servers may still carry it out."""

    error = "not_confirmed"


class LastPictureError(ClusterError):
    """The file with an earlier picture cannot be used."""

    error = "invalid_picture"
