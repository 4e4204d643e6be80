# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find sentences in pages, option descriptions and code that a tired reader has to read twice.

`python -m tools.prose [word ...]` checks everything, or the files whose paths contain one of the words.
`python -m tools.prose plugins/callback` also checks the code of a folder that is not in `CODE` yet.
"""

from __future__ import annotations

import ast
import io
import re
import sys
import tokenize
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import yaml

from tools import checkout

if TYPE_CHECKING:
    from collections.abc import Iterator

LONGEST = 28
# A list behind a colon reads easily: it may have as many words again, within reason.
LONGEST_WITH_LIST = 45
PLACES = (
    *("README.md", "CONTRIBUTING.md", "MAINTAINERS.md", "SECURITY.md"),
    "docs/**/*.md",
    "plugins/inventory/*.py",
    "plugins/modules/*.py",
    "plugins/doc_fragments/*.py",
    "plugins/filter/*.yml",
    "roles/*/meta/argument_specs.yml",
)
# The folders and files below plugins/ whose docstrings, comments and messages are checked.
CODE = ("action", "filter", "module_utils", "plugin_utils")
PROSE_KEYS = {"description", "short_description", "notes", "details"}

# What is wrong with the words, as the reader of the report sees it.
RIDDLES = {
    r"\b(is|are) (not )?believed\b": "say what happens: it is ignored, it is refused, it counts",
    r"\b(is|are) no difference\b": "say 'does not count as a difference'",
    r"\b(nor|neither) (is|are|was|does|do|did|has|have|can|will)\b": "inverted: begin with the subject",
    r"\b(and|as|so) so (is|are|was|does|do|did|has|have|can|will)\b": "inverted: say 'also', with the subject first",
    r"(^|[;:,] )(so|only then) (is|are|does|do|has|have|can|will) (the|a|an|they|its|their|that|those|`x`)\b": (
        "inverted: begin with the subject"
    ),
    r"\bbut for\b": "say 'except'",
    r"(, |\bnothing )save (what|for|that|those|where)\b": "say 'except'",
    r"\b(nothing|none|anything) but\b": "say 'only'",
    r"\b(of|by|from|behind) which\b": "make it a sentence of its own",
    r"\bthat which\b": "name the thing",
    r"\bwhere there (is|are) (one|any|some|none)\b": "say 'if there is one', or name the thing",
    r"\bwhere (it is |they are )?(given|set)\b": "say 'if it is set'",
    r"\bcomes? before (what|those|that|the other|all)\b": "say 'overrides'",
    r"\b(server|older|newer|older or newer|supported|oldest|newest|mixed|target's|server's) lines?\b": (
        "say 'version' or 'release line'"
    ),
    r"(?<!release )\blines? of (the |a )?(nats-)?servers?\b": "say 'version' or 'release line'",
    r"\b(is|are|was|were|be) told\b(?! apart)": "say who reports, says or lists it",
    r"\btells?\b(?! \S+( \S+){0,2} to\b)(?!.*\b(apart|from)\b)": "say 'reports', 'says', 'lists' or 'shows'",
    r"\b(whence|thereof|thereby|thus|lest|hence|wherein|whereupon|anew|likewise)\b": "use a plain word",
    r"\b(it|they|there) (be|were) it\b": "use 'if'",
    r"^(had|were|should) (it|they|the|a)\b(?!.*\?$)": "inverted: say 'if'",
    r"\b(all|each|every|what|whatever) [^.,;]{0,30}\bknows? of\b": "say 'knows'",
    r"\bis (by|for|of) (itself|its own|nobody|no one)\b": "say who does it",
}
# Riddles that only the code has. The pages use some of these words well.
CODE_RIDDLES = {
    r"(?<!there )\b(is|are|was|were) no (?!longer|more|less|other|way|need|matter)\w+": "say 'is not a', or 'has no'",
    r"\b(what|that) (is|was|are|were) there\b": "name the thing",
    r"\bwhat (it|they) (is|are|was|were)\b": "name the thing",
    r"\bwhere (it|they|that|those) (is|are|was|were|does|do|did|has|have) not\b": "say 'otherwise', or 'if not'",
    r"(?<!is )(?<!are )(?<!was )(?<!were )(?<!be )told\b": "say who reports, says or lists it",
    r"\b(be|were) (it|they) (that|so|ever)\b": "use 'if'",
    r"\bwhatever (became|becomes|comes|came|happened) of\b": "say 'also if it failed'",
    r"\bfor (want|lack) of\b": "say 'because ... is missing'",
}
COMPILED = {re.compile(pattern, re.IGNORECASE): reason for pattern, reason in RIDDLES.items()}
COMPILED_FOR_CODE = COMPILED | {re.compile(pattern, re.IGNORECASE): reason for pattern, reason in CODE_RIDDLES.items()}

_END = re.compile(r"(?<!\be\.g)(?<!\bi\.e)(?<!\betc)[.!?][)\"'*_]*(?=\s+[^a-z\s])")
_CODE = re.compile(r"``[^`]+``|`[^`]+`")
# The markup of Ansible's documentation: names and values read as one word.
_MARKUP = re.compile(r"\b(?:[CVOEPM]|RV|U|HORIZONTALLINE)\((?:[^()\\]|\\.)*\)")
_LINK = re.compile(r"\b[LR]\(((?:[^(),\\]|\\.)*),[^()]*\)|!?\[([^\]]*)\]\([^)]*\)")
# A name of the code in a docstring.
_REFERENCE = re.compile(r"\bL\([\w.]+\)")
_EMPHASIS = re.compile(r"\b[BI]\(((?:[^()\\]|\\.)*)\)")


@dataclass(frozen=True)
class Text:
    """A paragraph, a list entry or a table cell, and the number of its first line."""

    line: int
    words: str


@dataclass(frozen=True)
class Riddle:
    """A sentence that is hard to read, the number of its line, and what is wrong with it."""

    line: int
    sentence: str
    reason: str


def plain(text: str) -> str:
    """Return the text as it is read: code is one word, links are their words. Newlines stay."""

    def one_word(match: re.Match[str]) -> str:
        return "`x`" + "\n" * match[0].count("\n")

    text = _CODE.sub(one_word, text)
    text = _MARKUP.sub(one_word, text)
    text = _LINK.sub(lambda match: match[1] or match[2] or "", text)
    return _EMPHASIS.sub(lambda match: match[1], text)


def sentences(text: Text) -> Iterator[Text]:
    """Split a text into its sentences."""
    words, start = plain(text.words), 0
    for end in [*(match.end() for match in _END.finditer(words)), len(words)]:
        sentence = words[start:end]
        blank = len(sentence) - len(sentence.lstrip())
        if sentence.strip():
            yield Text(text.line + words.count("\n", 0, start + blank), " ".join(sentence.split()))
        start = end


def riddles(text: Text, patterns: dict[re.Pattern[str], str] = COMPILED) -> Iterator[Riddle]:
    """Return what makes the sentences of a text hard to read."""
    for sentence in sentences(text):
        # Names and values in code are looked at, not read: they do not count.
        parts = [
            sum("`" not in word and any(map(str.isalpha, word)) for word in part.split())
            for part in re.split(r":\s", sentence.words)
        ]
        if max(parts) > LONGEST or sum(parts) > LONGEST_WITH_LIST:
            yield Riddle(sentence.line, sentence.words, f"{sum(parts)} words: split it, {LONGEST} are enough")
        for pattern, reason in patterns.items():
            found = pattern.search(sentence.words)
            if found:
                yield Riddle(sentence.line, sentence.words, f"'{found[0].strip(' ,;:')}': {reason}")


def markdown(page: str) -> Iterator[Text]:
    """Return the texts of a Markdown page; code blocks and comments are left out."""
    kept: list[str] = []
    first, fenced = 1, False
    for number, line in enumerate([*page.splitlines(), ""], 1):
        fence = line.lstrip().startswith("```")
        begins = re.match(r"\s*([-*+]|\d+\.)\s|\s*[|#>]|<!--", line)
        if kept and (fence or begins or not line.strip()):
            yield Text(first, "\n".join(kept))
            kept = []
        fenced ^= fence
        if fenced or fence or not line.strip() or line.startswith("<!--"):
            continue
        if line.lstrip().startswith("|"):
            yield from (Text(number, cell.strip()) for cell in re.split(r"(?<!\\)\|", line) if re.search(r"\w", cell))
            continue
        first = first if kept else number
        kept.append(re.sub(r"^\s*([-*+]|\d+\.|#+|>)\s+", "", line))


def described(node: yaml.Node | None, line: int, prose: bool = False) -> Iterator[Text]:
    """Return the descriptions below a YAML node; `line` is the number of the document's first line."""
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            # An option or a result can itself be called "description": then it is a mapping.
            yield from described(value, line, key.value in PROSE_KEYS and not isinstance(value, yaml.MappingNode))
    elif isinstance(node, yaml.SequenceNode):
        for entry in node.value:
            yield from described(entry, line, prose)
    elif isinstance(node, yaml.ScalarNode) and prose:
        yield Text(line + node.start_mark.line, node.value)


