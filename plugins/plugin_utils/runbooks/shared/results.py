# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What runbooks read of the results of modules.

A module that fails returns only some of its keys, and one that did not run returns none. So no key is required, and
one that can be missing can also be null. tests/unit/report/test_types.py holds these types against the modules.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail


class Result(t.TypedDict, total=False):
    """What Ansible and every module can return."""

    changed: bool
    failed: bool
    skipped: bool
    msg: str
    error: str
    exception: str
    module_stderr: str
    warning_details: list[Detail]
    duration: float
    #: In a loop: what the module ran for.
    item: str
    place: str


class Peer(t.TypedDict, total=False):
    """A server. No live server may know the name of a dead one."""

    name: str
    peer: str
    alive: bool


class Member(Peer, total=False):
    voter: bool


class Meta(t.TypedDict, total=False):
    """The meta group."""

    size: int
    needed: int
    live_voters: int
    has_quorum: bool
    leader: str | None
    rescue: int
    unsnapshotted: int
    members: list[Member]


class Server(Peer, total=False):
    id: str
    member: bool
    jetstream: bool
    listed: bool
    store_dir: str
    cluster: str
    version: str
    tags: list[str]
    limits: dict[str, int]
    usage: dict[str, int]
    health: str
    streams: int
    consumers: int
    meta_size: int
    meta_size_if_empty: int


class Replica(Peer, total=False):
    present: bool
    pending: bool
    last_seq: int


class Group(t.TypedDict, total=False):
    """The copies of a stream or a consumer."""

    num_replicas: int
    live_replicas: int
    needed: int
    leader: str | None
    has_quorum: bool
    whole: bool
    desired: object
    replicas: list[Replica]


class Consumer(Group, total=False):
    consumer: str
    durable: bool
    ack_floor: int


class Stream(Group, total=False):
    account: str
    stream: str
    messages: int
    last_seq: int
    created: str
    storage: str
    bytes: int
    config: dict[str, t.Any]
    consumers: list[Consumer]


class Finding(t.TypedDict, total=False):
    id: str
    severity: str
    objects: list[str]
    detail: str
    remedy: str
    backup: str
    on_conflict: str
    recovery_point: str


class Purges(t.TypedDict):
    """How much was purged from a stream since its newest backup."""

    account: str
    stream: str
    count: int


class Unproven(t.TypedDict):
    """A stream that can have lost messages without a finding."""

    account: str
    stream: str
    cause: str


class Holding(t.TypedDict, total=False):
    """A stream or a consumer that only dead servers have."""

    name: str
    account: str
    stream: str
    consumer: str
    source: str
    last_seq: int | None
    ephemeral: bool
    servers: list[str]


class StrayCopy(t.TypedDict, total=False):
    name: str
    account: str
    account_id: str
    stream: str
    finding: str
    server: str
    store_dir: str
    storage: str
    num_replicas: int
    messages: int
    live_messages: int
    last_ns: int
    has_more: bool
    remedy: str
    detail: str


class Effect(t.TypedDict, total=False):
    name: str
    effect: str


class SimulatedMeta(t.TypedDict, total=False):
    effect: str
    arithmetic: str


class Simulation(t.TypedDict, total=False):
    lost: list[str]
    safe: bool
    unproven: list[str]
    meta: SimulatedMeta
    counts: dict[str, int]
    effects: list[Effect]


class Login(t.TypedDict):
    name: str
    account_id: str
    error: str


class Picture(Result, total=False):
    """The cluster. With the login of an account, or of a standalone server, it has no `meta`."""

    scope: str
    domain: str
    taken: float
    clock_offset: float
    missing: list[str]
    accounts: list[str]
    account_ids: dict[str, str]
    summary: list[OfAccount]
    logins: list[Login]
    given_up_ids: dict[str, str]
    servers: list[Server]
    meta: Meta
    streams: list[Stream]
    findings: list[Finding]
    unproven: list[Unproven]
    purges: list[Purges]
    only_on_dead: list[Holding]
    stray_copies: list[StrayCopy]
    differing_replicas: list[StrayCopy]
    #: They have only the fields that name a stream and a server, `detail` and `remedy`.
    unloadable_streams: list[StrayCopy]
    simulation: Simulation


