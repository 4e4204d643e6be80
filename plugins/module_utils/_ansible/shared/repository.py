# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the repository that a module's options name."""

from __future__ import annotations

import contextlib
import typing as t

from ..._base.paths import is_address
from ..._base.threads import in_thread
from ..._nats.errors import OptionsError
from ..._repository.local.directory import normal_path
from ..._repository.local.repository import DirectoryRepository
from ..._repository.repository import Repository
from ..module import Outcome

Params = t.Mapping[str, t.Any]


def parse_address(given: str, local: t.Callable[[str], str] = normal_path) -> str:
    """The address of a repository in an option. `local` checks and normalizes the path of a directory."""
    return given.rstrip("/") if is_address(given) else local(given)


@contextlib.contextmanager
def open_repository(address: str, params: Params, *, brief: bool = False) -> t.Iterator[Repository]:
    """The repository of one account: a directory, or an address such as `s3://bucket/prefix/APP`.

    `brief`: for a prune, whose requests to a store must end before its mark does.
    """
    if is_address(address):
        from .store_repository import store_repository  # noqa: PLC0415  it loads slowly

        with store_repository(address, params, brief=brief).staging() as repository:
            yield repository
    else:
        if odd := [name for name in ("recipients", "metadata_recipients", "lock_days") if params.get(name)]:
            raise OptionsError(
                f"{odd[0]} applies only to a remote repository, but path is a local directory. Set it on "
                "jetstream_backup_copy instead."
            )
        yield DirectoryRepository(normal_path(address))


async def in_repository(address: str, params: Params, work: t.Callable[[Repository], t.Awaitable[Outcome]]) -> Outcome:
    """Do a module's `work` in a repository, which is opened in a thread."""
    with contextlib.ExitStack() as opened:
        repository = await in_thread(lambda _stop: opened.enter_context(open_repository(address, params)))
        return await work(repository)
