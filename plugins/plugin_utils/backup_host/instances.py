# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a run of the role from ending or mixing the backups of the instances that a host already has."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import os
import shlex
import typing as t
import urllib.parse

import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import split_servers, take_apart
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError, parse_place
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

from . import needs

DEFAULT = "default"


@dataclasses.dataclass(frozen=True)
class Location:
    """A repository or an off-site destination. `service` tells apart equal bucket names in different stores."""

    url: str
    service: str

    def __str__(self) -> str:
        return f"{self.url} at {self.service}" if self.service else self.url


@dataclasses.dataclass(frozen=True)
class Instance:
    """What an instance uses. `paths`: its installation and configuration directories."""

    name: str
    paths: tuple[str, ...]
    servers: frozenset[str] = frozenset()
    #: The repository, then the off-site destinations.
    locations: tuple[Location, ...] = ()
    reports: str = ""
    files: frozenset[str] = frozenset()


class _Loader(yaml.SafeLoader):  # type: ignore[misc]
    """Not Ansible's loader: the controller must not evaluate templates from a file that the service user can write."""


_Loader.add_constructor("!unsafe", _Loader.construct_scalar)


def installed(lines: t.Iterable[str]) -> list[Instance]:
    """Parse the output of the role's instances.sh."""
    found = []
    for line in lines:
        name, path, config_path, *files = line.split()
        instance = Instance(name, (os.path.normpath(path), os.path.normpath(config_path)))
        # An instance with a damaged configuration takes no backups, and a run must be able to repair it.
        with contextlib.suppress(yaml.YAMLError, ValueError, LookupError, TypeError, AttributeError, StoreError):
            contents = {file: base64.b64decode(data).decode() for file, data in (one.split(":") for one in files)}
            instance = configured(instance, contents)
        found.append(instance)
    return found


def configured(instance: Instance, contents: t.Mapping[str, str]) -> Instance:
    """Add what the files in the configuration directory say. Release 1.2.0 did not write the file `files`."""
    variables = _Loader(contents["inventory.yml"]).get_single_data()["all"]["vars"]
    environment = dict(one.split("=", 1) for one in shlex.split(contents["environment"]) if one != "export")

    def option(name: str) -> t.Any:
        return variables.get(f"backup_{name}", variables.get(f"jetstream_{name}"))

    path = variables.get("backup_path")
    repository = variables.get("backup_repository") or path or option("repository") or "/var/backups/nats"
    copies: list[Json] = [{"dest": repository}, *(option("copies") or ())]
    stores = {one["dest"].rstrip("/"): one.get("store") for one in copies}
    logins = [one for one in (option("system"), *(option("accounts") or ())) if one] or [{}]
    files = set(contents.get("files", "").splitlines())

    def collect(_variable: str, file: str) -> str:
        files.add(file)
        return file

    needs.with_files([variables, environment], collect)
    return dataclasses.replace(
        instance,
        servers=frozenset(one for login in logins for one in _servers(login, environment)),
        locations=tuple(_location(url, store or option("store") or {}, environment) for url, store in stores.items()),
        reports=os.path.normpath(option("reports") or (f"{path}/.reports" if path else "/var/log/natsops")),
        files=frozenset(files),
    )


def _servers(login: Json, environment: Json) -> t.Iterator[str]:
    """The addresses of a connection, without credentials and schemes."""
    servers = login.get("servers") or environment.get("NATS_URL")
    domain = login.get("domain") or environment.get("NATS_JS_DOMAIN")
    suffix = f" in domain {domain}" if domain else ""
    if not servers:
        yield f"context {login.get('context') or environment.get('NATS_CONTEXT') or DEFAULT}{suffix}"
        return
    for server in split_servers(map(str, servers if isinstance(servers, list) else [servers])):
        with contextlib.suppress(OptionsError):  # the first backup explains an invalid address
            url = urllib.parse.urlsplit(take_apart(server)[0])
            yield f"{url.hostname}:{url.port or 4222}{suffix}"


def _location(url: str, store: Json, environment: Json) -> Location:
    place = parse_place(url)
    if place.scheme == "file":
        return Location(os.path.normpath(place.prefix), "")
    if place.scheme == "nats-object":
        return Location(str(place), min(_servers(store, {}), default=""))
    endpoint = store.get("endpoint") or environment.get("AWS_ENDPOINT_URL") or ""
    return Location(str(place), endpoint.rpartition("@")[2].rpartition("://")[2].rstrip("/"))


def check_separate(new: Instance, others: t.Iterable[Instance]) -> None:
    """Raise InputError if two instances would write to the same directory or prefix."""
    for other in others:
        if shared := _shared(new, other):
            used, variables = (listing(dict.fromkeys(column)) for column in zip(*shared))
            raise InputError(
                f"The instance {other.name} on this host already uses {used}. Set {variables} to a separate location "
                f"for the instance {new.name}, neither above nor below that one. Nothing was changed."
            )


def _shared(new: Instance, other: Instance) -> list[tuple[str, str]]:
    """Each location of the other instance that the new one overlaps, with the variable that sets it."""
    shared = [(path, "backup_host_path and backup_host_config_path") for path in other.paths if path in new.paths]
    shared += [
        (str(theirs), "jetstream_copies" if index else "jetstream_repository")
        for index, ours in enumerate(new.locations)
        for theirs in other.locations
        if ours.service == theirs.service and _nested(ours.url, theirs.url)
    ]
    if new.reports and new.reports == other.reports:
        shared.append((other.reports, "jetstream_reports"))
    return shared


def _nested(one: str, other: str) -> bool:
    return f"{one}/".startswith(f"{other}/") or f"{other}/".startswith(f"{one}/")


def check_successor(new: Instance, old: Instance, *, replace: bool) -> list[str]:
    """Return notices about a new cluster or a new repository. Raises InputError for both, unless `replace` is set."""
    if not old.locations:
        return []
    other_cluster = bool(old.servers) and old.servers.isdisjoint(new.servers)
    # Two inventories may leave the local repository at its default, and differ only in their off-site copies.
    copies = set(old.locations[1:])
    other_copies = copies and new.locations[1:] and copies.isdisjoint(new.locations)
    other_repository = old.locations[0] != new.locations[0] or other_copies
    before, after = (f"{listing(sorted(one.servers))} to {listing(map(str, one.locations))}" for one in (old, new))
    if other_cluster and other_repository and not replace:
        raise InputError(
            f"The instance {old.name} on this host backs up {before}. This inventory would end those backups, and "
            f"back up {after} instead. To back up both clusters, set backup_host_instance in this inventory to a new "
            "name, such as staging. To replace the installed cluster, run once with -e backup_host_replace=true. "
            "Nothing was changed."
        )
    if other_cluster or other_repository:
        return [
            (
                f"The instance {old.name} NO LONGER backs up {before}, but {after}. To back up two clusters, give each "
                "inventory its own backup_host_instance."
            )
        ]
    return []