class Refusal(t.TypedDict, total=False):
    word: str
    why: str


class Change(Result, total=False):
    """A change of the cluster, or why it is refused."""

    arithmetic: str
    refusals: list[Refusal]


class Removal(Change, total=False):
    server: str
    needed: bool
    lost: list[Holding]
    unknown: list[str]
    degraded: list[str]
    members: list[str]
    whole: int


class Evacuation(Change, total=False):
    needed: bool
    streams: list[str]
    sources_at_risk: list[str]
    left: int | None
    whole: int


class Rescue(Change, total=False):
    leader: str
    quorum_needed: int
    survivors: list[str]


class StepDown(Result, total=False):
    leader: str


class RecoveredStream(t.TypedDict, total=False):
    stream: str
    status: str
    reason: str
    since: str
    messages: int
    last_seq: int
    live_seq: int | None
    deleted: bool
    changes: list[str]
    changes_complete: bool
    backup: str
    on_conflict: str


class RecoveredConsumer(t.TypedDict, total=False):
    stream: str
    consumer: str
    status: str
    reason: str
    seq: int


class Recovery(Result, total=False):
    """The hold of an account's streams, or their recovery."""

    account: str
    streams: list[RecoveredStream]
    consumers: list[RecoveredConsumer]


class SalvagedStream(t.TypedDict, total=False):
    account: str
    stream: str
    status: str
    path: str
    reason: str
    messages: int
    consumers: int
    bytes: int


class Salvage(Result, total=False):
    streams: list[SalvagedStream]


class Problem(t.TypedDict, total=False):
    id: str
    severity: str
    place: str
    message: str


class Placement(t.TypedDict, total=False):
    tags: list[str]


class Config(t.TypedDict, total=False):
    subjects: list[str]
    num_replicas: int
    storage: str
    placement: Placement


class LastCheck(t.TypedDict, total=False):
    time: str


class LastDrill(t.TypedDict, total=False):
    damage: str


class OfAccount(t.TypedDict, total=False):
    account: str
    account_id: str
    account_name: str
    account_directory: str


class Backup(OfAccount, total=False):
    """The backup of one stream."""

    path: str
    stream: str
    stream_created: str
    set: str
    status: str
    reason: str
    level: str
    verified: str
    valid: bool
    manifest: bool
    problems: list[Problem]
    messages: int
    bytes: int
    last_seq: int
    increments: int
    consumers: list[str]
    durable_consumers: dict[str, dict[str, t.Any]]
    config: Config
    since: str
    started_at: str
    finished_at: str
    current_at: str
    age: float | None
    last_full_check: LastCheck
    last_drill: LastDrill
    expiry: Result


class SetEntry(t.TypedDict, total=False):
    status: str


class BackupSet(OfAccount, total=False):
    path: str
    set: str
    complete: bool
    consistent: bool
    newest: bool
    damaged: bool
    trouble: str
    finished_at: str
    clock_offset: float
    checked: str
    age: float | None
    streams: dict[str, SetEntry]


class Event(t.TypedDict, total=False):
    """An entry of a timeline, or of its ambiguous removals."""

    account: str
    stream: str
    event: str
    cause: str
    to: str
    recovery_point: str | None
    messages: int
    loss: str | None
    on_conflict: str | None
    changes: list[dict[str, t.Any]]
    largest_drop: dict[str, t.Any] | None
    msg: str


class Backups(Result, total=False):
    timeline: list[Event]
    ambiguous_removals: list[Event]
    recovery_windows: list[dict[str, t.Any]]
    path: str
    sets: list[BackupSet]
    skipped_sets: list[BackupSet]
    backups: list[Backup]


class RepositoryProblem(t.TypedDict, total=False):
    id: str
    account: str
    stream: str
    text: str


class Overview(Result, total=False):
    problems: list[RepositoryProblem]


