# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares docs/cli.md with the real `nats` CLI and with the modules."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from guides.blocks import ROOT, block
from guides.workplace import Workplace
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.binaries import DEFAULT_CLI
from servers.fixtures import MakeServer

PAGE = (ROOT / "docs" / "cli.md").read_text(encoding="utf-8")
ROWS = [
    [re.findall(r"`([^`]+)`", cell) for cell in line.split("|")[1:-1]]
    for line in PAGE.splitlines()
    if line.startswith("| `")
]
# These modules have no connection options.
OFFLINE = {"jetstream_backup_info", "jetstream_backup_messages"}
each_row = pytest.mark.parametrize("row", ROWS, ids=lambda row: row[0][0])


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workplace]:
    with Server(Options(auth="jwt")) as server:
        yield Workplace(server, tmp_path_factory.mktemp("cli"))


@pytest.fixture(scope="module")
def options(place: Workplace) -> dict[str, Any]:
    """The options of each module in the table, according to ansible-doc."""
    names = " ".join({f"natsops.jetstream.{name}" for row in ROWS for name in row[2]})
    found = json.loads(place.output(f"ansible-doc --json {names} 2>/dev/null"))
    return {name.rpartition(".")[2]: one["doc"]["options"] for name, one in found.items()}


def flags_in(usage: str) -> set[str]:
    spellings = usage.replace("[no-]", "") + usage.replace("[no-]", "no-")
    return set(re.findall(r"^ +(?:-\w, )?(--[\w-]+)", spellings, re.MULTILINE))


def test_the_page_names_the_tested_cli() -> None:
    assert ROWS
    assert f"CLI {DEFAULT_CLI}" in PAGE


@each_row
def test_commands_and_flags_exist(row: list[list[str]], place: Workplace) -> None:
    commands, flags, _modules, _options = row
    for entry in commands:
        command, *required = re.split(r" (?=--)", entry)
        shown = place.output(f"{command} --help")
        # An unknown command prints its parent's help, and an alias prints the main name.
        assert re.search(rf"^usage: {command.replace(' raft ', ' cluster ')}( [\[<]|$)", shown, re.MULTILINE)
        assert {*flags, *required} <= flags_in(shown)


def test_every_flag_of_backup_edit_is_named(place: Workplace) -> None:
    own = flags_in(place.output("nats backup edit --help").partition("Global Flags:")[0])
    assert own - set(re.findall(r"--[\w-]+", PAGE)) == {"--progress", "--no-progress"}


@each_row
def test_modules_and_options_exist(row: list[list[str]], options: dict[str, Any]) -> None:
    _commands, flags, modules, listed = row
    assert not flags or len(flags) == len(listed)
    for module in modules or options.keys() - OFFLINE:
        assert module in options
        for entry in listed:
            path, _colon, value = entry.partition(": ")
            option = {"suboptions": options[module]}
            for name in path.split("."):
                option = option["suboptions"][name]
            if value:
                assert yaml.safe_load(value) in ([True, False] if option["type"] == "bool" else option["choices"])


def test_exchanging_backups(make_server: MakeServer, nats_cli: oracle.Cli, tmp_path: Path) -> None:
    new, old = make_server(version="2.15.4"), make_server(version="2.12.15", auth="jwt")
    account = tmp_path / "var" / "backups" / "nats" / "APP"
    nats_cli.run(new, "stream", "add", "ORDERS", "--subjects", "orders.>", "--defaults")
    for count in ("500", "5"):
        nats_cli.run(new, "pub", "orders.new", "order {{Count}}", "--jetstream", "--count", count)
        arguments = {**new.connection(), "path": str(account), "sets": True, "mode": "incremental"}
        result = run_module("jetstream_account_backup", arguments)
        assert not result.get("failed"), result
    wanted = oracle.dump(new, "ORDERS")
    nats_cli.run(new, "stream", "rm", "ORDERS", "--force")

    chain = shutil.copytree(account / "latest" / "ORDERS", tmp_path / "chain")
    restore = ("backup", "restore", "stream", chain)
    assert "backup.json" in nats_cli.run(new, *restore, check=False).stderr
    (chain / "base.json").rename(chain / "backup.json")
    nats_cli.run(new, *restore)
    assert oracle.dump(new, "ORDERS") == wanted[:500]
    assert nats_cli.run(old, *restore, check=False).returncode

    Workplace(old, tmp_path).output(block("docs/cli.md", "jetstream_backup_merge").text)
    assert oracle.dump(old, "ORDERS") == wanted
