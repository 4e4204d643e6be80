# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads and checks the backup of one stream. It also reads backups of the nats command line."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import re
import typing as t

from ..._base.directories import same_content
from ..._base.files import DATA, SIDE_FILE, UnreadableError, file_size, read_optional
from ..._base.lookup import is_regular, status
from ..._base.notes import Note
from ..._base.times import ZERO, format_ns, parse_ns
from ..._nats.model import Json, StreamState, is_local
from ..._nats.unfinished import application_config, application_consumer, fence_of
from ..._snapshot.check.consistency import check_directory_consistency
from ..._snapshot.check.file import check_file
from ..._snapshot.data import Data, Moved, ignore
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.report import ERROR, PROBLEMS, WARNING, Problem, SnapshotReport
from ..errors import InvalidBackupError
from ..local.directory import CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST, TAILS, has_increments
from ..manifest import ConsumerRecord, FileDigest, Manifest, SourceRecord, fenced_sources, load_manifest, tails_of
from . import suspect
from .files import (
    UNREADABLE,
    Reads,
    consistency_problems,
    crc_matches,
    find_data,
    manifest_problems,
    read_backup_json,
    wrong_file,
)
from .suspect import DAMAGE, SUSPECT, Suspicion

if t.TYPE_CHECKING:
    from ..._snapshot.batch import Batch
    from ..._snapshot.increments.reader import Inventory
    from ..._snapshot.rewrite.selection import Selection

#: What each problem of a directory means for a restore. Problems of the archive are in _snapshot/report.py.
MEANINGS = {
    **PROBLEMS,
    "backup_json_missing": "The backup is missing or incomplete, so nothing can be restored.",
    "data_missing": "The stream data is missing, so nothing can be restored.",
    "data_ambiguous": "Only one of the two snapshot files belongs to this backup. Remove the other one.",
    "manifest_invalid": "The manifest is damaged, so the other files cannot be verified.",
    "manifest_unknown": "A newer version of this collection wrote the manifest. Upgrade the collection.",
    "digest_differs": "The file was damaged or replaced after the backup.",
    "chain_lost": "None of these incremental backups can be restored. Use a backup set with an older full backup.",
    "damage_known": "An earlier full verification found damage, and the files have not changed since. Do not rely on "
    "this backup.",
    "unreadable": "The file cannot be read.",
    "suspect": "The backup is missing messages that the stream should contain. Keep the earlier backups.",
    "empty_directory": "The directory is empty. The nats CLI leaves empty directories for memory streams.",
}
_SET = re.compile(r"\d{8}T\d{6}Z")
# A smaller file is hashed in less time than it takes to remove a failed restore.
_WORTH_DEFERRING = 4 * 1024 * 1024


@dataclasses.dataclass
class DeferredDigest:
    """The SHA-256 that a data file must have, of which only the CRC-32C was checked. Copies of a Backup share it."""

    sha256: str
    matched: bool = False


