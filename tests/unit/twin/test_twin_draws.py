# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The twin test draws every field that the collection knows, and judges without the collection."""

from __future__ import annotations

import ast
import json
from dataclasses import asdict
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.buckets import KV, OBJECT
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS

import twin
from twin.case import PHASES, Case
from twin.draw import VERSIONS, Story
from twin.families import draw
from twin.losses import LOSSES
from twin.shrink import shrink
from twin.steps import STEPS
from twin.twins import READER
from twin.verbs import VERBS

ELSEWHERE = "it needs an origin in another account or domain, and a twin is one account"
#: What is not drawn, and why.
EXCUSED = {
    "stream.mirror.external": ELSEWHERE,
    "stream.sources.external": ELSEWHERE,
}


@pytest.fixture(scope="module")
def stories():
    drawn = [Story(seed) for seed in range(3000)]
    return [(story.account, story.case()) for story in drawn]


def steps_of(stories):
    return [step for _account, case in stories for phase in PHASES for step in getattr(case, phase)]


def not_drawn(where, fields, values):
    """The fields, and the choices of fields, that none of these mappings has."""
    for field in fields:
        found = [one[field.name] for one in values if field.name in one]
        if not found:
            yield f"{where}.{field.name}"
            continue
        yield from (f"{where}.{field.name}={one}" for one in field.choices if one not in (*found, field.default))
        inner = [one for value in found for one in (value if isinstance(value, list) else [value])]
        yield from not_drawn(f"{where}.{field.name}", field.fields, inner)


def test_every_field_is_drawn_or_excused(stories):
    steps = steps_of(stories)
    streams = [one for _account, case in stories for one in case.streams]
    streams += [step["change"] for step in steps if step["do"] == "edit"]
    consumers = [READER, *(step["config"] for step in steps if step["do"] == "join")]
    missing = {*not_drawn("stream", STREAM_FIELDS, streams), *not_drawn("consumer", CONSUMER_FIELDS, consumers)}
    options = {one for account, _case in stories for one in account.bucket_options}
    for kind in (KV, OBJECT):
        missing |= {f"{kind.word}.{one.name}" for one in kind.options if (kind.prefix[:-1], one.name) not in options}
    assert missing == set(EXCUSED)


def test_every_step_loss_verb_and_system_is_drawn(stories):
    cases = [case for _account, case in stories]
    assert {step["do"] for step in steps_of(stories)} == {*STEPS, *LOSSES, "backup"}
    for name, (_function, _weight, choices) in VERBS.items():
        for option, values in choices.items():
            assert {case.verb[option] for case in cases if case.verb["do"] == name} == set(values)
    assert {(case.version, case.servers) for case in cases} == {(one, size) for one in VERSIONS for size in (1, 3)}


def test_what_a_fault_prints_replays_its_case():
    for seed in range(50):
        case = draw(seed)
        assert draw(seed, case.version, case.servers, case.family) == case
        assert asdict(Case(**json.loads(str(case)))) == asdict(case)


def test_shrinking_leaves_only_what_the_fault_needs():
    def fails(case):
        queues = {one["name"] for one in case.streams if one.get("retention") == "workqueue"}
        return any(step["do"] == "purge" and step["stream"] in queues for step in case.middle)

    cases = (draw(seed, family="backups") for seed in range(1000))
    case = next(one for one in cases if fails(one) and len(one.streams) > 2 and one.servers > 1)
    small = shrink(case, fails, seconds=600, jobs=2)
    assert fails(small)
    assert [phase for phase in PHASES for _step in getattr(small, phase)] == ["middle"]
    assert (small.servers, [set(one) - {"subjects"} for one in small.streams]) == (1, [{"name", "retention"}])


def test_the_twin_imports_nothing_of_the_collection():
    imported = set()
    for path in Path(twin.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Import):
                imported |= {one.name for one in node.names}
            elif isinstance(node, ast.ImportFrom) and not node.level:
                imported.add(node.module)
    assert "servers.cluster" in imported
    assert not {name for name in imported if name.startswith(("ansible", "plugins", "integration", "unit"))}
