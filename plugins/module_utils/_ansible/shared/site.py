# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options that all modules about a second site share; documented in the fragment `site`."""

from __future__ import annotations

import typing as t

from ..._nats.errors import OptionsError
from ..._nats.kv import stream_of
from ..._nats.options import Options, make_options
from ..._sites.mirrors.config import Link, check_name_format
from ..._sites.records import BUCKET
from ..argspec import OTHER_CONNECTION, ArgumentSpec
from .lock import LOCK

#: For modules that work with mirrors that exist already; documented in the fragment `site.origin`.
ORIGIN = ArgumentSpec(
    {
        "origin": {"type": "dict", "options": OTHER_CONNECTION},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "bucket": {"type": "str", "default": BUCKET},
    }
)
SITE = ORIGIN.merge(
    ArgumentSpec(
        {
            "origin_domain": {"type": "str"},
            "origin_api_prefix": {"type": "str"},
            "origin_deliver_prefix": {"type": "str"},
            "name_format": {"type": "str", "default": "{stream}"},
        }
    )
)


def link_of(params: t.Mapping[str, t.Any]) -> Link:
    """Return how the mirrors reach the origin. Checks `name_format` too. Raises OptionsError."""
    check_name_format(params["name_format"])
    return Link(
        params["origin_domain"] or "",
        (params["origin_api_prefix"] or "").rstrip("."),
        (params["origin_deliver_prefix"] or "").rstrip("."),
    )


def own_streams(params: t.Mapping[str, t.Any]) -> set[str]:
    """The streams of this collection. Each site has its own, so they get no mirrors."""
    return {stream_of(params["bucket"]), stream_of(LOCK["lock_bucket"]["default"])}


def origin_connection(params: t.Mapping[str, t.Any]) -> Options | None:
    """Return how to reach the origin directly, if the user says so. Raises OptionsError."""
    given = {name: value for name, value in (params["origin"] or {}).items() if value is not None}
    if not given:
        return None
    if not (given.get("servers") or given.get("context")):
        raise OptionsError("origin requires servers or context to connect to the other site.")
    return make_options(given)
