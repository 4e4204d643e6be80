# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that creates mirrors on a standby site."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._base.notes import Note
from .._base.paths import is_address
from .._base.text import count, count_of
from .._nats.errors import OptionsError
from .._nats.session import Session
from .._repository.local.directory import normal_path
from .._repository.repository import Repository
from .._repository.selection import Selector
from .._sites.errors import SiteError
from .._sites.members import SiteBucket
from .._sites.mirrors.config import NOT_COPIED, Choices, Link
from .._sites.mirrors.create import Mirrored, Mirroring, RepositorySeeds, Seeds, Wanted, wait_until_heard
from .._sites.mirrors.reach import Reach, unreachable
from .._sites.mirrors.sync import Carried, carry_first
from .._sites.mirrors.unmirrored import remember_choice
from .argspec import OPENS, PLACEMENT, PROGRESS, ArgumentSpec, positive
from .module import Context, Outcome
from .shared.repository import in_repository
from .shared.sentences import stream_count
from .shared.site import SITE, link_of, origin_connection, own_streams

MIRROR = SITE.merge(
    ArgumentSpec(
        {
            "replicas": {"type": "int"},
            "placement": PLACEMENT,
            "config": {"type": "dict", "default": {}},
            "seed": {"type": "path"},
            "wait_timeout": {"type": "float", "default": 30.0},
            **OPENS,
            **PROGRESS,
        }
    )
)
_FIXED = ("name", "mirror", "sources", "subjects", "num_replicas", "placement")


def _choices(params: t.Mapping[str, t.Any]) -> Choices:
    for name in _FIXED:
        if name in params["config"]:
            raise OptionsError(
                f"config must not contain {name}. The field is either invalid for a mirror or has its own option."
            )
    if params["replicas"] is not None and not 1 <= params["replicas"] <= 5:
        raise OptionsError(f"replicas must be between 1 and 5, not {params['replicas']}.", error="replicas_unsupported")
    placement = {key: value for key, value in (params["placement"] or {}).items() if value}
    return Choices(params["replicas"], placement or None, params["config"])


def _require_other_names(link: Link, name_format: str) -> None:
    """Raise OptionsError if a mirror would need the name of its own origin."""
    if link.local and name_format == "{stream}":
        raise OptionsError(
            "Neither origin_domain nor origin_api_prefix is set, so the sites are treated as one super-cluster. In a "
            "super-cluster, a mirror cannot have the same name as its origin stream. Set name_format, for example to "
            "{stream}-b. If leafnodes connect the sites, set origin_domain."
        )


async def mirror(context: Context) -> Outcome:
    """`jetstream_site_mirror`."""
    if is_address(seed := context.params["seed"] or ""):
        return await in_repository(seed, context.params, lambda repository: _mirror(context, repository))
    return await _mirror(context, None)


async def _mirror(context: Context, repository: Repository | None) -> Outcome:
    params = context.params
    positive(params, "wait_timeout")
    link, choices, origin = link_of(params), _choices(params), origin_connection(params)
    ignored = own_streams(params)
    async with Session(context.connection) as session:
        _require_other_names(link, params["name_format"])
        js = session.js
        if link.local and choices.placement is None:
            # Otherwise the servers could put the mirror beside its origin.
            choices = dataclasses.replace(choices, placement={"cluster": js.connection.info.get("cluster")})
        wanted = Wanted(params["streams"], params["exclude"], params["name_format"], link, choices, ignored)
        bucket = SiteBucket(js, params["bucket"])
        seeds: Seeds | None = None
        parallel = js.line.parallel_restores(js.has_peers)
        if repository:
            seeds = RepositorySeeds(
                repository, await asyncio.to_thread(repository.open_set, "latest"), parallel=parallel
            )
        elif params["seed"]:
            seeds = Seeds(normal_path(params["seed"]), parallel=parallel)
        async with Reach(js, origin, link.api) as reach:
            there = reach.require()
            mirroring = Mirroring(session, there, wanted, seeds)
            chosen = await mirroring.choose()
            why = await unreachable(reach, js, [info.name for info in chosen])
            if why:
                raise SiteError(why, error="link_failed")
            if not context.check_mode:
                await bucket.ensure()
            results = await mirroring.run(chosen, bucket, check=context.check_mode)
            if not context.check_mode:
                results = await wait_until_heard(js, results, params["wait_timeout"])
            results = await mirroring.guarded(results, chosen)
            if not context.check_mode:
                made = [one for one in results if one.action in ("created", "updated", "unchanged")]
                carried = await asyncio.gather(
                    *(carry_first(there, one.mirror, bucket, new=one.action == "created") for one in made)
                )
                results = [_with_record(one, carried) for one in results]
                await remember_choice(bucket, link.api, mirroring.choice)
    return _outcome(context, results, mirroring.selector)


