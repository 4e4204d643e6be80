# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows docs/tutorial.md on a disposable host. Only addresses and secrets are substituted."""

from __future__ import annotations

import functools
import hashlib
import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from guides.blocks import ROOT, Block, blocks
from servers import Cluster, nats_server, wait_for
from servers.ansible import playbook_environment
from servers.binaries import age
from servers.fixtures import MakeCluster
from servers.host import Host
from servers.object_store import ObjectStore
from servers.tenants import Deployment

STEPS = [one for one in blocks("sh", "ini", "yaml", "text") if one.page == "docs/tutorial.md"]
HOST = "backup.example.net"
S2_MAGIC = b"\xff\x06\x00\x00S2sTwO"
TIMES_AND_SIZES = re.compile(r"\bTIME\b|\d{8}T\d{6}Z|\b[\d.]+ (?:ms|s|min|B|[KM]iB)\b")


def comparable(output: str) -> str:
    """The output without times, sizes and column widths. Only slow runs have a TIME column."""
    return " ".join(TIMES_AND_SIZES.sub("", output).split())


class Reader:
    """Saves the files, runs the commands and compares the outputs. `values` maps placeholders to real values."""

    def __init__(self, home: Path, host: Host, values: dict[str, str]) -> None:
        self.folder, self.output = home / "work", ""
        self.kit = home / "kit"
        self.kit.mkdir()
        self.not_printed: list[str] = []
        programs = (Path(sys.executable).parent, age("age-keygen").parent, "/usr/bin", "/bin")
        self.environment = playbook_environment(home, PATH=os.pathsep.join(map(str, programs)), LC_ALL="C.UTF-8")
        address = {name: value for name, value in host.variables.items() if name != "ansible_python_interpreter"}
        (self.folder / "host_vars").mkdir(parents=True)
        (self.folder / "host_vars" / f"{HOST}.json").write_text(json.dumps(address))
        ssh = (
            "{ansible_ssh_executable} {ansible_ssh_common_args} -i {ansible_ssh_private_key_file} "
            "-p {ansible_port} {ansible_user}@{ansible_host}"
        )
        self.values = {**values, "/mnt/kit": str(self.kit), f"ssh {HOST}": ssh.format_map(address)}

    def follow(self, block: Block) -> None:
        text = block.text
        for placeholder, value in self.values.items():
            text = re.sub(placeholder, value, text)
        if block.language == "sh":
            self.run(text)
        elif block.language == "text":
            self.not_printed += [
                part for part in text.split("\n...\n") if comparable(part) not in comparable(self.output)
            ]
        else:
            assert not re.search(r"://(?!127\.0\.0\.1:|localhost:|backups/)", text), "an address was not substituted"
            (self.folder / text.splitlines()[0].removeprefix("# ")).write_text(text)

    def run(self, script: str) -> None:
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", f"exec 2>&1\n{script}"],
            cwd=self.folder,
            env=self.environment,
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        self.output = done.stdout
        print(script, self.output)
        assert done.returncode == 0, script
        assert not re.search(
            r"WARNING\]|^warning: (?!Revocations and)|NKEY SEED|AGE-SECRET-KEY", self.output, re.MULTILINE
        )
        if keys := re.findall(r"^Public key: (\w+)$", self.output, re.MULTILINE):
            self.values |= zip((r"age1drill\.\.\.", r"age1recovery\.\.\."), keys, strict=True)
            shutil.move(self.folder / "recovery-key.txt", self.kit)


@pytest.fixture
def release(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, str]]:
    """The URL and checksum of a nats-server release archive on loopback."""
    file = tmp_path_factory.mktemp("release") / "nats-server-linux-amd64.tar.gz"
    with tarfile.open(file, "w:gz", compresslevel=1) as archive:
        archive.add(nats_server().resolve(), "nats-server-linux-amd64/nats-server")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=file.parent)
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as web:
        threading.Thread(target=web.serve_forever, daemon=True).start()
        yield {
            r"https://github\.com/\S+": f"http://127.0.0.1:{web.server_port}/{file.name}",
            r"sha256:\.\.\.": f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}",
        }
        web.shutdown()


def prerequisites(
    home: Path, host: Host, cluster: Cluster, app: Path, s3: ObjectStore, release: dict[str, str]
) -> Reader:
    """Provide what the top of the page lists. The S3 key has only the policies that it names."""
    authorities = "".join(Path(one["ca_cert"]).read_text() for one in (cluster.connection("sys"), s3.options))
    names = re.findall(r"`(\w+\.json)`", (ROOT / STEPS[0].page).read_text().partition("\n## ")[0])
    policies = [json.loads((ROOT / "examples" / "s3-policies" / name).read_text()) for name in names]
    login = s3.login({**policies[0], "Statement": [rule for one in policies for rule in one["Statement"]]})
    values = {rf"{node.name}\.example\.net:4222": node.url.partition("://")[2] for node in cluster.nodes}
    values[r"https://s3\.example\.net:9000"] = login["endpoint"]
    # The restricted key is temporary, so it comes with a token.
    values[r"( +)access_key: AKIA\.\.\."] = r"\1access_key: {access_key}\n\1session_token: {session_token}".format_map(
        login
    )
    values[r"# (.*/etc/nats/ca\.pem)"] = r"\1"
    reader = Reader(home, host, values | release)
    reader.environment["NATS_URL"] = cluster.url
    shutil.copy(cluster.connection("sys")["credentials"], reader.folder / "sys.creds")
    shutil.copy(app, reader.folder / "app.creds")
    (reader.folder / "ca.pem").write_text(authorities)
    (reader.folder / "s3-secret.txt").write_text(f"{login['secret_key']}\n")
    return reader


