# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypted copies: each kind of key opens them, no other key does, and the page about encryption is right."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Shard

from guides.blocks import block
from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.binaries import age, nats_cli
from servers.config import PASSWORD
from servers.places import Directory
from servers.samples import make_streams

PASSPHRASE = "a-passphrase"


@pytest.fixture(scope="module")
def account(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("repository") / "APP"
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        rounds.backup_account(server, path, sets=True)
    return path


@pytest.fixture(scope="module")
def keys(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Files with secret keys, named after their kind, each with its public key beside it."""
    home = tmp_path_factory.mktemp("keys")
    for name, more in (("age", []), ("stranger", []), ("quantum", ["-pq"])):
        subprocess.run([age("age-keygen"), *more, "-o", home / name], check=True, capture_output=True)
        public = re.search("public key: (.*)", (home / name).read_text(encoding="utf-8"))
        assert public
        (home / f"{name}.pub").write_text(public[1], encoding="utf-8")
    for name, kind, phrase in (("ed25519", "ed25519", ""), ("rsa", "rsa", ""), ("locked", "ed25519", PASSPHRASE)):
        command = ["ssh-keygen", "-q", "-t", kind, "-N", phrase, "-f", str(home / name)]
        subprocess.run(command, check=True, capture_output=True)
    return home


@pytest.fixture(scope="module")
def place() -> Iterator[Directory]:
    with Directory() as place:
        yield place


def copy(place: Directory, account: Path, keys: Path, name: str, *kinds: str) -> dict[str, Any]:
    recipients = [(keys / f"{kind}.pub").read_text(encoding="utf-8") for kind in kinds]
    arguments = {"path": str(account), "dest": f"{place.address}/{name}", "recipients": recipients}
    return run_module("jetstream_backup_copy", arguments, env=with_age())


def fetch(place: Directory, path: Path, name: str = "all", **options: Any) -> dict[str, Any]:
    arguments = {"path": str(path), "source": f"{place.address}/{name}/APP", **options}
    return run_module("jetstream_backup_fetch", arguments, env=with_age())


def test_both_keys_of_one_entry_open_the_copies(place: Directory, account: Path, keys: Path, tmp_path: Path) -> None:
    both = "".join((keys / f"{kind}.pub").read_text(encoding="utf-8") for kind in ("ed25519", "rsa"))
    arguments = {"path": str(account), "dest": f"{place.address}/two%20keys", "recipients": [both]}
    assert run_module("jetstream_backup_copy", arguments)["changed"]
    for kind in ("ed25519", "rsa"):
        done = fetch(place, tmp_path / kind, "two keys", identity_file=str(keys / kind))
        assert (done.get("error"), done["changed"]) == (None, True), done


def with_age() -> dict[str, str]:
    return {"PATH": f"{age().parent}:{os.environ['PATH']}"}


def content(directory: str | Path) -> dict[str, bytes]:
    return {str(one.relative_to(directory)): one.read_bytes() for one in Path(directory).rglob("*") if one.is_file()}


def test_each_key_opens_and_a_stranger_does_not(place: Directory, account: Path, keys: Path, tmp_path: Path) -> None:
    assert copy(place, account, keys, "all", "age", "ed25519", "rsa")["changed"]
    stored = b"".join(content(place.home / "all").values())
    assert b"PLAIN" not in stored
    for kind in ("age", "ed25519", "rsa"):
        back = fetch(place, tmp_path / kind, identity_file=str(keys / kind))
        assert content(back["set_path"]) == content(account / back["set"])
    # Several keys in one file: one of them is enough.
    (tmp_path / "both").write_text("".join((keys / one).read_text() for one in ("stranger", "rsa")), encoding="utf-8")
    assert fetch(place, tmp_path / "both-back", identity_command=f"cat {tmp_path / 'both'}")["changed"]
    for options in ({"identity_file": str(keys / "stranger")}, {}):
        refused = fetch(place, tmp_path / "refused", **options)
        assert refused["error"] == "wrong_key"
        assert not (tmp_path / "refused").exists()


def test_names_without_a_key(place: Directory, account: Path, keys: Path, tmp_path: Path) -> None:
    def names(name: str) -> list[str]:
        (one,) = run_module("jetstream_backup_info", {"path": f"{place.address}/{name}"})["sets"]
        return list(one["stream_names"])

    first, second = ([(keys / f"{kind}.pub").read_text(encoding="utf-8")] for kind in ("age", "stranger"))
    arguments = {"path": str(account), "recipients": first, "show_names": True}
    assert run_module("jetstream_backup_copy", {**arguments, "dest": f"{place.address}/named"})["changed"]
    for host in ("a1", "a2", "a3"):
        shard = {"shard_hosts": ["a1", "a2", "a3"], "shard_host": host, "shard_run": "1"}
        assert run_module("jetstream_backup_copy", {**arguments, **shard, "dest": f"{place.address}/shared"})["changed"]
    assert copy(place, account, keys, "unnamed", "age")["changed"]
    assert (names("named"), names("shared"), names("unnamed")) == (["GAPS", "PLAIN"], ["GAPS", "PLAIN"], [])
    assert b"PLAIN" not in b"".join(content(place.home / "named" / "APP" / "data").values())
    page = run_module("jetstream_backup_report", {"path": f"{place.address}/named", "dest": str(tmp_path / "a.html")})
    assert "GAPS, PLAIN" in (tmp_path / "a.html").read_text(encoding="utf-8"), page
    again = {"path": f"{place.address}/named/APP", "recipients": second, "identity_file": str(keys / "age")}
    assert run_module("jetstream_backup_rekey", again)["changed"]
    assert names("named") == ["GAPS", "PLAIN"]


def test_post_quantum_keys(place: Directory, account: Path, keys: Path, tmp_path: Path) -> None:
    assert copy(place, account, keys, "quantum", "quantum")["changed"]
    back = fetch(place, tmp_path / "back", "quantum", identity_file=str(keys / "quantum"))
    assert content(back["set_path"]) == content(account / back["set"])
    assert fetch(place, tmp_path / "refused", "quantum", identity_file=str(keys / "age"))["error"] == "wrong_key"
    mixed = copy(place, account, keys, "mixed", "quantum", "age")
    assert (mixed["error"], "can't mix" in mixed["msg"]) == ("invalid_options", True)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"identity_file": "{keys}/locked"}, "ssh-keygen -p -N ''"),
        ({"identity_file": "{keys}/age.pub"}, "not the public key"),
        ({"identity_command": "{keys}/none"}, "cannot be started"),
        ({"identity_command": "sh -c 'cat {keys}/age; exit 3'"}, "exit code 3"),
        ({"identity_command": f"{sys.executable} -c 'print(\"x\" * 99999999)'"}, "printed more than"),
    ],
)
def test_keys_that_cannot_be_used(keys: Path, tmp_path: Path, options: dict[str, str], reason: str) -> None:
    given = {name: value.replace("{keys}", str(keys)) for name, value in options.items()}
    arguments = {"path": str(tmp_path / "back"), "source": "file:///none/APP", **given}
    refused = run_module("jetstream_backup_fetch", arguments)
    assert (refused["error"], reason in refused["msg"]) == ("invalid_options", True), refused["msg"]
    assert "AGE-SECRET-KEY" not in json.dumps(refused)


@pytest.mark.parametrize("hosts", [[], ["b", "e"]], ids=["one host", "two hosts"])
def test_the_page_restores_with_other_tools(
    hosts: list[str], account: Path, keys: Path, tmp_path: Path, server_version: str
) -> None:
    """The place also has the same data for earlier recipients."""
    new_key, restore = (block("docs/copies.md", words).text for words in ("age-keygen", "decrypt()"))
    with Server(Options(version=server_version)) as server, Directory() as place:
        url = server.url.replace("//", f"//app:{PASSWORD}@")
        programs = [age().parent, age("age-keygen").parent, nats_cli().parent, os.environ["PATH"]]
        environment = {**os.environ, "NATS_URL": url, "PATH": ":".join(map(str, programs))}

        def run(script: str) -> str:
            command = ["sh", "-e", "-c", script]
            done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stdout + done.stderr
            return done.stdout + done.stderr

        public = re.search(r"age1\w+", run(new_key))
        assert public
        for recipient in ((keys / "stranger.pub").read_text(encoding="utf-8"), public[0]):
            options = {"dest": f"{place.address}/page", "recipients": [recipient], "resend": True}
            for host in hosts or ["alone"]:
                home = tmp_path / host / "APP"
                if not home.exists():
                    shutil.copytree(account, home, symlinks=True)
                shard = {"shard_hosts": hosts, "shard_host": host, "shard_run": recipient} if hosts else {}
                assert run_module("jetstream_backup_copy", {"path": str(home), **options, **shard})["changed"]
        assert all(any(Shard(host, tuple(hosts)).has(one) for one in ("PLAIN", "GAPS")) for host in hosts)
        shutil.copytree(place.home / "page" / "APP", tmp_path / "APP")
        run(restore)
        for stream in ("PLAIN", "GAPS"):
            backup = json.loads((account / "latest" / stream / "manifest.json").read_text(encoding="utf-8"))
            assert len(oracle.dump(server, stream)) == backup["state"]["messages"]
