# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes consumers as declared, without a module around it."""

from __future__ import annotations

from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.consumer import (
    apply_consumer,
    plan_consumer,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.model import ConsumerPlan, Rules
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import parsed
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS

from integration.state.reader import Reader


async def plan(js: JetStream, stream: str, name: str, declared: dict[str, Any] | None, **rules: Any) -> ConsumerPlan:
    fields = None if declared is None else parsed(declared, CONSUMER_FIELDS)
    return await plan_consumer(js, await js.stream_info(stream), name, fields, Rules(**rules))


async def make(js: JetStream, stream: str, name: str, declared: dict[str, Any] | None, **rules: Any) -> ConsumerPlan:
    """Plan, apply, and see that a second run has nothing to do."""
    first = await plan(js, stream, name, declared, **rules)
    await apply_consumer(js, first, Rules(**rules))
    again = await plan(js, stream, name, declared, **rules)
    assert (again.action, again.changes) == ("none", ())
    return first


async def rests(reader: Reader, stream: str) -> list[str]:
    """What a run that created a consumer again left: notes in the stream, and other consumers."""
    config = (await reader.ask(f"STREAM.INFO.{stream}"))["config"]
    names = (await reader.ask(f"CONSUMER.NAMES.{stream}"))["consumers"] or []
    return [one for one in (*(config.get("metadata") or {}), *names) if one.startswith("natsops")]
