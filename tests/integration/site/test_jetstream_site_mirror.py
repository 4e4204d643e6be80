# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_site_mirror: mirrors are equal, never harm their origins, and a wrong link is named."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.cluster.kit import warned
from integration.site import mirror_kit as kit
from servers import oracle
from servers.ansible import run_module
from servers.sites import Sites


def names(site: Any) -> set[str]:
    return set(oracle.stream_names(site))


def buckets(site: Any) -> None:
    """A key-value bucket with a deleted and a replaced key, and an object store with a replaced object."""

    async def work() -> None:
        client = await oracle.connect(site)
        js = client.jetstream(domain=site.setup.options.domain)
        keys = await js.create_key_value(bucket="cfg", history=3)
        for value in (b"1", b"2", b"3", b"4"):
            await keys.put("a.b", value)
        await keys.put("gone", b"x")
        await keys.purge("gone")
        objects = await js.create_object_store(bucket="files")
        await objects.put("one", b"x" * 300_000)
        await client.close()

    oracle.run(work())


@pytest.mark.lines
def test_streams_and_buckets_are_mirrored_as_they_are(sites: Sites) -> None:
    kit.create(sites.origin, "PLAIN", max_msgs_per_subject=50, allow_rollup_hdrs=True, metadata={"team": "x"})
    kit.create(sites.origin, "EMPTY")
    kit.create(sites.origin, "INTEREST", retention="interest")
    kit.create(sites.origin, "QUEUE", retention="workqueue")
    for name in ("INTEREST", "QUEUE"):
        kit.consumer(sites.origin, name, "worker")
    for name in ("PLAIN", "INTEREST", "QUEUE"):
        kit.publish(sites.origin, f"{name.lower()}.x", 20, {"Nats-Rollup": "sub"} if name == "PLAIN" else None)
    buckets(sites.origin)
    chosen = ["PLAIN", "EMPTY", "INTEREST", "QUEUE", "KV_cfg", "OBJ_files"]
    before = names(sites.standby)
    plan = kit.mirror(sites, check=True, streams=chosen)
    assert {one["action"] for one in plan["mirrors"]} == {"created"}
    assert names(sites.standby) == before
    done = kit.mirror(sites, streams=chosen)
    assert (done["changed"], done["refused"], len(done["mirrors"])) == (True, [], 6), done
    assert any("Consumers" in one for one in done["not_copied"])
    kit.wait_copied(sites, *chosen)
    for name in chosen:
        assert oracle.compare(oracle.dump(sites.origin, name), oracle.dump(sites.standby, name)) == []
    assert kit.state(sites.origin, "QUEUE") == kit.state(sites.origin, "INTEREST") == (20, 20)
    assert oracle.stream_info(sites.standby, "PLAIN")["config"]["metadata"]["team"] == "x"
    assert oracle.stream_info(sites.standby, "QUEUE")["config"]["retention"] == "workqueue"
    again = kit.mirror(sites, streams=chosen)
    assert (again["changed"], {one["action"] for one in again["mirrors"]}) == (False, {"unchanged"}), again


def test_a_mirror_follows_the_configuration_of_its_origin(sites: Sites) -> None:
    kit.create(sites.origin, "CHANGED")
    assert kit.mirror(sites, streams=["CHANGED"])["mirrors"][0]["action"] == "created"
    config = oracle.stream_info(sites.origin, "CHANGED")["config"]
    oracle.ask(sites.origin, "STREAM.UPDATE.CHANGED", {**config, "allow_rollup_hdrs": True, "max_age": 10**15})
    result = kit.mirror(sites, streams=["CHANGED"])
    assert (result["changed"], result["mirrors"][0]["action"]) == (True, "updated")
    found = oracle.stream_info(sites.standby, "CHANGED")["config"]
    assert (found["allow_rollup_hdrs"], found["max_age"], found["mirror"]["name"]) == (True, 10**15, "CHANGED")
    assert kit.mirror(sites, streams=["CHANGED"])["changed"] is False


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
@pytest.mark.lines
def test_a_mirror_that_would_empty_its_origin_is_refused(sites: Sites, retention: str) -> None:
    name = f"BARE_{retention}"
    kit.create(sites.origin, name, retention=retention)
    result = kit.mirror(sites, streams=[name])
    assert (result["failed"], result["error"], result["changed"]) == (True, "mirror_refused", False)
    assert "without a durable consumer" in result["msg"]
    found = kit.mirror(sites, streams=["BARE_*"])
    assert name in [one["stream"] for one in found["refused"]]
    assert name not in names(sites.standby)


