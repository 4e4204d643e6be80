# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Packs this collection for a backup host. One archive is much faster to copy than its hundreds of files."""

from __future__ import annotations

import gzip
import hashlib
import io
import pathlib
import tarfile
import zipfile

from ansible import release
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import Kind, read_bytes

COLLECTION = pathlib.Path(__file__).parents[3]
SOURCE = Kind("source file", None, follow=True)
_INSTALLED = pathlib.PurePath("ansible_collections/natsops/jetstream")
# Not whole directories: a checkout has caches, and earlier releases have left backups beside the playbooks.
_CONTENT = (
    *("LICENSE", "MANIFEST.json", "galaxy.yml", "meta/*"),
    *("playbooks/**/*.yml", "plugins/**/*.py", "plugins/**/*.yml", "roles/*/*/*"),
)
# Fixed, so that the digest depends only on the content. Ansible zips modules, and zip has no dates before 1980.
_MTIME = 1_700_000_000
_ALERTS_MAIN = b"""\
import sys
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.stopped import main
if __name__ == "__main__":
    main(*sys.argv[1:])
"""


def pack(root: pathlib.Path = COLLECTION) -> tuple[str, bytes]:
    """A digest of the content, and the .tar.gz file. Everybody may read what it unpacks to."""
    files = {_INSTALLED / one.relative_to(root): one for some in _CONTENT for one in root.glob(some) if one.is_file()}
    directories = {parent for name in files for parent in name.parents if parent.name}
    packed = bytearray()
    for name in sorted({*files, *directories}):
        content = read_bytes(files[name], SOURCE) if name in files else b""
        entry = tarfile.TarInfo(str(name))
        entry.type, entry.mode = (tarfile.REGTYPE, 0o644) if name in files else (tarfile.DIRTYPE, 0o755)
        entry.size, entry.mtime = len(content), _MTIME
        packed += entry.tobuf() + content + bytes(-len(content) % tarfile.BLOCKSIZE)
    packed += bytes(2 * tarfile.BLOCKSIZE)
    return hashlib.sha256(packed).hexdigest()[:16], gzip.compress(packed, 1)


def pack_alerts() -> bytes:
    """A zip application that runs `stopped` with only the standard library, as Ansible runs a module."""
    ansible = pathlib.Path(release.__file__).parent
    sources = (
        (pathlib.PurePath("ansible"), ansible, "release.py"),
        (pathlib.PurePath("ansible"), ansible, "module_utils/**/*.py"),
        (_INSTALLED, COLLECTION, "plugins/*_utils/**/*.py"),
    )
    files = {
        top / one.relative_to(root): read_bytes(one, SOURCE) for top, root, some in sources for one in root.glob(some)
    }
    packages = {parent / "__init__.py": b"" for name in files for parent in name.parents if parent.name}
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, content in sorted({**packages, **files, pathlib.PurePath("__main__.py"): _ALERTS_MAIN}.items()):
            archive.writestr(zipfile.ZipInfo(str(name)), content)
    return packed.getvalue()
