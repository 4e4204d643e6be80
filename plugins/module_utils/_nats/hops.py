# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the size of messages that travel over several servers. Each server has its own limit."""

from __future__ import annotations

from .api import JetStream

# Every server is expected to accept this size. Only the first server reports its limit. If a leaf node sends more than
# its hub accepts, the hub closes the connection of the leaf node, for all clients.
FAR = 64 * 1024


def is_far(js: JetStream) -> bool:
    """Return whether data passes through a leaf node or an imported API."""
    options, info = js.connection.options, js.connection.info
    if options.domain or options.api_prefix:
        return True
    return js.domain != str(info.get("domain") or "") or not info.get("jetstream")


def chunk_size(js: JetStream, wanted: int, usual: int) -> int:
    """Return the size of a chunk in bytes: `wanted` if it is not 0, else `usual` or less."""
    most = wanted or (FAR if is_far(js) else usual)
    return max(min(most, js.connection.max_payload), 1)


def suspicion(js: JetStream, size: int) -> str:
    """Return a hint for errors when data stopped on a path over several servers. Empty for a direct connection."""
    if not is_far(js):
        return ""
    return (
        f" The transfer crosses a leafnode or an imported API in chunks of {size} bytes. Any server on that path "
        "with a smaller max_payload closes the link. Check the server logs for a maximum payload violation, and "
        "set chunk_size below the smallest max_payload on the path."
    )


# A server sends or accepts the first chunk immediately after its answer.
_FIRST = 5.0


def first_patience(js: JetStream, usual: float) -> float:
    """Return how many seconds to wait for the first chunk, or for its receiver."""
    return min(usual, _FIRST) if js.imported else usual


def unheard(js: JetStream) -> tuple[str, str]:
    """Return the text and word of an error for an API that answers while the data does not arrive."""
    remedy = "Use credentials for the account that owns the stream."
    word = "api_imported" if js.imported else ""
    if word:
        text = (
            f"the API at {js.connection.options.api_prefix} is imported from another account. An import carries "
            f"requests and responses, but no stream data. {remedy}"
        )
        return text, word
    text = f"an API imported from another account cannot carry stream data. {remedy} If you already do, run again."
    return text, word
