# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds settings with which the first backup succeeds, but later jobs fail or protect less than expected."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json


def pitfalls(jobs: t.Mapping[str, Json]) -> t.Iterator[str]:
    """Sentences for the role's summary. `jobs`: the options of each scheduled runbook."""
    backup = jobs["backup"]
    for name in ("emptied", "given_up"):
        if backup[name]:
            yield f"backup_{name} applies to every scheduled backup, until this playbook runs without it."
    if is_address(backup["repository"]) and any(_key(backup)) and not _entry(backup, backup).get("recipients"):
        yield "The repository is not encrypted. To encrypt it, add an entry for it with recipients to jetstream_copies."
    for runbook in (one for one in ("verify", "drill") if one in jobs):
        entry, key = _entry(backup, jobs[runbook]), _key(jobs[runbook])
        if (entry.get("recipients") and not any(key)) or (entry.get("metadata_recipients") and key == _key(backup)):
            yield (
                f"{runbook} will fail without a private key that decrypts messages. Set {runbook}_identity_file, or "
                f'set backup_host_{runbook}_schedule to "".'
            )


def _key(job: Json) -> tuple[str, str]:
    return job["identity_file"], job["identity_command"]


def _entry(backup: Json, job: Json) -> Json:
    """The options with which the backup writes the repository of a job."""
    return next((one for one in backup["copies"] if one["dest"].rstrip("/") == job["repository"].rstrip("/")), {})
