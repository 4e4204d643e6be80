# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files of a declared account. Only reading them needs a YAML library."""

from __future__ import annotations

import os
import re
import typing as t

from ..._files.errors import FileError
from ..._files.names import directory_of
from ..._files.reading import Kind, read_text
from ..._nats.errors import MissingLibraryError, OptionsError
from ..._nats.model import Json
from ..._repository.directory import normal_path
from ..._shape.versions import VERSION, too_new
from ..._state.account import DeclaredAccount, parse_account
from ..._state.buckets import LISTS
from ..._state.yaml_text import written

_FILE = Kind("declared account", 64 << 20, follow=True)
_SUFFIXES = (".yml", ".yaml")
#: The first line of every file that the export writes. In a directory, it replaces and removes only such files.
HEADER = "# Written by natsops.jetstream.jetstream_account_export. Comments are not kept.\n"
_VERSION = f"version: {VERSION}\n"


def declared_account(path: str | None, declared: t.Any) -> DeclaredAccount:
    """The account in the options C(path) (a file or a directory) or C(declared). Raises OptionsError."""
    if not path:
        return parse_account([("", declared)])
    place = normal_path(path)
    if not os.path.isdir(place):
        return parse_account([(place, _read(place))])
    names = [name for name in sorted(os.listdir(place)) if name.endswith(_SUFFIXES) and not name.startswith(".")]
    if not names:
        raise OptionsError(f"path {place} has no files whose names end in .yml. Give a file, or another directory.")
    return parse_account([(os.path.join(place, name), _read(os.path.join(place, name))) for name in names])


def _read(path: str) -> t.Any:
    try:
        text = read_text(path, _FILE)
    except FileNotFoundError:
        raise OptionsError(f"path {path} does not exist. Write one with jetstream_account_export.") from None
    except (FileError, UnicodeDecodeError) as exc:
        raise OptionsError(f"path {path} cannot be read: {exc}") from None
    return read_yaml(text, path)


def read_yaml(text: str, path: str) -> t.Any:
    """The content of a file. Values are texts, except C(true), C(false), C(null) and whole numbers.

    Older YAML also takes C(yes), C(12:30) and C(2026-01-01) for other things than texts. Raises OptionsError.
    """
    try:
        import yaml  # noqa: PLC0415  a host may have none, and only this function needs it
    except ImportError:
        raise MissingLibraryError("PyYAML is not installed", "PyYAML") from None

    base: t.Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)

    class Loader(base):  # type: ignore[misc]
        """A reader that also refuses a repeated key."""

        yaml_implicit_resolvers: t.ClassVar[dict[str, t.Any]] = {}

        def construct_mapping(self, node: t.Any, deep: bool = False) -> t.Any:
            seen = set()
            for key, _value in node.value:
                if key.value in seen and key.tag != "tag:yaml.org,2002:merge":
                    raise yaml.constructor.ConstructorError(None, None, f"{key.value} is there twice", key.start_mark)
                if isinstance(key.value, str):
                    seen.add(key.value)
            return super().construct_mapping(node, deep)

    for tag, pattern, first in (
        ("bool", "true|false", "tf"),
        ("int", "0|-?[1-9][0-9]*", "-0123456789"),
        ("null", "~|null|", ["~", "n", ""]),
        ("merge", "<<", "<"),
    ):
        Loader.add_implicit_resolver(f"tag:yaml.org,2002:{tag}", re.compile(f"^(?:{pattern})$"), list(first))
    try:
        return yaml.load(text, Loader)  # noqa: S506  it is a safe loader
    except yaml.MarkedYAMLError as exc:
        mark = exc.problem_mark or exc.context_mark
        where = f" in line {mark.line + 1}" if mark else ""
        raise OptionsError(f"{path} is not YAML{where}: {exc.problem or exc.context}.") from None
    except (yaml.YAMLError, RecursionError) as exc:
        raise OptionsError(f"{path} is not YAML: {str(exc).splitlines()[0]}.") from None


def texts(account: Json, path: str, layout: str) -> dict[str, str]:
    """The text of each file for the content of an account, by path. C(layout): C(account) or C(streams)."""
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
    return f"{prefix}{directory_of(str(entry.get('name') or entry['bucket']))}.yml"


def stale_files(path: str, kept: t.Collection[str]) -> list[str]:
    """Files in a directory that an earlier export wrote for streams that do not exist any more."""
    if not os.path.isdir(path):
        return []
    places = [os.path.join(path, name) for name in sorted(os.listdir(path)) if name.endswith(".yml")]
    return [place for place in places if place not in kept and (text_of(place) or "").startswith(HEADER)]


def is_current(before: str | None, text: str | None) -> bool:
    """Whether a file has this text already. One of 1.0.0 is not written again only for its version."""
    return before == text or (text is not None and before == text.replace(HEADER + _VERSION, HEADER, 1))


def text_of(path: str) -> str | None:
    """The text of a file, C(None) if there is none. Raises OptionsError if it is of a newer version."""
    try:
        text = read_text(path, _FILE, "replace")
    except FileNotFoundError:
        return None
    version = re.search(r"^version: *([0-9]+)", text, re.MULTILINE)
    if version and (newer := too_new({"version": version[1]}, path)):
        raise OptionsError(newer, error="newer_version")
    return text
