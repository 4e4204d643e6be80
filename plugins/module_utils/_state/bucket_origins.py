# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Where a key-value bucket copies from, as people declare it and as its stream has it (ADR-57 of NATS)."""

from __future__ import annotations

import re
import typing as t

from .._nats.errors import OptionsError
from .._nats.model import Json

_PREFIX = "KV_"
_DOMAIN = re.compile(r"\$JS\.([^.]+)\.API")


def origin(declared: t.Mapping[str, t.Any], into: str) -> Json:
    """An entry of C(sources), or C(mirror), for the stream. C(into): the sourcing bucket, empty for a mirror.

    A name without C(KV_) is that of a bucket. An entry with C(subject_transforms) stays as it is, because its name can
    be that of any stream.
    """
    found = dict(declared)
    name, domain = str(found.get("name") or ""), found.pop("domain", None)
    where = "sources" if into else "mirror"
    if not name:
        raise OptionsError(f"{where}: name is missing. Write the name of the origin's bucket.")
    if domain and found.get("external"):
        raise OptionsError(f"{where} {name}: use domain or external, not both.")
    if not into or not found.get("subject_transforms"):
        found["name"] = name if name.startswith(_PREFIX) else _PREFIX + name
    bucket = found["name"].removeprefix(_PREFIX)
    if into and not found.get("subject_transforms") and not (found.get("external") and bucket == into):
        if found.get("filter_subject"):
            raise OptionsError(
                f"sources {name}: a server takes no filter_subject here. Use subject_transforms, for example src"
                f" $KV.{bucket}.orders.> and dest $KV.{into}.orders.>."
            )
        found["subject_transforms"] = [{"src": f"$KV.{bucket}.>", "dest": f"$KV.{into}.>"}]
    if domain:
        found["external"] = {"api": f"$JS.{domain}.API"}
    return found


def declared_origin(found: Json, into: str) -> Json:
    """The reverse of L(origin): the shortest declaration of C(found)."""
    name = str(found.get("name") or "")
    bucket = name.removeprefix(_PREFIX)
    domain = _DOMAIN.fullmatch(str((found.get("external") or {}).get("api", "")))
    plain = {key: value for key, value in found.items() if key != "subject_transforms"} if into else found
    candidates = [{**plain, "name": bucket}, {**found, "name": bucket}, plain]
    if domain:
        near = [{key: value for key, value in one.items() if key != "external"} for one in candidates]
        candidates = [{**one, "domain": domain[1]} for one in near] + candidates
    for one in candidates:
        try:
            if origin(one, into) == found:
                return one
        except OptionsError:
            continue
    return found