@dataclasses.dataclass(frozen=True)
class Backup:
    """A backup of one stream as found on disk.

    `level`: of the check just done. `config` and `state`: from backup.json, empty if it cannot be read. `report` is
    `None` if the data was not read. `derived`: `data` is a temporary file made from the backup. `place`: device and
    inode of the directory. `fitted`: the consumers as the restored stream can have them. `unwritten`: in check
    mode, a derived backup has no file of its own. Then this is the backup that it is a part of, which part, and how
    its messages are edited. `copied`: the positions of the sources, where no manifest has them.
    `deferred`: see `inspect`. `notes`: the results of checks and drills by file name, if they are not beside it.
    """

    path: str
    level: str
    stream: str = ""
    config: Json = dataclasses.field(default_factory=dict)
    state: StreamState = dataclasses.field(default_factory=StreamState)
    manifest: Manifest | None = None
    data: str = ""
    size: int = 0
    report: SnapshotReport | None = None
    problems: tuple[Problem, ...] = ()
    derived: bool = False
    place: tuple[int, int] | None = None
    fitted: tuple[ConsumerRecord, ...] | None = None
    unwritten: tuple[Backup, Selection, t.Callable[[Batch], Batch] | None] | None = None
    copied: tuple[SourceRecord, ...] = ()
    deferred: DeferredDigest | None = None
    notes: t.Mapping[str, Json] | None = None
    #: The backup in its repository, if `path` is a download.
    origin: str = ""
    #: The fence that the stream had (see `fence_of`). `config` and `consumers` are without it.
    fence: str = ""
    #: `fitted` also decides which consumers of the snapshot are restored, and with which configurations.
    redefined: bool = False
    #: Why it may lack messages, by its manifest or by this check. `problems` has it too.
    suspicion: Suspicion | None = None

    @property
    def address(self) -> str:
        """What results and messages call it."""
        return self.origin or self.path

    @property
    def sources(self) -> tuple[SourceRecord, ...]:
        """How far the stream had copied its sources, as far as it was recorded."""
        return self.copied or (self.manifest.sources if self.manifest else ())

    @property
    def valid(self) -> bool:
        """Whether no problem is an error."""
        return not any(problem.severity == ERROR for problem in self.problems)

    @property
    def format(self) -> str | None:
        """`V1`, `V2`, or `None` if the data file is neither."""
        if self.report is not None:
            return self.report.format
        return self.manifest.format if self.manifest else None

    @functools.cached_property
    def consumers(self) -> tuple[ConsumerRecord, ...]:
        """The consumers: `fitted` if it is set, else from the manifest, else from the archive."""
        if self.fitted is not None:
            return self.fitted
        configs = ((one, application_consumer(one.config)) for one in self.stored_consumers)
        return tuple(one if own is one.config else dataclasses.replace(one, config=own) for one, own in configs)

    @property
    def stored_consumers(self) -> tuple[ConsumerRecord, ...]:
        """The consumers with our temporary changes, if the `nats` CLI or a release before 1.3.0 stored them."""
        if self.manifest is not None:
            return self.manifest.consumers
        if self.report is None:
            return ()
        return tuple(
            ConsumerRecord.archived(consumer.name, consumer.config, consumer.state or {})
            for consumer in self.report.consumers
        )

    @property
    def known_bytes(self) -> int:
        """The size of the stream in bytes. Its archive may not decode to much more."""
        return self.state.bytes

    @property
    def exact(self) -> bool:
        """Whether the archive certainly holds every message that `state` counts."""
        if self.manifest is None and self.report is not None and self.report.format == "V1":
            return StreamState(self.report.state or {}).extent == self.state.extent
        return self.manifest is None or self.manifest.exact

    @property
    def _ends(self) -> tuple[StreamState, StreamState]:
        """`state`, and the archive's own state: V1 archives also have messages that came after `state` was taken."""
        own = self.report.state if self.report is not None and self.report.format == "V1" else None
        return self.state, StreamState(own or {})

    @property
    def up_to(self) -> int:
        """The highest sequence that can be in the archive."""
        return max(state.last_seq for state in self._ends)

    @property
    def newest(self) -> int:
        """The time of the last message that can be in the archive, in nanoseconds since 1970."""
        return max(parse_ns(state.last_ts or ZERO) for state in self._ends)

    def mirrors(self, stream: str, domain: str) -> bool:
        """Whether it is the backup of a mirror of this stream, and so has that stream's sequences and times."""
        mirror = self.config.get("mirror") or {}
        return stream != self.stream and mirror.get("name") == stream and is_local(mirror, domain)

    def suspected(self, found: Suspicion | None) -> Backup:
        """The backup with a suspicion that arose when its messages were read. An earlier one stays."""
        if found is None or self.suspicion is not None:
            return self
        return dataclasses.replace(self, suspicion=found, problems=tuple(suspect.with_suspicion(self.problems, found)))

    def require_valid(self) -> None:
        """Raise InvalidBackupError with every error that was found."""
        errors = [problem for problem in self.problems if problem.severity == ERROR]
        if errors:
            lines = "; ".join(f"{problem.id} ({problem.place}): {problem.message}" for problem in errors)
            raise InvalidBackupError(
                f"Backup {self.address} is damaged: {lines}. {MEANINGS.get(errors[0].id, '')} Use another backup.",
                values={"problems": problems_json(self.problems)},
            )


