# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The documentation of declared objects has every field of the table, with its type and choices."""

from __future__ import annotations

import ast
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.declared import options_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import (
    CONSUMER_FIELDS,
    STREAM_FIELDS,
    Field,
)

from tools import checkout


def described(module: str) -> dict[str, Any]:
    """The options in a module's DOCUMENTATION."""
    source = (checkout.ROOT / "plugins" / "modules" / f"{module}.py").read_text(encoding="utf-8")
    text = next(
        ast.literal_eval(node.value)
        for node in ast.parse(source).body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "DOCUMENTATION"
    )
    found: dict[str, Any] = yaml.safe_load(text)["options"]
    return found


def shape(options: dict[str, Any], inner: str) -> dict[str, Any]:
    """Type, elements and choices of each option; `inner` is the key of its own options."""
    return {
        name: {
            **{key: option.get(key) for key in ("type", "elements", "choices")},
            "options": shape(option.get(inner) or {}, inner),
        }
        for name, option in options.items()
    }


@pytest.mark.parametrize(
    ("module", "fields"), [("jetstream_stream", STREAM_FIELDS), ("jetstream_consumer", CONSUMER_FIELDS)]
)
def test_every_field_is_documented_as_it_is(module: str, fields: tuple[Field, ...]) -> None:
    documented = shape(described(module), "suboptions")
    wanted = shape(options_of(fields), "options")
    assert {name: documented.get(name) for name in wanted} == wanted
    others = {"name", "config", "stream", "filter_subject", "state", "purge_unset", "force"}
    others |= {"allow_data_loss", "wait_timeout"}
    assert documented.keys() - wanted.keys() <= others
