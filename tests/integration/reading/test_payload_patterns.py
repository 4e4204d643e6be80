# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Payload filters select what Go's regexp selects, with and without google-re2. NATSOPS_SEED selects the cases."""

import base64
import collections
import json
import os
import random
import subprocess
import sys
import unicodedata
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.patterns.search import NeedsLibraryError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.content_filters import (
    ContentFilter,
    passing,
)

from servers.binaries import go_build

SEED = int(os.environ.get("NATSOPS_SEED") or 1)
# Among them: Kelvin, the long s, the Turkish i, three sigmas, a digit and spaces beyond ASCII, and U+FFFD.
LETTERS = "aabbAkKsSiI01_- .,\n\n\r\v\0"
LETTERS += "\u212a\u017f\u0130\u0131\u03c3\u03c2\u03a3\xdf\u1e9e\xfc\xdc\u0663\x85\xa0\ufffd\U0001f600"
# Cut off, overlong, a surrogate and beyond Unicode.
INVALID = (b"\xff", b"\x80", b"\xc3", b"\xe2\x84", b"\xf0\x9f\x98", b"\xc0\xaf", b"\xed\xb2\x80", b"\xf4\x90\x80\x80")
ESCAPES = r"\d \D \s \S \w \W \n \v \. \- \_ \] \0 \12 \141 \x41 \xfc \xff \x{212a} \x{FFFD} \x{0001f600}".split()
MEMBERS = r"a-k A-Z +-a \x00-\x{10ffff} \x80-\xff \x{100}-\x{ffff} \x{d7ff}-\x{e000}".split()
MEMBERS += "- - ^ [ [:alpha:] [:^lower:] [:space:] [:punct:]".split()
UNICODE = r"\pL \PL \p{Lu} \p{^Ll} \p{Greek} \pN \p{So} \p{Cs} \p{Any}".split()
OTHERS = r". . ^ $ \A \z \b \B (?i) (?-i) (?m) (?s) (?U) \Qa.\E \Q\E { {,2} {01} } ] ()".split()
REPEATS = "* + ? *? +? ?? {2} {0} {1,} {2,} {0,2} {1,3}?".split()
GROUPS = "( ( (?: (?i: (?s: (?m: (?i-s: (?P<n> (?<m>".split()
NOISE = r"( ) [ ] [^ [: :] \ | * + ? {1001} {2,1} (a{40}){40} - (?= (?<! (?x) (?-) (?)".split()
NOISE += r"\1 \8 \Z \C \Q \E \x \x{110000} \u \e".split()


