# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The configuration of an origin that takes no more messages, and the way back. Pure functions.

A fence gives the stream a subject of its own, to which nobody publishes. What it had is noted in its metadata. So any
later run can lift the fence, and knows the subjects for the promotion.
"""

from __future__ import annotations

import json

from .._nats.model import Json

#: Metadata of a fenced stream: the fields that the fence took away, as JSON.
FENCED = "natsops.fenced"
_TAKEN = ("subjects", "sources")


def fence_subject(stream: str) -> str:
    """The only subject of a fenced stream."""
    return f"$NATSOPS.FENCED.{stream}"


def takes_messages(config: Json) -> bool:
    """Whether new messages can come into a stream: from publishers, or from its sources.

    A mirror gets only what its origin has, and a sealed stream nothing.
    """
    if config.get("mirror") or config.get("sealed"):
        return False
    return not is_fenced(config)


def is_fenced(config: Json) -> bool:
    """Whether a fence keeps the messages out, because another site has taken over or is about to."""
    return config.get("subjects") == [fence_subject(str(config["name"]))] and not config.get("sources")


def fenced_config(config: Json) -> Json:
    """The configuration of the same stream behind a fence."""
    if not takes_messages(config):
        return config
    taken = {name: config[name] for name in _TAKEN if config.get(name)}
    metadata = {FENCED: json.dumps(taken), **(config.get("metadata") or {})}
    kept = {name: value for name, value in config.items() if name not in _TAKEN}
    return {**kept, "subjects": [fence_subject(str(config["name"]))], "metadata": metadata}


def unfenced_config(config: Json) -> Json:
    """The configuration that the stream had before its fence. Without a fence it stays as it is."""
    metadata = dict(config.get("metadata") or {})
    try:
        taken = json.loads(metadata.pop(FENCED))
    except (KeyError, TypeError, ValueError):
        return config
    if not isinstance(taken, dict) or not all(isinstance(taken.get(name, []), list) for name in _TAKEN):
        return config
    kept = {name: value for name, value in config.items() if name not in (*_TAKEN, "metadata")}
    return {
        **kept,
        **{name: taken[name] for name in _TAKEN if name in taken},
        **({"metadata": metadata} if metadata else {}),
    }
