# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The note of replace_disks beside the reports. No server knows how old its disk is, so a second run reads it here."""

from __future__ import annotations

import base64
import json
import typing as t

from ..._shape.versions import stamped, too_new
from ..inputs import InputError
from ..report import Json

FILE = "latest-replaced-disks.json"


def path(own: t.Mapping[str, t.Any]) -> str:
    """Where the note is."""
    return f"{own['reports']}/{FILE}"


def read(slurped: t.Mapping[str, t.Any]) -> Json:
    """C(replaced): by name, the id that each finished server had on its new disk. C(stopped): the server in work.

    Without a readable note, disks are only replaced once more. Raises InputError for a newer version.
    """
    try:
        note = json.loads(base64.b64decode(slurped["content"]))
        if newer := too_new(note, slurped.get("source", FILE)):
            raise InputError(newer)
        return {"replaced": dict(note["replaced"]), "stopped": str(note["stopped"])}
    except InputError:
        raise
    except (KeyError, TypeError, ValueError):
        return {"replaced": {}, "stopped": ""}


def text(replaced: t.Mapping[str, str], stopped: str) -> str:
    """The content of the note."""
    return json.dumps(stamped({"replaced": dict(replaced), "stopped": stopped}), indent=4) + "\n"
