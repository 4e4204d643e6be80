# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the documentation site in .cache/site/html: ``python -m tools.site.build``. A warning fails it."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import yaml

from tools import checkout
from tools.site import links

PLACE = checkout.CACHE / "site"
SOURCE, HTML = PLACE / "source", PLACE / "html"
# Pictures and other files, where pages with plain HTML look for them.
FILES = PLACE / "files"
#: A relative link: its words, its file, and its anchor.
RELATIVE = re.compile(r"\[([^\[\]]*)\]\((?!https?:|#|mailto:)([^)#\s]+)(#[^)\s]*)?\)")
# Pages at the top of the repository, and their names on the site.
TOP_PAGES = {"README.md": "index.md", "CHANGELOG.md": "changelog.md"}

# The guides that people need first. The others follow by name.
FIRST = (
    "tutorial",
    "setup",
    "permissions",
    "backup",
    "accounts",
    "backup_host",
    "copies",
    "verify",
    "restore",
    "messages",
    "repair",
    "kubernetes",
    "sites",
)
REFERENCE = "Modules, roles and filters"
DEVELOPING = ("development", "architecture")


class SiteError(Exception):
    """The site cannot be built as it is."""


def page_for(path: Path) -> Path | None:
    """Return where a file of the repository is in the site's sources, or None if the site does not have it."""
    if str(path) in TOP_PAGES:
        return Path(TOP_PAGES[str(path)])
    return path.relative_to("docs") if path.parts[0] == "docs" and (checkout.ROOT / path).is_file() else None


def contents() -> str:
    """Return the tables of contents of the first page; the side bar shows them."""
    docs = checkout.ROOT / "docs"
    pages = [str(path.relative_to(docs).with_suffix("")) for path in sorted(docs.rglob("*.md"))]
    runbooks = [page for page in pages if page.startswith("runbooks/")]
    guides = [page for page in pages if page not in (*runbooks, *DEVELOPING)]
    tables = {
        "Guides": sorted(guides, key=lambda page: FIRST.index(page) if page in FIRST else len(FIRST)),
        "Runbooks": runbooks,
        "Reference": [f"{REFERENCE} <reference/index>", "Changelog <changelog>"],
        "Developing": list(DEVELOPING),
    }
    return "".join(
        "\n".join(["", "```{toctree}", f":caption: {caption}", ":hidden:", "", *pages, "```", ""])
        for caption, pages in tables.items()
    )


def reference_for(path: Path) -> Path | None:
    """Return the page of the reference that has what the README of a role has."""
    if path == Path("roles"):
        return Path("reference/index.rst")
    return Path(f"reference/{path.parent.name}_role.rst") if path.match("roles/*/README.md") else None


def relinked(text: str, path: Path) -> str:
    """Return a page with its links as the site needs them. Raises SiteError for a file that does not exist.

    The project has no public address. So a link to a file that is not on the site becomes its path in the checkout.
    """
    here = page_for(path)
    assert here is not None

    def link(match: re.Match[str]) -> str:
        words, wanted = match[1], Path(os.path.normpath(path.parent / match[2]))
        if not (checkout.ROOT / wanted).exists():
            raise SiteError(f"{path} links to {wanted}, which does not exist")
        if page := page_for(wanted):
            return f"[{words}]({os.path.relpath(page, here.parent)}{match[3] or ''})"
        if page := reference_for(wanted):
            return f"[{words}]({os.path.relpath(page, here.parent)})"
        return f"{words} (`{wanted}`)"

    return RELATIVE.sub(link, text)


def collect() -> None:
    """Put the guides, the README as the first page, and the changelog into the site's sources."""
    for place in (SOURCE, FILES):
        shutil.rmtree(place, ignore_errors=True)
        place.mkdir(parents=True)
    for path in checkout.tracked_files():
        page = page_for(path)
        if page is None:
            continue
        (SOURCE / page).parent.mkdir(parents=True, exist_ok=True)
        if path.suffix != ".md":
            (FILES / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(checkout.ROOT / path, SOURCE / page)
            shutil.copyfile(checkout.ROOT / path, FILES / page)
            continue
        text = relinked((checkout.ROOT / path).read_text(encoding="utf-8"), path)
        (SOURCE / page).write_text(text + (contents() if page == Path("index.md") else ""), encoding="utf-8")


def run(*words: str | Path) -> None:
    """Run a program with the collection in reach. Raises SiteError with its output if it fails."""
    version = yaml.safe_load((checkout.ROOT / "galaxy.yml").read_text(encoding="utf-8"))["version"]
    done = subprocess.run(
        words,
        cwd=PLACE,
        env=checkout.environment(home=checkout.CACHE / "home", NATSOPS_VERSION=version, NATSOPS_SITE_FILES=str(FILES)),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if done.returncode:
        raise SiteError(done.stdout)


def reference() -> None:
    """Have antsibull-docs write the pages of all plugins and roles, and give them titles that fit into the side bar."""
    place = SOURCE / "reference"
    place.mkdir()
    words = ["--use-current", "--squash-hierarchy", "--fail-on-error", "--dest-dir", str(place), checkout.COLLECTION]
    run(checkout.BIN / "antsibull-docs", "collection", *words)
    for path in place.glob("*.rst"):
        text = path.read_text(encoding="utf-8")
        text = re.sub(rf"^{re.escape(checkout.COLLECTION)}\.(\w+) (?:\w+) -- ", r"\1 -- ", text, flags=re.MULTILINE)
        text = re.sub(r"^Natsops\.Jetstream\n=+$", f"{REFERENCE}\n{'=' * len(REFERENCE)}", text, flags=re.MULTILINE)
        # The theme shows the contents of a page beside it.
        path.write_text(re.sub(r"^\.\. contents::\n(?:   .*\n)*", "", text, flags=re.MULTILINE), encoding="utf-8")


def build() -> int:
    """Build the site and return how many pages it has. Raises SiteError."""
    checkout.link_collection()
    collect()
    reference()
    shutil.rmtree(HTML, ignore_errors=True)
    settings = Path(__file__).parent
    run(*(checkout.BIN / "sphinx-build", "-W", "--keep-going", "-q", "-j", "2", "-c", settings, SOURCE, HTML))
    broken = links.broken(HTML)
    if broken:
        raise SiteError("\n".join(broken))
    return len(list(HTML.rglob("*.html")))


def main() -> int:
    """Build the site, and say where it is."""
    started = time.monotonic()
    try:
        pages = build()
    except SiteError as error:
        print(error)
        print("result: FAILED")
        return 1
    print(f"result: {pages} pages in {HTML.relative_to(checkout.CACHE.parent)} ({time.monotonic() - started:.0f} s)")
    return 0


if __name__ == "__main__":
    sys.exit(main())
