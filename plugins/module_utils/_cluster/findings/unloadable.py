# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams that a server has on its disk but does not serve; pure.

To clients such a stream looks deleted, or offline. It is not lost, but a restore deletes its files. So this finding
replaces all others about the stream.

A standalone server skips a stream whose `meta.inf` it cannot read, decrypt or apply, and only its health check names
it. A cluster takes the configuration from its meta group, and fails only if it cannot open the store. From 2.11, a
stream that needs a newer server stays listed, as offline.
"""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._base.paths import is_address, is_transient
from ..._nats.release_lines import ServerText
from ..picture.model import Picture, Server
from ..picture.views import Json
from .finding import CRITICAL, POSITION_LOST, Finding

_NOT_RECOVERED, _STORE_FAILED, _NO_ACCOUNT, _OFFLINE = "not_recovered", "store_failed", "account_unknown", "offline"
_CAUSES = {
    ServerText.NOT_RECOVERED: _NOT_RECOVERED,
    ServerText.STORE_FAILED: _STORE_FAILED,
    ServerText.ACCOUNT_UNRESOLVED: _NO_ACCOUNT,
}
_REQUIRED_LEVEL = "_nats.req.level"


@dataclasses.dataclass(frozen=True)
class Unloadable:
    """`reason`: the server's words. `server` and `directory` are empty if only the account has seen the stream."""

    account: str
    account_id: str
    stream: str
    cause: str
    reason: str
    server: str = ""
    directory: str = ""

    @property
    def label(self) -> str:
        return f"{self.account} > {self.stream}"

    @property
    def detail(self) -> str:
        files = f"The stream's files are in {self.directory}" if self.directory else "The stream still exists"
        return f"{files}, but {self.server or 'its server'} cannot load it. The server reports: {self.reason}."


def unloadable_in(picture: Picture, expected: t.Iterable[str] = ()) -> list[Unloadable]:
    """What the system account sees. A replica does not count if another server has the stream.

    `expected`: labels of streams. A server that does not know an account names only the account.
    """
    live = {one.label for one in picture.streams}
    known = [label.rpartition(" > ") for label in expected]
    found = []
    for server in picture.servers:
        for account_id, stream, error in server.health_errors:
            cause = next((cause for text, cause in _CAUSES.items() if text in error), "")
            names = {account_id, picture.accounts.get(account_id)}
            streams = [stream] if stream else [name for account, _between, name in known if account in names]
            # A server renames the directory of a deleted stream to `.<name>`, and removes it in the background.
            streams = [one for one in streams if cause and not (one.startswith(".") or is_transient(one))]
            found += [_on(picture, server, account_id, one, cause, error) for one in streams]
    return [*(one for one in found if one.label not in live), *_too_new(picture)]


def _too_new(picture: Picture) -> t.Iterator[Unloadable]:
    """A standalone server reports such a stream as empty, and itself as healthy."""
    ids = {name: account_id for account_id, name in picture.accounts.items()}
    for stream in () if picture.meta else picture.streams:
        level = str((stream.config.get("metadata") or {}).get(_REQUIRED_LEVEL))
        for server in map(picture.server, stream.copies):
            if not stream.last_seq and level.isdecimal() and 0 < server.api_level < int(level):
                reason = f"required API level: {level}, current API level: {server.api_level}"
                yield _on(picture, server, ids.get(stream.account, stream.account), stream.name, _OFFLINE, reason)


def _on(picture: Picture, server: Server, account_id: str, stream: str, cause: str, reason: str) -> Unloadable:
    account, directory = picture.accounts.get(account_id, account_id), f"{server.store_dir}/{account_id}/streams"
    return Unloadable(account, account_id, stream, cause, reason, server.label, f"{directory}/{stream}")


def offline(account: str, account_id: str, reasons: t.Mapping[str, str], server: str = "") -> list[Unloadable]:
    """From the field `offline` of an account's stream list."""
    return [Unloadable(account, account_id, name, _OFFLINE, why, server) for name, why in sorted(reasons.items())]


def configure(command: str, stream: str, backup: str) -> str:
    """How to give a stream the configuration in its backup, with this command of the `nats` CLI."""
    if not backup or is_address(backup):
        return "use the application's declaration, or the config that jetstream_backup_info returns"
    return f"{command} {shlex.join([stream, '--config', f'{backup}/manifest.json'])}"


def _remedy(one: Unloadable, backup: str) -> str:
    server = one.server or "its server"
    if one.cause == _OFFLINE:
        return f"Upgrade {server} to the version that it ran before. Do not delete the stream."
    if one.cause == _NO_ACCOUNT:
        return f"Configure the account again, and restart {server}. If the account was deleted, remove its directory."
    first = (
        f"Copy that directory to a safe place, then find the cause in the log of {server}. If the encryption key, "
        f"the limits or the file permissions have changed, revert that and restart {server}."
    )
    if one.cause == _STORE_FAILED:
        return f"{first} If the files are beyond repair, delete the stream, and restore its backup."
    create = configure("nats stream add", one.stream, backup)
    return (
        f"{first} If meta.inf or meta.sum is damaged, delete both, and create the stream again, which loads its "
        f"messages: {create}. Then restart {server} to load the consumers. If the files are beyond repair, move the "
        "directory out of the store, and restore the backup."
    )


def values(one: Unloadable, backup: str = "") -> Json:
    """An entry of the result `unloadable_streams`. `backup`: the directory of the stream's backup."""
    return {**dataclasses.asdict(one), "name": one.label, "detail": one.detail, "remedy": _remedy(one, backup)}


def instead_of(found: t.Iterable[Finding], unloadable: t.Iterable[Unloadable]) -> tuple[list[Finding], list[Json]]:
    """The findings, with one for each of these streams in place of its others; and the result `unloadable_streams`."""
    streams = {one.label: one for one in unloadable}
    kept, backups = [], dict[str, str]()
    for finding in found:
        about = {label if label in streams else label.rpartition(" > ")[0] for label in finding.objects}
        if about and about <= streams.keys():
            backups.update(
                dict.fromkeys(about if finding.backup and finding.id != POSITION_LOST else (), finding.backup)
            )
        else:
            kept.append(finding)
    own = []
    for label, one in sorted(streams.items()):
        remedy = _remedy(one, backups.get(label, ""))
        own.append(Finding("stream_unloadable", CRITICAL, (label,), one.detail, remedy))
    return [*own, *kept], [values(one, backups.get(label, "")) for label, one in sorted(streams.items())]