def problems_json(problems: t.Iterable[Problem]) -> list[Json]:
    """Problems as returned by modules."""
    return [
        {
            "id": problem.id,
            "place": problem.place,
            "message": problem.message,
            "severity": problem.severity,
            "meaning": MEANINGS.get(problem.id, ""),
        }
        for problem in problems
    ]


def inspect(
    path: str,
    level: str = "quick",
    stop: t.Callable[[], bool] | None = None,
    moved: Moved = ignore,
    *,
    defer_digest: bool = False,
    address: str = "",
    reads: Reads | None = None,
) -> Backup:
    """Read the backup in a directory; damage is in `problems`, never raised. Raises UnreadableError.

    `level`: `none` compares names and sizes only. `digest` also compares the files with the manifest's digests.
    `quick` reads every byte once. `full` also decodes and counts everything. If `stop` returns true, the check ends
    with an exception. `address`: see `Backup.origin`. `reads`: of the other backups in this run.

    `defer_digest`: `quick` may compare the CRC-32C of the data file in place of its SHA-256. The caller must then send
    the file through `EditedData`, or call `require_digest` before it relies on the data in any other way.
    """
    about, shared = status(path, follow=True), reads or Reads(single=True)
    place = (about.st_dev, about.st_ino) if about else None
    content, problems = read_backup_json(path)
    manifest: Manifest | None = None
    try:
        manifest = load_manifest(path, address=address)
        if manifest is None and has_increments(path):
            # Its snapshot alone would pass for a backup of the nats CLI.
            problems.append(Problem("manifest_invalid", MANIFEST, "the manifest of this backup chain is missing"))
    except InvalidBackupError as exc:
        problems.append(Problem(exc.error, MANIFEST, exc.message))
    data, missing = find_data(path, address)
    problems += missing
    report: SnapshotReport | None = None
    size = 0
    if data:
        try:
            size = file_size(data, DATA)
        except OSError as exc:
            problems.append(wrong_file(data, exc))
            data = ""
    expected = _deferrable(manifest, data) if defer_digest and level == "quick" else None
    if data and level not in ("none", "digest"):
        known = StreamState(content.get("state") or {}).bytes
        try:
            report = shared.of_file(
                data, (level, known), lambda: check_file(data, level, stop, known, moved, hashed=expected is None)
            )
        except OSError as exc:
            problems.append(wrong_file(data, exc))
        else:
            problems += report.problems
    if manifest is not None:
        problems += manifest_problems(path, manifest, data, size, report, shared, hashed=level == "digest")
    found = Backup(
        path, level, manifest=manifest, data=data, size=size, report=report, problems=tuple(problems), place=place
    )
    found = dataclasses.replace(found, origin=address)
    if expected and report and crc_matches(report, expected):
        found = dataclasses.replace(found, deferred=DeferredDigest(expected.sha256))

    def sequences(known: int) -> Ranges:
        return shared.of_file(data, "sequences", lambda: read_sequences(data, known, stop))

    return concluded(found, content, local_tails(path, shared, stop), sequences)


def _deferrable(manifest: Manifest | None, data: str) -> FileDigest | None:
    """The manifest's entry for the data file, if it saves time to check its SHA-256 later."""
    from ..._snapshot.codec import crc32c  # noqa: PLC0415  many runs read only manifests

    # A backup with increments is never sent as it is.
    if manifest is None or manifest.chain is not None or not crc32c.FAST:
        return None
    entry = next((one for one in manifest.files if one.name == os.path.basename(data)), None)
    return entry if entry and entry.crc32c is not None and entry.size >= _WORTH_DEFERRING else None


