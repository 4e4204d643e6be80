# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A Python in FIPS mode can refuse every other hash than SHA-2."""

import re

from tools.checkout import ROOT


def test_the_collection_hashes_with_sha2():
    used = {
        (path.name, name)
        for folder in ("plugins", "extensions/eda")
        for path in (ROOT / folder).rglob("*.py")
        for name in re.findall(r"(?:hashlib\.|from hashlib import )([a-z]\w+)", path.read_text(encoding="utf-8"))
    }
    # S3 gets its MD5 checksum only where Python computes it.
    assert {one for one in used if one[1] not in ("sha256", "sha384", "sha512")} == {("s3.py", "md5")}
