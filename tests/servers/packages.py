# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Programs that tests need, installed into the cache from conda-forge, npm or Debian. None needs root."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from servers.binaries import BinaryError, cache_dir, fetching, requested


def from_conda(package: str, version: str, file: str) -> Path:
    """Return a file of a package of conda-forge, which is installed into the cache first. Raises BinaryError."""
    command = ["micromamba", "create", "-y", "-q", "-c", "conda-forge", f"{package}={version}", "-p"]
    return _installed(command, f"{package}-{version}", file)


def from_npm(package: str, version: str, file: str) -> Path:
    """The same with a package of npm, for programs that conda-forge does not have."""
    command = ["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", f"{package}@{version}", "--prefix"]
    return _installed(command, f"{package}-{version}", f"node_modules/{package}/{file}")


def debian_archive(package: str) -> Path:
    """Return the .deb file of a package of this machine's distribution, without installing it. Raises BinaryError."""
    requested.append(package)
    archive = cache_dir() / "bin" / f"{package}.deb"
    with fetching(archive.parent / f".{archive.name}.lock"):
        if archive.is_file():
            return archive
        missing = f"MISSING PROGRAM: {package} is needed"
        if not shutil.which("apt-get"):
            raise BinaryError(f"{missing}. Install it, and run this again.")
        with tempfile.TemporaryDirectory(dir=archive.parent) as scratch:
            # With lists of its own, apt-get needs no root.
            (Path(scratch) / "lists" / "partial").mkdir(parents=True)
            apt = ["apt-get", "-q", "-o", f"Dir::State::Lists={scratch}/lists", "-o", f"Dir::Cache={scratch}"]
            for words in (["update"], ["download", package]):
                done = subprocess.run(
                    [*apt, *words], cwd=scratch, capture_output=True, text=True, timeout=600, check=False
                )
            if done.returncode:
                raise BinaryError(f"{missing}, and apt-get cannot get it: {done.stderr[-500:]}")
            return next(Path(scratch).glob("*.deb")).replace(archive)


def program(name: str, package: str, version: str) -> Path:
    """Return a program of this machine, or else the one in a package of conda-forge. Raises BinaryError."""
    requested.append(package)
    found = shutil.which(name, path=f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/usr/local/sbin")
    return Path(found) if found else from_conda(package, version, f"bin/{name}")


def _installed(command: list[str], home: str, file: str) -> Path:
    requested.append(home)
    place = cache_dir() / "bin" / home
    with fetching(place.parent / f".{home}.lock"):
        if (place / file).is_file():
            return place / file
        missing = f"MISSING PROGRAM: {Path(file).name} of {home} is needed"
        if not shutil.which(command[0]):
            raise BinaryError(f"{missing}. Install {command[0]}, which gets it, and run this again.")
        done = subprocess.run([*command, str(place)], capture_output=True, text=True, timeout=600, check=False)
        if done.returncode or not (place / file).is_file():
            shutil.rmtree(place, ignore_errors=True)
            raise BinaryError(f"{missing}, and {command[0]} cannot install it: {(done.stdout + done.stderr)[-500:]}")
    return place / file


def shifted_clock(seconds: float) -> dict[str, str]:
    """The environment of a process whose wall clock is ahead by so much."""
    library = from_conda("libfaketime", "0.9.8", "lib/faketime/libfaketime.so.1")
    return {"LD_PRELOAD": str(library), "FAKETIME": f"{seconds:+}", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
