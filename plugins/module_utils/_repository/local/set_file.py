# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The file `<set>.json`: which streams belong to an account's backup, and how the last run ended for each."""

from __future__ import annotations

import dataclasses
import json
import os
import typing as t
import zlib

from ..._base.files import SET_FILE, UnreadableError, read_bytes, replace_file
from ..._base.paths import wrong_in_name
from ..._base.shapes import both, check, one_of, record, too_new, whole
from ..._base.text import shown
from ..._base.times import format_time, now, parse_ns, with_both_names, with_long_names
from ..._base.values import moment
from ..._nats.model import Json
from .. import formats
from ..errors import InvalidBackupError, NewerBackupError
from ..results import StreamResult

FORMAT = 1
#: What stands between the head of the file and its streams.
STREAMS = b',\n "streams": '
_NUMBERED = record({"set": both(whole, one_of(FORMAT))})
#: Part of the stored format: every release recognizes a refused backup by this phrase in its reason.
NOT_BACKED_UP = "not backed up"
#: The same for why a continuous backup carries a backup over. They begin the reason.
GONE, WENT_BACK = "the stream no longer exists", "the stream was rolled back or recreated"
#: The causes of `Vanished`. They and `later` are stored beside the entries, where earlier releases reject other fields.
UNKNOWN, PURGED, UNREADABLE = "unknown", "purged", "unreadable"
_FATES = {GONE: GONE, WENT_BACK: WENT_BACK, "it is gone": GONE, "it went back": WENT_BACK}


@dataclasses.dataclass(frozen=True)
class Member:
    """A stream of the set. `digest`: of its manifest, empty if it has no backup; `reason`: why not.

    `status`: `current`, `carried` (from an earlier set, because the last backup failed), `skipped`, `failed`.
    `current_at`: when a run last found the backup current, RFC 3339; empty if unknown. `suspect`: the backup may lack
    messages.
    """

    status: str
    digest: str = ""
    reason: str = ""
    current_at: str = ""
    suspect: bool = False

    @property
    def refused(self) -> bool:
        """Whether the backup refused an empty stream that has messages elsewhere. Files have only the words for it."""
        return NOT_BACKED_UP in self.reason

    @property
    def fate(self) -> str:
        """GONE or WENT_BACK while a continuous backup waits for the stream's restore; else empty."""
        return next((fate for phrase, fate in _FATES.items() if self.reason.startswith(phrase)), "")


@dataclasses.dataclass(frozen=True)
class Vanished:
    """A stream that is gone or went back: the account no longer has its messages. Times are RFC 3339.

    `set`: the last set with them; `since`: when a run first noticed it; `given_up`: when a person confirmed the
    loss, empty until then. `exists`: the account has a stream of that name. `others`: sets with messages that this
    stream lost after `since`, or that were restored since `set`. `cause`: empty for a certain loss, `UNKNOWN` or
    `PURGED` if it only may be one. `UNREADABLE`: the server has dropped corrupt messages. `later`: by set, when a run
    noticed a loss after `since`.
    """

    set: str
    since: str
    given_up: str = ""
    exists: bool = False
    others: tuple[str, ...] = ()
    cause: str = ""
    later: t.Mapping[str, str] = dataclasses.field(default_factory=dict)

    def noticed(self, name: str) -> str:
        """When a run noticed that the messages of this set were lost."""
        return self.later.get(name, self.since)

    @property
    def latest(self) -> str:
        """When a run last noticed a loss."""
        return max(map(self.noticed, self.sets), key=parse_ns)

    @property
    def sets(self) -> tuple[str, ...]:
        """All protected sets."""
        return (self.set, *self.others)

    def without(self, released: t.Container[str]) -> Vanished | None:
        """The entry without these sets; `None` if no set is left."""
        if not (left := [name for name in self.sets if name not in released]):
            return None
        later = {name: at for name, at in self.later.items() if name in left}
        return dataclasses.replace(self, set=left[0], others=tuple(left[1:]), later=later)


