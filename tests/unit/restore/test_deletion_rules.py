# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fence of a stream without a leader, the planned rollback, and the limits of the narrow deletions."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.account_limits import Need
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ApiError, RequestTimeoutError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import Listing, StreamInfo, StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.errors import OccupiedError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.job import RestoreJob
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.live import delete
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.live.fence import take_subjects
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.model import (
    Action,
    Choice,
    Plan,
    RestoreOptions,
    Target,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.relax import Requests
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.requests import choose_requests
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.safety_backup import ReplacedStream
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion import takeover

CONFIG = {"name": "A", "subjects": ["a.>"]}
OPEN = StreamInfo(CONFIG, StreamState(), "2026-01-01T00:00:00Z")


class Leaderless:
    """A cluster that applies the first update, perhaps without a response, and rejects the second one."""

    clustered = True

    def __init__(self, *, responds: bool) -> None:
        self.info, self.updates, self._responds = OPEN, 0, responds

    async def find_stream(self, _name: str) -> StreamInfo:
        return self.info

    async def update_stream(self, config: dict[str, Any]) -> None:
        self.updates += 1
        if self.updates == 2:
            raise ApiError("unavailable", err_code=10008, code=503, description="unavailable")
        self.info = StreamInfo(config, OPEN.state, OPEN.created)
        if self.updates == 1 and not self._responds:
            raise RequestTimeoutError("no response")


async def test_an_accepted_fence_is_not_requested_again() -> None:
    js: Any = Leaderless(responds=True)
    assert (await take_subjects(js, OPEN), js.updates) == (True, 1)


async def test_a_failure_lifts_a_fence_that_seemed_rejected() -> None:
    js: Any = Leaderless(responds=False)
    old = ReplacedStream(AsyncMock(account="APP"), None, RestoreOptions("A"))
    check = AsyncMock(side_effect=OSError("disk full"))
    await old.back_up(js, OPEN, ())
    with pytest.raises(OSError, match="disk full"):
        await old.delete(js, None, check, may_reserve=False)
    assert check.call_args.args[0].config["subjects"] != CONFIG["subjects"]
    assert (js.info.config, old.held) == (CONFIG, False)


async def test_the_narrow_deletions_refuse_a_users_stream() -> None:
    js = AsyncMock(find_stream=AsyncMock(return_value=OPEN))
    with pytest.raises(ValueError, match="natsops_probe_orders"):
        await delete.delete_probe(js, "natsops_probe_orders")
    with pytest.raises(OccupiedError):
        await delete.delete_leftover(js, OPEN)
    js.delete_stream.assert_not_called()


@pytest.mark.parametrize("form", ["V1", "V2"])
async def test_a_rollback_sends_the_planned_format_and_sizes(form: str) -> None:
    config = {**CONFIG, "max_bytes": 9000, "num_replicas": 3}
    first, second = (
        Requests(config, {**config, "max_bytes": size, "num_replicas": 1}, Need(form, 10)) for size in (700, -1)
    )
    manifest: Any = SimpleNamespace(format="V2", consumers=())
    backup = Backup("/b", "none", "A", config, manifest=manifest)
    target, planned = Target({}, Listing(())), Choice(first, (second,))
    job = RestoreJob(backup, RestoreOptions(), target, AsyncMock(), rolls_back=True, planned=planned)
    plan = Plan(Action.CREATE, backup, Choice(Requests(config, config)), AsyncMock())
    chosen = await choose_requests(AsyncMock(line=Line.of("2.15.3")), job, plan)
    assert [(one.restore["max_bytes"], one.restore["num_replicas"]) for one in chosen.ways] == [(700, 1), (-1, 1)]
    assert (chosen.requests.need.format, chosen.requests.rewrite) == (form, form == "V1")


async def test_a_resumed_promotion_waits_for_the_replicas_of_its_restore(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(takeover, "wait_for_scale_up", wait := AsyncMock(return_value={}))
    work = takeover.TakeOver(AsyncMock(js=AsyncMock(line=Line.of("2.15.3"))), AsyncMock(), [], AsyncMock())
    await work.complete(AsyncMock(info=OPEN, promotion=SimpleNamespace(state="promoted")))
    await work.finish([])
    assert wait.call_args.args[1] == [OPEN]