def documentation(source: str) -> Iterator[Text]:
    """Return the descriptions in DOCUMENTATION, RETURN and the other texts in capitals of a Python file."""
    for node in ast.walk(ast.parse(source)):
        if not isinstance(node, ast.Assign) or not isinstance(node.value, ast.Constant):
            continue
        name, value = ast.unparse(node.targets[0]), node.value.value
        if name.isupper() and name != "EXAMPLES" and isinstance(value, str) and "\n" in value:
            yield from described(yaml.compose(value), node.value.lineno)


def code(source: str) -> Iterator[Text]:
    """Return the docstrings, comments and messages of a Python file."""
    tree = ast.parse(source)
    nodes = list(ast.walk(tree))
    # Lists of names that are written as one string, and parts of f-strings, which the whole f-string already has.
    skipped = {id(node.value) for node in nodes if isinstance(node, ast.Attribute) and node.attr == "split"}
    skipped |= {id(part) for node in nodes if isinstance(node, ast.JoinedStr) for part in node.values}
    for node in nodes:
        if id(node) in skipped:
            continue
        if isinstance(node, ast.JoinedStr):
            words = "".join(str(part.value) if isinstance(part, ast.Constant) else "`x`" for part in node.values)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            words = node.value
        else:
            continue
        # Other strings are names, patterns and style sheets.
        if re.search(r"[a-z,;:`] [a-z`]", words) and not re.search(r"\(\?|\\[bswd]|\{[\w-]+:", words):
            for text in markdown(_REFERENCE.sub("`x`", words)):
                yield Text(node.lineno + text.line - 1, text.words)
    yield from comments(source)


