# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a plain client sees of a stream, and how two such pictures differ."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, replace

SECOND = 10**9
SOURCE = "Nats-Stream-Source"
START = ("deliver_policy", "opt_start_seq", "opt_start_time")
_NUID = re.compile(r"(?<=\.C\.)\w{22}$")


@dataclass(frozen=True)
class Message:
    seq: int
    time: str
    subject: str
    headers: tuple
    data: bytes

    def __repr__(self):
        return f"<{self.seq} {self.subject} {self.data[:40]!r} {dict(self.headers) or ''}>"

    def header(self, name):
        return dict(self.headers).get(name, "")

    @property
    def source(self):
        """The stream and the sequence from which it was sourced; an empty name for other messages."""
        words = self.header(SOURCE).split(" ")
        return (words[0].partition(":")[0], int(words[1])) if len(words) > 1 else ("", 0)

    @property
    def size(self):
        """At least what it counts for `max_bytes`."""
        block = sum(len(name) + len(value) + 4 for name, value in self.headers)
        return 30 + len(self.subject) + len(self.data) + (block + 16 if block else 0)

    @property
    def by_server(self):
        """Whether a timer of the server stored it. The same timer stores it again after a restore, at a later time."""
        return bool(self.header("Nats-Scheduler") or self.header("Nats-Marker-Reason"))

    def content(self):
        """Without what differs between twins: times, random names of chunks, the identity of an origin."""
        headers, data = dict(self.headers), self.data
        if SOURCE in headers:
            headers[SOURCE] = " ".join(headers[SOURCE].split(" ")[:5])
        if "Twin-Soon" in headers:
            headers.pop("Nats-Schedule", None)
        if self.subject.startswith("$O.") and ".M." in self.subject:
            data = json.dumps({**json.loads(data), "nuid": "", "mtime": ""}).encode()
        return replace(self, time="", subject=_NUID.sub("", self.subject), headers=tuple(headers.items()), data=data)


@dataclass(frozen=True)
class Picture:
    """One stream. `messages` by sequence; `consumers` of the application by name, as CONSUMER.INFO gives them."""

    config: dict
    created: str
    last_seq: int
    messages: dict
    consumers: dict

    @property
    def queue(self):
        return is_queue(self.config)

    def brief(self, message):
        """Whether a timer of one second is about to remove the message."""
        young = 0 < self.config.get("max_age", 0) <= SECOND and not message.header("Nats-Marker-Reason")
        return (
            young or message.header("Nats-TTL") == "1s" or bool(message.header("Twin-Soon") and not message.by_server)
        )

    @property
    def ticking(self):
        return any(map(self.brief, self.messages.values()))

    @property
    def positions(self):
        return {
            name: (info["delivered"]["consumer_seq"], info["ack_floor"]["consumer_seq"], info["num_ack_pending"])
            for name, info in self.consumers.items()
        }

    @property
    def births(self):
        return {name: (info["created"], info["config"].get("pause_until")) for name, info in self.consumers.items()}

    def same(self, other):
        """Whether nothing has happened between two pictures of one system."""
        parts = ("created", "config", "last_seq", "messages", "positions", "births")
        return all(getattr(self, part) == getattr(other, part) for part in parts)


def is_queue(config):
    return config.get("retention", "limits") != "limits"


def origins(config):
    """The entries of `mirror` and `sources`."""
    return [config["mirror"]] if config.get("mirror") else config.get("sources") or []


def matches(filters, subject):
    """Whether one of the filters takes the subject. No filter takes all."""
    patterns = (re.escape(one).replace(r"\*", "[^.]+").replace(">", ".+") for one in filters)
    return not filters or any(re.fullmatch(pattern, subject) for pattern in patterns)


def filters_of(config):
    """Of a consumer or an origin."""
    if config.get("filter_subject"):
        return [config["filter_subject"]]
    return config.get("filter_subjects") or [one["src"] for one in config.get("subject_transforms") or []]


def declared(config):
    """A configuration without the metadata of servers."""
    labels = config.get("metadata") or {}
    return {**config, "metadata": {key: value for key, value in labels.items() if not key.startswith("_nats.")}}


def fields_of(config):
    """A configuration in which each label, and the start of each source, is a field that a bound can name."""
    found = declared(config)
    found |= {f"metadata {key}": value for key, value in found.pop("metadata").items()}
    for entry in found.pop("sources", None) or ():
        found[f"source {entry['name']}"] = {key: value for key, value in entry.items() if key not in START}
        found[f"start of {entry['name']}"] = {key: value for key, value in entry.items() if key in START}
    return found


def differences(what, wanted, found):
    """One line for each key of two mappings whose values differ."""
    return [
        f"{what} {key}: {found.get(key, 'nothing')} instead of {wanted.get(key, 'nothing')}"
        for key in sorted({*wanted, *found})
        if wanted.get(key) != found.get(key)
    ]


def message_differences(wanted, found, view=Message.content):
    ends = [f"last_seq: {found.last_seq} instead of {wanted.last_seq}"] if found.last_seq != wanted.last_seq else []
    sides = ({seq: view(message) for seq, message in one.messages.items()} for one in (wanted, found))
    return ends + differences("message", *sides)


def as_stored(message):
    """For pictures of the same system, where times have to be equal too."""
    return message.content() if message.by_server else message
