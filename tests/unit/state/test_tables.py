# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The documentation of the modules describes every field as the code knows it."""

from __future__ import annotations

import re

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.buckets import KV, OBJECT, STREAM_NAMES
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import (
    unsupported_consumer_fields,
    unsupported_stream_fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

from servers.binaries import LINES
from tools.checkout import ROOT
from unit.test_documentation import documentation

UPDATES = {
    "fixed": "Cannot be changed|Changing it on an existing stream",
    "on": "Cannot be disabled|is permanent",
    "retention": "to or from",
    "remove": "promotes a mirror",
    "birth": "never stored a message",
}


def about(name):
    return documentation(ROOT / "plugins" / "modules" / f"jetstream_{name}.py")


def paragraph(name, words):
    return next(one for one in about(name)["description"] if words in one)


def test_the_update_rules_are_those_of_the_code():
    options = about("stream")["options"]
    for field in STREAM_FIELDS:
        rules = [rule for rule, words in UPDATES.items() if re.search(words, str(options[field.name]["description"]))]
        assert (rules or ["free"]) == [field.update], field.name
    losing = [field.name for field in STREAM_FIELDS if field.loses and field.update == "free"]
    assert re.findall(r"O\((\w+)\)", paragraph("stream", "Lowering")) == losing
    fixed = [field.name for field in CONSUMER_FIELDS if field.update != "free"]
    assert re.findall(r"O\((\w+)\)", paragraph("consumer", "The immutable fields")) == fixed


@pytest.mark.parametrize(
    ("name", "fields", "unsupported"),
    [("stream", STREAM_FIELDS, unsupported_stream_fields), ("consumer", CONSUMER_FIELDS, unsupported_consumer_fields)],
)
def test_the_minimum_versions_are_those_of_the_code(name, fields, unsupported):
    options = about(name)["options"]
    for field in fields:
        config = {field.name: {} if field.name in ("mirror", "sources") else "x"}
        first = next(
            one for one in LINES if not unsupported(config, Line.of(one)) and not Line.of(one).never_updates(field.name)
        )
        if first != LINES[0]:
            assert f"nats-server {first.rpartition('.')[0]} or later" in str(options[field.name]["description"])


@pytest.mark.parametrize(("name", "kind"), [("kv_bucket", KV), ("object_bucket", OBJECT)])
def test_bucket_options_name_their_stream_fields(name, kind):
    fields = {one.name: STREAM_NAMES.get(one.name, one.name) for one in kind.options}
    documented = dict(re.findall(r"O\((\w+)\) is C\((\w+)\)", paragraph(name, "In the bucket's stream")))
    assert documented == {option: field for option, field in fields.items() if option != field}
