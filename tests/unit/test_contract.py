# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules that hold for every file, ring and module, whatever they do."""

from __future__ import annotations

import ast
import importlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.version import VERSION
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import ANSIBLES
from ansible_collections.natsops.jetstream.plugins.plugin_utils.sentence import ALWAYS_WHOLE

from tools import checkout, pythons
from tools.imports import MODULE_UTILS, PACKAGE, PLUGINS, imported, imported_by, package_of, ring_of

ROOT = checkout.ROOT
MODULES = sorted(PLUGINS.glob("modules/*.py"))
# Grows with the collection; a module that was there never goes unnoticed.
KNOWN_MODULES = {
    "jetstream_account_backup",
    "jetstream_account_restore",
    "jetstream_backup_info",
    "jetstream_backup_prune",
    "jetstream_stream_backup",
    "jetstream_stream_restore",
}
# Imports go from a higher layer to a lower one, or stay within a ring.
RINGS = "modules _ansible _sites _declared _sandbox _restore _backup _cluster _repository _store _snapshot _nats"
LAYER = {name: layer for layer, name in enumerate([*RINGS.split(), "_render", "_base"])}

# What Ansible itself reads from a task's result, or adds to it: 2.21 drops a value of another type with a warning.
ANSIBLES_KEYS = {
    *("async_result", "attempts", "changed", "deprecations", "diff", "exception", "failed", "false_condition"),
    *("finished", "invocation", "item", "module_stderr", "module_stdout", "msg", "notify", "rc", "results", "retries"),
    *("skip_reason", "skipped", "skipped_reason", "started", "stderr", "stdout", "unreachable", "warnings"),
}

each_module = pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)
#: The others are parts of the roles, and have their tests with them.
each_public_module = pytest.mark.parametrize(
    "module", [path for path in MODULES if not path.stem.startswith("runbook_")], ids=lambda path: path.stem
)


def forbidden(source: str, package: str) -> list[str]:
    """Return the imports of a file that break the arrows between the rings."""
    own = ring_of(f"{package}.x")
    assert own is not None, package
    wrong = []
    for name in imported(source, package):
        other = ring_of(name)
        if other is not None and other != own and not LAYER[own] < LAYER[other]:
            wrong.append(f"{own} imports {name}")
        if own not in {"_ansible", "modules"} and name.split(".")[0] == "ansible":
            wrong.append(f"{own} knows Ansible: {name}")
        if own != "_ansible" and name.endswith(".AnsibleModule"):
            wrong.append(f"{own} imports AnsibleModule")
    return sorted(wrong)


def documentation(module: Path, name: str = "DOCUMENTATION") -> str:
    """Return one of a module's documentation strings."""
    for node in ast.parse(module.read_text(encoding="utf-8")).body:
        if isinstance(node, ast.Assign) and [ast.unparse(target) for target in node.targets] == [name]:
            return str(ast.literal_eval(node.value))
    raise AssertionError(f"{module.name} has no {name}")


def fragments(module: Path) -> set[str]:
    """Return the documentation fragments that a module extends."""
    listed = yaml.safe_load(documentation(module)).get("extends_documentation_fragment", [])
    return {listed} if isinstance(listed, str) else set(listed)


def test_modules_are_all_there() -> None:
    assert {path.stem for path in MODULES} >= KNOWN_MODULES


