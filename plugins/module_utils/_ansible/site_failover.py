# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that promotes the mirrors of a standby site after the loss of the other one."""

from __future__ import annotations

import contextlib
import typing as t

from .._base.text import count, count_of, duration, is_or_are, moment
from .._nats.errors import ApiError, NatsError
from .._nats.options import Options
from .._nats.session import Session
from .._restore.safety_root import SafetyRoot
from .._sites.errors import PromotionError, SiteError
from .._sites.liveness import OtherSite, ways_to
from .._sites.members import SiteBucket, domain_apart, find_members
from .._sites.promotion.failover import Failover, FailoverOptions
from .._sites.promotion.result import Promoted, all_warnings
from .argspec import PROGRESS, ArgumentSpec, positive
from .module import Context, Outcome
from .shared.restore import RESTORE
from .shared.safety import SAFETY, with_safety
from .shared.site import ORIGIN, origin_connection

_RESCUE = (
    "If both sites belong to one super-cluster, first run jetstream_meta_rescue (requires nats-server 2.15). "
    "Then run again."
)
FAILOVER = ORIGIN.merge(
    ArgumentSpec(
        {
            "confirm": {"type": "str"},
            "wait": {"type": "float", "default": 10.0},
            "catch_up_timeout": {"type": "float", "default": 60.0},
            "safety_path": RESTORE["safety_path"],
            **SAFETY,
            **PROGRESS,
        }
    )
)


async def failover(context: Context) -> Outcome:
    """`jetstream_site_failover`."""
    return await with_safety(context.params, context.params["safety_path"], lambda root: _failover(context, root))


async def _failover(context: Context, root: SafetyRoot) -> Outcome:
    params = context.params
    positive(params, "wait", "catch_up_timeout")
    options = FailoverOptions(
        confirm=params["confirm"] or "",
        wait=params["wait"],
        catch_up=params["catch_up_timeout"],
        root=root,
    )
    origin = origin_connection(params)
    async with _this_site(context.connection) as session:
        bucket = SiteBucket(session.js, params["bucket"])
        members, selector = await find_members(session.js, bucket, params["streams"], params["exclude"])
        domain = domain_apart(session.js, members)
        ways = ways_to(origin, context.connection, (one.api for one in members))
        async with OtherSite(ways) as other:
            work = Failover(session, bucket, members, other, options)
            results = await work.run(check=context.check_mode)
    values: dict[str, t.Any] = {
        "other_site": {"name": work.site, "answers": work.answers},
        "confirm": "" if work.answers else work.site,
    }
    warnings = (*selector.warnings("mirror"), *all_warnings(results, domain))
    sentence = promoted_sentence(results, values["confirm"], check=context.check_mode, took=context.took)
    return outcome_of(results, warnings, sentence, work.failure, **values)


@contextlib.asynccontextmanager
async def _this_site(options: Options) -> t.AsyncIterator[Session]:
    """A session with the standby site. Raises SiteError if the loss of the other one has taken its quorum too."""
    try:
        async with Session(options) as session:
            yield session
    except ApiError as exc:
        if exc.error != "no_quorum":
            raise
        raise SiteError(
            f"JetStream has no quorum on the standby site: {exc.message}. {_RESCUE}",
            error="no_quorum",
            err_code=exc.err_code,
        ) from exc


def outcome_of(
    results: t.Sequence[Promoted], warnings: tuple[str, ...], sentence: str, failure: NatsError | None, **own: t.Any
) -> Outcome:
    """The results of all streams with their sums, after a module's `own` values. The diff shows the subjects."""
    lost = [one.lost for one in results if one.lost is not None]
    values = {
        **own,
        "streams": [one.to_json() for one in results],
        "again": sum(one.again for one in results),
        "lost": {"exact": all(one.exact for one in lost), "messages": sum(one.messages for one in lost)},
    }
    moved = [one for one in results if one.action == "promoted"]
    diff = {
        "before": {one.stream: {"mirror_of": one.origin} for one in moved},
        "after": {one.stream: {"subjects": list(one.subjects)} for one in moved},
    }
    return Outcome(any(one.changed for one in results), values, diff, warnings, failure_of(results, failure), sentence)


