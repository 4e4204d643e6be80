# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/setup.md lists every library that the code loads, and every variable that it reads."""

from __future__ import annotations

import ast
import re
import sys

import pytest

from servers.binaries import LINES
from tools import cores
from tools.checkout import ROOT

PAGE = (ROOT / "docs" / "setup.md").read_text(encoding="utf-8")
# Calls whose first argument names a library or a program.
LOADERS = ("import_module", "find_spec", "shutil.which", "subprocess.Popen", "subprocess.run")
PACKAGES = {"nats": "nats-py", "yaml": "PyYAML", "botocore": "boto3", "re2": "google-re2"}
# What every host of Ansible has. Only mypy reads typing_extensions.
GIVEN = {"/bin/sh", "mv", "ansible", "ansible_collections", "jinja2", "typing_extensions", *sys.stdlib_module_names}
VARIABLE = re.compile(r"(?<![\w.])(?:jetstream|natsops)_[a-z_]*[a-z]\b")


def first_cells(heading):
    section = re.split(r"\n#+ ", PAGE.partition(f"# {heading}\n")[2])[0]
    return {name for cell in re.findall(r"^\|(.*?)\|", section, re.MULTILINE) for name in re.findall("`(.*?)`", cell)}


def files(*patterns):
    return [path for pattern in patterns for path in ROOT.glob(pattern)]


def loaded_by(source):
    tree = ast.parse(source)
    constants = {ast.unparse(one.targets[0]): one.value for one in tree.body if isinstance(one, ast.Assign)}
    names = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and not node.level:
            names.add(node.module)
        elif isinstance(node, ast.Call) and node.args and ast.unparse(node.func).endswith(LOADERS):
            first = node.args[0]
            first = first.elts[0] if isinstance(first, ast.List) else constants.get(ast.unparse(first), first)
            if isinstance(first, ast.Constant):
                names.add(first.value)
    return {PACKAGES.get(name, name.replace("_", "-")) for name in {one.partition(".")[0] for one in names} - GIVEN}


@pytest.mark.parametrize(
    "source",
    [
        "def late():\n    from new.part import thing",
        "NAME = 'new'\nimportlib.import_module(NAME)",
        "shutil.which('new')",
        "subprocess.Popen(['new', '--version'])",
    ],
)
def test_a_new_library_or_program_is_seen(source):
    assert loaded_by(source) == {"new"}


def test_every_library_is_listed():
    used = set()
    for path in files("plugins/**/*.py", "extensions/eda/**/*.py"):
        used |= loaded_by(path.read_text(encoding="utf-8"))
    for path in files("meta/*requirements.txt"):
        used |= set(re.findall(r"^[\w-]+", path.read_text(encoding="utf-8"), re.MULTILINE))
    for path in files("roles/*/tasks/*.yml", "playbooks/*.yml"):
        used |= set(re.findall(r"^[ -]*(\w+\.\w+)\.\w+:", path.read_text(encoding="utf-8"), re.MULTILINE))
    # These are started through a variable, or by somebody else.
    indirect = {"nats-server", "kubernetes", "kubernetes.core", "ansible-rulebook", "systemctl"}
    assert first_cells("Libraries") == used - {"ansible.builtin", "natsops.jetstream"} | indirect


def test_every_variable_is_listed():
    readers = files(
        "roles/*/defaults/*.yml",
        "roles/*/vars/*.yml",
        "roles/*/tasks/*.yml",
        "roles/controller_content/files/templates.yml",
        "playbooks/**/*.yml",
        "plugins/action/*.py",
        "plugins/filter/*.py",
        "plugins/plugin_utils/runbooks/**/*.py",
        "extensions/eda/rulebooks/*.yml",
    )
    used = {name for path in readers for name in VARIABLE.findall(path.read_text(encoding="utf-8"))}
    modules = {path.stem for path in files("plugins/modules/*.py")}
    assert first_cells("The variables") == used - modules - {"jetstream_disabled"}  # the code of a finding


def test_the_tested_versions_are_named():
    rows = dict(re.findall(r"^\| ([\w-]+) \| ([\d., ]+) \|$", PAGE, re.MULTILINE))
    assert rows == {"nats-server": ", ".join(LINES), "ansible-core": ", ".join(cores.CORES)}
