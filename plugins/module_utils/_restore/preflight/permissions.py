# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the user's permissions before anything is changed, so that a replacement does not stop half way."""

from __future__ import annotations

from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.subjects import may_publish
from .relax import probe_name


def _transfer_subjects(js: JetStream, name: str) -> tuple[str, str]:
    return f"{js.prefix}.STREAM.RESTORE.{name}", f"$JS.SNAPSHOT.RESTORE.{name}.data"


def may_restore(js: JetStream, name: str) -> bool:
    """Whether this user may send a snapshot of this stream."""
    return all(may_publish(js.permissions, subject) for subject in _transfer_subjects(js, name))


def require_rights(js: JetStream, name: str, *, replaces: bool, keeps: bool) -> None:
    """Refuse a restore if the user lacks a permission for one of its steps. Raises PermissionDeniedError.

    `replaces`: a stream is deleted first; `keeps`: and backed up before that. If the server did not report the user's
    permissions, nothing is refused.
    """
    wanted = [*_transfer_subjects(js, name), f"{js.prefix}.STREAM.UPDATE.{name}"]
    kept: list[str] = []
    if replaces:
        wanted += [f"{js.prefix}.STREAM.DELETE.{name}"]
        wanted += [f"{js.prefix}.STREAM.{verb}.{probe_name(name)}" for verb in ("CREATE", "DELETE")]
        if keeps:
            kept = [f"{js.prefix}.STREAM.SNAPSHOT.{name}", f"$JS.SNAPSHOT.ACK.{name}.data"]
    for subject in (*wanted, *kept):
        if not may_publish(js.permissions, subject):
            without = (
                " Alternatively, set safety_backup to false to replace the stream without a safety backup."
                if subject in kept
                else ""
            )
            raise PermissionDeniedError(
                f"Cannot restore stream {name}: this user has no permission to publish to {subject}. Nothing was "
                f"changed. Grant the permission (see docs/permissions.md), then run again.{without}"
            )
