# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The modules that make one key-value or object bucket as declared."""

from __future__ import annotations

import dataclasses

from .._declared.apply.bucket import carry_out_bucket, of_bucket, plan_bucket
from .._declared.buckets import KV, OBJECT, BucketKind, bucket_words, in_bucket_words
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.declared import DESIRED, options_of, rules_of
from .shared.sentences import cut
from .stream import made, outcome, stream_sentence


def _spec(kind: BucketKind) -> ArgumentSpec:
    bucket = {"type": "str", "required": True, "aliases": ["name"]}
    return ArgumentSpec({"bucket": bucket, **options_of(kind.options), **DESIRED, **PROGRESS})


KV_BUCKET, OBJECT_BUCKET = _spec(KV), _spec(OBJECT)


async def kv_bucket(context: Context) -> Outcome:
    """The work of jetstream_kv_bucket."""
    return await _bucket(context, KV)


async def object_bucket(context: Context) -> Outcome:
    """The work of jetstream_object_bucket."""
    return await _bucket(context, OBJECT)


async def _bucket(context: Context, kind: BucketKind) -> Outcome:
    params, rules = context.params, rules_of(context.params)
    plan, done, line = await made(
        context,
        lambda js: plan_bucket(js, kind, params, rules, absent=params["state"] == "absent"),
        lambda js, plan: carry_out_bucket(js, kind, plan, rules),
    )
    seen, check = of_bucket(kind, plan), context.check_mode
    bucket = seen.name
    found = outcome(context, seen, done, line, "bucket", lambda whole: bucket_words(kind, bucket, whole))
    values = {"bucket": bucket, "stream": plan.name, **found.values}
    sentence = stream_sentence(seen, done, check=check, what=f"{kind.title} {cut(bucket)}")
    return dataclasses.replace(found, values=values, sentence=in_bucket_words(kind, bucket, sentence))