class Timing(t.NamedTuple):
    """Places a set on the servers' time line. An object store shows it without a key.

    A set's name and `finished_at` are on the backup host's clock, as are schedules and retention. All times that
    describe data are on the servers' clock.
    """

    #: Nanoseconds that the servers' clock was ahead at `finished_at`.
    clock_offset: int = 0
    #: Where the continuous history of this set, or of its journal, begins; empty without any.
    since: str = ""
    #: When a continuous backup last ran, on the host's clock. For a while, other backups extend its chains.
    continuous_at: str = ""

    @classmethod
    def load(cls, body: Json) -> Timing:
        """Read it from the checked fields of a set."""
        return cls(**{key: value for key, value in (body.get("timing") or {}).items() if value and key in cls._fields})

    def dump(self) -> Json:
        """What it adds to the fields of a set."""
        return {"timing": {key: value for key, value in self._asdict().items() if value}} if any(self) else {}

    def on_server(self, finished_at: str) -> int:
        """When the set was finished, in nanoseconds of server time."""
        return moment(finished_at, "finished_at") + self.clock_offset

    def since_set(self, first: str) -> Timing:
        """For the history that begins with the set `first`, if there is one. Releases before 1.3.0 stored only that."""
        if self.since or not first:
            return self
        began = moment(first, "backup set")
        return self._replace(since=format_time(began + self.clock_offset), continuous_at=format_time(began))


@dataclasses.dataclass(frozen=True)
class SetFile:
    """The content of the file. `complete`: every stream that the last run was to back up is current.

    `checked`: when a run last found that nothing had changed. `account`: as the server calls it, which is an id in
    operator mode; `account_name`: its name, if it is known and different. `vanished`: streams that are gone or
    went back.

    `replaces`: only in sets of an archive that follows the account. The oldest set whose moments are all in this one.

    `consistent`: a run has proven that the backups have all that was stored before any acknowledgement that they count.
    """

    account: str
    finished_at: str
    complete: bool
    streams: t.Mapping[str, Member]
    checked: str = ""
    account_name: str = ""
    vanished: t.Mapping[str, Vanished] = dataclasses.field(default_factory=dict)
    replaces: str = ""
    consistent: bool = False
    #: The sets that unfinished merges read, as the fences of the streams named them.
    merging: tuple[str, ...] = ()
    timing: Timing = dataclasses.field(default_factory=Timing)

    def stands_for(self, older: str, own: str) -> bool:
        """Whether this set, whose name is `own`, has all moments of an older one. A backup's set stands for none."""
        return bool(self.replaces) and self.replaces <= older < own

    def of(self, account: str) -> bool:
        """Whether it belongs to this account. `account`: its name or its id."""
        return bool(account) and account in (self.account, self.account_name)


def set_path(path: str) -> str:
    """The path of the file for the directory `path`. It is beside the directory, which has only streams."""
    return f"{path}.json"


def load(path: str) -> SetFile | None:
    """Read the file for the directory `path`; `None` if it does not exist.

    Raises InvalidBackupError and UnreadableError.
    """
    file_path = set_path(path)
    try:
        return parse(read_bytes(file_path, SET_FILE), file_path)
    except FileNotFoundError:
        return None
    except UnreadableError:
        raise
    except OSError as exc:
        raise InvalidBackupError(f"{file_path} cannot be read: {exc.strerror}.", error="manifest_invalid") from None


def parse(content: bytes, file_path: str) -> SetFile:
    """The content of the file at `file_path`. Raises InvalidBackupError."""
    try:
        body = formats.document(content)
        if newer := too_new(body, file_path, "set"):
            raise NewerBackupError(newer)
        check(body, _NUMBERED)
        body = check(with_long_names(body), formats.SET)
        members = {name: Member(**member) for name, member in body["streams"].items()}
        causes, later = body.get("vanished_causes") or {}, body.get("vanished_later") or {}
        vanished = {
            name: Vanished(
                **{**one, "others": tuple(one.get("others") or ())},
                cause=causes.get(name, ""),
                later=later.get(name, {}),
            )
            for name, one in (body.get("vanished") or {}).items()
        }
        _require_places({**members, **{name: Member("current") for name in vanished}})
        more = (body.get("checked") or "", body.get("account_name") or "", vanished, body.get("replaces") or "")
        consistent, merging = bool(body.get("consistent")), tuple(body.get("merging") or ())
        timing = Timing.load(body).since_set(body.get("replaces") or "")
        return SetFile(
            body["account"], body["finished_at"], body["complete"], members, *more, consistent, merging, timing
        )
    except ValueError as exc:
        raise InvalidBackupError(
            f"{file_path} is damaged: {exc}. Use another backup, restore the streams individually, or remove this "
            "file to restore every stream directory.",
            error="manifest_invalid",
        ) from None


