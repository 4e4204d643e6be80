# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the live streams lack of their backups, for the runbooks that do not inspect the cluster anyway."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import (
    CERTAIN_LOSSES,
    POSSIBLE_LOSSES,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.losses import NOT_COMPARED, PURGES
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import NO_CACHE

from ..report import Json
from . import comparison
from .modules import CLUSTER_INFO, Ask, Call, each
from .results import Finding, Picture
from .variables import BaseVariables

if t.TYPE_CHECKING:
    from .variables import ClusterVariables

LOSSES = (*CERTAIN_LOSSES, *POSSIBLE_LOSSES)
_UNPROVEN = {
    "": "A purge can look like ordinary removal in {}.",
    NOT_COMPARED: "Only counts were compared for {}: ruling out a rollback needs a login that may get messages.",
    NO_CACHE: "Without the cache of the last run, only a full verification proves the backup of {} complete.",
}


class Comparison(t.NamedTuple):
    """The streams that a login sees, and the backups in a path. `accounts`: further logins, for the system account."""

    account: str
    path: str
    login: Json | None
    accounts: t.Sequence[object] = ()


def comparer(
    ask: Ask, variables: BaseVariables, *, only_backups: bool = False
) -> t.Callable[[t.Sequence[Comparison]], list[Picture]]:
    """Returns a function that compares streams with their backups, as `assess` does.

    `only_backups`: as in the timeline, a loss that protects a set stays open until a backup run has accepted it.
    """
    own = t.cast("ClusterVariables", variables)
    known, _unread = comparison.known_before(ask, own, comparison.picture_path(own))
    if only_backups:
        known = {"last_picture": None, "given_up": [one for one in known["given_up"] if f" @ {PURGES}" in one]}

    def call(one: Comparison) -> Call:
        options = {**known, **comparison.backups_in(own, one.path), "accounts": one.accounts, "sample_interval": 0}
        return Call(one.account, {**options, "streams": False}, one.login)

    def compare(wanted: t.Sequence[Comparison]) -> list[Picture]:
        found = each(ask, CLUSTER_INFO, map(call, wanted))
        if known["last_picture"] and any(one.get("error") in comparison.UNUSABLE for one in found):
            known["last_picture"] = None
            return compare(wanted)
        return found

    return compare


def of_streams(picture: Picture, account: str, own: BaseVariables) -> dict[str, list[Finding]]:
    """The findings about the selected streams of an account, by stream."""
    found: dict[str, list[Finding]] = {}
    for one in picture.get("findings") or ():
        for owner, _arrow, stream in (label.rpartition(" > ") for label in one["objects"]):
            if owner == account:
                found.setdefault(stream, []).append({**one, "objects": [f"{owner} > {stream}"]})
    selector = Selector(found, own["streams"], own["exclude"])
    return {stream: findings for stream, findings in found.items() if stream in selector}


def unproven_of(picture: Picture, account: str, own: BaseVariables) -> dict[str, str]:
    """The selected streams of an account in which a loss cannot be ruled out, each with the cause."""
    causes = {one["stream"]: one["cause"] for one in picture.get("unproven") or () if one["account"] == account}
    selector = Selector(causes, own["streams"], own["exclude"])
    return {stream: cause for stream, cause in causes.items() if stream in selector}


def describe_unproven(causes: t.Mapping[str, str]) -> str:
    """The sentences about streams that can have lost messages without a finding. `causes`: by their labels."""
    labels: dict[str, list[str]] = {}
    for label, cause in causes.items():
        labels.setdefault(cause if cause in _UNPROVEN else "", []).append(label)
    return "".join(f" {text.format(listing(labels[cause], 4))}" for cause, text in _UNPROVEN.items() if cause in labels)
