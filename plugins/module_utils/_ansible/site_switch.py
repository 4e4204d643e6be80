# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module for a planned switch between two sites."""

from __future__ import annotations

from .._restore.safety_root import SafetyRoot
from .._sites.members import domain_apart
from .._sites.promotion.result import all_warnings
from .._sites.promotion.switch import Switch
from .argspec import ArgumentSpec, positive
from .module import Context, Outcome
from .shared.demotion import DEMOTION, both_sites
from .shared.safety import with_safety
from .shared.site import ORIGIN
from .site_failover import outcome_of, switched_sentence

SWITCH = ORIGIN.merge(ArgumentSpec({"catch_up_timeout": {"type": "float", "default": 60.0}, **DEMOTION}))


async def switch(context: Context) -> Outcome:
    """`jetstream_site_switch`."""
    return await with_safety(context.params, context.params["safety_path"], lambda root: _switch(context, root))


async def _switch(context: Context, root: SafetyRoot) -> Outcome:
    positive(context.params, "catch_up_timeout")
    async with both_sites(context, root) as both:
        domain = domain_apart(both.here.js, both.members)
        work = Switch(both.here, both.there, both.bucket, both.members, root=root)
        results = await work.run(both.demotion, context.params["catch_up_timeout"], check=context.check_mode)
    warnings = (*both.warnings, *all_warnings(results, domain), *both.demotion.warnings)
    return outcome_of(results, warnings, switched_sentence(results, check=context.check_mode, took=context.took), None)