@pytest.mark.parametrize(
    ("source", "ring", "problems"),
    [
        ("from .._store import store", "_snapshot", 1),
        ("from .._nats.api import Api", "_backup", 0),
        ("from .._backup import restore", "_nats", 1),
        ("from .._cluster import wait", "_repository", 1),
        ("from .codec.s2 import FrameParser", "_snapshot", 0),
        ("def f():\n    from .._ansible import module", "_backup", 1),
        (f"import {PACKAGE}.module_utils._nats.api", "_base", 1),
        ("from .._snapshot.errors import FormatError", "_nats", 1),
        ("from .._sandbox.server import LocalServer", "_nats", 1),
        ("from .._sandbox.server import LocalServer", "_declared", 0),
        ("from .._sandbox.server import LocalServer", "_ansible", 0),
        ("from .._base.files import read_bytes", "_snapshot", 0),
        ("from .text import shown", "_base", 0),
        ("from .._nats.errors import NatsError", "_base", 1),
        ("from ansible.module_utils.common.text import converters", "_nats", 1),
        ("from ansible.module_utils.basic import AnsibleModule", "_ansible", 0),
    ],
)
def test_a_broken_arrow_is_seen(source: str, ring: str, problems: int) -> None:
    assert len(forbidden(source, f"{PACKAGE}.module_utils.{ring}")) == problems


def test_imports_run_one_way() -> None:
    files = [*MODULES, *sorted(MODULE_UTILS.rglob("*.py"))]
    assert {ring_of(f"{package_of(path)}.x") for path in files} == set(LAYER)
    wrong = [
        f"{path.relative_to(ROOT)}: {problem}"
        for path in files
        for problem in forbidden(path.read_text(encoding="utf-8"), package_of(path))
    ]
    assert not wrong


def files_of_imports() -> dict[str, set[str]]:
    """Return, by its absolute name, the modules of the collection that each one imports."""
    files = {f"{package_of(path)}.{path.stem}": path for path in PLUGINS.rglob("*.py")}
    found = {}
    for name, path in files.items():
        found[name] = {
            module for one in imported_by(path) for module in (one, one.rpartition(".")[0]) if module in files
        }
    return found


def circles(graph: dict[str, set[str]]) -> list[list[str]]:
    """Return the nodes that no order can put in line: what is left when all without an arrow to others are gone."""
    left = dict(graph)
    while ready := [name for name, others in left.items() if not others & left.keys() - {name}]:
        for name in ready:
            del left[name]
    return sorted([name, *sorted(others & left.keys())] for name, others in left.items())


def test_no_import_goes_in_a_circle() -> None:
    assert circles({"a": {"b"}, "b": {"c"}, "c": {"b"}, "d": set()}) == [["a", "b"], ["b", "c"], ["c", "b"]]
    graph = files_of_imports()
    assert len(graph) > 100
    assert circles(graph) == []


# What opens, makes or moves files in other ways than those of _base, by the object that it is called on.
OPENERS = {
    "": {"open"},
    "os": {"open", "fdopen", "mkfifo", "mknod", "truncate"},
    "io": {"open", "FileIO", "open_code"},
    "codecs": {"open"},
    "shutil": {"copy", "copy2", "copyfile", "copyfileobj", "copytree", "rmtree", "move", "make_archive"},
    "tempfile": {"mkstemp", "mkdtemp", "mktemp", "TemporaryFile", "NamedTemporaryFile", "TemporaryDirectory"},
    "json": {"load"},
    "gzip": {"open"},
    "tarfile": {"open"},
}
PATH_METHODS = {"read_text", "read_bytes", "write_text", "write_bytes", "touch", "symlink_to", "hardlink_to"}
# Only this package. OpenSSL opens what ca_cert, client_cert and client_key name by itself, after it was looked at.
OPENS = "_base"


def openings(source: str) -> list[str]:
    """Return what a file uses to open files in another way than by _base."""
    found = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Attribute):
            base = node.value.id if isinstance(node.value, ast.Name) else "?"
            if node.attr in OPENERS.get(base, ()) or (base not in OPENERS and node.attr in PATH_METHODS):
                found.append(f"{base}.{node.attr}")
        elif isinstance(node, ast.Name) and node.id in OPENERS[""] and isinstance(node.ctx, ast.Load):
            found.append(node.id)
        elif isinstance(node, ast.ImportFrom) and not node.level:
            found += [
                f"{node.module}.{one.name}" for one in node.names if one.name in OPENERS.get(node.module or "", ())
            ]
    return sorted(found)


