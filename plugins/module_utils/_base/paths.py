# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Turn names of servers and files into parts of paths. Only plain names are accepted.

An account can have any name. `account_directory_name` encodes it as a plain name, and `account_of` decodes it.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import secrets
import typing as t
import unicodedata
import urllib.parse

from .files import make_directory
from .text import shown

#: The bucket with the locks of runs, and its stream. It has no backups, and nobody misses it after a loss.
LOCK_BUCKET = "natsops-locks"
LOCK_STREAM = f"KV_{LOCK_BUCKET}"
#: Prefixes in an object store, beside those of the accounts. The directory of an account never begins with a dot.
CLUSTER_RECORDS, SALVAGED = ".cluster", ".salvage"
_LONGEST = 255  # bytes; every usual file system has this limit
#: Names of files and links that this collection writes into the directory of an account or a stream.
_OURS = re.compile(r"latest|(?:backup|manifest|checked|drill)\.json|stream\.(?:tar|arc)\.s2|\d{8}T\d{6}Z(?:\.json)?")

# Only encoded names contain this.
_ENCODED = re.compile(r"%(?:[0-9A-F]{2}|~[0-9a-f]{32}$)")
#: An NKey's ID after the letter for its role: an Ed25519 public key, or the hash of an ML-DSA-44, -65 or -87 key.
KEY_ID = "(?:[A-Z2-7]{55}|PQ2[A-Z2-7]{56}|PQ3[A-Z2-7]{81}|PQ5[A-Z2-7]{107})"
_ACCOUNT_ID = re.compile(f"A{KEY_ID}")
# In bytes. Hidden directories are named after the account's directory and have longer names.
_LONGEST_ACCOUNT = 220
_KEPT = 180


class NameRefusedError(ValueError):
    """This name must not become a part of a path. `str(error)` says why."""

    error = "name_refused"


def is_address(path: str) -> bool:
    """Say whether a path is the address of an object store, such as `s3://bucket/prefix`."""
    return "://" in path


def main_repository(address: str) -> str:
    """Return the repository that an address of salvaged streams is in; any other address as it is."""
    return f"{address}/".partition(f"/{SALVAGED}/")[0].rstrip("/")


def path_of_url(path: str) -> str:
    """Return the file that the path of a `file://` address means: `%20` is a space.

    A name that exists as it is written stays so. Earlier releases made such directories, and those of accounts have
    `%XX` in their names.
    """
    found: list[str] = []
    for name in path.split("/"):
        meant = urllib.parse.unquote(name)
        stays = meant == name or meant in (".", "..") or re.search("[/\0\ufffd]", meant)
        found.append(name if stays or os.path.lexists("/".join((*found, name))) else meant)
    return "/".join(found)


def wrong_in_name(name: object, *, ours: bool = False) -> str:
    """Say why a name is not plain, as a phrase that follows "its name". Return an empty text for a plain name.

    `ours` also accepts the names of files that this collection writes. Use it for directories that are only read.
    """
    if not isinstance(name, str):
        return "is not a string"
    if not name:
        return "is empty"
    if name in (".", ".."):
        return "refers to the current or parent directory"
    if "/" in name or "\\" in name or os.sep in name:
        return "contains a path separator"
    if name.startswith("."):
        return "starts with a dot"
    if shown(name) != name:
        return "contains non-printable characters"
    if len(os.fsencode(name)) > _LONGEST:
        return f"is longer than {_LONGEST} bytes"
    if not ours and _OURS.fullmatch(name):
        return "is reserved for this collection's own files and links"
    return ""


def child(parent: str, name: object, *, ours: bool = False) -> str:
    """Return the path of an entry in a directory. Raises NameRefusedError if the name is not plain."""
    wrong = wrong_in_name(name, ours=ours)
    if wrong:
        raise NameRefusedError(f"The name {shown(repr(name))} {wrong}.")
    return os.path.join(parent, str(name))


def is_account_id(account: str) -> bool:
    """Whether it is the ID of an account's key, which identifies the account in operator mode."""
    return _ACCOUNT_ID.fullmatch(account) is not None


def account_directory_name(account: str) -> str:
    """Return the name of an account's directory.

    It is the account's name, with `%XX` for characters that it must not have.

    Two accounts never share a directory. A long name is cut, and `%~` and a digest of the whole name follow. Raises
    NameRefusedError for an empty name.
    """
    if not account:
        raise NameRefusedError("The account name is empty.")
    name = account
    if wrong_in_name(account) or _ENCODED.search(account):
        name = _percent(account)
    if wrong_in_name(name):  # Quoting does not change dots and reserved names.
        name = f"%{ord(name[0]):02X}{name[1:]}" if name[0] != "%" else name
    if len(os.fsencode(name)) > _LONGEST_ACCOUNT:
        digest = hashlib.sha256(_bytes(account)).hexdigest()[:32]
        name = f"{re.sub('%[0-9A-F]?$', '', _percent(account)[:_KEPT])}%~{digest}"
        name = f"%2E{name[1:]}" if name.startswith(".") else name
    return name


def account_of(directory: str, known: t.Iterable[str] = ()) -> str:
    """Return the account whose directory has this name: one of the `known` names, or the decoded name.

    If the name does not come from `account_directory_name`, return it unchanged. Do not use the result in a path.
    """
    # Only a name that was cut cannot be decoded.
    for name in known if "%~" in directory else ():
        if name and account_directory_name(name) == directory:
            return name
    if not _ENCODED.search(directory):
        return directory
    try:
        name = urllib.parse.unquote(directory, errors="surrogatepass")
    except UnicodeDecodeError:
        return directory
    return name if account_directory_name(name) == directory else directory


def _percent(name: str) -> str:
    return urllib.parse.quote(_bytes(name), safe="")


def _bytes(name: str) -> bytes:
    return name.encode("utf-8", "surrogatepass")


def alike(names: t.Iterable[str]) -> dict[str, str]:
    """Return names that differ from an earlier one only in case or Unicode form, each with that earlier name."""
    first: dict[str, str] = {}
    found: dict[str, str] = {}
    for name in sorted(names):
        key = unicodedata.normalize("NFC", unicodedata.normalize("NFC", name).casefold())
        if key in first:
            found[name] = first[key]
        first.setdefault(key, name)
    return found


def tells_case(directory: str) -> bool:
    """Say whether the file system of a writable directory distinguishes upper and lower case."""
    name = f".natsops-case-{secrets.token_hex(8)}"
    place = os.path.join(directory, name)
    make_directory(place)
    try:
        return not os.path.lexists(os.path.join(directory, name.upper()))
    finally:
        with contextlib.suppress(OSError):
            os.rmdir(place)


def is_probe(stream: str) -> bool:
    """Whether it is a trial stream or reservation of a restore. Those are empty, and end with their run or the next."""
    return re.fullmatch(r"natsops_probe_[0-9a-f]{16}", stream) is not None


def is_transient(stream: str) -> bool:
    """Whether a stream is one of this collection that needs no backup, and that nobody misses."""
    return stream == LOCK_STREAM or is_probe(stream)
