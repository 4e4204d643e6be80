# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The prose linter finds riddles, names their place, and leaves good sentences alone."""

from __future__ import annotations

import pytest

from tools import checkout, prose


def reasons(sentence: str) -> list[str]:
    return [riddle.reason for riddle in prose.riddles(prose.Text(1, sentence))]


@pytest.mark.parametrize(
    "riddle",
    [
        "`fenced` is not believed of a server that answers, `allow_online` would be.",
        "What it did by its own configuration since then is no difference.",
        "The other options, where given, come before what the context says.",
        "An answer of nothing but `*` cannot be: leave it empty for all.",
        "Every supported line restores V1.",
        "A directory that holds other things is refused, and so is a symbolic link.",
        "It is not found, nor is a whole block.",
        "Its report tells what was restored.",
        "A repository, of which the newest set counts.",
        "The member's range cannot be told.",
        "word " * 29 + "end.",
        "a list: " + "word " * 29,
        "A stream with `subjects` " + "that is here " * 9 + "and has a name.",
    ],
)
def test_a_riddle_is_found(riddle: str) -> None:
    assert reasons(riddle)


@pytest.mark.parametrize(
    "sentence",
    [
        "If the server still answers, `fenced` is ignored and the removal is refused.",
        "Options set here override the context.",
        "The `nats` command line can restore it.",
        "Every supported release line restores V1.",
        "The last line of the report names the stream.",
        "The signal tells the module to stop.",
        "The digest tells a changed file from an unchanged one.",
        "It is dead. So is it safe to remove?",
        "A short sentence. " * 20,
        "The result has " + "`name`, " * 40 + "and `end`.",
        "An address such as O(servers) or V(tls://n1, tls://n2) is needed, e.g. here.",
    ],
)
def test_a_good_sentence_is_left_alone(sentence: str) -> None:
    assert reasons(sentence) == []


def test_the_sentence_and_its_line_are_named() -> None:
    page = (
        "# A page\n\nA first sentence\nover two lines. What changed\nis no difference.\n\n"
        "```\nit tells\n```\n| a | it tells it |\n"
    )
    found = [riddle for text in prose.markdown(page) for riddle in prose.riddles(text)]
    assert [(riddle.line, riddle.sentence) for riddle in found] == [
        (4, "What changed is no difference."),
        (10, "it tells it"),
    ]


def test_descriptions_of_a_module_are_read_and_its_examples_are_not() -> None:
    source = '''#!/usr/bin/python
DOCUMENTATION = r"""
short_description: One
options:
  description:
    description:
      - Two.
      - Three
        lines.
    default: four
"""
EXAMPLES = """
- name: five
  description: six
"""
RETURN = """
seven:
  description: Eight.
"""
'''
    found = [(text.line, text.words) for text in prose.documentation(source)]
    assert found == [(3, "One"), (7, "Two."), (8, "Three lines."), (18, "Eight.")]


def test_docstrings_comments_and_messages_are_read_and_other_strings_are_not() -> None:
    source = '''"""One of L(code).

- two
- three
"""

NAMES = "four five six".split()
PATTERN = r"seven\\b eight"
# Nine
# ten.
value = 1  # Eleven.
raise ValueError(f"{value} is no twelve: {value!r}")  # noqa: EM102
'''
    found = sorted((text.line, text.words) for text in prose.code(source))
    assert found == [
        (1, "One of `x`."),
        (3, "two"),
        (4, "three"),
        (9, "Nine\nten."),
        (11, "Eleven."),
        (12, "`x` is no twelve: `x`"),
    ]


@pytest.mark.parametrize(
    "riddle",
    [
        "An archive that is no backup is refused.",
        "It goes on from what is there.",
        "Create it anew, or name another.",
        "The stream counts as done, whatever became of it.",
        "Empty where it does not.",
    ],
)
def test_a_riddle_of_the_code_is_found(riddle: str) -> None:
    assert list(prose.riddles(prose.Text(1, riddle), prose.COMPILED_FOR_CODE))


def test_the_code_that_is_checked_has_texts() -> None:
    for name in prose.CODE:
        files = (checkout.ROOT / "plugins").glob(name if name.endswith(".py") else f"{name}/**/*.py")
        assert any(text.words for file in files for text in prose.coded(file)), name


def test_the_places_that_are_checked_have_texts() -> None:
    for place in prose.PLACES:
        files = list(checkout.ROOT.glob(place))
        assert files, place
        assert any(text.words for path in files for text in prose.texts(path)), place
