# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Times have two names in results and files: C(started) since 0.1.0, and C(started_at) since 1.0.0."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

_SHORT = {"started_at": "started", "finished_at": "finished", "set_finished_at": "set_finished"}
#: Ansible has these names too, at the top of a task's result.
ANSIBLES = ("started", "finished")
#: The action plugin sets this environment variable for a module that runs with async.
ASYNC = "NATSOPS_ASYNC"


def with_both_names(values: Mapping[str, Any]) -> dict[str, Any]:
    """The values, with each time under both names. Either one may be given."""
    found = dict(values)
    for long, short in _SHORT.items():
        if long in values:
            found[short] = values[long]
        elif short in values:
            found[long] = values[short]
    return found


def with_long_names(values: Mapping[str, Any]) -> dict[str, Any]:
    """The values, with each time only under its long name."""
    return {name: value for name, value in with_both_names(values).items() if name not in _SHORT.values()}
