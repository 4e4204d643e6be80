# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Repositories in an object store. What a check or a drill needs is copied to the host first, and removed at the end.

The restore of an account fetches by itself, stream by stream.
"""

from __future__ import annotations

import typing as t

from ..._files.names import directory_of, is_address
from ..._text import amounts
from ..facts.cluster import failed
from ..inputs import InputError
from ..report import Json, sentence_of
from .asking import Ask, is_there, must


def at_place(own: Json) -> Json:
    """Options of jetstream_backup_info for the repository; none for a directory."""
    if not is_address(own["repository"]):
        return {}
    options = {name: own[name] or None for name in ("store", "identity_file", "identity_command")}
    return {**options, "as_of": own["as_of"]} if own.get("as_of") else options


def check_repository(verb: str, own: Json) -> None:
    """Raise InputError for an address if the runbook needs a directory, and the other way round."""
    address = is_address(str(own.get("repository") or ""))
    if own.get("as_of") and not address:
        raise InputError(
            f"{verb}_as_of needs an S3 bucket that keeps versions, and {verb}_repository is a directory. Give the"
            f" address of the bucket, or leave {verb}_as_of out."
        )
    if "identity_file" not in own and address:
        raise InputError(f"{verb}_repository must be a directory. Addresses of object stores go into jetstream_copies.")


def fetch(ask: Ask, own: Json, facts: Json, sets: t.Iterable[tuple[str, str]]) -> None:
    """Copy sets to the host, each given by its account's directory and its name. Raises InputError.

    Adds C(on_disk), the directory that stands for the repository, and C(copy), what is in it. For a repository in a
    directory, that is C(on_disk), and nothing is copied.
    """
    facts["on_disk"] = own["repository"]
    if not is_address(own["repository"]):
        return
    # Each run removes its copy at its end, so another runbook, or one for another account, has its own.
    # So has another moment: an attacker can have put other data under the name of a set.
    name = "-".join(filter(None, (own["verb"], own.get("account"), own.get("as_of"), own["repository"])))
    facts["on_disk"] = f"{own['fetch_path']}/{directory_of(name)}"
    facts["copy"] = {"path": facts["on_disk"], "bytes": 0}
    # For a moment, the module finds all sets of an account that it needs.
    for directory, name in dict(sets).items():
        options = {
            "source": f"{own['repository']}/{directory}",
            "path": f"{facts['on_disk']}/{directory}",
            **({"before": own["before"]} if own.get("before") else {"set": name}),
            "streams": own.get("streams") or ["*"],
            "exclude": own.get("exclude") or [],
            **at_place(own),
        }
        facts["copy"]["bytes"] += int(must(ask("jetstream_backup_fetch", options, real=True))["size"])


def clear(ask: Ask, copy: Json, report: Json) -> None:
    """Remove the copy if no run needs it any more. The report gets a sentence about it."""
    size = amounts.size(copy["bytes"]) if copy["bytes"] else "unfinished"
    if not copy["bytes"] and not is_there(ask, copy["path"]):
        return
    what = f"a copy of the backups ({size}) in {copy['path']}"
    if report["outcome"] not in ("done", "nothing_to_do"):
        report["warnings"].append(f"There is {what}. The next run uses it, and removes it when all is done.")
        return
    removed = ask("ansible.builtin.file", {"path": copy["path"], "state": "absent"}, real=True)
    if failed(removed):
        report["warnings"].append(f"There is {what}. It could not be removed: {sentence_of(removed)}")
    else:
        report["evidence"].append(f"This run used {what}, and removed it.")
