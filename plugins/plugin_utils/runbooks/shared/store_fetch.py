# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copies the store of a dead server from its inventory host to the managed node.

It travels in parts, so neither the server's host, whose disk may be full, nor the controller needs space for all of it.
Each state of the store gets a directory of its own, and the link `jetstream` names the newest complete one.
"""

from __future__ import annotations

import base64
import os

from ansible import constants
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import write_new

from .hosts import HostedServer, UnreachableError, hosted_server
from .modules import FILE, STAT, UNARCHIVE, Ask, checked
from .variables import ClusterVariables

_COPY = "fetched-"


def fetch(ask: Ask, own: ClusterVariables, server: str, directory: str, *, member: bool) -> bool:
    """Fetch the store unless `directory` has one. Returns true if check mode has skipped that. Raises InputError."""
    source = hosted_server(own, server)
    if not source or os.path.basename(os.path.normpath(directory)) == "jetstream":
        return False
    link = f"{directory}/jetstream"
    present = checked(ask(STAT, {"path": link}))["stat"]
    earlier = present.get("lnk_target", "")
    # A server that has started after its removal has emptied its store.
    if present["exists"] and not (earlier.startswith(_COPY) and member):
        return False
    if not source.host.variable("jetstream_store_dir"):
        if earlier:
            return False
        raise InputError(
            f"Nothing was changed: {directory} does not contain a nats-server store. Mount or copy the store there. "
            f"To fetch it automatically, set jetstream_store_dir for host {source.host.name}."
        )
    try:
        fingerprint = source.read()["fingerprint"]
    except UnreachableError as exc:
        if earlier:
            return False
        raise InputError(f"Nothing was changed. {exc} Mount the store of {server} at {directory}.") from None
    name = f"{_COPY}{fingerprint}"
    if name == earlier:
        return False
    if own["check_mode"]:
        return True
    target = f"{directory}/{name}"
    checked(ask(FILE, {"path": target, "state": "directory", "mode": "0700"}))
    try:
        _transfer(ask, source, fingerprint, target)
    except InputError:
        # It may have filled the disk.
        ask(FILE, {"path": target, "state": "absent"})
        raise
    checked(ask(FILE, {"path": link, "src": name, "state": "link", "follow": False}))
    return False


def _transfer(ask: Ask, source: HostedServer, fingerprint: str, target: str) -> None:
    first: int | None = 0
    while first is not None:
        Display().display(f"Fetching the store from {source.host.name} (files copied: {first})")
        part = source.read(first)
        if part["fingerprint"] != fingerprint:
            raise InputError(
                f"Nothing was changed: {source.host.name}:{part['store']} was modified during the copy. Stop and "
                "disable the service that writes to it, and rerun the runbook."
            )
        # Ansible removes this directory at the end of the run.
        archive = os.path.join(constants.DEFAULT_LOCAL_TMP, f"store-{os.getpid()}.tar.gz")
        write_new(archive, base64.b64decode(part["content"]))
        checked(ask(UNARCHIVE, {"src": archive, "dest": target}))
        os.unlink(archive)
        first = part["next"]