@pytest.mark.parametrize(
    ("source", "count"),
    [
        ("open(path)", 1),
        ("f = open", 1),
        ("os.open(path, 0)", 1),
        ("from shutil import rmtree", 1),
        ("pathlib.Path(x).read_text()", 1),
        ("place.write_bytes(b'')", 1),
        ("tempfile.mkdtemp()", 1),
        ("json.load(file)", 1),
        ("from .._base.files import read_text\nread_text(x, KIND)", 0),
        ("self.open()", 0),
        ("shutil.disk_usage(x)", 0),
    ],
)
def test_another_way_to_open_a_file_is_seen(source: str, count: int) -> None:
    assert len(openings(source)) == count


def test_files_are_opened_in_one_way() -> None:
    files = [path for path in sorted(PLUGINS.rglob("*.py")) if path.parent.name != OPENS]
    assert len(files) > 100
    wrong = {str(path.relative_to(ROOT)): openings(path.read_text(encoding="utf-8")) for path in files}
    assert {path: found for path, found in wrong.items() if found} == {}


@pytest.mark.parametrize(
    ("pattern", "owner"),
    [
        pytest.param(r"CONSUMER\.RESET\.", "_nats/api.py", id="reset of a consumer"),
        pytest.param(r"""get\("current"|\["current"\]""", "_nats/replicas.py", id="catch-up check"),
        pytest.param(r"def (normal_(config|stream|consumer)|changes\(live)", "_nats/normal.py", id="comparison"),
    ],
)
def test_one_file_does_it(pattern: str, owner: str) -> None:
    files = [path for path in MODULE_UTILS.rglob("*.py") if re.search(pattern, path.read_text())]
    assert [path.relative_to(MODULE_UTILS).as_posix() for path in files] == [owner]


def functions_with(pattern: str) -> set[str]:
    """The functions in `plugins` whose code has a matching name or string. Code outside of any counts too."""

    def walk(node: ast.AST, function: str) -> Iterator[str]:
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            return
        texts = [getattr(node, field, None) for field in ("id", "attr", "value")]
        texts += [node.name] if isinstance(node, ast.alias) and node.asname else []
        if any(isinstance(text, str) and re.search(pattern, text) for text in texts):
            yield function
        inner = node.name if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) else ""
        for child in ast.iter_child_nodes(node):
            yield from walk(child, function or inner)

    sources = {path: path.read_text(encoding="utf-8") for path in MODULE_UTILS.parent.rglob("*.py")}
    return {
        f"{path.parent.name}/{path.stem}.{function}"
        for path, text in sources.items()
        if re.search(r"STREAM|delete_", text) and path.parent.name not in ("modules", "doc_fragments")
        for function in walk(ast.parse(text), "")
    }


@pytest.mark.parametrize(
    ("pattern", "allowed"),
    [
        pytest.param(
            r"STREAM\.DELETE|^\.?STREAM\.$",
            # Only the first two send it. The others check permissions, or handle other requests.
            "_nats/api.delete_stream recover/dead_leader.delete_unanswered"
            " preflight/permissions.require_rights preflight/relax.may_create preflight/strays._come_and_go"
            " _nats/api._send changes/mover._subject _ansible/peer_evacuate._subjects",
            id="subject",
        ),
        pytest.param(
            r"^delete_(stream|key_value|object_store)$",
            "live/delete.delete_if_there live/delete.delete_probe",
            id="api",
        ),
        pytest.param(
            r"^delete_if_there$",
            # A user's stream; what has the marker of a restore; a stream on the private server of a drill.
            "_restore/safety_backup.delete live/delete.delete_leftover live/delete.clear_hidden_stream"
            " live/delete.remove_failed_restore _sandbox/drill._restore",
            id="live stream",
        ),
        pytest.param(
            r"^delete_unanswered$",
            "recover/dead_leader.replace_unanswered preflight/strays._come_and_go",
            id="stream without a server",
        ),
    ],
)
def test_nothing_else_deletes_a_stream(pattern: str, allowed: str) -> None:
    """To delete a user's stream, call `ReplacedStream.delete`. Do not extend these lists."""
    assert functions_with(pattern) == set(allowed.split())