def _require_places(members: t.Mapping[str, Member]) -> None:
    """Raise ValueError if a stream with a backup has a name that cannot be a directory name.

    Streams that were refused for their names are listed too, but without a backup.
    """
    for name, member in members.items():
        wrong = wrong_in_name(name, ours=True)
        if wrong and (member.status not in ("failed", "skipped") or member.digest):
            raise ValueError(f"it lists stream {shown(name)!r}, whose name {wrong}")


def update(
    path: str, account: str, results: t.Sequence[StreamResult], existing: t.Collection[str], *, consistent: bool = False
) -> None:
    """Update the file after a run over some or all streams. Writes nothing if nothing has changed.

    Streams that this run did not back up keep their entry. Streams that are not in `existing` lose it.
    """
    try:
        before = load(path)
    except InvalidBackupError:
        before = None
    members = {name: member for name, member in before.streams.items() if name in existing} if before else {}
    for result in (one for one in results if one.stream in existing):
        earlier, members[result.stream] = members.get(result.stream), member_of(result)
        if earlier and earlier.digest and getattr(result.failure, "error", "") == "restore_unfinished":
            # The restore that finishes the stream needs this backup.
            members[result.stream] = dataclasses.replace(earlier, status="carried", reason=result.reason)
    complete = is_complete(members)
    content = (account, complete, members, consistent)
    if before and (before.account, before.complete, dict(before.streams), before.consistent) == content:
        return
    store(path, SetFile(account, now(), complete, members, consistent=consistent))


def member_of(result: StreamResult) -> Member:
    """The entry for a stream's result."""
    manifest = result.manifest
    digest = manifest.digest if manifest else ""
    status = "current" if result.status in ("transferred", "unchanged") else result.status
    suspect = bool(manifest and manifest.suspect)
    return Member(status, digest, "" if status == "current" else result.reason, suspect=suspect)


def is_complete(members: t.Mapping[str, Member]) -> bool:
    """Whether every stream is current. Streams that cannot be backed up at all do not count."""
    return all(member.status in ("current", "skipped") for member in members.values())


def store(path: str, about: SetFile, *, within: int | None = None) -> None:
    """Write the file in one step. `within`: the descriptor of its directory."""
    replace_file(os.path.abspath(set_path(path)), content_of(about), within=within)


def content_of(about: SetFile) -> bytes:
    """The content of the file."""
    body: Json = {
        "set": FORMAT,
        "account": about.account,
        **with_both_names({"finished_at": about.finished_at}),
        "complete": about.complete,
        **about.timing.dump(),
    }
    if about.checked:
        body["checked"] = about.checked
    if about.account_name not in ("", about.account):
        body["account_name"] = about.account_name
    if about.replaces:
        body["replaces"] = about.replaces
    if about.consistent:
        body["consistent"] = True
    if about.merging:
        body["merging"] = about.merging
    if about.vanished:
        body["vanished"] = {name: dataclasses.asdict(one) for name, one in sorted(about.vanished.items())}
        for key, field in (("vanished_causes", "cause"), ("vanished_later", "later")):
            values = {name: value for name, one in body["vanished"].items() if (value := one.pop(field))}
            body.update({key: values} if values else {})
    lines = (f"  {json.dumps(name)}: {json.dumps(_member_json(one))}" for name, one in sorted(about.streams.items()))
    streams = ("{\n" + ",\n".join(lines) + "\n }\n}\n").encode()
    body["backups"] = sum(one.status in ("current", "carried") for one in about.streams.values())
    body["streams_crc32"] = zlib.crc32(streams)
    return json.dumps(body, indent=1).encode().removesuffix(b"\n}") + STREAMS + streams


def _member_json(member: Member) -> Json:
    body = dict(vars(member))
    if not member.current_at:
        del body["current_at"]
    if not member.suspect:
        del body["suspect"]
    return body
