# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep what a release promises: ``python -m releases.add COMMIT [VERSION]``. It writes a directory beside this file.

`interface.json` has the public interface. `stored.tar.xz` has the files that the release wrote, and beside them what a
plain client saw (`seen.json`). `results.json` has the shape of each result and report. `backup_host.tar.xz` and
`controller_content.tar.xz` have what later versions must upgrade. VERSION overrides the commit's `galaxy.yml`.
"""

from __future__ import annotations

import io
import json
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import yaml

from releases import HERE, backup_host, interface
from releases.program import PARTS, Program
from tools import checkout


def export(commit, collections):
    """Put the files of a commit where Ansible finds a collection. Returns its version."""
    root = collections / "ansible_collections" / checkout.NAMESPACE / checkout.NAME
    packed = subprocess.run(["git", "-C", checkout.ROOT, "archive", commit], stdout=subprocess.PIPE, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(root)
    return yaml.safe_load((root / "galaxy.yml").read_text(encoding="utf-8"))["version"]


def _without_owner(entry):
    return entry.replace(uid=0, gid=0, uname="", gname="", deep=False)


def main(words):
    if len(words) not in (1, 2):
        return "Name the commit or the tag of the release: make add-release RELEASE=1.2.3"
    with tempfile.TemporaryDirectory(prefix="release-") as directory:
        collections = Path(directory) / "collections"
        declared = export(words[0], collections)
        place = HERE / (words[1] if words[1:] else declared)
        if place.exists():
            return f"{place} exists. What a release has promised never changes."
        offers, results = interface.read(collections), {}
        program = Program(collections, offers, Path(directory) / "home")
        for name, part in PARTS.items():
            print(f"{place.name}: {name}", flush=True)
            program.shapes = results[name] = {}
            part(program)
        (program.stored / "seen.json").write_text(json.dumps(program.seen), encoding="utf-8")
        instances = "role backup_host variable backup_host_instance" in offers
        installation = backup_host.record(collections, Path(directory) / "controller", instances=instances)
        place.mkdir()
        (place / backup_host.ARCHIVE).write_bytes(installation)
        with tarfile.open(place / "controller_content.tar.xz", "w:xz") as archive:
            (role,) = collections.glob("*/*/*/roles/controller_content")
            archive.add(role, role.name, filter=_without_owner)
        interface.write(offers, place / "interface.json")
        interface.write(
            {f"{part}: {step}": one for part in results for step, one in results[part].items()}, place / "results.json"
        )
        with tarfile.open(place / "stored.tar.xz", "w:xz") as archive:
            archive.add(program.stored, ".", filter=_without_owner)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