def coded(path: Path) -> Iterator[Text]:
    """Return the texts in the code of a file; the documentation of a module is among the pages."""
    return code(path.read_text(encoding="utf-8"))


def comments(source: str) -> Iterator[Text]:
    """Return the comments of a Python file; lines below each other are one text."""
    kept: list[str] = []
    last = 0
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type != tokenize.COMMENT or re.match(r"# (noqa|type:|Copyright|GNU|SPDX)", token.string):
            continue
        words = token.string.lstrip("#: ")
        if kept and (token.start[0] != last + 1 or token.line.strip() != token.string):
            yield Text(last - len(kept) + 1, "\n".join(kept))
            kept = []
        kept.append(words)
        last = token.start[0]
    if kept:
        yield Text(last - len(kept) + 1, "\n".join(kept))


def texts(path: Path) -> Iterator[Text]:
    """Return all texts of a file that people read."""
    content = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return markdown(content)
    if path.suffix == ".py":
        return documentation(content)
    return described(yaml.compose(content), 1)


def checked(words: list[str]) -> Iterator[tuple[str, Riddle]]:
    """Return each riddle with the name of its file, for the files whose paths contain one of the words, or for all."""
    asked = [word for word in words if word.startswith("plugins/")]
    places = [(place, texts, COMPILED) for place in PLACES]
    for place in sorted({*(f"plugins/{name}" for name in CODE), *asked}):
        places.append((place if place.endswith(".py") else f"{place}/**/*.py", coded, COMPILED_FOR_CODE))
    for place, read, patterns in places:
        for path in sorted(checkout.ROOT.glob(place)):
            name = str(path.relative_to(checkout.ROOT))
            if not words or any(word in name for word in words):
                yield from ((name, riddle) for text in read(path) for riddle in riddles(text, patterns))


def main() -> int:
    """Print each riddle with its place; return 1 if there is one."""
    found = sorted(set(checked(sys.argv[1:])), key=lambda each: (each[0], each[1].line))
    for name, riddle in found:
        print(f"{name}:{riddle.line}: {riddle.reason}\n    {riddle.sentence}")
    print(f"{len(found)} sentences are hard to read" if found else "all sentences are plain")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
