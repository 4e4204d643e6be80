# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The option `repository` of the modules that replace streams without restoring a backup set."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._repository.local.directory import normal_path
from ..._repository.repository import Repository
from ..._restore.safety_root import SafetyRoot
from ..argspec import OPENS, Spec
from ..module import Outcome
from .repository import Params, in_repository

#: Documented in the fragment `store.safety`.
SAFETY: Spec = {"repository": {"type": "str"}, **OPENS}


async def with_safety(
    params: Params, path: str | None, work: t.Callable[[SafetyRoot], t.Awaitable[Outcome]]
) -> Outcome:
    """Do a module's `work`. `path`: the directory that the user has chosen for safety backups."""
    if path or not params["repository"]:
        return await work(SafetyRoot(normal_path(path) if path else ""))

    async def opened(repository: Repository) -> Outcome:
        root = SafetyRoot("", repository)
        done = await work(root)
        return dataclasses.replace(
            done, warnings=(*done.warnings, *(one for one in root.warnings if one not in done.warnings))
        )

    return await in_repository(params["repository"], params, opened)
