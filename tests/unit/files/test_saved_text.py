# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Text, JSON and PEM as editors and shells save them."""

from __future__ import annotations

import json
import ssl
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import pem
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import FileError, decoded
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import parse_json
from hypothesis import given
from hypothesis import strategies as st

from servers.credentials import TlsFiles, make_tls
from tools.saving import ENCODINGS, PASTED, SAVED
from unit.mentions import Mentions

LINE = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0\r\n\x1a\ufeff"))


@given(
    st.lists(LINE), st.sampled_from(["\n", "\r\n", "\r"]), st.sampled_from(ENCODINGS), st.sampled_from(["", "\ufeff"])
)
def test_every_way_to_save_gives_the_same_text(lines: list[str], end: str, encoding: str, mark: str) -> None:
    lines = ["#", *lines]
    assert decoded((mark + end.join(lines)).encode(encoding), "f") == "\n".join(lines)


@given(st.binary() | st.builds(bytes.__add__, st.sampled_from([b"\xff\xfe", b"\xfe\xff", b"a\0"]), st.binary()))
def test_any_bytes_are_text_or_get_a_sentence(content: bytes) -> None:
    lenient = decoded(content, "f", strict=False)
    assert not {"\0", "\r"} & set(lenient)
    try:
        found, refusal = decoded(content, "f"), ""
    except FileError as exc:
        found, refusal = None, str(exc)
    assert found == lenient or (refusal.startswith("f: line ") and refusal == Mentions("Save", "UTF-8"))


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (
            "a\r\nb\r\nB\xfcro".encode("cp1252"),
            r"line 3 .*UTF-8.*Windows.*code page",
        ),
        (
            b"a\n" + "b\n".encode("utf-16-le"),
            r"line 2 .*UTF-8.*binary.*truncated.*two encodings",
        ),
        ("a\nb".encode("utf-16")[:-1], r"line 2 .*UTF-16.*binary.*truncated"),
    ],
)
def test_what_is_no_text_names_its_line_and_cause(content: bytes, words: str) -> None:
    with pytest.raises(FileError, match=words):
        decoded(content, "f")


def test_joined_files_and_utf_32() -> None:
    assert decoded("a\n".encode("utf-8-sig") * 2 + b"\x1a", "f") == "a\na\n"
    assert decoded("a\r\n".encode("utf-32"), "f") == "a\n"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (" \n", "empty"),
        ('{\n"a": "s3cret",\n}', "trailing comma"),
        ('{\n// s3cret\n"a": 1}', "line 2, column 1: comments"),
        ("{'a': 's3cret'}", "straight double quotes"),
        ('{"a": \u201cs3cret\u201d}', "straight double quotes"),
        ('{"a": "C:\\s3cret"}', "backslash"),
        ('{"a": "C:\\users"}', "backslash"),
        ('{"a": "s3cret', "end of input"),
        ('{\u00a0"a": 1}', "non-breaking space"),
        ('{"a": "s3cret" "b": 1}', "bracket is missing"),
    ],
)
def test_what_is_no_json_names_the_cause_and_quotes_nothing(text: str, words: str) -> None:
    with pytest.raises(ValueError, match=words) as refused:
        parse_json(text)
    assert "s3cret" not in str(refused.value)


@given(st.text(alphabet='{}[]",:\\ \n1au/'))
def test_any_text_is_json_or_gets_a_sentence(text: str) -> None:
    try:
        found, refusal = parse_json(text), ""
    except ValueError as exc:
        found, refusal = None, str(exc)
    assert any(term in refusal for term in ("not valid JSON", "twice", "nested")) or found == json.loads(text)


@pytest.fixture(scope="module")
def tls(tmp_path_factory: pytest.TempPathFactory) -> TlsFiles:
    return make_tls(tmp_path_factory.mktemp("tls"))


@pytest.mark.parametrize("way", [*SAVED, *PASTED])
def test_no_certificate_of_a_bundle_is_left_out(tls: TlsFiles, tmp_path: Path, way: str) -> None:
    text = tls.ca.read_text() + tls.wrong_ca.read_text()
    (tmp_path / "ca.pem").write_bytes({**SAVED, **PASTED}[way](text))
    assert pem.pem_text(str(tmp_path / "ca.pem")) == text
    assert len(ssl.create_default_context(cafile=pem.pem_path(str(tmp_path / "ca.pem"))).get_ca_certs()) == 2


def test_a_certificate_in_a_comment_stays_out(tls: TlsFiles) -> None:
    old = "".join(f"# {line}" for line in tls.wrong_ca.read_text().splitlines(keepends=True))
    assert pem.blocks(old + tls.ca.read_text()) == [tls.ca.read_text()]


def test_a_clean_file_is_not_copied(tls: TlsFiles) -> None:
    assert pem.pem_path(str(tls.client_key), "PRIVATE KEY") == str(tls.client_key)


def test_a_large_object_is_parsed_and_checked_for_duplicate_keys():
    wanted = {f"key{number}": number for number in range(2000)}
    text = json.dumps(wanted)
    assert parse_json(text) == wanted
    with pytest.raises(ValueError, match="key7"):
        parse_json(text[:-1] + ', "key7": 0}')
