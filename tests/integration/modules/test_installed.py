# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""On a local connection, the modules run from the installed collection. All else is as if Ansible had packed them."""

from __future__ import annotations

import getpass
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from integration.versions.controller import Controller
from servers import PASSWORD, Server, oracle
from servers.ansible import CHECKOUT, play

INFO = "natsops.jetstream.jetstream_info"
STREAM = "natsops.jetstream.jetstream_stream"


@pytest.fixture(scope="module")
def server():
    with Server() as running:
        yield running


def python_that_notes(tmp_path, before=""):
    """An interpreter that notes how it was started. A packed module is a file, and the launcher is its input."""
    script, log = tmp_path / "python", tmp_path / "calls"
    script.write_text(f'#!/bin/sh\necho "$#" >> {log}\n{before}\nexec {sys.executable} "$@"\n')
    script.chmod(0o755)
    return {"ansible_python_interpreter": str(script)}, lambda: [
        "installed" if line == "0" else "packed" for line in log.read_text().splitlines()
    ]


def test_both_ways_give_the_same(server, tmp_path):
    python, calls = python_that_notes(tmp_path)
    login = {key: value for key, value in server.connection().items() if key != "servers"}
    tasks = [
        {STREAM: {"name": "NEW", "description": "grün ' \" $HOME"}, "check_mode": True, "diff": True},
        {STREAM: {"name": "NEW", "nonsense": 1}},
        {INFO: {}, "no_log": True},
    ]
    common = {"environment": {"NATS_URL": server.url}}
    both = [
        {**task, **common, "vars": {**python, "natsops_pack_modules": packs}}
        for packs in (False, "yes")
        for task in tasks
    ]
    played = play(both, "-vvv", defaults=login)
    results = [{key: one[key] for key in one.keys() - {"duration", "exception"}} for one in played.results]
    for result in (*results[:2], *results[3:5]):
        del result["invocation"]["module_args"]["progress_file"]  # a random name
    assert [bool(one["failed"]) for one in results[:3]] == [False, True, False]
    assert results[:2] == results[3:5]
    assert results[2].keys() == results[5].keys()
    assert calls() == ["installed"] * 3 + ["packed"] * 3
    assert oracle.stream_names(server) == []
    assert PASSWORD not in played.output


def test_async_and_become_go_the_way_of_ansible(server, tmp_path):
    python, calls = python_that_notes(tmp_path)
    sudo = tmp_path / "sudo"
    sudo.write_text('#!/bin/sh\nwhile [ "$1" != /bin/sh ]; do shift; done\nexec "$@"\n')
    sudo.chmod(0o755)
    become = {"become": True, "become_user": getpass.getuser(), "vars": {**python, "ansible_become_exe": str(sudo)}}
    tasks = [{INFO: {}, "async": 60, "poll": 1, "vars": python}, {INFO: {}, **become}]
    settings = {"ANSIBLE_BECOME_ALLOW_SAME_USER": "true"}
    played = play(tasks, defaults=server.connection(), env=settings)
    assert [one["account"] for one in played.results] == ["APP", "APP"], played.output
    assert set(calls()) == {"packed"}


def test_a_python_that_cannot_start_the_launcher_gets_the_module_packed(server, tmp_path):
    python, calls = python_that_notes(tmp_path, "[ $# = 0 ] && exec < /dev/null")
    (result,) = play([{INFO: {}, "vars": python}], defaults=server.connection()).results
    assert result["account"] == "APP"
    assert calls() == ["installed", "packed"]


def test_a_module_that_dies_is_not_started_again(server, tmp_path):
    (tmp_path / "nats.py").write_text("import os\nos.kill(os.getpid(), 9)\n")
    python, calls = python_that_notes(tmp_path, f"export PYTHONPATH={tmp_path}")
    (result,) = play([{INFO: {}, "vars": python}], defaults=server.connection()).results
    assert result["failed"]
    assert calls() == ["installed"]


def test_a_module_whose_output_is_lost_is_not_started_again(server, tmp_path):
    python, calls = python_that_notes(tmp_path, "exec > /dev/null")
    (result,) = play([{INFO: {}, "vars": python}], defaults=server.connection()).results
    assert result["failed"]
    assert calls() == ["installed"]


def test_another_plugin_for_local_connections_gets_the_module_packed(server, tmp_path):
    python, calls = python_that_notes(tmp_path)
    (tmp_path / "derived.py").write_text(
        "from ansible.plugins.connection import local\n"
        "DOCUMENTATION = '{name: derived, extends_documentation_fragment: [connection_pipelining], options: {}}'\n"
        "class Connection(local.Connection):\n    pass\n"
    )
    tasks = [{INFO: {}, "vars": {**python, "ansible_connection": "derived"}}]
    (result,) = play(tasks, defaults=server.connection(), env={"ANSIBLE_CONNECTION_PLUGINS": str(tmp_path)}).results
    assert result["account"] == "APP"
    assert calls() == ["packed"]


def test_an_untested_ansible_core_packs_the_modules_of_a_runbook(server, tmp_path):
    python, calls = python_that_notes(tmp_path)
    pretend = "from ansible import release, __main__; release.__version__ = '2.99.0'; __main__.main()"
    prefix = ["sh", "-c", f'shift 2; exec "$0" -c "{pretend}" "$@"']  # in place of -m ansible
    controller = Controller(Path(sys.executable), tmp_path, prefix=prefix)
    variables = {
        **python,
        "jetstream_accounts": [{"name": "APP", **server.connection()}],
        "jetstream_repository": str(tmp_path / "backups"),
        "jetstream_reports": str(tmp_path / "reports"),
    }
    code, output = controller.run("natsops.jetstream.backup", variables, NATS_URL=server.url)
    assert code == 0, output
    assert set(calls()) == {"packed"}
    assert list((tmp_path / "reports").glob("backup-2*.json"))


def test_a_python_is_discovered_as_for_any_module(server, tmp_path):
    python, calls = python_that_notes(tmp_path)
    wanted = python["ansible_python_interpreter"]
    discovery = {"ansible_python_interpreter": "auto_silent", "ansible_interpreter_python_fallback": [wanted]}
    (result,) = play([{INFO: {}, "vars": discovery}], defaults=server.connection()).results
    assert result["ansible_facts"] == {"discovered_interpreter_python": wanted}
    assert calls()[-1] == "installed"


def test_kept_bytecode_is_used_only_if_it_is_whole_and_of_this_source(tmp_path):
    files, cache = tmp_path / "files", tmp_path / "cache"
    (files / "ansible" / "module_utils").mkdir(parents=True)
    for name in ("__init__.py", "module_utils/basic.py"):
        (files / "ansible" / name).touch()

    def started(word):
        (files / "own.py").write_text(f"def main():\n    print({word!r})\n")
        shutil.copystat(files / "ansible" / "__init__.py", files / "own.py")
        (files / "ticket").touch()
        call = f"main('{files}/ticket', ['{cache}'], 'own', b'', [])"
        script = (CHECKOUT / "plugins/plugin_utils/launcher.py").read_text() + call
        return subprocess.run(
            [sys.executable], input=script, capture_output=True, text=True, check=True
        ).stdout.split()[-1]

    assert started("first") == "first"
    (kept,) = cache.glob("bytecode/*/own")
    written = kept.stat().st_ino
    assert (started("first"), kept.stat().st_ino) == ("first", written)
    kept.write_bytes(kept.read_bytes().replace(b"first", b"spoil"))
    assert started("first") == "first"
    assert started("other") == "other"
    shutil.rmtree(cache)
    cache.touch()
    assert started("third") == "third"
