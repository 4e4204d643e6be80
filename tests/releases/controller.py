# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role controller_content of earlier releases, to upgrade from what they have put into AWX."""

import tarfile
from pathlib import Path

from releases import HERE

RELEASES = sorted(path.parent.name for path in HERE.glob("*/controller_content.tar.xz"))


def role(release: str, directory: Path) -> Path:
    """Unpack the role, and return its path."""
    with tarfile.open(HERE / release / "controller_content.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(directory)
    return directory / "controller_content"
