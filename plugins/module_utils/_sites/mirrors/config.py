# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides how a mirror of a stream is configured, and which streams must not be mirrored. Pure functions."""

from __future__ import annotations

import dataclasses
import re

from ..._nats.account_limits import tiers_of
from ..._nats.errors import OptionsError
from ..._nats.known_fields import unsupported_stream_fields, without_unused
from ..._nats.metadata import own_labels
from ..._nats.model import BUCKETS, Json, StreamInfo, is_queue
from ..._nats.normal import EMPTY, stream_changes
from ..._nats.release_lines import Line
from ..promotion.plan import fixed_at_creation
from ..settings import settings

# The inactive_threshold of the consumer with which a mirror copies.
_INACTIVE_NS = 10 * 10**9
# Defaults that only some servers write out.
_UNSAID = (("compression", "none"), ("persist_mode", "default"))
# The first version that is known to choose a consumer's tier by its own replicas, and not by those of its stream.
_CONSUMERS_HAVE_TIERS = (2, 10, 20)
#: What no mirror copies, for people.
NOT_COPIED = (
    "Deletions and purges at the origin. The mirror keeps these messages until it is promoted.",
    (
        "The max_msgs and max_bytes limits. Run jetstream_site_sync regularly to delete the messages that these limits "
        "removed at the origin."
    ),
    "The duplicate window. After a promotion, a message that a publisher resends is stored twice.",
    "Consumers. Run jetstream_site_sync regularly to record their positions on this site.",
)


@dataclasses.dataclass(frozen=True)
class Choices:
    """What the user decides about the mirrors. `config`: fields that override those of the origins.

    `replicas` is `None` for as many as the origin has, if this site is a cluster.
    """

    replicas: int | None = None
    placement: Json | None = None
    config: Json = dataclasses.field(default_factory=dict)


def mirror_config(
    origin: Json, name: str, mirror: Json, choices: Choices, *, clustered: bool, wants_max_bytes: bool = False
) -> Json:
    """Return the configuration of a mirror. `origin`: that of its origin. `mirror`: the field of that name.

    `settings` says what it gets from its origin. `wants_max_bytes`: its account demands a size limit.
    """
    later = settings("promoted", "restored", "site", "never", origin=origin)
    later -= {"max_bytes"} if wants_max_bytes else set()
    config = {key: value for key, value in origin.items() if key not in later}
    if origin.get("retention") == "interest":
        # Without consumers, such a mirror would delete every message.
        config["retention"] = "limits"
    config["discard"] = "old"
    config["metadata"] = own_labels(origin)
    config["num_replicas"] = choices.replicas or (int(origin.get("num_replicas") or 1) if clustered else 1)
    if choices.placement:
        config["placement"] = choices.placement
    config.update(choices.config)
    said = {key: value for key, value in config.items() if value not in (*EMPTY, -1) and (key, value) not in _UNSAID}
    return {**said, "name": name, "mirror": mirror}


def updated_config(existing: Json, wanted: Json, choices: Choices) -> Json | None:
    """Return the configuration with which an existing mirror fits its origin again; `None` if it does already.

    Only the user changes replicas and placement. Storage and the retention of work queues can never change.
    """
    kept = [*settings("site"), "mirror", "storage", "retention"]
    for option, key in (("replicas", "num_replicas"), ("placement", "placement")):
        if getattr(choices, option):
            kept.remove(key)
    config = {key: value for key, value in wanted.items() if key not in kept}
    config.update({key: existing[key] for key in kept if key in existing})
    return config if stream_changes(existing, config) else None


def same_mirror(existing: Json, mirror: Json) -> bool:
    """Return whether a stream mirrors this origin over the same link. Filters do not count: see `wrong_existing`."""
    own = existing.get("mirror") or {}
    apis = [str((one.get("external") or {}).get("api") or "") for one in (own, mirror)]
    return own.get("name") == mirror["name"] and apis[0] == apis[1]


def wrong_existing(existing: Json, mirror: Json) -> str:
    """Return why the existing stream of that name cannot be the mirror; empty if it can."""
    own = existing.get("mirror")
    if not own:
        return (
            "a stream with that name exists on this site and is not a mirror. Rename or delete it, or set name_format"
        )
    if not same_mirror(existing, mirror):
        where = (own.get("external") or {}).get("api") or "this site"
        return (
            f"the existing mirror has a different origin, {own.get('name')} at {where}. Delete that mirror, or set "
            "name_format"
        )
    if own.get("filter_subject") or own.get("subject_transforms") or int(own.get("opt_start_seq") or 0) > 1:
        return "the existing mirror replicates only some messages or transforms their subjects. Delete that mirror"
    return ""


def mirrors_site(config: Json, api: str) -> bool:
    """Whether a stream is a mirror of the site whose API has this prefix."""
    return bool(((config.get("mirror") or {}).get("external") or {}).get("api") == api)


def why_no_consumer(origin: StreamInfo, line: Line) -> str:
    """Return why the origin refuses the consumer with which a new mirror copies; empty if it takes it.

    `line`: the version of its servers. A mirror shows such a refusal only as an error of its own, and stays empty.
    """
    name, limits = origin.name, origin.config.get("consumer_limits") or {}
    edit = f"with nats stream edit {name} --interactive"
    if int(limits.get("max_ack_pending") or 0) > 0:
        return (
            "its consumer_limits.max_ack_pending prevents the mirror's consumer from being created. Remove that "
            f"limit {edit}"
        )
    if 0 < int(limits.get("inactive_threshold") or 0) < _INACTIVE_NS:
        return (
            "its consumer_limits.inactive_threshold is below the 10 seconds that the mirror's consumer needs. "
            f"Raise it {edit}"
        )
    most, number = int(origin.config.get("max_consumers") or 0), origin.state.consumer_count
    if 0 < most <= number and line.counts_mirrors:
        return (
            f"it has reached max_consumers ({most}), and the mirror needs a consumer. Run nats stream edit {name} "
            f"--max-consumers={number + 1}"
        )
    return ""


