# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What README.md and docs/ say exists, exists: modules, playbooks, their variables, links, make targets, options."""

from __future__ import annotations

import ast
import importlib
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from guides.blocks import pages
from tools import checkout

ROOT = checkout.ROOT
README = ROOT / "README.md"
PAGES = pages()
PLAYBOOKS = sorted((ROOT / "playbooks").glob("*.yml"))

each_page = pytest.mark.parametrize("page", PAGES, ids=lambda path: path.name)
each_playbook = pytest.mark.parametrize("playbook", PLAYBOOKS, ids=lambda path: path.stem)


def documentation(module: Path) -> dict[str, Any]:
    """Return DOCUMENTATION of a module."""
    for node in ast.walk(ast.parse(module.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "DOCUMENTATION":
            found: dict[str, Any] = yaml.safe_load(ast.literal_eval(node.value))
            return found
    raise AssertionError(f"{module} has no DOCUMENTATION")


def options(module: str) -> set[str]:
    """Return the names of all options of a module, those of its fragments included."""
    about = documentation(ROOT / "plugins" / "modules" / f"{module}.py")
    found = about.get("options") or {}
    for fragment in about.get("extends_documentation_fragment", []):
        name, _dot, part = fragment.removeprefix("natsops.jetstream.").partition(".")
        shared = importlib.import_module(f"ansible_collections.natsops.jetstream.plugins.doc_fragments.{name}")
        found = {
            **yaml.safe_load(getattr(shared.ModuleDocFragment, part.upper() or "DOCUMENTATION")).get("options", {}),
            **found,
        }
    return set(found).union(*(option.get("aliases", []) for option in found.values()))


def blocks(page: Path, language: str) -> list[str]:
    """Return the code blocks of a page."""
    return re.findall(rf"^```{language}\n(.*?)^```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)


def tasks(content: Any) -> list[dict[str, Any]]:
    """Return the tasks of a playbook or of a list of tasks; a block of variables has none."""
    if isinstance(content, dict):
        return []
    return [task for entry in content for task in (entry.get("tasks", []) if "hosts" in entry else [entry])]


def used_modules(page: Path) -> list[tuple[str, dict[str, Any]]]:
    """Return the collection's modules and their arguments in the YAML of a page or in a playbook."""
    texts = blocks(page, "yaml") if page.suffix == ".md" else [page.read_text(encoding="utf-8")]
    return [
        (key.removeprefix("natsops.jetstream."), arguments)
        for text in texts
        for task in tasks(yaml.safe_load(text))
        for key, arguments in task.items()
        if key.startswith("natsops.jetstream.")
    ]


def anchors(page: Path) -> set[str]:
    """Return what GitHub makes of a page's headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_readme_lists_every_playbook_beside_its_guide() -> None:
    rows = re.findall(r"^\| \[[\w ]+\]\((docs/\w+\.md)\) \|.*\| (`.*`) \|$", README.read_text("utf-8"), re.MULTILINE)
    listed = {name: page for page, names in rows for name in re.findall(r"\w+", names)}
    names = {path.stem: yaml.safe_load(path.read_text(encoding="utf-8"))[-1]["name"] for path in PLAYBOOKS}
    assert set(listed) == {playbook for playbook, name in names.items() if "(alias of" not in name}
    for playbook, page in listed.items():
        assert playbook in (ROOT / page).read_text(encoding="utf-8")


def test_the_figures_of_the_readme_are_those_of_the_benchmarks() -> None:
    pairs = re.findall(r"\| [\d.]+ s \| [\d.]+ s \|", README.read_text(encoding="utf-8"))
    assert pairs
    assert [pair for pair in pairs if pair not in (ROOT / "docs" / "benchmarks.md").read_text(encoding="utf-8")] == []


def test_nothing_names_an_address_that_the_project_does_not_have() -> None:
    """A stranger could register it. What the releases had is kept below tests/releases."""
    address = re.compile(rb"(?:github(?:usercontent)?\.com|quay\.io|ghcr\.io)/(?:orgs/)?natsops\b")
    files = [path for path in checkout.tracked_files() if path.parts[:2] != ("tests", "releases")]
    assert [path for path in files if (ROOT / path).is_file() and address.search((ROOT / path).read_bytes())] == []


def test_every_guide_is_in_the_index() -> None:
    index = README
    linked = {
        (index.parent / link).resolve() for link in re.findall(r"\]\(([^)#\s]+)", index.read_text(encoding="utf-8"))
    }
    assert {page for page in (ROOT / "docs").rglob("*.md") if page != index} <= linked


@pytest.mark.parametrize(
    "topic",
    ["point-in-time", "to s3", "retention", "dead node", "lost quorum", "new cluster", "permissions", "error codes"],
)
def test_the_readme_links_a_common_task_to_its_heading(topic):
    links = re.findall(r"\[([^]]+)\]\((docs/[^)#]+)#?([^)]*)\)", README.read_text(encoding="utf-8"))
    page, anchor = next((page, anchor) for label, page, anchor in links if topic in label.lower())
    title = (ROOT / page).read_text(encoding="utf-8").partition("\n")[0]
    assert topic.replace(" ", "-") in (anchor or title.lower().replace(" ", "-"))


def test_sections_that_the_code_names_exist():
    shipped = [path for path in checkout.tracked_files() if path.parts[0] != "tests" and (ROOT / path).is_file()]
    texts = ((ROOT / path).read_text(encoding="utf-8") for path in shipped)
    named = {found for text in texts for found in re.findall(r"(docs/[\w/]+\.md)#([\w-]+)", text)}
    assert named
    assert {(page, anchor) for page, anchor in named if anchor not in anchors(ROOT / page)} == set()


def test_every_runbook_links_to_the_shared_variables() -> None:
    for page in (ROOT / "docs" / "repair.md", *(ROOT / "docs" / "runbooks").glob("*.md")):
        assert "setup.md#the-inventory)" in page.read_text(encoding="utf-8"), page.name


@each_page
def test_links_lead_somewhere(page: Path) -> None:
    for target in re.findall(r"\]\(([^)\s]+)\)", page.read_text(encoding="utf-8")):
        if "://" in target:
            continue
        path, _hash, anchor = target.partition("#")
        place = (page.parent / path).resolve() if path else page
        assert place.exists(), f"{page.name} links to {target}"
        assert not anchor or anchor in anchors(place), f"{page.name} links to {target}"


@each_page
def test_make_targets_exist(page: Path) -> None:
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(encoding="utf-8"), re.MULTILINE))
    text = page.read_text(encoding="utf-8")
    named = set(re.findall(r"`(?:\w+=\S+ )*make ([a-z-]+)", text)) | set(
        re.findall(r"^make ([a-z-]+)", text, re.MULTILINE)
    )
    assert named <= targets


@pytest.mark.parametrize("page", [*PAGES, *PLAYBOOKS], ids=lambda path: path.name)
def test_yaml_uses_options_that_exist(page: Path) -> None:
    for module, arguments in used_modules(page):
        unknown = set(arguments) - options(module)
        assert not unknown, f"{page.name}: {module} has no option {unknown}"


@each_playbook
def test_playbook_leaves_the_hosts_to_its_user(playbook: Path) -> None:
    first, play = yaml.safe_load(playbook.read_text(encoding="utf-8"))
    assert first["ansible.builtin.import_playbook"] == "common/inventory.yml"
    assert (play["hosts"], play["vars_files"]) == ("{{ found_natsops_hosts }}", ["common/hosts.yml"])


@each_playbook
def test_playbook_and_its_guide_name_the_same_variables(playbook: Path) -> None:
    text = playbook.read_text(encoding="utf-8")
    guide = re.search(r"docs/[\w/]+\.md", text)
    assert guide
    if (ROOT / "roles" / playbook.stem).is_dir():
        assert set(re.findall(r"natsops_\w+", text)) == {"natsops_hosts"}
        return
    rows = re.findall(r"^\| (`natsops_.*?) \|", (ROOT / guide[0]).read_text(encoding="utf-8"), re.MULTILINE)
    # Playbooks can share a guide.
    texts = [one for one in (path.read_text(encoding="utf-8") for path in PLAYBOOKS) if guide[0] in one]
    used = set(re.findall(r"natsops_\w+", "".join(texts)))
    assert {name for row in rows for name in re.findall(r"natsops_\w+", row)} == used
