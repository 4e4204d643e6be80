# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that saves the streams on a dead server's disk."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._base.paths import SALVAGED, is_address, main_repository
from .._base.text import count_of, listing
from .._nats.errors import OptionsError
from .._repository.errors import BackupError
from .._repository.local.directory import normal_path
from .._repository.results import result_json
from .._repository.selection import Selector
from .._sandbox.salvage import (
    Destination,
    RepositoryDestination,
    Salvaged,
    SalvageOptions,
    Stored,
    account_name,
    chosen,
    plan_salvage,
    salvage,
    store_root,
    stored_streams,
    with_replicas_known,
)
from .._sandbox.server import ServerError, find_program, program_version
from .argspec import OPENS, PROGRESS, ArgumentSpec, named, positive
from .module import Context, Outcome
from .shared.repository import open_repository
from .shared.sentences import backup_sentence

SALVAGE = ArgumentSpec(
    {
        "store_dir": {"type": "path", "required": True},
        "path": {"type": "path", "required": True},
        "server_binary": {"type": "str", "default": "nats-server"},
        "account_names": {"type": "dict", "default": {}},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "encryption_key": {"type": "str", "no_log": True},
        "cipher": {"type": "str", "choices": ["chachapoly", "aes"], "default": "chachapoly"},
        "start_timeout": {"type": "float", "default": 120.0},
        "replicated": {"type": "bool", "default": False},
        **OPENS,
        **PROGRESS,
    }
)


async def salvage_store(context: Context) -> Outcome:
    """The work of jetstream_salvage."""
    params, path = context.params, context.params["path"]
    if not is_address(path):
        return await _salvage(context, Destination(normal_path(path)))
    from .._repository.remote.outline import scratch_account  # noqa: PLC0415  it loads slowly

    if main_repository(path) == path.rstrip("/"):
        raise OptionsError(
            f"In an object store, path must be <repository>/{SALVAGED}/<name>. Anywhere else, the salvaged streams "
            "would be treated as the account's newest backup."
        )
    with scratch_account("", "salvage") as scratch:
        into = RepositoryDestination(path.rstrip("/"), f"{scratch}/store", lambda one: open_repository(one, params))
        return await _salvage(context, into)


async def _salvage(context: Context, into: Destination) -> Outcome:
    params = context.params
    positive(params, "start_timeout")
    names = {str(key): str(value) for key, value in params["account_names"].items()}
    if not all(names.values()):
        raise OptionsError("account_names contains an empty account name. Specify the name, or remove the entry.")
    options = SalvageOptions(
        binary=params["server_binary"],
        names=names,
        streams=named(params),
        key=params["encryption_key"] or "",
        cipher=params["cipher"],
        start_timeout=params["start_timeout"],
        replicated=params["replicated"],
    )
    root, path = store_root(normal_path(params["store_dir"])), into.path
    if (path + "/").startswith(root + "/"):
        raise OptionsError(
            f"path {path} is inside the store directory, which must not be modified. Choose another path."
        )
    try:
        version = await asyncio.get_running_loop().run_in_executor(
            None, lambda: program_version(find_program(options.binary))
        )
        stored = stored_streams(root)
        selector = Selector((one.stream for one in stored), options.streams)
        options = dataclasses.replace(options, streams=selector.streams)
        stored = await with_replicas_known(root, stored, options)
        wanted = chosen(stored, options)
        if not stored:
            raise BackupError(f"No streams found in {root}. Check store_dir.", error="store_invalid")
        _require_key(root, wanted, options)
        results = await (plan_salvage if context.check_mode else salvage)(root, into, wanted, options)
    except ServerError as exc:
        raise BackupError(exc.message, error=exc.error) from exc
    streams = _planned(wanted, results, options) if context.check_mode else [_done(one) for one in results]
    values = {
        "path": path,
        "version": version,
        "streams": streams,
        "left_out": [_left_out(one, options) for one in stored if not options.takes(one)],
    }
    changed = any(one["status"] in ("would_salvage", "transferred") for one in streams)
    warnings = (
        *selector.warnings(),
        *(
            note.reworded(f"{one.account}: {note}", account=one.account)
            for one in results
            for note in one.result.warnings
        ),
    )
    sentence = backup_sentence(streams, context.took, verbs=("Salvaged", "salvage"))
    return Outcome(changed, values, warnings=warnings, failure=_failure(results), sentence=sentence)


def _require_key(root: str, wanted: t.Sequence[Stored], options: SalvageOptions) -> None:
    encrypted = [one for one in wanted if one.encrypted]
    if encrypted and not options.key:
        raise BackupError(
            f"Encryption is enabled for {count_of(len(encrypted), len(wanted), 'stream')} in {root}. Set "
            "encryption_key and cipher to the values in the jetstream block of the server configuration.",
            error="store_encrypted",
        )


def _planned(
    wanted: t.Sequence[Stored], looked: t.Sequence[Salvaged], options: SalvageOptions
) -> list[dict[str, t.Any]]:
    settled = {(one.account, one.result.stream): one for one in looked if not one.result.changed}
    found = [(one, settled.get((account_name(options, one.account), one.stream))) for one in wanted]
    return [_done(known) if known else _would(one, options) for one, known in found]


def _would(one: Stored, options: SalvageOptions) -> dict[str, t.Any]:
    return {
        "account": account_name(options, one.account),
        "stream": one.stream,
        "status": "would_salvage",
        "bytes": one.size,
        "consumers": len(one.consumers),
    }


def _done(one: Salvaged) -> dict[str, t.Any]:
    return {"account": one.account, **result_json(one.result)}


def _left_out(one: Stored, options: SalvageOptions) -> dict[str, t.Any]:
    values = dataclasses.asdict(one)
    return {
        "account": account_name(options, one.account),
        **{key: values[key] for key in ("stream", "replicas")},
        "consumers": list(one.consumers),
    }


def _failure(results: t.Sequence[Salvaged]) -> BackupError | None:
    bad = [one for one in results if one.result.status == "failed"]
    if not bad:
        return None
    keyless = [one for one in bad if getattr(one.result.failure, "error", "") == "store_encrypted"]
    reasons = [f"{one.account} > {one.result.reason}" for one in bad if one not in keyless][:5]
    if keyless:
        names = listing((f"{one.account} > {one.result.stream}" for one in keyless), 5)
        reasons.insert(0, f"encryption_key does not decrypt {names}.")
    if len(keyless) == len(results):
        return BackupError(
            f"Could not salvage any stream: {reasons[0]} Use the key from the server configuration.",
            error="store_encrypted",
        )
    text = " ".join(reasons)
    return BackupError(
        f"Could not salvage {count_of(len(bad), len(results), 'stream')}. {text}", error="salvage_incomplete"
    )
