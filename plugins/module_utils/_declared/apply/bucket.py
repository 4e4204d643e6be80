# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes one bucket as declared. Its stream does the work; what people read speaks of the bucket."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import count, size
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.known_fields import unsupported_stream_fields
from ..._nats.model import Json, StreamInfo
from ..._nats.unfinished import unfenced
from ..buckets import KV, BucketKind, bucket_changes, declared_stream, in_bucket_words, option_of, why_no_bucket
from .model import Applied, ApplyError, Rules, StreamPlan
from .stream import carry_out_stream, plan_stream
from .stream_checks import require_whole

_MARKERS = "subject_delete_marker_ttl"


async def plan_bucket(
    js: JetStream, kind: BucketKind, given: t.Mapping[str, t.Any], rules: Rules, *, absent: bool = False
) -> StreamPlan:
    """Compare a bucket with its declaration, and decide. Changes nothing.

    `given`: its options by name, with `bucket`. The plan is that of its stream. Raises OptionsError for options that
    no bucket can have, and the errors of `plan_stream`.
    """
    bucket = str(given["bucket"])
    name = kind.stream(bucket)
    with speaking_of(kind, bucket):
        live = await js.find_stream(name)
        config = unfenced(live.config) if live else None
        if live is not None:
            try:
                require_whole(live)
            except ApplyError:  # such a stream has lost its subjects
                if not (absent and rules.force):
                    raise
            else:
                _need_bucket(kind, bucket, config or {})
        if not absent:
            declared = declared_stream(kind, given, config, complete=rules.complete)
            if declared.get(_MARKERS) and unsupported_stream_fields({_MARKERS: 1}, js.line):
                text = (
                    f"limit_marker_ttl requires nats-server 2.11 or newer, but the server runs {js.line}. Omit the "
                    "option."
                )
                raise ApplyError(f"{kind.title} {bucket}: {text}", error="unsupported_by_server")
            plan = await plan_stream(js, name, declared, dataclasses.replace(rules, bucket=True), live)
            return dataclasses.replace(plan, warnings=(*plan.warnings, *_hidden(kind, bucket, plan)))
        if live is not None and not rules.force:
            _need_empty(kind, bucket, live)
        return await plan_stream(js, name, None, rules, live)


async def carry_out_bucket(js: JetStream, kind: BucketKind, plan: StreamPlan, rules: Rules) -> Applied:
    """Carry out a plan of `plan_bucket`."""
    bucket = plan.name[len(kind.prefix) :]
    with speaking_of(kind, bucket):
        done = await carry_out_stream(js, plan, rules)
    return dataclasses.replace(
        done, warnings=tuple(one.reworded(in_bucket_words(kind, bucket, one)) for one in done.warnings)
    )


def _need_bucket(kind: BucketKind, bucket: str, config: Json) -> None:
    why = why_no_bucket(kind, config)
    if why:
        text = f"{kind.title} {bucket}: {config['name']} is not a valid bucket, because {why}."
        raise ApplyError(f"{text} Change or delete it with jetstream_stream.", error="not_a_bucket")


def _hidden(kind: BucketKind, bucket: str, plan: StreamPlan) -> t.Iterator[Note]:
    """Say if an ordinary bucket would have keys that its clients cannot see, because it was a mirror."""
    origin: Json = next((one.before for one in plan.changes if one.name == "mirror" and not one.after), {})
    copied = plan.live.state.messages if plan.live and plan.action == "update" else 0
    if origin and copied and origin.get("name") != plan.name and not origin.get("subject_transforms"):
        text = f"{kind.title} {bucket}: clients cannot see the keys that it mirrored from another bucket."
        text += " To replicate keys under this bucket's name, use sources instead of a mirror."
        yield Note("keys_hidden", text, stream=plan.name, origin=origin["name"], messages=copied)


def _need_empty(kind: BucketKind, bucket: str, live: StreamInfo) -> None:
    if not live.state.messages:
        return
    keys = count(live.state.num_subjects, "key")
    held = f"{keys}, including deleted keys" if kind is KV else f"objects ({size(live.bytes)})"
    text = f"{kind.title} {bucket} contains {held}. To delete it anyway, set force. It is backed up first if"
    raise ApplyError(f"{text} backup_path is set.", error="stream_not_empty")


def of_bucket(kind: BucketKind, plan: StreamPlan) -> StreamPlan:
    """The plan of a bucket's stream as people read it: with the bucket's name, options and words."""
    bucket = plan.name[len(kind.prefix) :]
    return dataclasses.replace(
        plan,
        name=bucket,
        changes=tuple(bucket_changes(kind, bucket, plan.changes)),
        losses=tuple(dataclasses.replace(loss, field=option_of(loss.field)) for loss in plan.losses),
        warnings=tuple(one.reworded(in_bucket_words(kind, bucket, one)) for one in plan.warnings),
    )


@contextlib.contextmanager
def speaking_of(kind: BucketKind, bucket: str) -> t.Iterator[None]:
    """Errors about the bucket's stream leave the block as errors about the bucket."""
    try:
        yield
    except NatsError as exc:
        values = getattr(exc, "values", {})
        if "would_lose" in values:
            values["would_lose"] = [{**one, "field": option_of(one["field"])} for one in values["would_lose"]]
        exc.message = in_bucket_words(kind, bucket, exc.message)
        exc.args = (exc.message,)
        raise