Moment = t.TypedDict("Moment", {"from": str, "to": str, "exact": bool}, total=False)


class Selected(t.TypedDict, total=False):
    messages: int
    moment: Moment


class SafetyBackup(t.TypedDict, total=False):
    path: str
    bytes: int


class Overwritten(t.TypedDict, total=False):
    messages: int


class Merge(t.TypedDict, total=False):
    returned: int
    kept: int
    renumbered: dict[str, int]
    removed: dict[str, int]
    jobs_again: int
    lost: int
    lost_sequences: list[list[int]]
    redelivered: int
    held_seconds: float


class ResetConsumer(t.TypedDict):
    consumer: str
    action: str
    old_position: int | None
    new_position: int
    ack_floor: int | None
    skipped: int
    redelivered: int
    dropped: int
    exact: bool


class RestoredStream(t.TypedDict, total=False):
    stream: str
    status: str
    cause: t.Literal["not_backed_up"]
    available_at: str
    replicated_at: str
    recovery_point: str
    reason: str
    path: str
    messages: int
    last_seq: int
    consumers: int
    selected: Selected
    safety_backup: SafetyBackup
    lost: Overwritten
    merge: Merge
    consumers_reset: list[ResetConsumer]
    warning_kinds: list[str]
    error: str


class Restore(Result, RestoredStream, total=False):
    """The restore of an account has `streams`. That of one stream has the keys of a stream itself."""

    account: str
    streams: list[RestoredStream]
    stray_copies: list[StrayCopy]
    unloadable_streams: list[StrayCopy]


class StreamBackup(Result, total=False):
    status: str
    path: str


class Transfer(t.TypedDict, total=False):
    stream: str
    reason: str
    full_reason: str
    unproven: str


class BackedUpStream(Transfer, total=False):
    status: str
    messages: int
    new_messages: int
    last_seq: int
    consumers: int
    bytes: int
    finished_at: str
    verified: str


class Vanished(t.TypedDict, total=False):
    stream: str
    set: str
    others: list[str]
    exists: bool
    cause: str
    on_conflict: str


class AccountBackup(Result, total=False):
    path: str
    account: str
    set: str
    bytes: int
    summary: dict[str, int]
    streams: list[BackedUpStream]
    consistent: bool
    newest_set: BackupSet
    with_increments: list[str]
    vanished: list[Vanished]


class NotCopied(t.TypedDict, total=False):
    dest: str
    sets: list[str]


class Prune(Result, total=False):
    removed: list[str]
    not_copied: list[NotCopied]
    recovery_window: dict[str, list[dict[str, str]]]


class CopiedSet(t.TypedDict, total=False):
    bytes: int


class CopiedAccount(t.TypedDict, total=False):
    account: str
    source: str
    newest: str
    behind: int
    waits_for: list[str]
    vanished: list[Vanished]


class Copy(Result, total=False):
    copied: list[CopiedSet]
    accounts: list[CopiedAccount]


class FailedInterval(t.TypedDict, total=False):
    at: str
    msg: str


class Archive(Result, total=False):
    failures: list[FailedInterval]
    streams: list[Transfer]
    behind_most: float
    behind_p99: float


class DrilledStream(t.TypedDict, total=False):
    stream: str
    path: str
    account: str
    set: str
    status: str
    reason: str
    moment: str
    identical: bool
    age: float | None
    restore_seconds: float
    messages: int
    consumers: int
    difference_count: int
    differences: list[str]
    notes: list[str]
    warning_details: list[Detail]
    problems: list[Problem]


class DrillSummary(t.TypedDict, total=False):
    messages: int
    rto: float
    replication_seconds: float
    rpo: float | None


class Drill(Result, total=False):
    schema: str
    passed: bool
    path: str
    started_at: str
    finished_at: str
    server_version: str
    cleared: list[str]
    summary: DrillSummary
    streams: list[DrilledStream]
    skipped_sets: list[BackupSet]


class ConnectedServer(t.TypedDict, total=False):
    name: str
    cluster: str
    domain: str