def failure_of(results: t.Sequence[Promoted], failure: NatsError | None) -> Exception | None:
    """The error of a run that did not do all of its work."""
    if failure is not None:
        return SiteError(
            f"Promoted the mirrors, but the other site is back online and could not be fenced: {failure.message} Stop "
            "its servers immediately, or run again.",
            error="origin_not_fenced",
            changed=True,
        )
    bad = [one for one in results if one.action in ("failed", "refused")]
    if not bad:
        return None
    first = next((one for one in bad if one.failure is not None), bad[0])
    text = f"Could not promote {count_of(len(bad), len(results), 'stream')}. {first.stream}: {first.reason}."
    word = getattr(first.failure, "error", None)
    if word == "no_quorum":
        # A leader still answers for some seconds after it has lost its quorum, so the run can get this far.
        text = f"{text} {_RESCUE}"
    return PromotionError(
        text.replace("..", "."),
        error=word,
        changed=any(one.changed for one in results),
    )


# ------------------------------------------------------------
# The sentences about promoted mirrors.


def promoted_sentence(results: t.Sequence[Promoted], confirm: str, *, check: bool, took: float) -> str:
    """What was promoted, what is lost, and what comes again. `confirm`: the name to confirm, in check mode."""
    moved = [one for one in results if one.action == "promoted"]
    fenced = [one for one in results if one.fenced and one.action == "unchanged"]
    if not moved:
        if fenced:
            now = "Would fence" if check else "Fenced"
            return (
                f"The other site is back online. {now} {count(len(fenced), 'stream')} that still accepted messages "
                "there."
            )
        text = (
            f"Nothing to promote: {count(len(results), 'stream')} {is_or_are(len(results))} already in the desired "
            "state."
        )
        return text if all(one.lost is None for one in results) else f"{text} {_losses(results)}"
    if check:
        need = f" The other site is unreachable, so the failover requires confirm: {confirm}." if confirm else ""
        return f"Would promote {count(len(moved), 'mirror')}. {_losses(moved)}{_deleted(moved, 'Would delete')}{need}"
    text = f"Promoted {count(len(moved), 'mirror')} in {duration(took)}. {_losses(moved)}{_deleted(moved, 'Deleted')}"
    again = sum(one.again for one in moved)
    return f"{text} At most {count(again, 'message')} will be redelivered." if again else text


def _deleted(moved: t.Sequence[Promoted], verb: str) -> str:
    number = sum(one.deleted for one in moved)
    return f" {verb} {count(number, 'message')} that the other site had already deleted." if number else ""


def _losses(moved: t.Sequence[Promoted]) -> str:
    lost = [one.lost for one in moved if one.lost is not None]
    number = sum(one.messages for one in lost)
    if all(one.exact for one in lost):
        return (
            f"{count(number, 'message')} from the other site {is_or_are(number)} missing here."
            if number
            else ("No messages are lost.")
        )
    since = min((one.since for one in lost if one.since), default="")
    uncompared = sum(one.uncompared for one in lost)
    sentences = [f"At least {count(number, 'message')} {is_or_are(number)} missing here."] if number else []
    if since:
        sentences.append(f"Messages that the other site accepted after {moment(since)} may be lost.")
        sentences.append("Messages that it deleted after the last sync are still present.")
    if uncompared:
        sentences.append(f"Could not compare {count(uncompared, 'stream')} between the sites, so messages may be lost.")
    return " ".join(sentences)


def switched_sentence(results: t.Sequence[Promoted], *, check: bool, took: float) -> str:
    """What a planned switch did."""
    moved = [one for one in results if one.action == "promoted"]
    demoted = [one for one in results if one.demoted]
    if check and moved:
        return f"Would switch {count(len(moved), 'stream')} over to this site.{_deleted(moved, 'Would delete')}"
    if check and demoted:
        return f"Would complete an earlier switchover by demoting {count(len(demoted), 'stream')} on the other site."
    if not moved and not demoted:
        return f"No switchover needed: {count(len(results), 'stream')} {is_or_are(len(results))} already on this site."
    if not moved:
        return f"Completed an earlier switchover by demoting {count(len(demoted), 'stream')} on the other site."
    text = f"Switched {count(len(moved), 'stream')} over to this site in {duration(took)}. No messages are lost."
    text += _deleted(moved, "Deleted")
    again = sum(one.again for one in moved)
    return f"{text} At most {count(again, 'message')} will be redelivered." if again else text