def _with_record(one: Mirrored, carried: t.Iterable[Carried]) -> Mirrored:
    """The result of a mirror, with what came of writing down what the standby site has to know about its origin."""
    own = next((each for each in carried if each.mirror == one.mirror), None)
    if own is None:
        return one
    if own.failure is not None:
        return dataclasses.replace(one, reason=own.failure.message, failure=own.failure)
    return dataclasses.replace(one, warnings=tuple(dict.fromkeys([*one.warnings, *own.warnings])))


def _outcome(context: Context, results: t.Sequence[Mirrored], selector: Selector) -> Outcome:
    refused = [one for one in results if one.action == "refused"]
    notes = [*selector.warnings(), *(warning for one in results for warning in one.warnings)]
    notes += [
        Note(
            "stream_skipped",
            f"stream {one.stream} is not mirrored: {one.reason}.",
            cause="mirror_refused",
            stream=one.stream,
        )
        for one in refused
    ]
    changed = [one for one in results if one.changed]
    return Outcome(
        bool(changed),
        {
            "mirrors": [_json(one) for one in results if one.action != "refused"],
            "refused": [{"stream": one.stream, "reason": one.reason} for one in refused],
            "not_copied": list(NOT_COPIED),
        },
        {
            "before": {one.mirror: one.before or {} for one in changed},
            "after": {one.mirror: one.config or {} for one in changed},
        },
        tuple(notes),
        _failure(selector, results),
        _sentence(results, check=context.check_mode),
    )


def _json(one: Mirrored) -> dict[str, t.Any]:
    return {
        "stream": one.stream,
        "mirror": one.mirror,
        "action": one.action,
        "reason": one.reason,
        "seeded": one.seeded,
        "messages": one.messages,
        "set_at_promotion": list(one.later),
    }


def _failure(selector: Selector, results: t.Sequence[Mirrored]) -> SiteError | None:
    """The error of a run that did not mirror all that the user named."""
    changed = any(one.changed for one in results)
    failed = [one for one in results if one.failure is not None]
    if failed:
        text = f"Could not mirror {count_of(len(failed), len(results), 'stream')}. {failed[0].reason}"
        return SiteError(text, error=getattr(failed[0].failure, "error", None), changed=changed)
    named = [one for one in results if one.action == "refused" and one.stream in selector.named]
    if named:
        return SiteError(
            f"Cannot mirror stream {named[0].stream}: {named[0].reason}.", error="mirror_refused", changed=changed
        )
    taking = [one.takes_jobs for one in results if one.takes_jobs and one.stream in selector.named]
    if taking:
        return SiteError(f"{taking[0]} Alternatively, delete the mirror.", error="mirror_refused", changed=changed)
    silent = [one for one in results if one.reason and one.action != "refused"]
    if silent:
        return SiteError(
            f"Replication is not running for {count_of(len(silent), len(results), 'mirror')}. {silent[0].mirror}: "
            f"{silent[0].reason}. Check the link between the sites, then run again.",
            error="mirror_silent",
            changed=changed,
        )
    return None


def _sentence(results: t.Sequence[Mirrored], *, check: bool) -> str:
    """What was done, for people."""
    parts = []
    for action, words in (("created", ("Created", "Would create")), ("updated", ("Updated", "Would update"))):
        names = [one.mirror for one in results if one.action == action]
        if names:
            parts.append(f"{words[check]} {stream_count(names, 'mirror')}.")
    if not parts:
        same = sum(one.action == "unchanged" for one in results)
        parts.append(f"No changes needed for {count(same, 'mirror')}." if same else "No streams to mirror.")
    refused = sum(one.action == "refused" for one in results)
    return " ".join([*parts, f"Refused to mirror {count(refused, 'stream')}."] if refused else parts)
