# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Certificates and keys in PEM, as people save and paste them: indented, in one line, or in UTF-16."""

from __future__ import annotations

import errno
import re
import typing as t

from .files import CERTIFICATE, FileError, plain_path, read_bytes, read_text

# A block begins a line, or follows another one. So one that is commented out stays out.
_BLOCK = re.compile(
    r"""(?:^[^\S\n]*["']?|(?<=-----)(?:[^\S\n]|\\n)*)-----BEGIN ([A-Z0-9 ]+)-----((?:[^-]|-(?!-))*)-----END \1-----""",
    re.MULTILINE,
)
_GAPS = re.compile(r"\s+|\\[rn]")
_WIDTH = 64
# DER and PKCS #12 begin with a sequence that has a long length.
_BINARY = re.compile(rb"\x30[\x80-\x84]")
_TO_PEM = {"CERTIFICATE": "openssl x509 -inform der", "PRIVATE KEY": "openssl pkey -inform der"}


def blocks(text: str) -> list[str]:
    """Return the blocks in a text, each as OpenSSL writes it."""
    return [_block(label, body) for label, body in _BLOCK.findall(text)]


def _block(label: str, body: str) -> str:
    if ":" in body:  # The headers of an encrypted key need their lines.
        lines = [line.strip() for line in body.strip().split("\n")]
    else:
        data = _GAPS.sub("", body)
        lines = [data[start : start + _WIDTH] for start in range(0, len(data), _WIDTH)]
    return "\n".join((f"-----BEGIN {label}-----", *lines, f"-----END {label}-----\n"))


def pem_text(path: str, needed: t.Literal["CERTIFICATE", "PRIVATE KEY"] = "CERTIFICATE") -> str:
    """Return the blocks of a file. Raises FileNotFoundError, and FileError if none of them is of the needed kind."""
    found = blocks(read_text(path, CERTIFICATE, strict=False))
    if any(block.partition("\n")[0].endswith(f"{needed}-----") for block in found):
        return "".join(found)
    if _BINARY.match(read_bytes(path, CERTIFICATE)):
        remedy = f"Convert it with `{_TO_PEM[needed]}`, or with `openssl pkcs12` if it is a .pfx or .p12 file"
        raise FileError(errno.EILSEQ, "it is in a binary format, not PEM", path, remedy)
    # With its dashes, the line would be masked as the start of a secret.
    reason = f"it contains no complete BEGIN {needed} block"
    raise FileError(errno.EILSEQ, reason, path, "Check that it is the correct file and was copied completely")


def pem_path(path: str, needed: t.Literal["CERTIFICATE", "PRIVATE KEY"] = "CERTIFICATE") -> str:
    """The same as a path, for libraries that open the file by themselves."""
    text = pem_text(path, needed)
    return plain_path(path, CERTIFICATE, lambda _saved: text)
