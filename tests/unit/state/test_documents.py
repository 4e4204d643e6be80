# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Declarations as people type and save them: read as meant, or refused with the cause."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.account import parse_account
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.documents import documents, guessed
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.files import read_account
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from hypothesis import given
from hypothesis import strategies as st

from tools.saving import SAVED

CLEAN = """version: 1
streams:
  - name: A
    description: B\xfcro \U0001f680
    subjects:
      - a.>
    max_msgs: 5
    deny_purge: true
"""
MEANT = {"description": "B\xfcro \U0001f680", "subjects": ["a.>"], "max_msgs": 5, "deny_purge": True}
STREAM = "streams:\n  - name: A\n"
LOOKS_OTHER = st.sampled_from(
    ["true", "no", "On", "NULL", "0x1F", "1e3", "1_000", "12:30", "2026-01-01"]
) | st.from_regex(r"[0-9]{1,25}", fullmatch=True)


def read(text: str) -> Any:
    return parse_account([("a.yml", one) for one in documents(text, "a.yml")]).streams


@pytest.fixture(params=["compiled", "plain"])
def each_parser(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "plain":
        monkeypatch.delattr(yaml, "CSafeLoader", raising=False)


@pytest.mark.parametrize("way", SAVED)
@pytest.mark.parametrize("text", [CLEAN, json.dumps(yaml.safe_load(CLEAN), indent="\t")], ids=["yaml", "json"])
def test_every_way_to_save_declares_the_same(tmp_path: Path, text: str, way: str) -> None:
    (tmp_path / "a").write_bytes(SAVED[way](text))
    assert read_account(str(tmp_path / "a")).streams["A"].declared(None) == MEANT


@given(LOOKS_OTHER, LOOKS_OTHER | st.from_regex(r"[0-9]\.[0-9]0", fullmatch=True))
def test_names_and_texts_stay_as_typed(name: str, text: str) -> None:
    stream = read(
        f"streams:\n- name: {name}\n  description: {text}\n  subjects:\n  - {text}\n  metadata:\n    {text}: {text}\n"
        f"  mirror:\n    name: {name}\n    consumer:\n      name: {name}\n  consumers:\n  - name: {name}\n"
    )[name]
    origin = {"name": name, "consumer": {"name": name}}
    assert stream.declared(None) == {
        "description": text,
        "subjects": [text],
        "metadata": {text: text},
        "mirror": origin,
    }
    assert list(stream.consumers) == [name]


@given(
    st.recursive(
        st.booleans() | st.integers(-(2**63), 2**63) | st.text(st.characters(exclude_categories=["Cs"])),
        lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text("ab1<{"), inner, max_size=3),
        max_leaves=8,
    )
)
def test_what_other_programs_write_is_read(value: Any) -> None:
    for text in (json.dumps({"a": value}), yaml.safe_dump({"a": value})):
        assert guessed(documents(text, "a")) == [{"a": value}]


PIECES = (
    *"\n -:[]{},>|*&!\"'#?%\t\\\x01\x85\xa0",
    "\n  ",
    "- ",
    ": ",
    "---\n",
    "<<",
    "a",
    "streams",
    "name",
    "&a ",
    "*a",
)


@given(st.lists(st.sampled_from(PIECES), max_size=12), st.integers(0, len(CLEAN)))
def test_any_slip_is_read_or_gets_a_sentence_of_ours(pieces: list[str], at: int) -> None:
    try:
        found, refusal = read(CLEAN[:at] + "".join(pieces) + CLEAN[at:]), ""
    except OptionsError as exc:
        found, refusal = None, exc.message
    assert found is not None or refusal.startswith("a.yml")
    assert not re.search("while (scanning|parsing)|did not find|could not|expected", refusal)


