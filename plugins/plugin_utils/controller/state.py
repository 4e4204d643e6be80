# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read access to what an organization has in AWX."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

Json = dict[str, t.Any]
#: Returns the body of a GET request to an endpoint, with a query.
Get = t.Callable[[str, Json], t.Any]


class State:
    """The objects that the user of the API can see. Each list is read once."""

    def __init__(self, get: Get, organization: str) -> None:
        self.get = get
        self._lists: dict[str, list[Json]] = {}
        self.organization_name = organization

    @property
    def organization(self) -> int:
        """The id of the organization. Raises InputError."""
        for one in self.all("organizations"):
            if self.organization_name in (one["name"], str(one["id"])):
                return int(one["id"])
        raise InputError(f"The organization {self.organization_name} does not exist, or this user cannot see it.")

    @property
    def superuser(self) -> bool:
        """Whether the user is a system administrator."""
        return bool(self.all("me")[0]["is_superuser"])

    def all(self, endpoint: str, **query: t.Any) -> list[Json]:
        """All pages of a list."""
        key = f"{endpoint} {query}"
        if key not in self._lists:
            pages: list[Json] = []
            while not pages or pages[-1]["next"]:
                pages.append(self.get(endpoint, {**query, "page_size": 200, "page": len(pages) + 1}))
            self._lists[key] = [one for page in pages for one in page["results"]]
        return self._lists[key]

    def first(self, endpoint: str, **query: t.Any) -> Json:
        """The first object of a list; empty if there is none."""
        return next(iter(self.all(endpoint, **query)), {})

    def named(self, endpoint: str, name: str) -> Json:
        """An object of the organization; empty if there is none."""
        return next((one for one in self.all(endpoint, organization=self.organization) if one["name"] == name), {})

    def reference(self, endpoint: str, name: str) -> str:
        """What identifies an object for a module. Most of them would look for a name in all organizations."""
        return str(self.named(endpoint, name).get("id", name))

    def related(self, found: Json, relation: str) -> list[Json]:
        """The objects that are attached to one, which may not exist yet."""
        return self.all(f"{found['url']}{relation}/") if found else []


def differences(wanted: Json, found: Json, fields: t.Iterable[str]) -> Json:
    """Those of the fields that have to change."""
    return {name: wanted[name] for name in fields if name in wanted and wanted[name] != found.get(name)}


def call(wanted: Json, changes: Json) -> list[Json]:
    """The arguments for the module that makes the changes; no call if there are none."""
    return [{**{key: wanted[key] for key in ("name", "organization") if key in wanted}, **changes}] if changes else []
