# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""examples/kubernetes: the API server takes its manifests, and the job's command backs up to S3."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from servers import PASSWORD, wait_for
from servers.ansible import playbook_environment
from servers.object_store import ObjectStore

from . import programs
from .conftest import EXAMPLE

pytestmark = pytest.mark.timeout(1200)


def commands(beginning):
    """The blocks of the example's README that begin so."""
    blocks = re.findall(r"```sh\n(.*?)```", (EXAMPLE / "README.md").read_text(encoding="utf-8"), re.DOTALL)
    return "".join(one for one in blocks if one.startswith(beginning))


def test_the_example(install, plane, tmp_path):
    merged = yaml.safe_load((EXAMPLE / "values.yml").read_text(encoding="utf-8"))["config"]["merge"]
    pods, app, runbooks = install(auth="none", extra=json.loads(re.sub("<<.*?>>", PASSWORD, json.dumps(merged))))
    app.stream("A", 3)
    app.fill("A", 20)
    with ObjectStore() as store:
        login, folder = store.options, shutil.copytree(EXAMPLE, tmp_path / "example")
        here = {
            "https://s3.example.net:9000": login["endpoint"],
            "/tmp/natsops/": f"{tmp_path}/staging/",
            "-n nats ": f"-n {pods.namespace} ",
            "namespace: nats": f"namespace: {pods.namespace}",
            "{{ ansible_playbook_python }}": str(programs.VENV / "bin" / "python"),
        }

        def local(text):
            return re.sub("|".join(map(re.escape, here)), lambda found: here[found[0]], text)

        def shell(script, **more):
            path = f"{Path(sys.executable).parent}:{programs.program('kubectl').parent}:/usr/bin:/bin"
            given = {"PATH": path, "KUBECONFIG": str(plane.kubeconfig), **runbooks.environment, **more}
            given |= {"NATS_URL": pods.url, "SYSTEM_PASSWORD": PASSWORD, "SSL_CERT_FILE": login["ca_cert"]}
            given |= {"AWS_ACCESS_KEY_ID": login["access_key"], "AWS_SECRET_ACCESS_KEY": login["secret_key"]}
            environment = playbook_environment(tmp_path, **given)
            words = ["bash", "-ec", local(script)]
            done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stdout + done.stderr
            return done.stdout

        for path in folder.glob("*.yml"):
            path.write_text(local(path.read_text(encoding="utf-8")), encoding="utf-8")
        shell(commands("kubectl -n nats create secret generic nats-backup-s3"), KEY_ID="id", SECRET_KEY="secret")
        (job,) = wait_for(lambda: [one for name, one in pods.objects("pods").items() if "backup" in name], 60, "a job")
        assert not [one for one in job["spec"]["volumes"] if "projected" in one], "it has a token"
        command = " ".join(job["spec"]["containers"][0]["args"]).replace("/etc/natsops/", "")
        assert "assess: nothing to do." in shell(command)
        assert store.client().list_objects_v2(Bucket="backups")["KeyCount"] > 0
        shutil.rmtree(tmp_path / "staging")
        shell(commands("kubectl -n nats apply -f repair-pod.yml"))
        assert "assess: nothing to do." in shell(commands("ansible-playbook -i inventory.yml -e @repair.yml"))
        plane.kubectl("-n", pods.namespace, "create", "deployment", "nack", "--image=nack")
        assert app.api("STREAM.DELETE.A")["success"]
        shell(commands("ansible-playbook -i inventory.yml -e @pause-nack.yml"))
    assert app.lost("A") == []
    nack = json.loads(plane.kubectl("-n", pods.namespace, "get", "deployment", "nack", "-o", "json"))
    assert (nack["spec"]["replicas"], nack["metadata"]["generation"]) == (1, 3), "down and up again"
