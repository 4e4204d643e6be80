# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that writes a live account as YAML."""

from __future__ import annotations

import os
import typing as t

from ..._files.names import LOCK_STREAM, PROBES
from ..._files.writing import replace_file
from ..._nats.errors import OptionsError
from ..._nats.session import Session
from ..._repository.directory import normal_path, os_errors
from ..._repository.disk import make_directories
from ..._repository.selection import require_matches, selected
from ..._site.records import BUCKET
from ..._state.export import exported
from ..._text.amounts import count
from ..argspec import ArgumentSpec, named
from ..module import Context, Outcome
from .files import is_current, stale_files, text_of, texts

#: Which streams of an account count.
CHOSEN: dict[str, t.Any] = {
    "streams": {"type": "list", "elements": "str", "default": ["*"]},
    "exclude": {"type": "list", "elements": "str", "default": []},
}
ACCOUNT_EXPORT = ArgumentSpec(
    {
        "path": {"type": "path"},
        "layout": {"type": "str", "choices": ["account", "streams"], "default": "account"},
        **CHOSEN,
    }
)
#: The files have no secrets, and people and version control read them.
_MODE = 0o644


#: The buckets that this collection creates when it needs them: for locks, and about a second site. And trial
#: streams: a killed run can leave one, which the next run removes.
OWN = (LOCK_STREAM, f"KV_{BUCKET}", PROBES)


def chooser(params: t.Mapping[str, t.Any]) -> t.Callable[[str], bool]:
    """Whether a stream counts, by its name. Raises OptionsError."""
    streams, exclude = named(params), [*params["exclude"], *OWN]
    return lambda name: selected(name, streams, exclude)


async def account_export(context: Context) -> Outcome:
    """The work of jetstream_account_export."""
    from ..._apply.live import live_account  # noqa: PLC0415  it loads slowly

    params = context.params
    wanted = chooser(params)
    path = _place(params["path"], params["layout"])
    async with Session(context.connection) as session:
        live = (await session.run(lambda js: live_account(js, wanted))).streams
        line = session.js.line
    require_matches(live, named(params))
    account = exported([one.lasting for one in live.values()], line)
    files = texts(account, path, params["layout"]) if path else {}
    everything = params["streams"] == ["*"] and not params["exclude"]
    stale = stale_files(path, files) if path and params["layout"] == "streams" and everything else []
    before = {name: text_of(name) for name in (*files, *stale)}
    changed = [name for name in before if not is_current(before[name], files.get(name))]
    if not context.check_mode:
        with os_errors(path):
            for name in changed:
                _write(name, files.get(name))
    consumers = sum(len(one.consumers) for one in live.values())
    left_out = sum(len(one.every) for one in live.values()) - consumers
    summary = {
        "streams": len(live),
        "consumers": consumers,
        "consumers_left_out": left_out,
    }
    diff = [
        {"before_header": name, "after_header": name, "before": before[name] or "", "after": files.get(name, "")}
        for name in changed
    ]
    what = f"{count(summary['streams'], 'stream')} and {count(summary['consumers'], 'durable consumer')}"
    rest = f" {count(left_out, 'consumer')} left out: clients or servers create them again." if left_out else ""
    if not path:
        sentence = f"Read {what}."
    elif not changed:
        sentence = f"{path} is current: {what}."
    else:
        sentence = f"{'Would write' if context.check_mode else 'Wrote'} {what} to {path}."
    values = {"declared": account, "files": sorted(files), "removed": stale, "summary": summary}
    return Outcome(bool(changed), values, diff=diff, sentence=f"{sentence}{rest}")


def _place(given: str | None, layout: str) -> str:
    """The file or directory to write, without links; empty if there is none. Raises OptionsError."""
    if not given:
        return ""
    path = os.path.realpath(normal_path(given))
    if layout == "streams":
        if os.path.exists(path) and not os.path.isdir(path):
            raise OptionsError(f"path {path} is a file. With layout=streams, give a directory.")
    elif os.path.isdir(path):
        raise OptionsError(f"path {path} is a directory. Give the name of a file in it, or set layout=streams.")
    return path


def _write(path: str, text: str | None) -> None:
    if text is None:
        os.unlink(path)
        return
    make_directories(os.path.dirname(path))
    mode = os.stat(path).st_mode & 0o777 if os.path.exists(path) else _MODE
    replace_file(path, text.encode(), mode=mode)
