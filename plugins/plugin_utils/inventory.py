# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work of the inventory plugin `cluster`: from the servers of a cluster to hosts, groups and variables."""

from __future__ import annotations

import asyncio
import re
import typing as t

from ansible.errors import AnsibleParserError
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import ArgumentSpec
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.cluster import watching
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.hosts import Hosts
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import MissingLibraryError, NatsError

from .events import Json, read_arguments

#: Begins the names of all groups and host variables.
PREFIX = "natsops_"
_ODD = re.compile(r"[^\w.-]")
# None of these begins a template. A text can also choose other marks, in a first line that begins with #jinja2.
_PLAIN = re.compile(r"[\w .:/,@+=-]*")
# Ansible gives these names a meaning of its own. The runbooks run on localhost.
_RESERVED = ("all", "ungrouped", "localhost", "127.0.0.1")


def ask(args: t.Mapping[str, t.Any]) -> Json:
    """Facts about the servers (`hosts`) and `warnings`, fit for a cache. `args`: connection options.

    Raises AnsibleParserError, without secrets in its message.
    """
    overrides: list[str] = []
    try:
        params, options = read_arguments("cluster", args, ArgumentSpec(), overrides.append)
        found = asyncio.run(_look(Context(params, True, options)))
    except MissingLibraryError as exc:
        raise AnsibleParserError(module.missing_library(exc.library)) from exc
    except NatsError as exc:
        raise AnsibleParserError(module.safe_line(" ".join([str(exc), *overrides]))) from exc
    return {"hosts": [module.safe_values(one) for one in found.found], "warnings": [*overrides, *_warnings(found)]}


async def _look(context: Context) -> Hosts:
    async with watching(context) as watch:
        return await watch.hosts()


def _warnings(found: Hosts) -> t.Iterator[str]:
    for name in found.twins:
        yield module.safe_line(
            f"More than one server is named {name}. Only the first was added to the inventory. Use unique server "
            "names, or set domain if the servers are in different JetStream domains."
        )


def host_name(facts: Json) -> str:
    """The host for a server: its name, without what Ansible or ssh would take for something else.

    Whoever runs a leafnode chooses its name. It may contain a template or begin like an option of ssh.
    """
    name = _ODD.sub("_", str(facts["name"] or facts["peer"]))
    return f"nats_{name}" if name[:1] in "-." or name.lower() in _RESERVED else name


def is_plain(text: str) -> bool:
    """Whether Ansible can find no template in the text, alone or beside another one."""
    return _PLAIN.fullmatch(text) is not None


def groups(facts: Json) -> list[str]:
    """The groups of a server. Those with odd characters still have to be made safe."""
    online = facts["state"] == "online"
    found = ["servers", f"state_{facts['state']}"]
    found += [f"{name}_{facts[name]}" for name in ("cluster", "domain", "version") if facts[name]]
    found += [f"tag_{tag}" for tag in facts["tags"]]
    found += [name for name in ("meta_leader", "leafnode") if facts[name]]
    if online:
        found.append("jetstream_on" if facts["jetstream"] else "jetstream_off")
    return [PREFIX + name for name in found]


def variables(facts: Json) -> Json:
    """The host variables of a server. Addresses that are not known are left out, so that `default` works."""
    return {PREFIX + name: value for name, value in facts.items() if value or not name.endswith("address")}
