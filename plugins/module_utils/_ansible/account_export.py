# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that writes a live account as YAML."""

from __future__ import annotations

import os
import re
import typing as t

from .._base.files import make_directories, read_text, replace_file
from .._base.lookup import exists, is_dir
from .._base.paths import account_directory_name, is_transient
from .._base.shapes import VERSION, too_new
from .._base.text import count
from .._declared.buckets import LISTS
from .._declared.export import exported, written
from .._declared.files import FILE
from .._nats.api import JetStream
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._nats.session import Session
from .._repository.local.directory import normal_path, os_errors
from .._repository.selection import Selector
from .._sites.records import BUCKET
from .argspec import ArgumentSpec, named
from .module import Context, Outcome

if t.TYPE_CHECKING:
    from .._declared.live import LiveAccount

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
#: The first line of every file that the export writes. In a directory, it replaces and removes only such files.
HEADER = "# Written by natsops.jetstream.jetstream_account_export. Comments are not kept.\n"
_VERSION = f"version: {VERSION}\n"


def chooser(selector: Selector) -> t.Callable[[str], bool]:
    """Whether a stream counts, by its name. Those that this collection creates when it needs them do not."""
    return lambda name: name in selector and not is_transient(name) and name != f"KV_{BUCKET}"


async def chosen_account(
    session: Session, params: t.Mapping[str, t.Any], declared: t.Collection[str] = ()
) -> tuple[Selector, LiveAccount]:
    """What streams and exclude choose among the live streams and the declared ones, and the live ones of those."""
    from .._declared.live import live_account  # noqa: PLC0415  it loads slowly

    async def read(js: JetStream) -> tuple[Selector, LiveAccount]:
        found = await js.streams()
        selector = Selector({*found.names, *declared}, params["streams"], params["exclude"])
        return selector, await live_account(js, found, chooser(selector))

    return await session.run(read)


async def account_export(context: Context) -> Outcome:
    """The work of jetstream_account_export."""
    params = context.params
    named(params)
    path = _place(params["path"], params["layout"])
    async with Session(context.connection) as session:
        selector, chosen = await chosen_account(session, params)
        live, line = chosen.streams, session.js.line
    Selector(live, selector.named).require_named()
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
    rest = f" Omitted {count(left_out, 'consumer')} that clients or servers recreate." if left_out else ""
    if not path:
        sentence = f"Read {what}."
    elif not changed:
        sentence = f"{path} is up to date: {what}."
    else:
        sentence = f"{'Would write' if context.check_mode else 'Wrote'} {what} to {path}."
    values = {"declared": account, "files": sorted(files), "removed": stale, "summary": summary}
    return Outcome(bool(changed), values, diff=diff, warnings=selector.warnings(), sentence=f"{sentence}{rest}")


def _place(given: str | None, layout: str) -> str:
    """The file or directory to write, without links; empty if there is none. Raises OptionsError."""
    if not given:
        return ""
    path = os.path.realpath(normal_path(given))
    if layout == "streams":
        if exists(path, follow=True) and not is_dir(path):
            raise OptionsError(f"path {path} is a file, but layout=streams requires a directory.")
    elif is_dir(path):
        raise OptionsError(f"path {path} is a directory. Specify a file, or set layout=streams.")
    return path


def _write(path: str, text: str | None) -> None:
    if text is None:
        os.unlink(path)
        return
    make_directories(os.path.dirname(path))
    mode = os.stat(path).st_mode & 0o777 if exists(path, follow=True) else _MODE
    replace_file(path, text.encode(), mode=mode)


# ------------------------------------------------------------
# The files that the export writes.


def texts(account: Json, path: str, layout: str) -> dict[str, str]:
    """The text of each file for the content of an account, by path. `layout`: `account` or `streams`."""
    if layout == "account":
        return {path: HEADER + _VERSION + written(account)}
    rest = {name: value for name, value in account.items() if name not in LISTS}
    return {
        os.path.join(path, _file_name(entry, name)): HEADER + _VERSION + written({**rest, name: [entry]})
        for name in LISTS
        for entry in account.get(name) or ()
    }


def _file_name(entry: Json, kind: str) -> str:
    """The file of one stream or bucket. The names of a stream and of a bucket can be equal."""
    prefix = {"kv_buckets": "kv.", "object_buckets": "object."}.get(kind, "")
    return f"{prefix}{account_directory_name(str(entry.get('name') or entry['bucket']))}.yml"


def stale_files(path: str, kept: t.Collection[str]) -> list[str]:
    """Files in a directory that an earlier export wrote for streams that do not exist any more."""
    if not is_dir(path):
        return []
    file_paths = [os.path.join(path, name) for name in sorted(os.listdir(path)) if name.endswith(".yml")]
    return [
        file_path for file_path in file_paths if file_path not in kept and (text_of(file_path) or "").startswith(HEADER)
    ]


def is_current(before: str | None, text: str | None) -> bool:
    """Whether a file has this text already. One of 1.0.0 is not written again only for its version."""
    return before == text or (text is not None and before == text.replace(HEADER + _VERSION, HEADER, 1))


def text_of(path: str) -> str | None:
    """The text of a file, `None` if there is none. Raises OptionsError if it is of a newer version."""
    try:
        text = read_text(path, FILE, strict=False)
    except FileNotFoundError:
        return None
    version = re.search(r"^version: *([0-9]+)", text, re.MULTILINE)
    if version and (newer := too_new({"version": version[1]}, path)):
        raise OptionsError(newer, error="newer_version")
    return text
