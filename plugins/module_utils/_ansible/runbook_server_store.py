# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the repairs do with the store directory on a server's host."""

from __future__ import annotations

import base64
import os
import shutil

from .._cluster import server_store
from .argspec import ArgumentSpec
from .module import Context, Outcome

SERVER_STORE = ArgumentSpec(
    {
        "operation": {"type": "str", "required": True, "choices": ["wipe", "delete", "copy", "read", "measure"]},
        "store_dir": {"type": "str"},
        "reported": {"type": "str"},
        "first": {"type": "int"},
    },
    required_one_of=(("store_dir", "reported"),),
)


async def operate(context: Context) -> Outcome:
    """The work of runbook_server_store."""
    params = context.params
    store = server_store.locate(params["store_dir"] or "", params["reported"] or "")
    if params["operation"] == "read":
        return Outcome(False, {"store": store, **_read(store, params["first"])})
    if params["operation"] == "measure":
        disk = shutil.disk_usage(store)
        sizes = {"size": server_store.size_of(store), "free": disk.free, "total": disk.total}
        return Outcome(False, {"store": store, **sizes, "old_stores": server_store.old_stores(store)})
    if not params["reported"]:
        raise server_store.ServerStoreError(
            f"No server has confirmed that {store} is its store directory. Set the reported option."
        )
    wipes, deletes = params["operation"] == "wipe", params["operation"] == "delete"
    if not deletes:
        server_store.require_space(store, store if wipes else os.path.dirname(store))
    if context.check_mode:
        return Outcome(True, {"store": store})
    with server_store.locked(store):
        if deletes:
            return Outcome(server_store.delete(store), {"store": store})
        target = server_store.move_aside(store) if wipes else server_store.copy_aside(store)
    return Outcome(bool(target), {"store": store, "target": target})


def _read(store: str, first: int | None) -> dict[str, object]:
    part: dict[str, object] = {}
    if first is not None:
        packed, part["next"] = server_store.pack(store, first)
        part["content"] = base64.b64encode(packed).decode()
    return {**part, "fingerprint": server_store.fingerprint(store)}
