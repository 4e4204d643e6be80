# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that lets a site rejoin as the standby site after it has returned."""

from __future__ import annotations

import typing as t

from .._base.notes import Note
from .._base.text import count, count_of, duration, listing
from .._nats.errors import OptionsError
from .._restore.safety_root import SafetyRoot
from .._sites.errors import PromotionError
from .._sites.notes import about
from .._sites.promotion.rejoin import Rejoin, Rejoined, check_target
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared.demotion import DEMOTION, both_sites
from .shared.safety import with_safety
from .shared.site import ORIGIN

REJOIN = ORIGIN.merge(ArgumentSpec({"republish_to": {"type": "str"}, **DEMOTION}))


async def rejoin(context: Context) -> Outcome:
    """`jetstream_site_rejoin`."""
    return await with_safety(context.params, context.params["safety_path"], lambda root: _rejoin(context, root))


async def _rejoin(context: Context, root: SafetyRoot) -> Outcome:
    target = context.params["republish_to"] or ""
    if target:
        check_target(target)
    async with both_sites(context, root) as both:
        members = [one for one in both.members if one.promoted or one.handed_back]
        work = Rejoin(both.here, both.there, both.demotion, target)
        results = await work.run(members, check=context.check_mode)
    if not results:
        raise OptionsError(
            "None of the selected streams was promoted in a failover. Check that servers points to the active site, "
            "and check the streams option.",
            error="nothing_promoted",
        )
    diverged = sum(one.diverged_messages for one in results)
    values = {
        "streams": [one.to_json() for one in results],
        "diverged_messages": diverged,
        "republished": sum(one.republished for one in results),
    }
    moved = [one.stream for one in results if one.action == "rejoined"]
    diff = {"before": dict.fromkeys(moved, "stream"), "after": dict.fromkeys(moved, "mirror")}
    return Outcome(
        any(one.changed for one in results),
        values,
        diff,
        (
            *both.warnings,
            *both.demotion.warnings,
            *(_own_messages(one) for one in results if one.diverged_messages),
            *(text for one in results for text in one.warnings),
        ),
        _failure(results),
        _sentence(results, diverged, check=context.check_mode, took=context.took),
    )


def _own_messages(one: Rejoined) -> Note:
    """Split brain is never passed over in silence."""
    number, where = one.diverged_messages, "" if one.diverged else f" See {one.saved}."
    text = f"the recovered site has {count(number, 'diverged message')} after sequence {one.common_seq}.{where}"
    return about(one.stream, "sites_diverged", "own_messages", text, messages=number)


def _failure(results: t.Sequence[Rejoined]) -> Exception | None:
    bad = [one for one in results if one.action == "failed"]
    if not bad:
        return None
    return PromotionError(
        f"Could not rejoin {count_of(len(bad), len(results), 'stream')}. {bad[0].stream}: {bad[0].reason}",
        error=getattr(bad[0].failure, "error", None),
        changed=any(one.changed for one in results),
    )


def _sentence(results: t.Sequence[Rejoined], diverged: int, *, check: bool, took: float) -> str:
    moved = [one for one in results if one.action == "rejoined"]
    back = [one.stream for one in results if one.action == "unchanged" and one.reason]
    if back and not moved:
        return (
            f"The other site is active again for {listing(back)}. Run jetstream_site_switch there to complete the "
            "switchover."
        )
    if not moved:
        return f"Nothing to rejoin: the other site already mirrors {count(len(results), 'stream')}."
    beginning = "Would convert" if check else "Converted"
    time = "" if check else f" in {duration(took)}"
    text = (
        f"{beginning} {count(len(moved), 'stream')} on the other site to "
        f"{'a mirror' if len(moved) == 1 else 'mirrors'}{time}."
    )
    if not diverged:
        return f"{text} Found no diverged messages."
    again = sum(one.republished for one in results)
    more = f" Republished {count(again, 'message')}." if again else ""
    return f"{text} {'Would save' if check else 'Saved'} {count(diverged, 'diverged message')}.{more}"
