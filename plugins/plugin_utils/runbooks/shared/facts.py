# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What every runbook knows and decides. Each runbook adds its own keys to these types.

Facts and decisions go through Ansible as JSON, from the plan to the tasks of the role and to the report. A refusal can
end the look at any point, so no key is required.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import Corrected

from ..report import ResultEntry, Step, Warnings
from .results import Backups, Finding, Picture, Recovery, Restore

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Output(t.NamedTuple):
    """A directory that a run writes to, and its variable. `if_exists`: without the directory, it writes nothing."""

    directory: str
    variable: str
    if_exists: bool = False


class BaseDecision(t.TypedDict, total=False):
    """The tasks of the role run if there is a `plan`, it is `confirmed`, and `action` is not none or manual."""

    plan: list[Step]
    confirmed: bool
    action: str
    evidence: list[str]
    warnings: Warnings
    #: Why nothing is done, and the values that were probably meant.
    refusal: str
    corrected: Corrected
    #: What to do after that refusal, if the engine knows better than the runbook.
    next_steps: list[str]
    #: The engine copies them from the facts, so that the run skips the fences that the plan has ruled out.
    fences: dict[str, Preview]
    #: As in `LossFacts`, for the steps that hold streams.
    directories: dict[str, str]
    #: Where these steps read the backups, if not in the repository.
    salvaged: str


class BaseFacts(t.TypedDict, total=False):
    #: Warnings about what the run does on this host, because the repository is out of reach.
    fallbacks: list[str]
    accounts: list[str]
    repository: str
    #: Where the backups from an object store were, one stream at a time.
    fetched_into: str
    #: For each dead server that the run has a way to stop.
    fences: dict[str, Preview]
    #: The engine adds these for the report. `acted`: whether the tasks of the role ran.
    decision: ReadOnly[BaseDecision]
    acted: bool
    check_mode: bool
    failure: str


class Pod(t.TypedDict, total=False):
    """`ending`: it was deleted. `stopped`: its containers have ended for good. `stuck`: its node does not end it."""

    uid: str
    ready: bool
    ending: bool
    stopped: bool
    stuck: bool
    held_by: list[str]
    state: str


class PodSet(t.TypedDict, total=False):
    """A StatefulSet and its pods."""

    namespace: str
    statefulset: str
    #: What comes before the name of a pod in the name of its server.
    prefix: str
    #: The servers that should run, the oldest pod first.
    servers: list[str]
    #: The name of the claims with the streams, without the pod; empty if there is none.
    claim: str
    selector: list[str]
    rolling: bool
    #: By the names of their servers.
    pods: dict[str, Pod]


class Preview(t.TypedDict):
    """What an operation on a server would do, or why it would fail."""

    effect: str
    problem: str
    unreachable: bool


class Recoveries(t.TypedDict, total=False):
    """A loop over the accounts."""

    results: list[Recovery]


class Source(t.TypedDict, total=False):
    """The backups of an `account`, and where they go."""

    account: str
    into: str
    stream_name: str
    #: The entries of `restore_consumers` for this account.
    consumers: list[str]
    set: str
    path: str


class RestoreRun(t.TypedDict, total=False):
    source: Source
    result: Restore


class Comparison(t.TypedDict, total=False):
    """The cluster against what was known. `sources`: whether there was a backup or a picture to compare with."""

    look: Picture
    sources: bool
    warnings: list[str]
    unchecked: list[Finding]
    saved_in: str


class ClusterFacts(BaseFacts, total=False):
    """The facts of the runbooks that compare the cluster with what was known."""

    #: Before and after the run.
    cluster: Picture
    after: Picture
    kubernetes: PodSet
    backups: Backups
    #: See `accounts.entries`.
    entries: dict[str, str]
    last_picture: str | None
    #: Whether there is a report of an earlier run.
    earlier: bool
    #: What this run did.
    steps: list[ResultEntry]
    recovered: Recoveries
    runs: list[RestoreRun]
    compared: Comparison
