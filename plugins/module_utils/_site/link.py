# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How a mirror on the standby site reaches its origin, and how the mirror is called."""

from __future__ import annotations

import dataclasses
import re

from .._nats.errors import OptionsError
from .._nats.model import Json

#: Streams with these names hold a key-value bucket or an object store.
BUCKETS = ("KV_", "OBJ_")


@dataclasses.dataclass(frozen=True)
class Link:
    """The way from the standby site to the origin. Without a domain and prefixes, both are one super-cluster.

    C(domain): JetStream domain of the origin, over leafnodes. C(api_prefix) and C(deliver_prefix): the subjects of an
    import from the origin's account.
    """

    domain: str = ""
    api_prefix: str = ""
    deliver_prefix: str = ""

    def __post_init__(self) -> None:
        if self.domain and self.api_prefix:
            raise OptionsError("origin_domain and origin_api_prefix exclude each other. Give one of them.")
        if self.deliver_prefix and not self.api_prefix:
            raise OptionsError("origin_deliver_prefix needs origin_api_prefix.")
        for name, value, illegal in (
            ("origin_domain", self.domain, r"[\s*>.]"),
            ("origin_api_prefix", self.api_prefix, r"[\s*>]|^\.|\.\.|\.$"),
            ("origin_deliver_prefix", self.deliver_prefix, r"[\s*>]|^\.|\.\.|\.$"),
        ):
            if re.search(illegal, value):
                raise OptionsError(f"{name} {value!r} is not a valid part of a subject.")

    @property
    def api(self) -> str:
        """The prefix of the origin's API, as seen from the standby site."""
        return self.api_prefix or (f"$JS.{self.domain}.API" if self.domain else "$JS.API")

    @property
    def local(self) -> bool:
        """Whether the origin is in the same account and domain, in another cluster of a super-cluster."""
        return not (self.domain or self.api_prefix)

    def mirror(self, stream: str) -> Json:
        """Return the field C(mirror) of a stream's configuration."""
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
            f"name_format {name_format!r} must have {{stream}} once, and otherwise only characters that names of"
            " streams can have. An example is {stream}-b."
        )
