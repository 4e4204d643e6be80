# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read lists that servers send in pages.

The number of pages is limited, so that a wrong answer cannot cause an endless loop.
"""

from __future__ import annotations

import typing as t

from .errors import ProtocolError
from .model import Json

#: Maximum number of pages. A page has up to 256 streams or consumers, or 1,024 names.
MOST_PAGES = 1000
# A list may grow while it is read.
_GROWTH = 2
_MARGIN = 1000


async def read_pages(
    ask: t.Callable[[Json], t.Awaitable[Json]], key: str, subject: str, what: str, name_of: t.Callable[[t.Any], str]
) -> tuple[list[t.Any], list[str], dict[str, str]]:
    """Return each item once, the names in `missing`, and those in `offline` with their reason.

    Raises ProtocolError.

    Missing names are not among the items. If all servers of a stream or consumer are offline, servers list it as an
    item with an empty state. Such a consumer has no name there.
    """
    items: dict[str, t.Any] = {}
    missing: dict[str, None] = {}
    offline: dict[str, str] = {}
    offset, most, before = 0, 0, 0
    for number in range(MOST_PAGES):
        page = await ask({"offset": offset})
        found = page.get(key) or []
        known = len(items) + len(missing) + len(offline)
        absent = dict.fromkeys(page.get("missing") or ())
        named = [(name_of(item), item) for item in found]
        if sum(not name for name, _item in named) > len(absent):
            raise ProtocolError(what, subject, "an entry has no name and is not listed as missing")
        for name, item in named:
            if name and name not in absent:
                items.setdefault(name, item)
        missing.update(absent)
        offline.update(page.get("offline") or {})
        total = int(page.get("total") or 0)
        most = most if number else _GROWTH * total + _MARGIN
        shrunk, before = before - total, total
        if shrunk > 0:
            # Somebody deleted entries meanwhile. Later ones may have moved into the pages that were already read.
            offset = max(0, offset - shrunk)
            continue
        # Missing items count in the total and in the page. So step by the page's limit, not by the number of items.
        offset += max(int(page.get("limit") or 0), len(found), 1)
        if offset >= total:
            return list(items.values()), list(missing), offline
        if len(items) + len(missing) + len(offline) == known:
            raise ProtocolError(
                what, subject, f"the page before offset {offset} has no new entries, but the reported total is {total}"
            )
        if len(items) > most:
            raise ProtocolError(
                what, subject, f"the list keeps growing beyond its initial length of {(most - _MARGIN) // _GROWTH}"
            )
    raise ProtocolError(what, subject, f"the list has more than {MOST_PAGES} pages")


class Lister(t.Protocol):
    """The part of a JetStream API client that `read_names` uses."""

    async def call(self, subject: str, request: Json | None = None, *, what: str = "") -> Json: ...


async def read_names(api: Lister, subject: str, key: str, what: str) -> frozenset[str]:
    """All names of `STREAM.NAMES` or `CONSUMER.NAMES`. `key`: the field of the answer that lists them."""

    async def ask(request: Json) -> Json:
        return await api.call(subject, request, what=what)

    names, _missing, _offline = await read_pages(ask, key, subject, what, str)
    return frozenset(names)
