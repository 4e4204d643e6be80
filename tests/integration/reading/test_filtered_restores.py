# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores without poison messages. The filters themselves are compared with the nats CLI in the module's tests."""

import sys

import pytest

from integration import rounds
from integration.expect import fails, untouched
from integration.reading.kit import BUCKET
from servers import oracle

POISON = {"exclude_headers": ["Type:poison"], "exclude_payload_match": ["^BAD"]}


@pytest.fixture(params=["2.10.29", "2.15.4"])
def poisoned(request, make_repository):
    own = make_repository(version=request.param)
    own.create("S", 2)
    own.consumer("S", "worker")
    rounds.publish(own.server, "S.x", b"fine", headers={"Type": "poison"})
    rounds.publish(own.server, "S.x", b"BAD", b"not BAD")
    own.backup()
    return own


def sequences(own):
    return [one.seq for one in oracle.dump(own.server, "S")]


def test_a_replacement_omits_them_and_a_rerun_changes_nothing(poisoned):
    assert poisoned.restore(set="latest", on_conflict="replace", **POISON)["changed"]
    assert (sequences(poisoned), oracle.consumers(poisoned.server, "S")["worker"]["num_pending"]) == ([1, 2, 5], 3)
    assert not poisoned.restore(set="latest", on_conflict="replace", **POISON)["changed"]


def test_a_merge_omits_them(poisoned):
    poisoned.ask("STREAM.PURGE.S")
    poisoned.publish("S", 1)
    merged = poisoned.restore(set="latest", on_conflict="merge", headers=[], **POISON)
    assert (sequences(poisoned), rounds.warned(merged, "option_unmatched")) == ([1, 2, 5, 6], [])
    assert not poisoned.restore(set="latest", on_conflict="merge", **POISON)["changed"]
    poisoned.restore(set="latest", on_conflict="merge", headers=["type"])
    assert sequences(poisoned) == [1, 2, 3, 5, 6]


def test_filters_that_match_nothing_are_reported(poisoned):
    rounds.delete_all(poisoned.server)
    options = {**poisoned.server.connection(), "path": f"{poisoned.where['path']}/latest/S"}
    fails("jetstream_stream_restore", {**options, "payload_match": ["typo"]}, "nothing_selected", "payload_match")
    fails("jetstream_stream_restore", {**options, "payload_match": ["a["]}, "invalid_options", "payload_match: 'a['")
    assert oracle.stream_names(poisoned.server) == []
    (warning,) = rounds.warned(poisoned.restore(set="latest", exclude_payload_match=["typo"]), "option_unmatched")
    assert "exclude_payload_match" in warning


def test_a_bucket_without_its_delete_markers_gets_a_warning(make_repository):
    own = make_repository()
    own.create("KV_b", subjects=["$KV.b.>"], **BUCKET)
    rounds.publish(own.server, "$KV.b.key", b"value")
    rounds.publish(own.server, "$KV.b.key", b"", headers={"KV-Operation": "DEL"})
    own.backup()
    for options, warned in (({"payload_match": ["value"]}, True), ({"exclude_payload_match": ["value"]}, False)):
        rounds.delete_all(own.server)
        assert bool(rounds.warned(own.restore(set="latest", **options), cause="filtered_markers")) == warned


def test_without_the_library_only_unicode_classes_are_refused(make_repository, monkeypatch):
    own = make_repository()
    own.create("S")
    rounds.publish(own.server, "S.x", b"a testing kit", b"a TEST kit", b"orderXid", b"order-id", "\xe9".encode())
    own.backup()
    options = {**own.server.connection(), **own.where, "set": "latest", "on_conflict": "replace"}
    options.update(safety_path=str(own.home / "safety"), exclude_payload_match=[r"^\pL$"])
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "re2", None)
        for check in (True, False):
            with untouched(own.home / "repository", endpoint=own.server):
                words = ("exclude_payload_match", "pL", "pip install 'google-re2'")
                fails("jetstream_account_restore", options, "missing_library", *words, check=check)
        own.refuses("missing_library", "google-re2", stream="S", payload_match=[r"\pL"])
        own.refuses("invalid_options", "lookahead", stream="S", payload_match=["a(?!b)"])
        own.restore(set="latest", on_conflict="replace", exclude_payload_match=[r"(?i)\Wtest\W", r"order[\s-_]id"])
        assert sequences(own) == [1, 3, 5]
