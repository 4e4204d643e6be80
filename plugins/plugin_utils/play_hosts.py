# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Notices an inventory that the playbooks of this collection cannot honour."""

from __future__ import annotations

import contextlib
import os
import typing as t

from ansible.errors import AnsibleError
from ansible.inventory import manager
from ansible.parsing.dataloader import DataLoader
from ansible.utils.path import unfrackpath
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing

_DEFAULT_SOURCE = "/etc/ansible/hosts"


def inventory_refusal(variables: t.Mapping[str, t.Any]) -> str:
    """Why a run would not do what its inventory says; empty if it would."""
    return _unparsed_sources(variables) or _misplaced_hosts(variables)


def _unparsed_sources(variables: t.Mapping[str, t.Any]) -> str:
    """Ansible only warns of these. Without their variables, a run would use the server and login of the environment."""
    # No variable has them: `groups` and `inventory_file` do not show a source without hosts.
    data = getattr(getattr(variables.get("hostvars"), "_inventory", None), "_inventory", None)
    if not (hasattr(data, "processed_sources") and hasattr(manager, "IGNORED")):
        return ""
    parsed = set(getattr(data, "processed_sources"))  # noqa: B009 - it has no type
    named = (str(one) for one in variables.get("ansible_inventory_sources") or () if one)
    sources = (one if "," in one else unfrackpath(one, follow=False) for one in named)
    unparsed = [one for source in sources for one in _files(source) if one not in parsed and not _lists_servers(one)]
    if missing := [one for one in unparsed if one != _DEFAULT_SOURCE and not os.path.exists(one)]:
        return (
            f"The inventory {listing(missing, 3)} does not exist. Correct the path in -i, ANSIBLE_INVENTORY or "
            "ansible.cfg, or run the command in the directory of the inventory. Nothing was changed."
        )
    if broken := [one for one in unparsed if os.path.exists(one)]:
        return (
            f"Ansible could not parse the inventory {listing(broken, 3)}. Its warning above gives the reason. Correct "
            "the file, or leave it out of the inventory. Nothing was changed."
        )
    return ""


def _files(source: str) -> t.Iterator[str]:
    """What Ansible tries to parse for a source, which can be a directory."""
    if not os.path.isdir(source):
        yield source
        return
    for name in sorted(os.listdir(source)):
        if not manager.IGNORED.search(os.fsencode(name)):
            yield from _files(os.path.join(source, name))


def _lists_servers(path: str) -> bool:
    """Whether it configures our inventory plugin. That fails while the servers are down, when runbooks are needed."""
    with contextlib.suppress(AnsibleError, AttributeError):
        return bool(DataLoader().load_from_file(path).get("plugin") == "natsops.jetstream.cluster")
    return False


def _misplaced_hosts(variables: t.Mapping[str, t.Any]) -> str:
    """A refusal if one of our playbooks runs on localhost, although a host or group has natsops_hosts. Else empty."""
    if "found_natsops_hosts" not in variables or "natsops_hosts" in variables:
        return ""
    for host in variables["groups"]["all"]:
        with contextlib.suppress(AnsibleError):  # The variables of other hosts may be in a vault that is closed.
            if "natsops_hosts" in variables["hostvars"][host]:
                return (
                    f"The inventory sets natsops_hosts only for {host} or its group, where a playbook cannot read "
                    "it. Move it to the vars of the all group, or pass it with -e. Nothing was changed."
                )
    return ""
