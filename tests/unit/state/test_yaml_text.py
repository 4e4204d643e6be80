# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the collection writes as YAML, PyYAML, Ansible and the collection read back."""

from __future__ import annotations

from typing import Any

import pytest
import yaml
from ansible.parsing.dataloader import DataLoader
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.documents import documents, guessed
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.export import written
from hypothesis import given
from hypothesis import strategies as st

ODD = (
    *("yes", "No", "on", "~", "null", ".inf", "=", "<<", "y", "true", "1e3", "0x1f", "012", "1:30", "2026-01-01"),
    *(
        "{{ x }}",
        "{% x %}",
        "{# x #}",
        "#jinja2:variable_start_string:'['\n[ 7*7 }}",
        "{{" + "k" * 600,
        "- :",
        "a: b",
        "a #b",
        "# a",
        "!x",
        "&a",
        "*a",
        "%a",
        "`",
        "@",
        "x:",
        "'",
        "a'b",
        '"',
        "\\",
    ),
    *(
        "\u2028",
        "\x85",
        "\ufeff",
        "\x00",
        "\x7f",
        " a",
        "a ",
        "a  b",
        "---",
        "...",
        "? a",
        "|",
        ">",
        "",
        "\n",
        "a\nb\n",
    ),
    *("12ms", "1_000", "10m", "1h30m", "10GiB", "orders.>", "$KV.a.>", "é", "名前", "🚀", "k" * 1500, "é" * 600),
)
TEXTS = st.text(st.characters(exclude_categories=["Cs"])) | st.sampled_from(ODD)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | TEXTS,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXTS, inner, max_size=4),
    max_leaves=12,
)


@given(st.dictionaries(TEXTS, VALUES, max_size=4))
def test_every_reader_reads_back_the_same(value: dict[str, Any]) -> None:
    text = written(value)
    for base in (yaml.SafeLoader, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
        loader = type("Loader", (base,), {})
        loader.add_constructor("!unsafe", loader.construct_scalar)
        assert yaml.load(text, loader) == value
    assert DataLoader().load(text) == value
    if not has_empty_entry(value):
        assert guessed(documents(text, "a.yml")) == [value]


def has_empty_entry(value: Any) -> bool:
    if isinstance(value, dict):
        return any(map(has_empty_entry, value.values()))
    return isinstance(value, list) and any(one is None or has_empty_entry(one) for one in value)


@pytest.mark.parametrize("text", ["{{ 7*7 }}", "a {% if x %}", "{# x #}", "#jinja2:trim_blocks:False"])
def test_what_ansible_would_evaluate_is_marked(text: str) -> None:
    assert written({text: [text]}) == f'!unsafe "{text}":\n  - !unsafe "{text}"\n'


def test_people_can_read_it() -> None:
    value = {
        "streams": [{"name": "ORDERS", "subjects": ["orders.>", "*.x"], "max_age": "7d", "metadata": {"on": "yes"}}]
    }
    assert written(value) == (
        "streams:\n"
        "  - name: ORDERS\n"
        "    subjects:\n"
        "      - orders.>\n"
        '      - "*.x"\n'
        "    max_age: 7d\n"
        "    metadata:\n"
        '      "on": "yes"\n'
    )