def why_no_tier(origin: Json, account: Json, line: Line) -> str:
    """Return why the origin's account refuses the consumer of a mirror; empty if it takes it.

    `account`, `line`: the answer to INFO, and the version, on the site that has the origin.
    """
    tiers = tiers_of(account)
    if not tiers or 1 in tiers or is_queue(origin) or line.version < _CONSUMERS_HAVE_TIERS:
        return ""
    known = " and ".join(f"R{one}" for one in sorted(tiers))
    return (
        f"its account has limits only for {known}, but the mirror's consumer counts toward tier R1. Add an R1 tier "
        "to the account"
    )


def why_stopped(origin: Json, line: Line) -> str:
    """Return why a mirror on servers of this version would stop for good at some message; empty if it would not."""
    if not (origin.get("allow_msg_schedules") and line.mirrors_refuse_schedules):
        return ""
    return (
        f"it allows message schedules, and a mirror on nats-server {line} stalls at the first schedule. Upgrade "
        "the mirror's site to 2.14"
    )


def set_at_promotion(origin: Json) -> list[str]:
    """The settings of the origin that its mirror does not have, and that take effect only after a promotion."""
    usual = ("subjects", "duplicate_window", "sealed")
    later = settings("promoted", "restored", origin=origin).difference(usual)
    return sorted(one.name for one in stream_changes(origin, {}) if one.name in later)


def unsupported(config: Json, line: Line) -> str:
    """Return why a server of this version cannot have the mirror; empty if it can."""
    found = unsupported_stream_fields(config, line)
    if not found:
        return ""
    return f"this site runs nats-server {line}, which does not support {', '.join(map(str, found))}"


def for_server(config: Json, origin: Json, line: Line) -> Json:
    """Return the configuration of a mirror for a server of this version, which may not know all its fields.

    Some versions can promote only a mirror in a file. After the loss of the other site, it would be too late to say so.
    """
    config = without_unused(config, line)
    if origin.get("sealed") and line.mirrors_refuse_rollups:
        # A seal turns rollups off. Each object of a bucket still has a message with that header.
        config["allow_rollup_hdrs"] = True
    return {**config, "storage": "file"} if needs_file(config, origin, line) else config


def needs_file(mirror: Json, origin: Json, line: Line) -> bool:
    """Whether a mirror in memory cannot be promoted, because that takes a restore and this version has none for it."""
    by_update = line.promotes_mirrors and not fixed_at_creation(mirror, origin)
    return mirror.get("storage") == "memory" and not (by_update or line.memory_snapshots)


# ------------------------------------------------------------
# How a mirror on the standby site reaches its origin, and how the mirror is called.


@dataclasses.dataclass(frozen=True)
class Link:
    """The way from the standby site to the origin. Without a domain and prefixes, both are one super-cluster.

    `domain`: JetStream domain of the origin, over leafnodes. `api_prefix` and `deliver_prefix`: the subjects of an
    import from the origin's account.
    """

    domain: str = ""
    api_prefix: str = ""
    deliver_prefix: str = ""

    def __post_init__(self) -> None:
        if self.domain and self.api_prefix:
            raise OptionsError("origin_domain and origin_api_prefix are mutually exclusive. Set only one.")
        if self.deliver_prefix and not self.api_prefix:
            raise OptionsError("origin_deliver_prefix requires origin_api_prefix.")
        for name, value, illegal in (
            ("origin_domain", self.domain, r"[\s*>.]"),
            ("origin_api_prefix", self.api_prefix, r"[\s*>]|^\.|\.\.|\.$"),
            ("origin_deliver_prefix", self.deliver_prefix, r"[\s*>]|^\.|\.\.|\.$"),
        ):
            if re.search(illegal, value):
                raise OptionsError(
                    f"{name} {value!r} is not valid in a subject. Check for whitespace, wildcards and misplaced dots."
                )

    @property
    def api(self) -> str:
        """The prefix of the origin's API, as seen from the standby site."""
        return self.api_prefix or (f"$JS.{self.domain}.API" if self.domain else "$JS.API")

    @property
    def local(self) -> bool:
        """Whether the origin is in the same account and domain, in another cluster of a super-cluster."""
        return not (self.domain or self.api_prefix)

    def mirror(self, stream: str) -> Json:
        """Return the field `mirror` of a stream's configuration."""
        if self.local:
            return {"name": stream}
        return {"name": stream, "external": {"api": self.api, "deliver": self.deliver_prefix}}


def mirror_name(stream: str, name_format: str = "{stream}") -> str:
    """Return the name of a stream's mirror. For buckets, the format applies to the name of the bucket."""
    prefix = next((one for one in BUCKETS if stream.startswith(one)), "")
    return prefix + name_format.replace("{stream}", stream[len(prefix) :])


def check_name_format(name_format: str) -> None:
    """Raise OptionsError unless the format makes legal names that differ from each other."""
    if name_format.count("{stream}") != 1 or re.search(r"[\s.*>/\\{}]", name_format.replace("{stream}", "")):
        raise OptionsError(
            f"name_format {name_format!r} must contain {{stream}} exactly once, and otherwise only characters valid "
            "in stream names. Example: {stream}-b."
        )
