# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Relaxes limits of a configuration that would make the restore fail. They are set again after the restore."""

from __future__ import annotations

import dataclasses
import hashlib

from ..._nats.account_limits import Need, reserved_by
from ..._nats.api import JetStream
from ..._nats.errors import ApiError
from ..._nats.model import BUCKETS, Json, Listing, StreamInfo, replicas_of
from ..._nats.release_lines import Line, ServerText
from ..._nats.subjects import may_publish, overlaps
from ..._nats.unfinished import HOLD
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import MARKER
from ..live.configuration import before_sealing, still_relaxed

#: So many names are used for the trials of one stream, and searched for leftovers.
TRIALS = 16
_OF_SERVERS = ("$JS.>", "$JSC.>", "$NRG.>", "$SYS.>")
# Fields that the trial stream leaves out. They would make it copy messages, refer to the real subjects, or reserve
# space that the old stream still uses.
_NOT_PROBED = frozenset(
    "name subjects mirror mirror_direct sources sealed max_bytes republish subject_transform first_seq"
    " template_owner".split()
)


def probe_name(stream: str) -> str:
    """The name of the reservation for `stream`. It is always the same, so that a later run can remove a leftover."""
    return f"natsops_probe_{hashlib.sha256(stream.encode()).hexdigest()[:16]}"


def may_create(js: JetStream, name: str) -> bool:
    """Whether this user may create and delete a stream."""
    return all(may_publish(js.permissions, f"{js.prefix}.STREAM.{verb}.{name}") for verb in ("CREATE", "DELETE"))


def trial_name(js: JetStream, stream: str, number: int = 0) -> str:
    """The name of a trial stream. Each trial of a run has its own, unless the permissions allow only `probe_name`.

    A server that deletes one name twice in quick succession can leave its directory behind, and then fails /healthz.
    """
    name = probe_name(f"{stream} trial {number % TRIALS}")
    return name if may_create(js, name) else probe_name(stream)


def probe_config(wanted: Json, name: str = "") -> Json:
    """The configuration of an empty trial stream. If the server accepts it, it also accepts `wanted`."""
    name = name or probe_name(wanted["name"])
    subjects = [f"{name}.{subject}" for subject in wanted.get("subjects") or []] or [name]
    kept = {key: value for key, value in before_sealing(wanted).items() if key not in _NOT_PROBED}
    metadata = {**(kept.get("metadata") or {}), MARKER: name}
    return {**kept, "name": name, "subjects": subjects, "metadata": metadata}


async def possible_config(js: JetStream, wanted: Json, streams: Listing[StreamInfo]) -> tuple[Json, tuple[Json, ...]]:
    """The configuration that servers will accept, and the fields that have to differ from the backup.

    The max_msg_size of a mirror may not be smaller than that of its origin. If the origin's was raised since the
    backup, servers refuse the mirror and every update of it (10030).

    A cluster accepts the sealing of a stream with schedules or counters, and then its members refuse it. After that,
    the stream can neither be updated nor list its consumers.
    """
    if js.clustered and before_sealing(wanted) is not wanted:
        reason = "a cluster cannot seal a stream with schedules or counters"
        return {**before_sealing(wanted), "sealed": False}, (still_relaxed("sealed", True, False, reason),)
    limit, mirror = int(wanted.get("max_msg_size") or -1), wanted.get("mirror") or {}
    if limit <= 0 or not mirror or mirror.get("external"):
        return wanted, ()
    name = str(mirror.get("name") or "")
    origin = next((info for info in streams.items if info.name == name), None) or await js.find_stream(name)
    least = int(origin.config.get("max_msg_size") or -1) if origin is not None else -1
    if least <= limit:
        return wanted, ()
    reason = f"origin stream {name} accepts messages of {least} bytes, so its mirror must accept them too"
    return {**wanted, "max_msg_size": least}, (still_relaxed("max_msg_size", limit, least, reason),)


@dataclasses.dataclass(frozen=True)
class Requests:
    """What a restore sends: `restore` is the configuration in STREAM.RESTORE, `final` that of the last update."""

    final: Json
    restore: Json
    #: The snapshot that follows the request.
    need: Need = dataclasses.field(default_factory=lambda: Need(None, 0))
    #: The snapshot does not fit as it is, and has to be written again first.
    rewrite: bool = False
    #: The account and the servers would also take the stream with one replica, and give it the others afterwards.
    may_scale: bool = False
    #: The replicas will have different creation times. Whenever the leader changes, sourcing streams then take the
    #: stream for another one.
    identity_splits: bool = False
    #: Seconds to wait before the request, until the cluster has noticed that the old stream is gone.
    pause: float = 0.0

    @property
    def peak(self) -> int:
        """The most bytes that must be free of other reservations on a server of the stream, at any step."""
        return max(self.need.beside(self.restore), reserved_by(self.final))


