# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The families of verbs. To add one, add a row: seeds choose among all of them."""

from __future__ import annotations

import asyncio
import random
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from tools.blame import blame

from .apply import ApplyStory, ApplyTwins
from .case import Void
from .deployments.story import DeploymentStory
from .deployments.twins import DeploymentTwins
from .draw import BackupStory
from .ordinary.story import OrdinaryStory
from .ordinary.twins import OrdinaryTwins
from .sites.story import SiteStory
from .sites.twins import SiteTwins
from .twins import Twins
from .undo.story import UndoStory
from .undo.twins import UndoTwins


class Family(NamedTuple):
    """`story` draws its cases, and `twins` plays them. Both have its table of verbs as `verbs`."""

    story: type
    twins: type[Twins]


FAMILIES = {
    "apply": Family(ApplyStory, ApplyTwins),
    "backups": Family(BackupStory, Twins),
    "deployments": Family(DeploymentStory, DeploymentTwins),
    "ordinary": Family(OrdinaryStory, OrdinaryTwins),
    "sites": Family(SiteStory, SiteTwins),
    "undo": Family(UndoStory, UndoTwins),
}


def draw(seed, version=None, servers=None, family=None):
    """The seed also chooses the version, the number of servers and the family, unless they are given."""
    # From random numbers of its own, so that a new family changes no case of another.
    family = family or random.Random(f"family {seed}").choice(sorted(FAMILIES))
    story, chance = FAMILIES[family].story(seed, version, servers), random.Random(f"surroundings {seed}")
    traffic = chance.randrange(1, 1000) if chance.random() < 0.8 else 0
    repository, converts = chance.choice(story.repositories), chance.random() < 0.5
    return replace(story.case(), family=family, traffic=traffic, repository=repository, converts=converts)


def play(case, collections):
    """Play a case with the collection below `collections`. Returns the twins, and the error or None."""

    async def run(twins):
        try:
            await twins.play()
        except Exception as error:  # whatever it is, it is reported with its case
            twins.complaints = [*twins.first.system.complaints(), *twins.second.system.complaints()]
            touched = twins.touched and not isinstance(error, Void)
            twins.blamed = blame(error, touched=touched, log="\n".join(twins.complaints))
            return error
        finally:
            await twins.inspector.system.stop()
            await twins.each(lambda app: app.system.stop())
        return None

    # An object store in memory is refused, and some systems have /tmp there.
    with tempfile.TemporaryDirectory(prefix="natsops-twin-", dir="/var/tmp") as directory:
        twins = FAMILIES[case.family].twins(case, Path(directory), collections)
        return twins, asyncio.run(run(twins))