def survey(
    path: str,
    level: str,
    stop: t.Callable[[], bool] | None = None,
    moved: Moved = ignore,
    *,
    reads: Reads | None = None,
) -> Backup:
    """As `inspect`, for a list of many backups that changes nothing. What cannot be read is a problem of its backup."""
    try:
        found = inspect(path, level, stop, moved, reads=reads)
    except UnreadableError as exc:
        found = Backup(path, level, problems=(Problem(UNREADABLE, path, str(exc).rstrip(".")),))
        with contextlib.suppress(UnreadableError, InvalidBackupError):
            if known := load_manifest(path):
                return dataclasses.replace(
                    found, stream=known.stream, config=known.config, state=known.state, manifest=known
                )
        return found
    for name in (CHECKED, DRILLED):
        try:
            read_optional(os.path.join(path, name), SIDE_FILE)
        except UnreadableError as exc:
            problem = Problem(UNREADABLE, name, str(exc).rstrip("."), WARNING)
            found = dataclasses.replace(found, problems=(*found.problems, problem))
    return found


def concluded(found: Backup, content: Json, tails: ReadTail, sequences: ReadSequences) -> Backup:
    """End a check: compare the archive with `content`, which is backup.json, and read the increments."""
    level, manifest, report, problems = found.level, found.manifest, found.report, list(found.problems)
    if report is not None and content:
        if manifest is None:
            problems += check_directory_consistency(report, content)
        elif level == "full":
            problems += consistency_problems(len(manifest.consumers), report, content)
    tails = functools.cache(tails)
    chained = manifest is not None and manifest.chain is not None
    if manifest is not None and chained and (level == "full" or (level == "quick" and _has_error(problems))):
        # With their digests, the increments are as this collection wrote them. Otherwise say what is lost.
        base = not any(one.severity == ERROR and one.place not in TAILS for one in problems)
        problems += chain_problems(found, manifest, tails, base=base)
    own, missing = StreamState(content.get("state") or {}), None
    if manifest is not None and report is not None and level == "full" and not _has_error(problems):
        try:
            missing = _missing(manifest, own, report, tails, sequences)
        except FormatError as exc:
            if exc.error == "stopped":
                raise
            problems.append(Problem(exc.error, exc.place or manifest.files[-1].name, exc.message))
    suspicion = manifest.suspect if manifest else None
    if suspicion is None and manifest is not None and chained and missing:
        suspicion = Suspicion.about("missing", missing, manifest.state.messages)
    if suspicion is None and report is not None:
        # In a chain, `exact` describes the last increment.
        kept = manifest is not None and (manifest.kept_all or (manifest.exact and not chained))
        suspicion = suspect.find_suspicion({}, own, report, kept=kept, missing=missing)
    problems = suspect.with_suspicion(problems, suspicion)
    if manifest is not None and chained:
        content = {"config": manifest.config, "state": manifest.state}
    config = content.get("config") or {}
    stream = str(config.get("name") or (manifest.stream if manifest else ""))
    state = StreamState(content.get("state") or {})
    return dataclasses.replace(
        found,
        stream=stream,
        config=application_config(config),
        state=state,
        problems=tuple(problems),
        suspicion=suspicion,
        copied=fenced_sources(config, state.last_seq),
        fence=manifest.fence if manifest else fence_of(config, (one.config for one in found.stored_consumers)),
    )


def _has_error(problems: t.Iterable[Problem]) -> bool:
    return any(one.severity == ERROR for one in problems)


