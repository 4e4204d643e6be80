# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What was known before a loss: the backups, the last picture, and what earlier runs restored."""

from __future__ import annotations

import time
import typing as t

from ..._files.names import is_address
from ..facts import given_up, restoring, strays
from ..facts.last_picture import LOSSES
from ..report import Json, sentence_of
from .asking import Ask, must
from .fetching import at_place

_RESTORING = ("restore", "node_loss", "quorum_loss", "cluster_loss", "salvage")
_PAUSE = 5.0
#: The option sample_interval for a look that only compares.
BRIEF = 1.0
_INFO = "jetstream_cluster_info"
#: Errors of a module that cannot use a picture.
_UNUSABLE = ("invalid_picture", "newer_version")


def picture_path(own: Json) -> str:
    """The file in which the runbook assess keeps the last healthy picture."""
    return f"{own['reports']}/latest-picture.json"


def before(ask: Ask, own: Json, picture: str, restored: t.Sequence[str] = ()) -> Json:
    """Options of jetstream_cluster_info that name the picture and the accepted losses. C(restored): by this run."""
    directory, _slash, name = picture.rpartition("/")
    patterns = [name, given_up.FILE, *(f"{verb}-*.json" for verb in _RESTORING)]
    found = must(ask("ansible.builtin.find", {"paths": list({own["reports"], directory}), "patterns": patterns}))
    files = {one["path"]: one["mtime"] for one in found["files"]}
    # The host writes ~ as the whole path.
    taken = [files.pop(path) for path in list(files) if path.endswith(picture.lstrip("~"))]
    # Who ran them has confirmed what the backups could not bring back.
    since = max(taken, default=0)
    later = [path for path, time_of in files.items() if time_of > since or path.endswith(f"/{given_up.FILE}")]
    reports = [ask("ansible.builtin.slurp", {"src": path}) for path in later]
    return {
        "last_picture": picture if taken else None,
        "given_up": [*own["given_up"], *given_up.restored_by(reports), *restored],
    }


def backups_in(own: Json) -> Json:
    """Options of jetstream_cluster_info that compare the streams with the repository."""
    if is_address(own["repository"]):
        return {"place": own["repository"], **at_place(own)}
    return {"backups": [own["repository"]]}


def compare(ask: Ask, own: Json, facts: Json) -> None:
    """Add C(compared): the streams against what was known. A server calls a stream healthy that came back empty."""
    picture = own.get("last_picture") or picture_path(own)
    # A directory may have no backups. A place that cannot be read makes the comparison fail.
    listing = {"path": own["repository"], "newest_only": True}
    backups = backups_in(own) if at_place(own) or ask("jetstream_backup_info", listing).get("backups") else {}
    restored = given_up.restored_now(facts.get("recovered"))
    restored += restoring.restored(restoring.rows_of(facts.get("runs") or (), []))
    # One look does not tell a stray copy from a follower that has answered a moment after its leader.
    options = {**before(ask, own, picture, restored), **backups, "sample_interval": BRIEF}
    # Only accounts list streams that no server has.
    options["accounts"] = own["accounts"]

    # Waiting does not bring back a stream that the plan has yet to restore.
    planned = set() if facts.get("acted") else {one["object"] for one in facts["decision"]["plan"]}

    def whole(found: Json) -> bool:
        wrong = (one for one in found.get("findings") or () if one["id"] in (*LOSSES, *strays.STRAYS))
        return all(one["objects"][0] in planned for one in wrong)

    # New replicas need some seconds to catch up.
    tries = 7 if facts.get("acted") else 2
    result, warnings = until(lambda: ask(_INFO, options), whole, tries), []
    if result.get("error") in _UNUSABLE and options["last_picture"] == picture_path(own):
        warnings.append(f"The run went on without the last picture: {sentence_of(result)}")
        options["last_picture"] = None
        result = until(lambda: ask(_INFO, options), whole, tries)
    facts["compared"] = {"look": result, "sources": bool(options["last_picture"] or backups), "warnings": warnings}
    facts["compared"]["saved_in"] = strays.place(own["repository"])


def until(look: t.Callable[[], Json], good: t.Callable[[Json], bool], tries: int) -> Json:
    """Look again every 5 seconds until the result is good; return the last one."""
    result = look()
    for _again in range(tries - 1):
        if good(result):
            break
        time.sleep(_PAUSE)
        result = look()
    return result


def picture_of(ask: Ask, own: Json) -> str | None:
    """The option C(last_picture) for modules: the file that the user names, or else the one that assess keeps.

    That of assess is left out if it is missing or damaged, so that it blocks no repair. L(compare) warns of the damage.
    """
    path = picture_path(own)
    if own.get("last_picture") and own["last_picture"] != path:
        return str(own["last_picture"])
    if not (ask("ansible.builtin.stat", {"path": path}).get("stat") or {}).get("exists"):
        return None
    tried = ask(_INFO, {"last_picture": path, "sample_interval": 0})
    return None if tried.get("error") in _UNUSABLE else path
