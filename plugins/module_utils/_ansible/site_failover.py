# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that promotes the mirrors of a standby site after the loss of the other one."""

from __future__ import annotations

import contextlib
import typing as t

from .._base.text import count, duration, is_or_are, moment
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
    "If both sites are clusters of one super-cluster, run jetstream_meta_rescue first, which needs nats-server 2.15."
    " Then run this again."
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
    values = {
        "other_site": {"name": work.site, "answers": work.answers},
        "confirm": "" if work.answers else work.site,
        **totals(results),
    }
    return Outcome(
        any(one.changed for one in results),
        values,
        diff_of(results),
        (*selector.warnings("mirror"), *all_warnings(results, domain)),
        failure_of(results, work.failure),
        promoted_sentence(results, values["confirm"], check=context.check_mode, took=context.took),
    )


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
            f"JetStream of the standby site has no quorum: {exc.message}. {_RESCUE}",
            error="no_quorum",
            err_code=exc.err_code,
        ) from exc


def totals(results: t.Sequence[Promoted]) -> dict[str, t.Any]:
    """The results of all streams, and their sums."""
    lost = [one.lost for one in results if one.lost is not None]
    return {
        "streams": [one.to_json() for one in results],
        "again": sum(one.again for one in results),
        "lost": {"exact": all(one.exact for one in lost), "messages": sum(one.messages for one in lost)},
    }


def diff_of(results: t.Iterable[Promoted]) -> dict[str, t.Any]:
    """Which streams take which subjects, before and after."""
    moved = [one for one in results if one.action == "promoted"]
    return {
        "before": {one.stream: {"mirror_of": one.origin} for one in moved},
        "after": {one.stream: {"subjects": list(one.subjects)} for one in moved},
    }


def failure_of(results: t.Sequence[Promoted], failure: NatsError | None) -> Exception | None:
    """The error of a run that did not do all of its work."""
    if failure is not None:
        return SiteError(
            "The mirrors were promoted. But the other site has returned, and could not be fenced:"
            f" {failure.message} Stop its servers at once, or run again.",
            error="origin_not_fenced",
            changed=True,
        )
    bad = [one for one in results if one.action in ("failed", "refused")]
    if not bad:
        return None
    first = next((one for one in bad if one.failure is not None), bad[0])
    text = f"{count(len(bad), 'stream')} of {len(results)} could not be promoted. {first.stream}: {first.reason}."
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
            now = "would be fenced" if check else f"{is_or_are(len(fenced))} fenced now"
            return f"The other site has returned. {count(len(fenced), 'stream')} of it took messages, and {now}."
        text = f"Nothing to promote: {count(len(results), 'stream')} {is_or_are(len(results))} as wanted."
        return text if all(one.lost is None for one in results) else f"{text} {_losses(results)}"
    if check:
        need = f" The other site does not answer, so this needs confirm: {confirm}." if confirm else ""
        return f"Would promote {count(len(moved), 'mirror')}. {_losses(moved)}{_deleted(moved, 'would go')}{need}"
    text = f"Promoted {count(len(moved), 'mirror')} in {duration(took)}. {_losses(moved)}{_deleted(moved, 'went')}"
    again = sum(one.again for one in moved)
    return f"{text} Consumers get at most {count(again, 'message')} again." if again else text


def _deleted(moved: t.Sequence[Promoted], verb: str) -> str:
    number = sum(one.deleted for one in moved)
    return f" {count(number, 'message')} that the other site had deleted {verb} here too." if number else ""


def _losses(moved: t.Sequence[Promoted]) -> str:
    lost = [one.lost for one in moved if one.lost is not None]
    number = sum(one.messages for one in lost)
    if all(one.exact for one in lost):
        return (
            f"{count(number, 'message')} of the other site {is_or_are(number)} missing here."
            if number
            else ("No message is lost.")
        )
    since = min((one.since for one in lost if one.since), default="")
    uncompared = sum(one.uncompared for one in lost)
    sentences = [f"At least {count(number, 'message')} {is_or_are(number)} missing here."] if number else []
    if since:
        sentences.append(f"What the other site took after {moment(since)} may be lost.")
        sentences.append("What it deleted after the last sync is still here.")
    if uncompared:
        sentences.append(f"The messages of {count(uncompared, 'stream')} could not be compared, so some may be lost.")
    return " ".join(sentences)


def switched_sentence(results: t.Sequence[Promoted], *, check: bool, took: float) -> str:
    """What a planned switch did."""
    moved = [one for one in results if one.action == "promoted"]
    demoted = [one for one in results if one.demoted]
    if check and moved:
        return f"Would switch {count(len(moved), 'stream')} to this site.{_deleted(moved, 'would go')}"
    if check and demoted:
        return f"Would make {count(len(demoted), 'stream')} of the other site mirrors, since an earlier run did not."
    if not moved and not demoted:
        return f"Nothing to switch: {count(len(results), 'stream')} {is_or_are(len(results))} on this site."
    if not moved:
        return f"Made {count(len(demoted), 'stream')} of the other site mirrors, since an earlier run did not."
    text = f"Switched {count(len(moved), 'stream')} to this site in {duration(took)}. No message is lost."
    text += _deleted(moved, "went")
    again = sum(one.again for one in moved)
    return f"{text} Consumers get at most {count(again, 'message')} again." if again else text
