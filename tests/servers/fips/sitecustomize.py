# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""With this directory on PYTHONPATH, Python and its children refuse the hashes that OpenSSL's FIPS provider lacks.

RHEL's Python still computes them with usedforsecurity=False. Stricter builds do not, and NATSOPS_FIPS=strict is one.
"""

import hashlib
import os

APPROVED = ("sha1", "sha224", "sha256", "sha384", "sha512", "sha3_", "shake_")
new = hashlib.new


def guarded(name, function):
    def construct(*data, usedforsecurity=True, **options):
        if not name.lower().startswith(APPROVED) and (usedforsecurity or os.environ.get("NATSOPS_FIPS") == "strict"):
            raise ValueError("[digital envelope routines] unsupported")
        return function(*data, **options)

    return construct


for one in ("md5", "blake2b", "blake2s", "scrypt"):
    setattr(hashlib, one, guarded(one, getattr(hashlib, one)))
hashlib.new = lambda name, *data, **options: guarded(name, new)(name, *data, **options)