class Info(Result, total=False):
    account_id: str
    account: str
    server: ConnectedServer


class Mirror(t.TypedDict, total=False):
    stream: str
    mirror: str
    state: str
    proven: bool
    lag_messages: int | None
    lag_seconds: float | None
    last_seq: int


class SiteInfo(Result, total=False):
    streams: list[Mirror]
    origin_answers: bool
    origin_silence: str
    findings: list[Finding]


class NewMirror(t.TypedDict, total=False):
    stream: str
    mirror: str
    action: str
    reason: str
    seeded: int
    messages: int


class SiteMirror(Result, total=False):
    mirrors: list[NewMirror]
    refused: list[NewMirror]
    not_copied: list[str]


class SyncedStream(t.TypedDict, total=False):
    stream: str
    mirror: str
    action: str
    cause: t.Literal["not_a_mirror", "origin_gone", "origin_recreated"]
    reason: str
    consumers: int
    behind: int
    purged_up_to: int


class SiteSync(Result, total=False):
    streams: list[SyncedStream]


class Missing(t.TypedDict, total=False):
    exact: bool
    messages: int
    ranges: list[list[int]]
    since: str


class PromotedConsumer(t.TypedDict, total=False):
    name: str
    exact: bool
    failed: bool


class MovedStream(t.TypedDict, total=False):
    """A stream that changes its site."""

    stream: str
    action: str
    reason: str
    not_deleted: list[list[int]]
    saved: str


class PromotedStream(MovedStream, total=False):
    origin: str
    subjects: list[str]
    last_seq: int
    again: int
    deleted: int
    demoted: bool
    consumers: list[PromotedConsumer]
    lost: Missing


class OtherSite(t.TypedDict, total=False):
    name: str
    answers: bool


class Takeover(Result, total=False):
    """A failover or a switch."""

    streams: list[PromotedStream]
    other_site: OtherSite
    again: int
    lost: object


class Diverged(t.TypedDict, total=False):
    sequence: int
    subject: str
    time: str
    size: int
    here: bool


class RejoinedStream(MovedStream, total=False):
    successor: str
    common_seq: int
    diverged_messages: int
    republished: int
    diverged: list[Diverged]


class Rejoin(Result, total=False):
    streams: list[RejoinedStream]
    diverged_messages: int


class Difference(t.TypedDict, total=False):
    kind: str
    object: str


class Diff(Result, total=False):
    as_declared: bool
    differences: list[Difference]


class AppliedStep(t.TypedDict, total=False):
    object: str
    action: str
    stream: str
    consumer: str
    status: str
    there: dict[str, t.Any]
    declared: dict[str, t.Any]
    losses: list[str]


class Apply(Result, total=False):
    steps: list[AppliedStep]
    confirm: str
    plan_ids: list[str]


class FileState(t.TypedDict, total=False):
    exists: bool
    mtime: float
    isdir: bool
    readable: bool
    pw_name: str
    lnk_target: str


class Stat(Result, total=False):
    """Of ansible.builtin.stat. The types from here on are those of Ansible's own modules."""

    stat: FileState


class FoundFile(t.TypedDict, total=False):
    path: str
    mtime: float


class Find(Result, total=False):
    files: list[FoundFile]
    matched: int
    skipped_paths: dict[str, str]


class Slurp(Result, total=False):
    content: str
    source: str


class Command(Result, total=False):
    rc: int
    stdout: str
    stderr: str


class AccountLogin(t.TypedDict, total=False):
    id: str
    directory: str
    problem: str


class JwtDifference(t.TypedDict):
    id: str
    name: str
    state: str
    problem: str
    push: bool


class Accounts(Result, total=False):
    """The result of runbook_accounts."""

    accounts: list[dict[str, t.Any]]
    aliases: dict[str, str]
    uncovered: dict[str, str]
    jwts: int
    prunable: bool
    logins: dict[str, AccountLogin]
    owners: dict[str, str]
    deleted: dict[str, list[str]]
    saved_at: str
    differences: list[JwtDifference]
    pushed: list[str]
    failures: dict[str, str]
