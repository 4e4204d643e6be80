# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes on the store directory of a stopped server. No fault may lose or change one of its files."""

from __future__ import annotations

from chaos.scenes import Scene


def files(*directories):
    """The content of each file, by its path relative to its directory."""
    return {
        path.relative_to(one): path.read_bytes() for one in directories for path in one.rglob("*") if path.is_file()
    }


def stopped_store(stage):
    """The store directory of a server that had two streams, and its files."""
    server = stage.filled()
    server.stop()
    store = server.store / "jetstream"
    return store, files(store)


def wipe(stage):
    """The data moves into a new directory: beside the store, or inside it if the parent is not writable."""
    store, before = stopped_store(stage)

    def wiped():
        return files(*store.parent.rglob("jetstream.wiped-*"))

    def live():
        return {path: data for path, data in files(store).items() if not path.parts[0].startswith("jetstream.wiped-")}

    def intact():
        assert live() | wiped() == before, "files of the store are missing or changed"

    def done():
        intact()
        assert not live(), "the store is not empty"

    return Scene("runbook_server_store", {"operation": "wipe", "reported": str(store)}, done, intact)


def copy(stage):
    """Only a complete copy gets its final name."""
    store, before = stopped_store(stage)

    def intact():
        for one in (store, *store.parent.glob("jetstream.copy-*")):
            assert files(one) == before, f"{one.name} differs from the original store"

    def done():
        intact()
        kinds = {one.name.partition("-")[0] for one in store.parent.iterdir()}
        assert kinds == {"jetstream", "jetstream.copy"}, f"directories: {kinds}"

    return Scene("runbook_server_store", {"operation": "copy", "reported": str(store)}, done, intact)