def test_package_files_are_empty() -> None:
    # ansible-core 2.16's sanity tests want it so, and Ansible ships each one to every host.
    files = sorted(PLUGINS.rglob("__init__.py"))
    assert len(files) >= 4
    assert [str(path.relative_to(ROOT)) for path in files if path.stat().st_size] == []


def test_action_group_is_every_module_with_connection_options() -> None:
    runtime = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8"))
    connecting = {path.stem for path in MODULES if "natsops.jetstream.connection" in fragments(path)}
    grouped = {path.stem for path in MODULES if "natsops.jetstream.attributes.actiongroup" in fragments(path)}
    assert set(runtime["action_groups"]["jetstream"]) == connecting == grouped
    assert len(connecting) >= 4


def test_runtime_supports_the_documented_ansible() -> None:
    runtime = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8"))
    assert runtime["requires_ansible"] == ">=2.16.0"


def test_documented_library_is_the_required_one() -> None:
    required = re.search(r"^nats-py\[nkeys\]>=(\d+\.\d+)", (ROOT / "meta" / "ee-requirements.txt").read_text("utf-8"))
    documented = re.search(r"- nats-py >= (\d+\.\d+)", (PLUGINS / "doc_fragments" / "connection.py").read_text("utf-8"))
    assert required is not None
    assert documented is not None
    assert documented[1] == required[1]


@each_module
def test_module_is_documentation_and_a_main(module: Path) -> None:
    for name in ("DOCUMENTATION", "EXAMPLES", "RETURN"):
        assert yaml.safe_load(documentation(module, name)), name
    described = yaml.safe_load(documentation(module))
    assert described["module"] == module.stem
    # Without it the changelog does not list the module as new.
    assert re.fullmatch(r"\d+\.\d+\.\d+", described["version_added"])
    assert any(name.startswith("natsops.jetstream.attributes") for name in fragments(module))
    functions = [
        node for node in ast.parse(module.read_text(encoding="utf-8")).body if isinstance(node, ast.FunctionDef)
    ]
    mains = [node for node in functions if node.name == "main"]
    assert len(mains) == 1


@each_module
def test_results_have_no_name_of_ansibles_own(module: Path) -> None:
    """What a module returns everywhere, nested too: whoever registers it may hand a part on as a result."""

    def names(described: dict[str, Any]) -> set[str]:
        below = [one["contains"] for one in described.values() if "contains" in one]
        return set(described).union(*map(names, below))

    returned = yaml.safe_load(documentation(module, "RETURN"))
    # The module leaves the two times out where Ansible would read them.
    taken = ANSIBLES_KEYS - set(ANSIBLES)
    assert not {name for name in returned if name in taken or name.startswith(("ansible_", "_"))}
    assert "skipped_reason" not in names(returned)
    assert {f"{name}_at" for name in names(returned) & set(ANSIBLES)} <= names(returned)


def test_a_list_of_streams_can_go_into_a_file() -> None:
    listing = [path for path in MODULES if "streams" in yaml.safe_load(documentation(path, "RETURN"))]
    assert len(listing) >= 4
    assert [path.stem for path in listing if "natsops.jetstream.result" not in fragments(path)] == []


def test_runbooks_ask_for_whole_results() -> None:
    """A runbook that misses a list would report that all is well. The action asks for it, so no task has to."""
    large = {path.stem for path in MODULES if "natsops.jetstream.result" in fragments(path)}
    assert set(ALWAYS_WHOLE) == {path.stem for path in PLUGINS.glob("modules/jetstream_*.py")} - large
    calls = [
        (path, call[2], call[3])
        for path in PLUGINS.parent.glob("roles/*/tasks/*.yml")
        for call in re.finditer(r"^( +)natsops\.jetstream\.(\w+):\n((?:\1 .*\n)*)", path.read_text(), re.MULTILINE)
        if call[2] in large
    ]
    assert len(calls) > 20
    assert [(path, module) for path, module, options in calls if "result_file" in options] == []


