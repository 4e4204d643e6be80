# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says before a change what the server will answer to a stream's configuration. Changes nothing.

The server itself checks most of it: it gets an update of a stream that does not exist. It refuses that, but it looks at
the configuration first. What it looks at later, or accepts although it cannot do it, is checked here.
"""

from __future__ import annotations

import contextlib
import typing as t
import uuid

from ..._base.text import count, listing
from ..._nats.account_limits import Allowance, Need
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.fence import is_fenced
from ..._nats.hops import is_far
from ..._nats.known_fields import unsupported_stream_fields
from ..._nats.model import Json, StreamInfo
from ..._nats.normal import Change
from ..._repository.checks.compare import HELD
from ..._restore.live.configuration import before_sealing
from ..._restore.live.marker import marker_of
from ..._restore.live.reservation import reserved_for
from ..._restore.preflight import checks
from ..._restore.preflight.checks import placement_text
from ..declaration import request
from .model import ApplyError

_LIMITED = {"max_bytes", "num_replicas", "storage", "max_consumers"}
_MOST_STREAMS = 10027
_NOT_SEALED = ("allow_msg_schedules", "allow_msg_counter", "subject_delete_marker_ttl")


def refused(name: str, why: str, *, error: str = "invalid_config", code: int | None = None) -> ApplyError:
    """The error about a stream that cannot be as declared."""
    return ApplyError(f"stream {name}: {why}", error=error, err_code=code)


def require_whole(live: StreamInfo) -> None:
    """Refuse a stream that is fenced, held, or not restored yet. Raises ApplyError."""
    if is_fenced(live.config):
        why = "it is fenced, because another site is active. Use that site, or run site_failback first."
        raise refused(live.name, why, error="stream_on_other_site")
    if marker_of(live):
        why = "it has an unfinished restore. Run that restore again first."
    elif HELD in (live.config.get("metadata") or {}):
        why = "it is on hold and stays empty until it is restored. Run jetstream_account_recover first."
    else:
        return
    raise refused(live.name, why, error="stream_held")


def require_mirror_stays(live: StreamInfo, wanted: Json) -> None:
    """Refuse a complete declaration that would end a mirror of another site. Raises ApplyError.

    It is usually the declaration of the origin, from before a switch.
    """
    api = ((live.config.get("mirror") or {}).get("external") or {}).get("api")
    if api and not wanted.get("mirror"):
        why = f"it is a mirror of another site ({api}). Without the mirror setting, both sites would accept messages."
        remedy = "Use that site. To make this site active, run site_switch, site_failback or site_failover."
        alone = "To promote only this mirror, set mirror: {} without purge_unset."
        raise refused(live.name, f"{why} {remedy} {alone}", error="stream_on_other_site")


async def check_stream(js: JetStream, wanted: Json, live: StreamInfo | None, changes: t.Sequence[Change]) -> None:
    """Raise ApplyError or RestoreError if the server would refuse the `wanted` configuration, or could not honour it.

    `live`: the stream that gets it, `None` for a new one. `changes`: its changes.
    """
    name, config = str(wanted["name"]), request(wanted)
    checks.check_shape(config)
    unknown = unsupported_stream_fields(config, js.line)
    if unknown:
        text = f"nats-server {js.line} does not support {listing(str(one) for one in unknown)}."
        raise refused(name, f"{text} Omit unsupported settings, or upgrade the server.", error="unsupported_by_server")
    changed = {change.name for change in changes}
    _check_sealing(js, config, live)
    if live is None or "num_replicas" in changed:
        await checks.check_replicas(config, js)
    moves = live is None or "placement" in changed or ("num_replicas" in changed and js.clustered)
    if config.get("placement") and moves and not is_far(js):
        await _check_placement(js, name, config["placement"], int(config.get("num_replicas") or 1))
    if (config.get("mirror") or {}).get("name") == name and not (config["mirror"].get("external")):
        raise refused(name, "it cannot mirror itself. Specify a different stream in mirror.")
    if live is None or changed & {"subjects", *_LIMITED}:
        with contextlib.suppress(PermissionDeniedError):  # then only the server knows
            await _check_account(js, config, live)
    if live is not None and "consumer_limits" in changed and live.state.consumer_count:
        await _check_consumers(js, name, config.get("consumer_limits") or {})
    await _ask(js, name, config)


def bars_updates(config: Json) -> str:
    """The field because of which servers refuse every update of this sealed stream; empty if they take one."""
    fields = (name for name in _NOT_SEALED if config.get(name) and name != "allow_msg_counter")
    return next(fields, "") if config.get("sealed") else ""


def _check_sealing(js: JetStream, config: Json, live: StreamInfo | None) -> None:
    """Servers check a sealed configuration like any other, and some fields do not go with what sealing sets."""
    special = [name for name in _NOT_SEALED if config.get(name)] if config.get("sealed") else []
    field = bars_updates(config)
    if field and live is not None and live.config.get("sealed"):
        text = f"it is sealed and has {field}. The server rejects all updates to such a stream."
        raise refused(live.name, f"{text} Leave it unchanged.", error="update_impossible")
    if js.clustered and set(special) - {"subject_delete_marker_ttl"}:
        text = f"a cluster cannot seal a stream with {special[0]}: it accepts the update, but the replicas reject it."
        raise refused(config["name"], f"{text} Omit sealed.", error="update_impossible")


async def _check_placement(js: JetStream, name: str, placement: Json, replicas: int) -> None:
    """Refuse a placement that too few live servers fit. Only the meta leader knows about their room and unique_tag."""
    if not js.clustered:
        text = "placement requires a cluster, but this is a standalone server. Omit placement."
        raise refused(name, text, error="no_suitable_peers")
    found = await checks.fitting(placement, replicas, js)
    if found is not None and found < replicas:
        allowed = f"its placement ({placement_text(placement)}) matches {count(found, 'live server')}"
        text = f"{allowed}, but it needs {count(replicas, 'replica')}. Correct placement, or start a matching server."
        raise refused(name, text, error="no_suitable_peers")


async def _check_account(js: JetStream, config: Json, live: StreamInfo | None) -> None:
    """Compare with the other streams of the account, and with its limits."""
    streams = await js.streams()
    name = str(config["name"])
    others = [one for one in streams.items if reserved_for(one) != name]
    checks.check_subjects(config, others)
    account = await js.call("INFO", what="JetStream account info")
    allow = Allowance(config, account, others, js.line, {})
    silent = streams.silent - {name}
    refusal = allow.refusal(Need(None, 0), offline=len(silent))
    # An account can have more streams than a limit that was lowered later.
    if refusal is not None and not (live is not None and refusal.err_code == _MOST_STREAMS):
        raise refused(name, f"{refusal.reason}. {refusal.remedy}.", error=refusal.error, code=refusal.err_code)


async def _check_consumers(js: JetStream, name: str, limits: Json) -> None:
    """Refuse limits that existing consumers exceed."""
    for consumer in (await js.consumers(name)).items:
        for field, most in limits.items():
            found = consumer.config.get(field)
            if isinstance(found, int) and isinstance(most, int) and 0 < most < found:
                text = f"its consumer {consumer.name} has a larger {field} than consumer_limits allows."
                raise refused(name, f"{text} Change the consumer first.", code=10069)


async def _ask(js: JetStream, name: str, config: Json) -> None:
    """Let the server look at the configuration, under a name that no stream has."""
    free = f"natsops_{uuid.uuid4().hex}"
    try:
        await js.call(f"STREAM.UPDATE.{free}", body(js, {**config, "name": free}), what=f"validate stream {name}")
    except PermissionDeniedError:
        return
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return
        word = exc.error if exc.error != "api_error" else "invalid_config"
        text = (
            f"the server would reject the configuration: {exc.description.rstrip('.')} ({exc.err_code}). Correct "
            "the declaration."
        )
        raise refused(name, text.replace(free, name), error=word, code=exc.err_code) from exc


def body(js: JetStream, config: Json) -> Json:
    """A request with this configuration. Where servers can, they refuse what they would otherwise change silently.

    They also refuse each mirror whose `mirror_direct` is not that of its origin, and take the origin's otherwise.
    Counters with markers for deleted subjects exist only if the server itself adds `allow_msg_ttl` to the request.
    """
    config = before_sealing(config)
    if config.get("sealed") and config.get("subject_delete_marker_ttl"):
        config = {**config, "allow_rollup_hdrs": True, "deny_purge": False}  # sealing changes both afterwards
    if config.get("allow_msg_counter") and config.get("subject_delete_marker_ttl"):
        return {name: value for name, value in config.items() if name != "allow_msg_ttl"}
    return {**config, "pedantic": True} if js.line.strict_json and not config.get("mirror") else config
