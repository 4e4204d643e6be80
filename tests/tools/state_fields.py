# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tables of fields in docs/state.md, made from the code's own tables: `make generate` renews them."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable

from ansible_collections.natsops.jetstream.plugins.module_utils._declared.buckets import (
    KV,
    OBJECT,
    STREAM_NAMES,
    BucketKind,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import (
    CONSUMER_FIELDS,
    STREAM_FIELDS,
    Field,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import (
    unsupported_consumer_fields,
    unsupported_stream_fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

from servers.binaries import LINES
from tools import checkout

PAGE = checkout.ROOT / "docs" / "state.md"
_BLOCK = re.compile(r"(<!-- fields: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
UPDATES = {
    "free": "yes",
    "fixed": "no",
    "on": "only from `false` to `true`",
    "retention": "between `limits` and `interest`",
    "remove": "removal only",
    "birth": "no, applies at creation",
}


def since(field: str, kind: str) -> str:
    """Return the first release line that knows a field."""
    known = [
        line
        for line in LINES
        if not (unsupported_consumer_fields if kind == "consumer" else unsupported_stream_fields)(
            {field: "x" if kind == "consumer" or field not in ("mirror", "sources") else {}}, Line.of(line)
        )
    ]
    return ".".join(min(known, key=lambda line: Line.of(line).version).split(".")[:2])


def update(field: Field, kind: str) -> str:
    """Return what an update may do to a field."""
    text = UPDATES[field.update]
    if kind == "consumer" and field.update == "fixed":
        return "no, the consumer is recreated at its position"
    first = [line for line in LINES if not Line.of(line).never_updates(field.name)]
    if len(first) < len(LINES):
        oldest = min(first, key=lambda line: Line.of(line).version)
        text += f", since {'.'.join(oldest.split('.')[:2])}"
    return f"{text}; lowering can delete messages" if field.loses and field.update == "free" else text


def table(fields: Iterable[Field], kind: str) -> str:
    """Return the fields, in one row for each rule of change. The documentation of the modules has their values."""
    groups: dict[str, list[str]] = {}
    oldest = since("description", kind)
    for field in fields:
        first = since(field.name, kind)
        groups.setdefault(update(field, kind), []).append(
            f"`{field.name}`" + ("" if first == oldest else f" ({first})")
        )
    rows = [f"| {rule} | {', '.join(names)} |" for rule, names in groups.items()]
    return "\n".join(["| Updatable | Fields |", "|---|---|", *rows])


def bucket_options(kind: BucketKind) -> str:
    """Return a bucket's options, each with the field of its stream if that has another name."""
    fields = {one.name: STREAM_NAMES.get(one.name, one.name) for one in kind.options}
    return ", ".join(f"`{name}`" + ("" if name == field else f" (`{field}`)") for name, field in fields.items())


def drawn(text: str) -> str:
    """Return the page with its tables as they should be."""
    tables = {
        "stream": table(STREAM_FIELDS, "stream"),
        "consumer": table(CONSUMER_FIELDS, "consumer"),
        "buckets": f"| Bucket | Options |\n|---|---|\n| key-value | {bucket_options(KV)} |\n"
        f"| object | {bucket_options(OBJECT)} |",
    }
    return _BLOCK.sub(lambda match: f"{match[1]}\n{tables[match[2]]}\n\n{match[3]}", text)


def main() -> int:
    """Write the tables."""
    PAGE.write_text(drawn(PAGE.read_text(encoding="utf-8")), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