@each_module
def test_module_examples_use_it(module: Path) -> None:
    tasks = yaml.safe_load(documentation(module, "EXAMPLES"))
    assert any(f"natsops.jetstream.{module.stem}" in task for task in tasks)


@each_public_module
def test_module_has_an_integration_test(module: Path) -> None:
    (test,) = (ROOT / "tests" / "integration").rglob(f"test_{module.stem}.py")
    text = test.read_text(encoding="utf-8")
    assert re.search(r"^(async )?def test_", text, re.MULTILINE)
    assert module.stem in text


@each_public_module
def test_module_is_in_the_readme(module: Path) -> None:
    assert f"`{module.stem}`" in (ROOT / "README.md").read_text(encoding="utf-8")


@each_module
def test_module_is_in_the_changelog(module: Path) -> None:
    text = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").replace("\\", "")
    (added,) = re.findall(r"^version_added: (.*)", module.read_text(encoding="utf-8"), re.MULTILINE)
    # The release that adds a module lists it.
    assert (f"natsops.jetstream.{module.stem} -" in text) == (f"## v{added}\n" in text), "run `make changelog`"


@each_module
def test_an_old_python_can_read_the_module_up_to_its_sentence(module: Path) -> None:
    source = module.read_text(encoding="utf-8")
    # What Python 2.7 or 3.6 could not even read.
    assert "from __future__" not in source
    assert "->" not in source[source.rindex("def main") :]
    first = next(node for node in ast.parse(source).body if isinstance(node, (ast.Import, ast.ImportFrom)))
    assert ast.unparse(first) == f"from {PACKAGE}.module_utils._ansible import python"