def warnings_of(backup: Backup) -> list[Note]:
    """The problems that are only warnings, as sentences."""
    return [
        Note(
            "backup_suspect",
            f"stream {backup.stream}: the backup is suspect: {backup.suspicion.text}. {MEANINGS[SUSPECT]}"
            if backup.suspicion and problem.id in DAMAGE
            else f"{backup.address}: {problem.message} ({problem.place}). {MEANINGS.get(problem.id, '')}".strip(),
            cause=problem.id,
            stream=backup.stream,
        )
        for problem in backup.problems
        if problem.severity == WARNING
    ]


# ------------------------------------------------------------
# Checks the increments of a backup, and says which moments are lost with a damaged one.


class Increments(t.NamedTuple):
    """The intact increments at the start of a file or a chain, and where they end. `problem`: why others are not."""

    moments: int
    last_seq: int
    time_ns: int = 0
    problem: Problem | None = None
    #: Only of one intact file.
    inventory: Inventory | None = None


#: `read_increments` for the name of a file, and the last sequence before it.
ReadTail = t.Callable[[str, int], Increments]
#: `read_sequences` for the data file, given the bytes of its stream.
ReadSequences = t.Callable[[int], Ranges]


def read_increments(name: str, data: Data, after: int, stop: t.Callable[[], bool] | None) -> Increments:
    """Read a file with increments. Raises UnreadableError."""
    from ..._snapshot.increments.reader import Inventory, Moment, read_tail  # noqa: PLC0415  it loads slowly

    found, inventory = Increments(0, after), Inventory()
    try:
        for one in read_tail(data, after, stop):
            inventory.add(one)
            if isinstance(one, Moment):
                found = Increments(found.moments + 1, one.last_seq, one.time_ns)
    except FormatError as exc:
        return found._replace(problem=Problem(exc.error, name, exc.message))
    except OSError as exc:
        return found._replace(problem=wrong_file(str(data), exc))
    return found._replace(inventory=inventory.finish())


def read_sequences(data: Data, known: int, stop: t.Callable[[], bool] | None) -> Ranges:
    """The sequences of the messages in a snapshot, as a restore reads them. Raises FormatError and OSError."""
    from ..._snapshot.batch import sequences_of  # noqa: PLC0415  many runs read only manifests
    from ..._snapshot.check.quick import raise_if_stopped  # noqa: PLC0415
    from ..._snapshot.reader import open_snapshot  # noqa: PLC0415

    # Opening only reads the data from its start, which a Remote can do too.
    found = sequences_of(open_snapshot(t.cast("str", data), stop, known).batches(stop))
    raise_if_stopped(stop)
    return found


def _missing(
    manifest: Manifest, own: StreamState, report: SnapshotReport, tails: ReadTail, sequences: ReadSequences
) -> Ranges | None:
    """The messages that the server left out of a snapshot with the state `own`; `None` if they cannot be named.

    Raises FormatError for a chain that cannot be restored.
    """
    from ..._snapshot.increments.chain import omitted_from  # noqa: PLC0415  many runs read only manifests
    from ..._snapshot.increments.reader import Deletions  # noqa: PLC0415

    def in_snapshot() -> Ranges:
        content = report.content or {}
        span = Ranges.span(content.get("first_seq") or 1, content.get("last_seq") or 0)
        return span if span.count == content.get("messages") else sequences(own.bytes)

    if manifest.chain is None:
        short = suspect.missing_count(own, report) and (manifest.exact or manifest.kept_all) and not manifest.suspect
        listed = suspect.listed_sequences(own, manifest.deleted) if short else None
        return listed and listed.without(in_snapshot())
    after = last = manifest.chain["after"]
    needed, stored, deletions = Ranges(), in_snapshot().between(1, after), Deletions()
    for name in tails_of(manifest):
        file = tails(name, last)
        inventory, last = t.cast("Inventory", file.inventory), file.last_seq
        needed, stored = needed.joined(inventory.needed), stored.joined(inventory.stored)
        deletions.add(inventory.last)
    if newest := deletions.resolved():
        newest.require_count()
        needed = needed.joined(newest.held)
    return omitted_from(needed, stored, min(after, own.last_seq))