def test_a_work_queue_needs_consumers_of_all_its_messages(sites: Sites) -> None:
    kit.create(sites.origin, "HALF", retention="workqueue", subjects=["half.a.*", "half.b.*"])
    kit.consumer(sites.origin, "HALF", "a", filter_subject="half.a.*")
    kit.publish(sites.origin, "half.b.x", 5)
    assert "half.b.*" in kit.mirror(sites, streams=["HALF"])["msg"]
    kit.consumer(sites.origin, "HALF", "b", filter_subject="half.b.>")
    assert kit.mirror(sites, streams=["HALF"])["changed"] is True
    kit.wait_copied(sites, "HALF")
    assert kit.state(sites.origin, "HALF") == (5, 5)


def test_a_stream_in_the_way_is_left_alone(sites: Sites) -> None:
    kit.create(sites.origin, "TAKEN")
    kit.create(sites.standby, "TAKEN", subjects=["other.>"])
    kit.publish(sites.standby, "other.x", 2)
    result = kit.mirror(sites, streams=["TAKEN"])
    assert (result["error"], kit.state(sites.standby, "TAKEN")) == ("mirror_refused", (2, 2))
    named = kit.mirror(sites, streams=["TAKEN"], name_format="{stream}-b")
    assert [one["mirror"] for one in named["mirrors"]] == ["TAKEN-b"]


def test_a_wrong_domain_is_named_before_anything_is_made(sites: Sites) -> None:
    kit.create(sites.origin, "NOWHERE")
    cases: list[tuple[dict[str, Any], str, str]] = [
        ({"origin_domain": "NOPE"}, "wrong_domain", "domain A.*domain NOPE"),
        ({"origin_domain": "B"}, "wrong_domain", "domain B.*origin_domain"),
        ({"origin": sites.standby.connection()}, "wrong_domain", "origin option.*this site.*domain B"),
        ({"origin_domain": "NOPE", "direct": False}, "origin_silent", r"\$JS\.NOPE\.API"),
        ({"origin_domain": None}, "invalid_options", "set origin_domain"),
        ({"origin_api_prefix": "X.API"}, "invalid_options", "origin_domain.*origin_api_prefix.*exclusive"),
        ({"name_format": "x"}, "invalid_options", "{stream}"),
        ({"config": {"subjects": ["x"]}}, "invalid_options", "config.*subjects"),
        ({"streams": ["NOT_THERE"]}, "stream_not_found", "NOT_THERE"),
    ]
    for change, error, text in cases:
        result = kit.mirror(sites, **{"streams": ["NOWHERE"], **change})
        assert (result["error"], result["changed"]) == (error, False), result
        assert re.search(text, result["msg"]), result["msg"]
    assert "NOWHERE" not in names(sites.standby)


def test_a_link_without_the_api_is_named_before_anything_is_made(server_version: str) -> None:
    with Sites(server_version, remote={"deny_exports": ["$JS.A.API.>"]}) as sites:
        kit.create(sites.origin, "ORDERS")
        result = kit.mirror(sites)
        assert (result["error"], oracle.stream_names(sites.standby)) == ("link_failed", [])
        assert "$JS.A.API" in result["msg"]


def test_a_backup_saves_the_copy_over_the_link(sites: Sites, tmp_path: Path) -> None:
    for name in ("SEEDED", "REPLACED", "YOUNG"):
        kit.create(sites.origin, name)
        kit.consumer(sites.origin, name, "worker")
        kit.publish(sites.origin, f"{name.lower()}.x", 30)
    options = {
        **sites.origin.connection(),
        "path": str(tmp_path / "APP"),
        "streams": ["SEEDED", "REPLACED"],
        "sets": True,
    }
    assert not run_module("jetstream_account_backup", options).get("failed")
    kit.publish(sites.origin, "seeded.x", 5)
    oracle.ask(sites.origin, "STREAM.DELETE.REPLACED")
    kit.create(sites.origin, "REPLACED")
    kit.publish(sites.origin, "replaced.y", 40)
    wanted: dict[str, Any] = {"streams": ["SEEDED", "REPLACED", "YOUNG"], "seed": str(tmp_path / "APP")}
    plan = kit.mirror(sites, check=True, **wanted)
    result = kit.mirror(sites, **wanted)
    for one in (plan, result):
        assert {each["stream"]: each["seeded"] for each in one["mirrors"]} == {"REPLACED": 0, "SEEDED": 30, "YOUNG": 0}
        assert re.search(r"differs.*sequence 30", warned(one, code="seed_unused", stream="REPLACED"))
        assert "no backup" in warned(one, code="seed_unused", stream="YOUNG")
    kit.wait_copied(sites, *wanted["streams"])
    for name in wanted["streams"]:
        assert oracle.compare(oracle.dump(sites.origin, name), oracle.dump(sites.standby, name)) == []
        assert oracle.consumers(sites.standby, name) == {}
    assert kit.mirror(sites, **wanted)["changed"] is False