def decrypted(s3: ObjectStore, key: Path) -> list[bytes]:
    """The data objects of the bucket, decrypted by `age`. No object may reveal the stream name."""
    client, found = s3.client(), []
    for entry in client.list_objects_v2(Bucket="backups")["Contents"]:
        body = client.get_object(Bucket="backups", Key=entry["Key"])["Body"].read()
        assert b"ORDERS" not in entry["Key"].encode() + body
        if "/data/" in entry["Key"]:
            found.append(subprocess.check_output([age(), "--decrypt", "-i", key], input=body))
    return found


@pytest.mark.timeout(3600)
def test_the_tutorial_works_as_printed(make_cluster: MakeCluster, release: dict[str, str], tmp_path: Path) -> None:
    with Host("backup") as host, ObjectStore() as s3:
        cluster = make_cluster(auth="jwt", tls="server", start=False)
        site = Deployment(cluster, tmp_path / "platform")
        app = site.add("APP", 1000, num_replicas=3)
        reader = prerequisites(tmp_path, host, cluster, site.file("APP"), s3, release)
        secret = (reader.folder / "s3-secret.txt").read_text().strip()
        *setup, directory, add_tenant, pack, recover, result = STEPS
        for block in setup:
            reader.follow(block)

        saved = "".join(path.read_text() for path in reader.folder.rglob("*") if path.is_file())
        saved += host.run("journalctl").stdout
        assert [one for one in (secret, "NKEY SEED", "AGE-SECRET-KEY") if one in saved] == []
        host.run("/opt/natsops/venv/bin/python", "-c", "import cramjam, numba, re2")
        timers = json.loads(host.run("systemctl", "list-timers", "--output=json", "natsops-*").stdout)
        units = [f"natsops-{name}" for name in ("assess", "backup", "drill", "verify")]
        assert sorted(one["unit"] for one in timers) == [f"{unit}.timer" for unit in units]
        for unit in units:
            host.run("systemctl", "is-enabled", f"{unit}.timer")
        objects = decrypted(s3, reader.kit / "recovery-key.txt")
        assert sum(one.startswith(S2_MAGIC) for one in objects) == 1

        def onboard(name, **config):
            tenant = site.add(name, **config)
            shutil.move(site.file(name), reader.folder)
            reader.values[r"shop\.creds"] = f"{name}.creds"
            reader.follow(add_tenant)
            return tenant

        def scheduled(name):
            host.run("systemctl", "start", "--no-block", f"natsops-{name}")
            wait_for(lambda: f"natsops-{name}" not in host.run("systemctl", "list-jobs").stdout, 900, name, 2)
            report = json.loads(max(host.path("/var/log/natsops").glob(f"{name}-*.json")).read_text())
            assert host.run("systemctl", "is-failed", f"natsops-{name}", check=False).returncode, report
            assert report["warnings"] == []
            return report

        reader.follow(directory)
        tenants = [app, *(onboard(f"team{number}", num_replicas=1 if number % 5 else 3) for number in range(29))]
        scheduled("backup")
        scheduled("assess")

        tenants.append(onboard("shop"))
        renamed, fired = tenants[1], site.user(tenants[1])
        renamed.name = "billing"
        site.revoke(renamed, fired)
        site.publish(renamed, 5)
        site.publish(app, 1000)
        scheduled("backup")
        assert "31 accounts" in scheduled("verify")["sentence"]
        assert scheduled("assess")["details"]["status"] == "ok"
        reader.follow(pack)

        # Only the bucket remains for the scheduled drill.
        cluster.kill()
        assert not host.path("/var/backups/nats/APP").exists()
        drilled = sorted((one["status"], one["messages"]) for one in scheduled("drill")["streams"])
        assert drilled == sorted(("identical", len(one.sent)) for one in tenants)

        host.power_off()
        shutil.rmtree(reader.folder)
        reader.folder.mkdir()
        (tmp_path / ".nats-vault").unlink()
        site.rebuild()
        assert site.admitted(app.client) == 0
        reader.follow(recover)
        assert "Still broken" not in reader.output
        reader.follow(result)
        assert [site.messages(one) for one in tenants] == [one.sent for one in tenants]
        assert (site.stored(renamed), site.admitted(fired)) == ([renamed.jwt] * 3, 0)
        for one in tenants:
            site.publish(one, 1)
        assert reader.not_printed == []
