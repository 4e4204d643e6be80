# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes restores convert small streams to V1 too, wherever they would convert large ones.

As NATSOPS_PRELUDE, it does that for a module's process, and appends a line to the file NATSOPS_CONVERSIONS for each.
"""

import atexit
import contextlib
import importlib
import importlib.util
import os
from unittest import mock

_UTILS = "ansible_collections.natsops.jetstream.plugins.module_utils"


@contextlib.contextmanager
def converting(wanted=True):
    """`None` leaves the choice to the restore. Gives a list that gets the format of each transfer, or `converted`."""
    shortcut, execute, engine = (
        importlib.import_module(f"{_UTILS}.{name}")
        for name in ("_restore.shortcut", "_restore.execute", "_snapshot.check.engine")
    )
    formats, send = [], execute.Execution.send

    async def noting(execution):
        try:
            await send(execution)
        finally:
            formats.append("converted" if execution.converts else execution.plan.backup.format)

    with contextlib.ExitStack() as patches:
        patches.enter_context(mock.patch.object(execute.Execution, "send", noting))
        if wanted is not None:
            patches.enter_context(mock.patch.object(shortcut, "_pays", return_value=wanted))
            patches.enter_context(mock.patch.object(shortcut, "_engine", lambda state: engine.cached(state.bytes)))
        yield formats


def _report(formats):
    with open(os.environ.get("NATSOPS_CONVERSIONS", os.devnull), "a", encoding="utf-8") as file:
        file.write("converted\n" * formats.count("converted"))


# Earlier releases, which the twin test can judge too, have no conversion.
if __name__ == "__main__" and importlib.util.find_spec(f"{_UTILS}._restore.shortcut"):
    _patched = converting()
    atexit.register(_patched.__exit__, None, None, None)
    atexit.register(_report, _patched.__enter__())