def test_module_ends_with_a_sentence_on_an_old_python() -> None:
    """On the old interpreters that are here, and on this one where it says that it is old."""
    name = f"{PACKAGE}.modules.jetstream_backup_info"
    pretend = f"import sys, runpy; sys.version_info = (3, 8, 18); runpy.run_module({name!r}, run_name='__main__')"
    commands = [[sys.executable, "-c", pretend]]
    # Not 2.7: it needs an __init__.py in every package, which Ansible sends and a checkout has not.
    here = pythons.find(("3.6", "3.7", "3.8"), Path("absent"))
    commands += [[str(path), "-m", name] for path in here.values()]
    for command in commands:
        done = subprocess.run(
            command,
            input='{"ANSIBLE_MODULE_ARGS": {}}',
            env={**os.environ, "PYTHONPATH": str(checkout.CACHE / "collections")},
            cwd=checkout.CACHE,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        answer = json.loads(done.stdout)
        assert (done.returncode, answer["failed"], answer["error"]) == (1, True, "python_too_old"), done.stderr
        assert "3.9 or newer" in answer["msg"]
        assert "Traceback" not in done.stderr


@each_module
def test_module_without_options_fails_plainly(module: Path) -> None:
    options = yaml.safe_load(documentation(module))["options"]
    for fragment in fragments(module):
        name, _dot, part = fragment.removeprefix("natsops.jetstream.").partition(".")
        texts = importlib.import_module(f"{PACKAGE}.doc_fragments.{name}").ModuleDocFragment
        options = yaml.safe_load(getattr(texts, part.upper() or "DOCUMENTATION")).get("options", {}) | options
    required = {name for name, option in options.items() if option.get("required")}
    env = {key: value for key, value in os.environ.items() if not key.startswith("NATS_")}
    # Where nothing is required, the module goes on to connect: to a port where nobody can be.
    env["NATS_URL"] = "nats://127.0.0.1:1"
    done = subprocess.run(
        [sys.executable, "-m", f"{PACKAGE}.modules.{module.stem}"],
        input=json.dumps({"ANSIBLE_MODULE_ARGS": {}}),
        env={**env, "PYTHONPATH": str(checkout.CACHE / "collections")},
        cwd=checkout.CACHE,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert "Traceback" not in done.stdout + done.stderr
    answer = json.loads(done.stdout)
    assert answer["failed"] is True
    if answer["msg"].startswith("one of the following is required: "):
        return
    if not required:
        assert answer["error"] == "connection_failed", answer
        return
    assert answer["msg"].startswith("missing required arguments: ")
    assert set(answer["msg"].partition(": ")[2].split(", ")) == required


def test_versions_agree() -> None:
    galaxy = yaml.safe_load((ROOT / "galaxy.yml").read_text(encoding="utf-8"))
    changelog = yaml.safe_load((ROOT / "changelogs" / "changelog.yaml").read_text(encoding="utf-8"))
    assert galaxy["version"] == VERSION
    text = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").replace("\\", "")
    assert set(re.findall(r"^## v(.*)", text, re.MULTILINE)) == set(changelog["releases"])


def test_changelog_fragments_have_subjects() -> None:
    assert [path.name for path in ROOT.glob("changelogs/fragments/*") if not path.name[0].isalpha()] == []


def test_plugins_carry_the_licence() -> None:
    header = "\n".join(Path(__file__).read_text(encoding="utf-8").splitlines()[:3])
    # Modules may begin with a shebang; an empty __init__.py says nothing that could be licensed.
    files = [path for path in PLUGINS.rglob("*.py") if path.stat().st_size]
    assert len(files) > 10
    bare = [str(path) for path in files if header not in "\n".join(path.read_text(encoding="utf-8").splitlines()[:4])]
    assert not bare


# The brackets keep this file from finding itself.
UNWANTED = {
    "a path of one machine": re.compile(r"/(?:[h]ome|[r]oot|[w]ork|[U]sers)/|/tmp/[w]\b"),
    "a registry's host": re.compile(r"pyp[i]\.org|pythonhos[t]ed|proxy\.golan[g]|npmj[s]\.|deb\.debia[n]|crates\.i[o]"),
    "an unfinished place": re.compile(r"\b(?:TOD[O]|FIXM[E]|XX[X])\b"),
    "a tracker's number": re.compile(r"\bissue \d{1,3}\b", re.IGNORECASE),
}


@pytest.mark.parametrize(
    ("text", "what"),
    [
        ("see /ho" + "me/someone/x", "a path of one machine"),
        ("from pyp" + "i.org", "a registry's host"),
        ("# TO" + "DO: later", "an unfinished place"),
        ("as issue" + " 12 says", "a tracker's number"),
    ],
)
def test_unwanted_text_is_seen(text: str, what: str) -> None:
    assert [name for name, pattern in UNWANTED.items() if pattern.search(text)] == [what]


def test_no_file_has_unwanted_text() -> None:
    found, read = [], 0
    for path in checkout.tracked_files():
        file = ROOT / path
        if path.name == "LICENSE" or not file.is_file():
            continue
        try:
            lines = file.read_text(encoding="utf-8").splitlines()
        except UnicodeDecodeError:
            continue  # an archive among the fixtures
        read += 1
        for number, line in enumerate(lines, 1):
            found += [f"{path}:{number}: {name}" for name, pattern in UNWANTED.items() if pattern.search(line)]
    assert not found
    assert read > 50


def test_the_state_of_a_stream_is_read_through_its_type():
    """Only the code that decodes and validates snapshots sees a state that is not known to be well-formed."""
    by_key = re.compile(r"state(\.get\(|\[)[\"'](messages|bytes|(first|last)_(seq|ts)|num_deleted|consumer_count)")
    decoders = tuple(MODULE_UTILS / "_snapshot" / folder for folder in ("v1", "v2", "check"))
    found = [
        f"{path.relative_to(MODULE_UTILS)}: {line.strip()}"
        for path in MODULE_UTILS.rglob("*.py")
        for line in path.read_text(encoding="utf-8").splitlines()
        if path.parent not in decoders and by_key.search(line)
    ]
    assert found == []