def relax(wanted: Json, backup: Backup, line: Line) -> Requests:
    """Relax every limit that would certainly make the restore fail. An update follows anyway, so this costs nothing.

    Replicas and `max_bytes` depend on the free space: see `sizing.py`.
    """
    request = dict(before_sealing(wanted))
    if int(wanted.get("max_msg_size") or -1) > 0 and backup.format == "V2":
        request["max_msg_size"] = -1
    if wanted.get("max_age") and wanted.get("allow_msg_ttl") and (backup.format == "V1"):
        # A server that opens a store drops whole blocks by their age, also messages whose time to live is "never".
        request["max_age"] = 0
    if wanted.get("first_seq") and backup.state.messages and line.purges_at_first_seq:
        request["first_seq"] = 0
    if wanted.get("sealed"):
        # A sealed stream cannot be updated, so the mark of the restore could not be removed.
        request["sealed"] = False
    count = sum(record.in_archive for record in backup.consumers)
    limit = int(wanted.get("max_consumers") or -1)
    if 0 < limit < count and line.version >= (2, 12, 0):
        # Older versions accept the limit, and cannot change it back.
        request["max_consumers"] = -1
    if wanted.get("retention") == "interest" and (backup.consumers or backup.manifest is None):
        # Servers create the consumers one after the other. They would drop messages for a consumer that does not exist
        # yet.
        request["retention"] = "limits"
    return Requests(wanted, request)


def keep_publishers_out(requests: Requests) -> Requests:
    """Restore without the stream's own subjects. The last update gives them back.

    If a restore breaks off, servers let publishers write into what is left. That rest is deleted, with their messages.
    """
    if not requests.restore.get("subjects") or _may_be_refused(requests.restore):
        return requests
    return _without_subjects(requests)


def keep_readers_out(requests: Requests, *, in_use: bool) -> Requests:
    """Restore without direct gets. Servers would answer them from the part that they have: with stale values, or none.

    A replicated stream can then open only when its replicas have caught up. Only a bucket `in_use` is worth that wait.
    """
    config = requests.final
    worth = replicas_of(config) == 1 or (in_use and config["name"].startswith(BUCKETS))
    if not (config.get("allow_direct") and worth):
        return requests
    return dataclasses.replace(requests, restore={**requests.restore, "allow_direct": False})


def _without_subjects(requests: Requests) -> Requests:
    return dataclasses.replace(
        requests, restore={**requests.restore, "subjects": HOLD.subjects(requests.restore["name"])}
    )


def _may_be_refused(config: Json) -> bool:
    """Whether some versions refuse these subjects. Then the server must see them before it takes any data."""
    subjects = config["subjects"]
    others = [*_OF_SERVERS, *([config["republish"].get("dest") or ">"] if config.get("republish") else [])]
    wide = [one for one in subjects if "*" in one or ">" in one]
    return (
        len(set(subjects)) < len(subjects)
        or any(overlaps(one, other) for one in subjects for other in others)
        or any(one != other and overlaps(one, other) for one in wide for other in subjects)
    )


def relax_after(error: ApiError, requests: Requests) -> Requests | None:
    """Relax what the server has refused; `None` if nothing more can be relaxed."""
    request = dict(requests.restore)
    if error.error == "subject_overlap" and request.get("subjects") != requests.final.get("subjects"):
        # The wildcards of another stream cover the subject that keeps publishers out.
        request["subjects"] = requests.final["subjects"]
        return dataclasses.replace(requests, restore=request)
    cycle = error.err_code == 10081 or ServerText.CYCLE in error.description
    if (
        cycle
        and ServerText.REPUBLISH not in error.description
        and request.get("subjects") == requests.final.get("subjects")
    ):
        # A push consumer delivers to a subject that now belongs to the stream.
        return _without_subjects(requests)
    if error.err_code in (10058, 10130) and replicas_of(request) > 1 and requests.may_scale:
        # A cluster can take its own unfinished stream for another one. With one replica, that does not happen.
        request["num_replicas"] = 1
        return dataclasses.replace(requests, restore=request)
    # For V1 snapshots, the error has the code 10062, and only its text says what is wrong.
    text = error.description
    if (error.err_code == 10030 or ServerText.MIRROR_MESSAGE_SIZE in text) and request.get("max_msg_size") != -1:
        # Its origin accepts larger messages, but is in another account or domain.
        request["max_msg_size"] = -1
        return dataclasses.replace(requests, restore=request)
    if (error.err_code == 10026 or ServerText.MAX_CONSUMERS in text) and request.get("max_consumers") != -1:
        request["max_consumers"] = -1
        return dataclasses.replace(requests, restore=request)
    return None
