# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What later runs need of this one. It is beside the reports, and also in the repository if that is an object store.

The next job may have a new disk. A job with read-only credentials has only its disk. So runs read both.
"""

from __future__ import annotations

import json

from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import main_repository

from ..report import Json, Report, add_warnings, sentence_of
from . import cluster, files, given_up
from .modules import WRITE, Ask, StoredRecords, checked, has_failed
from .repository import store_options
from .variables import BaseVariables


def _options(own: BaseVariables) -> Json:
    # A run with as_of does not trust the present content of the bucket.
    options = {} if own.get("as_of") else store_options(own)
    return {"repository": main_repository(own["repository"]), **options} if options else {}


def read(ask: Ask, own: BaseVariables) -> StoredRecords:
    """The records in the repository. Raises InputError."""
    return checked(ask(WRITE, options))["records"] if (options := _options(own)) else {}


def _save(ask: Ask, own: BaseVariables, records: Json) -> str:
    """Returns why that failed, if it did."""
    done = ask(WRITE, {**options, "records": json.dumps(records)}) if (options := _options(own)) else {}
    return sentence_of(done) if has_failed(done) else ""


def note_repair(ask: Ask, own: BaseVariables, verb: str, server: str) -> None:
    """Let later runs tell a removed server from a misspelt name. They finish a repair without this record too."""
    _save(ask, own, {"repair": f"{verb} {server}"})


def has_repair(ask: Ask, own: BaseVariables, verb: str, server: str, pattern: str) -> bool:
    """Whether an earlier run has called `note_repair`, or has left a report that matches. Raises InputError."""
    reports = {"paths": [own["reports"]], "patterns": [f"{verb}-*.json"], "contains": pattern}
    noted = (one.partition(" ")[2] for one in read(ask, own).get("repairs", ()) if one.startswith(f"{verb} "))
    return bool(cluster.matching(server, noted) or files.find(ask, reports)["matched"])


def keep(ask: Ask, own: BaseVariables, report: Report, state: Json) -> None:
    """Save the records of a cluster `state`, or else the losses that the run has accepted. Warn if that fails."""
    accepted = given_up.accepted_in(report)
    if not (state or accepted):
        return
    if why := _save(ask, own, state or {"given_up": accepted}):
        what = "The cluster state was" if state else "The recovery points of this run were"
        effect = "cannot compare the streams with it" if state else "may report the later messages as lost"
        add_warnings(report, [f"{what} not saved in the repository, so a run on another host {effect}. {why}"])
