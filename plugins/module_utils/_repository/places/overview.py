# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describes the sets of an account at a place for the report page, as C(checks/overview.py) does for a directory."""

from __future__ import annotations

import typing as t

from ..._files.names import account_of
from ..._nats.model import Json
from ..._shape.time_names import with_both_names
from ..checks.cells import describe
from ..sets.vanished import vanished_json
from .contents import Contents
from .layout import SetHead


def account_overview(address: str, heads: t.Sequence[SetHead], opened: Contents | None) -> Json:
    """An account. C(opened): its newest set; C(None) if there is no key for it."""
    newest = heads[-1].name
    sets = [
        {
            "set": one.name,
            "whole": True,
            "complete": one.complete,
            "newest": one.name == newest,
            **with_both_names({"finished_at": one.finished_at}),
            "checked": one.checked or one.finished_at,
            "trouble": "",
            "size": one.size,
            "oldest": "",
        }
        for one in heads
    ]
    cells = {one.stream: {"status": "new", **describe(one)} for one in opened.backups} if opened else {}
    for name, member in opened.about.streams.items() if opened else ():
        cell = cells.setdefault(name, {})
        cell["status"] = "new" if member.status == "current" else member.status
        cell["current_at"] = member.current_at or cell.get("backed_up", "")
        if member.reason:
            cell["reason"] = member.reason
    directory = address.rpartition("/")[2]
    return {
        "account": account_of(directory),
        "named": (opened.about.account_name or opened.about.account) if opened else "",
        "directory": address,
        "newest": newest,
        "encrypted": opened is None,
        "stream_names": list(heads[-1].names),
        "sets": sets,
        "vanished": vanished_json(opened.about.vanished if opened else {}),
        "streams": [{"stream": name, "newest": cell, "cells": {newest: cell}} for name, cell in sorted(cells.items())],
    }