@pytest.mark.usefixtures("each_parser")
@pytest.mark.parametrize(
    ("rest", "words"),
    [
        ("    subjects:\n      - a\n      -\n", r"line 5: .*list item.*empty"),
        ("    subjects: [a, null]\n", r"line 3: .*list item.*empty.*Quote"),
        ("    subjects:\n      - >\n      - a\n", r"line 4: .*unquoted >"),
        ("    subjects: >\n    max_msgs: 5\n", r"line 3: .*unquoted >"),
        ("    subjects: [a, >]\n", r"line 3: .*unquoted >"),
        ("    subjects:\n      - >\n        - a\n", r"subjects\[0\] .*whitespace.*Quote"),
        ("    subjects:\n      - *.new\n", r"line 4: .*\* .*alias.*Quote"),
        ("    subjects: [*]\n", r"line 3: .*\* .*alias.*Quote"),
        ("    subjects: [*new]\n", r"line 3: .*\* .*alias.*Quote"),
        ("    subjects:\n      -a.>\n", "space after the dash"),
        ("```\n", "line 3: .* Markdown"),
        ("    storage:\xa0file\n    max_msgs: 5\n", "line 3: .* non-breaking space"),
        ("    subjects: ['']\n", r"subjects\[0\] is empty"),
        ("    subjects: [\u201ca.>\u201d]\n", "line 3: .* typographic quotes"),
        ("    subjects: [a.b\xa0]\n", "line 3: .* non-breaking space"),
        ("\xa0\xa0\xa0\xa0max_msgs: 5\n", "line 3: .* non-breaking space"),
        ("\tmax_msgs: 5\n", "line 3: .* tab"),
        ("    max_bytes: 500.000\n", r"max_bytes: .*500\.000 .*decimal point"),
        ("    max_msgs: 500.000\n", r"max_msgs: .*500\.000 .*decimal point"),
        ("    description: note: old\n", r"line 3: .*Quote .*colon"),
        ("    description: {{ x }}\n", r"line 3: .*not templated"),
        ("    description: !important\n", r"line 3: .*tag.*Quote"),
        ("    description: @ops\n", r"line 3: .*Quote .*@"),
        ('    description: "C:\\data"\n', "line 3: .* backslash"),
        ('    description: "open\n    max_msgs: 5\n', 'line 3: .* " in column 18 is not closed'),
        ("    description: a\x1bb\n", "line 3: .* control character"),
        ("   max_msgs: 5\n", "line 3: .* indentation"),
        ("    name: B\n", "line 3: Duplicate key name"),
        ("<<<<<<< HEAD\n  - name: B\n", "line 3: .* conflict"),
        ("    consumers: [{name: null}]\n", r"consumers\[0\] .*name.*null.*quote"),
        ("    config: " + "[" * 100, r"nested .*64 levels"),
        ("a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40)), r"aliases .*too many"),
    ],
)
def test_a_slip_names_its_cause(rest: str, words: str) -> None:
    with pytest.raises(OptionsError, match=words):
        read(STREAM + rest)


@pytest.mark.usefixtures("each_parser")
def test_what_yaml_offers_still_works() -> None:
    found = read(
        "---\nstreams:\n  - &base\n    name: A\n    storage: Memory\n    max_bytes: 1.5GB\n    description: >\n"
        "      two\n      lines\n  - <<: *base\n    name: B\n    description: !unsafe '{{ x }}'\n"
        "    subject_transform: {dest: 'b.{{ wildcard(1) }}'}\n    config: {n: 5, t: '5', f: true}\n---\n"
    )
    shared = {"storage": "memory", "max_bytes": 3 << 29}
    assert found["A"].declared(None) == {**shared, "description": "two lines\n"}
    own = {"description": "{{ x }}", "subject_transform": {"dest": "b.{{ wildcard(1) }}"}, "n": 5, "t": "5", "f": True}
    assert found["B"].declared(None) == {**shared, **own}


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        (
            "consumers: [{name: no}]",
            r"name: .*boolean.*false, no or off.*Quote",
        ),
        ("metadata: {version: 1.10}", r"metadata.version: .*number 1\.1,.*Quote"),
        ("max_bytes: 500.000", r"max_bytes: .*500\.0 .*decimal point"),
        ("subjects:\n      -", r"subjects\[0\] is empty"),
        ("subjects:\n      - >\n", r"subjects\[0\] is empty.*Quote"),
        ("subjects: >\n", "subjects is empty.*Quote"),
        ("republish:\n      dest: >\n", "dest is empty.*Quote"),
    ],
)
def test_what_ansibles_yaml_has_changed_is_refused(fields: str, words: str) -> None:
    with pytest.raises(OptionsError, match=words):
        parse_account([("", yaml.safe_load(f"{STREAM}    {fields}"))])


def test_whole_numbers_from_ansibles_yaml_are_names() -> None:
    given = {"streams": [{"name": 2024, "subjects": 7, "consumers": [{"name": 0, "ack_wait": 0.5}]}]}
    stream = parse_account([("", given)]).streams["2024"]
    assert (stream.declared(None), stream.consumers["0"].declared) == ({"subjects": ["7"]}, {"ack_wait": 500_000_000})


def test_each_file_of_a_directory_is_read_or_named(tmp_path: Path) -> None:
    for name, text in {
        "a.yml": "streams: [{name: A}]\n---\nstreams: [{name: B}]\n---\n",
        "NEW.YML": "streams: [{name: NEW}]",
        "c.json": '{"streams": [{"name": 1}]}',
        "renovate.json": '{"extends": []}',
        "d.yml.txt": "streams: [{name: D}]",
        ".e.yml": "streams: [{name: E}]",
        ".gitkeep": "",
    }.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "old").mkdir()
    account = read_account(str(tmp_path))
    assert sorted(account.streams) == ["1", "A", "B", "NEW"]
    assert ": .e.yml, d.yml.txt, old, renovate.json. " in account.only(bool).warnings[0]


@pytest.mark.parametrize(
    ("name", "content", "words"),
    [
        ("a.yml", b"# nothing\n---\n", r"a\.yml: .*empty"),
        ("a.yml", CLEAN.encode("cp1252", "ignore"), r"line 4 .*UTF-8.*ANSI.*Save"),
        ("a.yml", f"{STREAM}---\n{STREAM}".encode(), r"\(document 2\): stream A .*twice"),
        ("a.yml", b"version: 1.0\n", r"version .*'1\.0'.* 1\b"),
        ("a.json", b'{"streams": [\n{"name": "A"}', "a.json .*line 2, column 14: .*end of input"),
        ("a.json", b'{"streams": [], "streams": []}', "duplicate key streams"),
        ("a.json", b'// mine\n{\n"streams": []}', "JSON.*comments"),
        ("a.yml", "version:\xa01\nstreams: []".encode(), "line 1: .* non-breaking space"),
        ("a.txt", b"", r"no declaration.* a\.txt"),
    ],
)
def test_a_file_that_cannot_count_is_refused(tmp_path: Path, name: str, content: bytes, words: str) -> None:
    (tmp_path / name).write_bytes(content)
    with pytest.raises(OptionsError, match=words):
        read_account(str(tmp_path))