def local_tails(path: str, reads: Reads, stop: t.Callable[[], bool] | None = None) -> ReadTail:
    """For the backup in a directory."""

    def read(name: str, after: int) -> Increments:
        file = os.path.join(path, name)
        return reads.of_file(file, after, lambda: read_increments(name, file, after, stop))

    return read


def intact_increments(manifest: Manifest, tails: ReadTail) -> Increments:
    """Read a chain up to its first damage."""
    chain = manifest.chain or {}
    found = Increments(0, chain["after"], parse_ns(chain["since"]))
    for name in tails_of(manifest):
        own = tails(name, found.last_seq)
        found = own._replace(moments=found.moments + own.moments, time_ns=own.time_ns or found.time_ns)
        if found.problem:
            break
    return found


def last_good_text(time_ns: int, left: int = 0, chain: Json | None = None) -> str:
    """Names the last good recovery point, as the option before accepts it. `left`: increments of the `chain`."""
    lost = f"Incremental backups lost: {chain['moments'] - left} of {chain['moments']}. " if chain else ""
    return f"{lost}The latest usable recovery point is {format_ns(time_ns)}"


def chain_problems(backup: Backup, manifest: Manifest, tails: ReadTail, *, base: bool) -> list[Problem]:
    """Read every increment. A damaged one makes later moments impossible to restore.

    `base`: whether the backup that they follow is good.
    """
    chain = manifest.chain or {}
    if not base:
        text = (
            f"the full backup is unusable, so its incremental backups ({chain['moments']}) and all recovery points "
            f"since {chain['since']} are lost"
        )
        older = _older_set(backup.path)
        return [
            Problem("chain_lost", tails_of(manifest)[0], f"{text}. Try the older backup set {older}" if older else text)
        ]
    found = intact_increments(manifest, tails)
    if found.problem is None:
        return []
    if not backup.data:
        return [found.problem]  # In an object store, the earlier sets show what is left.
    moments, time_ns = max((found.moments, found.time_ns), _in_older_set(backup, found))
    text = f"{found.problem.message}. {last_good_text(time_ns, moments, chain)}"
    return [dataclasses.replace(found.problem, message=text)]


def _in_older_set(backup: Backup, found: Increments) -> tuple[int, int]:
    """The count and the time of the increments that an earlier set still has. Joining small files copies them."""
    above, stream = os.path.split(os.path.realpath(backup.path))
    (account, own), reads = os.path.split(above), Reads()
    names = sorted(filter(_SET.fullmatch, os.listdir(account)), reverse=True) if _SET.fullmatch(own) else ()
    for path in (os.path.join(account, name, stream) for name in names if name < own):
        older = survey(path, "none")
        if not (older.valid and older.manifest):
            continue
        if not older.manifest.chain or older.manifest.recovery_ns <= found.time_ns:
            break
        with contextlib.suppress(UnreadableError):  # then a restore cannot use it either
            if not (theirs := intact_increments(older.manifest, local_tails(path, reads))).problem:
                return theirs.moments, theirs.time_ns
    return 0, 0


def _older_set(path: str) -> str:
    """The newest earlier set that has another full backup of the stream; empty if there is none."""
    above, stream = os.path.split(path)
    account, own = os.path.split(above)
    data = [name for name in (DATA_V2, DATA_V1) if is_regular(os.path.join(path, name))]
    for name in sorted(os.listdir(account), reverse=True) if data and _SET.fullmatch(own) else ():
        others = [os.path.join(account, name, stream, one) for one in (DATA_V2, DATA_V1)]
        there = [one for one in others if name < own and _SET.fullmatch(name) and is_regular(one)]
        if there and not same_content(there[0], os.path.join(path, data[0])):
            return name
    return ""
