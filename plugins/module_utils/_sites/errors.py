# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Errors of the work with a second site. `error` is a stable word; docs/errors.md lists them."""

from __future__ import annotations

from .._nats.errors import WorkError


class SiteError(WorkError):
    """Base of the errors about sites."""

    error = "site_failed"


class SiteRecordError(SiteError):
    """An entry of the bucket about the sites is damaged, or was written by something else."""

    error = "site_record_invalid"


class PromotionError(SiteError):
    """Some mirrors were not promoted. `error` can also be the word of the first reason."""

    error = "promotion_incomplete"
