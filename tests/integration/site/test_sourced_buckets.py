# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failover does not let an old value of a source replace a newer one."""

from __future__ import annotations

import pytest

from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import oracle, wait_for
from servers.sites import Sites


def put_and_copy(site, key, value):
    app.kv(site, "BASE", "put", key, value)
    wait_for(lambda: app.kv(site, "VIEW", "get", key) == value, 30, f"the copy of {key}")


def fail_over(sites, path, *, history=1, dead=True, **config):
    """VIEW copies three keys after the last sync, and overwrites, deletes and purges them."""
    a, b = sites.origin, sites.standby
    app.bucket(a, "BASE")
    app.bucket(a, "VIEW", history=history, **config)
    source = {"name": "KV_BASE", "subject_transforms": [{"src": "$KV.BASE.>", "dest": "$KV.VIEW.>"}]}
    oracle.ask(a, "STREAM.UPDATE.KV_VIEW", {**oracle.stream_info(a, "KV_VIEW")["config"], "sources": [source]})
    put_and_copy(a, "kept", b"old")
    app.mirrored(sites, "KV_BASE", "KV_VIEW")
    for key in ("written", "deleted", "purged"):
        put_and_copy(a, key, b"old")
    for _revision in range(history):
        app.kv(a, "VIEW", "put", "written", b"new")
        app.kv(a, "VIEW", "delete", "deleted")
    app.kv(a, "VIEW", "purge", "purged")
    mirror_kit.wait_copied(sites, "KV_BASE", "KV_VIEW")
    if dead:
        a.stop()
    done = kit.run("failover", b, a, path, wait=0.5, confirm="A")
    put_and_copy(b, "later", b"new")
    return done


@pytest.mark.parametrize("version", ["2.12.15", "2.14.11", "2.15.4"])
@pytest.mark.parametrize("options", [{}, {"history": 2}, {"dead": False, "max_bytes": 100_000}], ids=str)
def test_newer_values_stay(version, options, tmp_path):
    with Sites(version) as sites:
        done = fail_over(sites, tmp_path, **options)
        values = [app.kv(sites.standby, "VIEW", "get", key) for key in ("kept", "written", "deleted", "purged")]
        assert values == [b"old", b"new", None, None]
        assert [one["code"] for one in done["warning_details"]] == ["clients_must_move"]


def test_the_keys_are_named_if_no_restore_can_set_the_position(tmp_path):
    with Sites("2.14.11") as sites:
        done = fail_over(sites, tmp_path, storage="memory")
        (warning,) = (one for one in done["warning_details"] if one["code"] == "duplicates_possible")
        assert [warning[key] for key in ("stream", "origin", "first_seq", "last_seq")] == ["KV_VIEW", "KV_BASE", 2, 4]
        assert ": deleted, purged, written." in warning["msg"]