@pytest.fixture(scope="module")
def go(tmp_path_factory):
    program = go_build(Path(__file__).with_name("go_regexp.go"), tmp_path_factory.mktemp("go") / "regexp")
    with subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def ask(pattern=None, payloads=()):
            request = {"Pattern": pattern, "Payloads": [base64.b64encode(one).decode() for one in payloads]}
            print(json.dumps(request), file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        yield ask


@pytest.fixture(params=[True, False], ids=["google-re2", "plain"])
def has_library(request, monkeypatch):
    if request.param:
        __import__("re2")
    else:
        monkeypatch.setitem(sys.modules, "re2", None)
    return request.param


def ours(pattern, payloads):
    """In the form of the Go program."""
    try:
        one = ContentFilter.of("payload_match", pattern)
    except InputError:
        return ""
    return "".join(map(str, passing([one], [b""] * len(payloads), payloads)))


def draw_tokens(rng, letters, escapes, depth=0):
    for _part in range(rng.randint(0 if depth else 1, 4)):
        kind = rng.random()
        if kind < 0.35:
            yield rng.choice(letters)
        elif kind < 0.45:
            yield rng.choice(escapes)
        elif kind < 0.6:
            members = (rng.choice(rng.choice((letters, escapes, MEMBERS))) for _one in range(rng.randint(1, 3)))
            yield from (rng.choice(("[", "[", "[^", "[]")), *members, "]")
        elif kind < 0.8 or depth == 3:
            yield rng.choice(OTHERS)
        else:
            yield from (rng.choice(GROUPS), *draw_tokens(rng, letters, escapes, depth + 1), ")")
        yield from rng.choices((rng.choice(REPEATS), "|", ""), (3, 1, 7))


def draw_case(rng, escapes):
    # Few letters make matches and near misses likely.
    letters = rng.sample(LETTERS, 3)
    tokens = [rng.choice(("", "", "(?i)", "^")), *draw_tokens(rng, letters, escapes), rng.choice(("", "", "$"))]
    for _noise in range(rng.choice((0, 0, 0, 1, 2))):
        tokens.insert(rng.randint(0, len(tokens)), rng.choice(NOISE))
    pieces = [*(one.encode() for one in letters * 3 + rng.sample(LETTERS, 4)), *rng.sample(INVALID, 2)]
    return "".join(tokens), [b"".join(rng.choices(pieces, k=rng.randint(0, 7))) for _payload in range(40)]


def test_random_patterns(go, has_library):
    rng, answers = random.Random(SEED), collections.Counter()
    for _case in range(3000):
        pattern, payloads = draw_case(rng, ESCAPES + UNICODE * has_library)
        expected = go(pattern, payloads)
        assert ours(pattern, payloads) == expected, (SEED, pattern, payloads)
        answers[len(set(expected))] += 1
    # Invalid patterns, and those that tell the payloads apart.
    assert min(answers[0], answers[2]) > 300, answers


@pytest.mark.usefixtures("has_library")
@pytest.mark.parametrize(
    "pattern",
    [
        r"(?i)\Wtest\W",
        r"order[\s-_]id",
        ".*poison.*",
        '"note": "(\\w+ ?)+"',
        r"\B",
        "^..$",
        "^(a|aa)*$",
        # More states than the automaton caches.
        "a[ab]{200}c",
        r"error.{0,1000}timeout\b",
        "|".join(rf"\b{number}\b" for number in range(101_900, 102_000)),
    ],
    ids=lambda pattern: pattern[:30],
)
def test_patterns_on_which_python_errs_or_never_ends(go, pattern):
    noise = bytes(random.Random(SEED).choices(b"ab", k=30_000))
    payloads = [
        *(b"a testing kit", b"a TEST kit", b" tests ", b"orderXid", b"order-id", "a\xe9a".encode(), b"\xe2\x84"),
        *(b"x" * 119_000 + end for end in (b"", b"poison", b"\npoison\xff")),
        *(b'"note": "' + b"a" * 100 + end for end in (b"!", b'"')),
        *(b"a" * 100 + end for end in (b"", b"b")),
        *(noise + start + b"b" * 200 + b"c" for start in (b"a", b"b")),
        *(b"error" * 300 + b"." * gap + b"timeout" for gap in (1000, 1001)),
        *(b'{"id":%d}' % number for number in (101_999, 102_000, 1_019_990)),
    ]
    expected = go(pattern, payloads)
    assert (ours(pattern, payloads), set(expected)) == (expected, {"0", "1"})


@pytest.mark.usefixtures("has_library")
def test_every_named_class_and_escape(go):
    names = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit".split()
    patterns = [f"[[:{sign}{name}:]]" for name in names for sign in ("", "^")]
    patterns += [form % chr(code) for code in range(128) for form in ("\\%s", "[\\%s]")]
    payloads = [chr(code).encode() for code in (*range(256), 0x17F, 0x212A)]
    for pattern in (*patterns, *(f"(?i){one}" for one in patterns)):
        assert ours(pattern, payloads) == go(pattern, payloads), pattern


def test_the_cases_of_every_letter(go):
    """Go and Python can have different versions of Unicode. These letters got their cases after Python 3.9."""
    newer = "\u019b\u0264\u0390\u03b0\u1c89\u1c8a\u1fd3\u1fe3\ufb05\ufb06\ua7d3\ua7d5"
    cases = {chr(int(code)): "".join(map(chr, others)) for code, others in json.loads(go()).items()}
    letters = {one for one in {*cases, *map(chr, range(0x2C00))} if unicodedata.category(one) != "Cn"} - {*newer}
    for letter in letters:
        related = {*cases.get(letter, ""), *letter.upper(), *letter.lower(), *letter.title(), *letter.casefold()}
        payloads = [one.encode() for one in related]
        assert ours(f"(?i){letter}", payloads) == go(f"(?i){letter}", payloads), ascii(letter)


@pytest.mark.parametrize(
    "pattern", [r"^\p{Greek}+$", "(a|b){1000}", r"(\b|a){100}x", "|".join(["a{1000}"] * 60)], ids=len
)
def test_what_the_automaton_cannot_do_in_bounded_time_needs_the_library(go, monkeypatch, pattern):
    payloads = [b"", b"ax", b"a" * 1000, "\u03c3".encode()]
    assert ours(pattern, payloads) == go(pattern, payloads) != ""
    monkeypatch.setitem(sys.modules, "re2", None)
    with pytest.raises(NeedsLibraryError):
        ContentFilter.of("payload_match", pattern)


@pytest.mark.parametrize("pattern", [r"\pC", r"\p{Letter}", r"^\x{dc80}", "(" * 900 + "a" + ")" * 900], ids=len)
def test_what_could_differ_from_go_is_refused(pattern):
    with pytest.raises(InputError, match="payload_match"):
        ContentFilter.of("payload_match", pattern)
