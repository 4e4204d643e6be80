# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role controller_content, with the real modules of awx.awx against a stand-in for the controller's API."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from releases import controller
from servers.ansible import KEPT, collections_path
from tools import checkout
from tools.awx import collection, graph, load
from tools.awx.standin import ENCRYPTED, ROOT, SUPERUSER, Item, StandIn
from tools.tables import printed_rows

pytestmark = pytest.mark.timeout(1800)
CONTENT = load.content()
SECRET = "a-password-nobody-may-see"
NAME = "NATS JetStream"
NODES = "workflow_job_template_nodes"
OWN = {"image": "registry.example.net/jetstream-ee:1", "project_url": "https://git.example.net/ops/jetstream.git"}
LOGIN = {"username": "natsuser", "password": SECRET}
INPUTS = {
    "account": {"account": "APP", "servers": "nats://n1:4222", **LOGIN},
    "system": {"servers": "nats://n1:4222", **LOGIN},
    "repository": {"repository": "/srv/backups", "reports": "/srv/reports"},
}
HOOK = "https://chat.example.org/hook"


class Admin:
    """Runs the role, and reads and edits through the API."""

    def __init__(self, api: StandIn, home: Path) -> None:
        self.api, self.home, self.user = api, home, SUPERUSER

    def apply(self, *words: str, code: int = 0, play: Item | None = None, **given: Any) -> str:
        """Run the playbook or a `play`, with variables without their prefix; return what it printed."""
        variables = {f"controller_content_{name}": value for name, value in {**OWN, **given}.items()}
        (self.home / "vars.json").write_text(json.dumps({"ansible_python_interpreter": sys.executable, **variables}))
        (self.home / "play.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, **(play or {})}]))
        env = checkout.environment(
            home=self.home,
            ANSIBLE_COLLECTIONS_PATH=f"{collections_path()}:{collection.fetch()}",
            CONTROLLER_HOST=self.api.url,
            CONTROLLER_OAUTH_TOKEN=self.user,
            ANSIBLE_LOCALHOST_WARNING="false",
            ANSIBLE_PIPELINING="true",
            PYTHONPATH=str(KEPT),
        )
        playbook = "play.yml" if play else "natsops.jetstream.controller_content"
        command = [str(checkout.BIN / "ansible-playbook"), playbook, "-e", "@vars.json", *words]
        done = subprocess.run(
            command, env=env, cwd=self.home, capture_output=True, text=True, timeout=1500, check=False
        )
        assert done.returncode == code, done.stdout[-4000:] + done.stderr
        assert SECRET not in done.stdout + done.stderr
        return done.stdout + done.stderr

    def unchanged(self, *words: str, **given: Any) -> str:
        """The same, for a run that must write nothing."""
        before = self.api.writes
        said = self.apply(*words, **given)
        assert self.api.writes == before, said
        return said

    def send(self, method: str, path: str, /, **body: Any) -> Any:
        headers = {"Authorization": f"Bearer {SUPERUSER}", "Content-Type": "application/json"}
        url, data = self.api.url + ROOT + path.removeprefix(ROOT), json.dumps(body).encode() if body else None
        with urllib.request.urlopen(urllib.request.Request(url, data, headers, method=method)) as response:
            return json.loads(response.read() or "{}")

    def listed(self, path: str, **query: Any) -> list[Item]:
        return list(self.send("GET", f"{path}/?{urllib.parse.urlencode({'page_size': 200, **query})}")["results"])

    def one(self, endpoint: str, name: str) -> Item:
        (found,) = self.listed(endpoint, name=name)
        return found

    def create(self, endpoint: str, name: str, **fields: Any) -> int:
        owner = self.one("organizations", "Default")["id"]
        return int(self.send("POST", f"{endpoint}/", **{"name": name, "organization": owner, **fields})["id"])

    def edit(self, endpoint: str, name: str, **fields: Any) -> None:
        self.send("PATCH", self.one(endpoint, name)["url"], **fields)

    def attached(self, template: str, relation: str) -> set[str]:
        return {one["name"] for one in self.listed(self.one("job_templates", template)["url"] + relation)}

    def nodes(self, workflow: str) -> dict[str, Item]:
        found = self.listed(NODES, workflow_job_template=self.one("workflow_job_templates", workflow)["id"])
        return {one["identifier"]: one for one in found}

    def add_user(self, name: str, role: str, of: Item) -> str:
        user = self.send("POST", "users/", username=name, password=SECRET)
        self.send("POST", f"roles/{of['summary_fields']['object_roles'][f'{role}_role']['id']}/users/", id=user["id"])
        return name

    def check_content(self) -> None:
        """Templates, surveys and workflows are exactly as in the files."""
        for item in CONTENT["controller_credential_types"]:
            assert self.one("credential_types", item["name"])["injectors"] == item["injectors"]
        for item in CONTENT["controller_templates"]:
            made = self.one("job_templates", item["name"])
            assert json.loads(made.get("extra_vars") or "{}") == item.get("extra_vars", {})
            assert (made["job_type"], made["playbook"]) == (item["job_type"], item["playbook"])
            assert self.attached(item["name"], "credentials") >= set(item["credentials"])
            assert self.attached(item["name"], "labels") >= set(item["labels"])
            assert self.send("GET", f"{made['url']}survey_spec/") == item.get("survey_spec", {})
        for item in CONTENT["controller_workflows"]:
            made, nodes = self.one("workflow_job_templates", item["name"]), self.nodes(item["name"])
            assert self.send("GET", f"{made['url']}survey_spec/") == item.get("survey_spec", {})
            assert set(nodes) == {one["identifier"] for one in item["workflow_nodes"]}
            for node in item["workflow_nodes"]:
                stored = nodes[node["identifier"]]
                edges = {(kind, to) for kind in graph.EDGES for to in stored[kind]}
                assert edges == {(kind, nodes[to]["id"]) for kind, to in graph.edges(node)}
                assert stored.get("extra_data", {}) == node.get("extra_data", {})
                if graph.is_approval(node):
                    assert self.send("GET", stored["related"]["unified_job_template"])["timeout"] == 3600
        for item in CONTENT["controller_schedules"]:
            assert self.one("schedules", item["name"])["enabled"] == item["enabled"]


@pytest.fixture
def admin(tmp_path: Path) -> Iterator[Admin]:
    with StandIn() as api:
        yield Admin(api, tmp_path)


def test_the_role_takes_no_image_and_no_repository_that_a_stranger_could_own(admin: Admin) -> None:
    said = admin.unchanged(image="", project_url="", code=2)
    assert all(f"controller_content_{name} is not set" in said for name in OWN)


def test_check_mode_lists_the_changes_and_writes_nothing(admin: Admin) -> None:
    said = admin.unchanged("--check", "-vvv", inputs=INPUTS)
    planned = [(row["type"], row["object"]) for row in printed_rows(said, "Plan")]
    assert ("job_template", "NATS backup") in planned
    assert "notification_template" not in dict(planned)


def test_a_wrong_credential_field_is_named_without_its_value(admin: Admin) -> None:
    wrong = {"servers": [f"nats://u:{SECRET}@n1"], "pasword": SECRET, f"token:{SECRET}": None}
    said = admin.apply("-vvv", inputs={**INPUTS, "account": wrong}, code=2)
    for reason in ("servers must be a string, not list", "unknown field pasword", "account.account is required"):
        assert reason in said
    assert admin.api.writes == 0
    # AWX quotes the beginning of a key that it cannot read.
    truncated = {**INPUTS["system"], "client_key": f"{SECRET}\n" * 9}
    assert "Invalid certificate or key" in admin.apply("-vvv", inputs={**INPUTS, "system": truncated}, code=2)


def test_the_login_may_come_from_the_play(admin: Admin) -> None:
    admin.user = admin.add_user("owner", "admin", admin.one("organizations", "Default"))
    for login in (
        {"environment": {"CONTROLLER_OAUTH_TOKEN": "{{ token }}"}},
        {"module_defaults": {"group/awx.awx.controller": {"controller_oauthtoken": "{{ token }}"}}},
    ):
        play = {"roles": ["natsops.jetstream.controller_content"], "vars": {"token": SUPERUSER}, **login}
        planned = printed_rows(admin.unchanged("--check", play=play, inputs=INPUTS), "Plan")
        assert "credential_type" in [row["type"] for row in planned]


@pytest.mark.slow
def test_an_organization_administrator_loads_everything_but_the_credential_types(admin: Admin) -> None:
    other = admin.send("POST", "organizations/", name="Other")
    admin.create("execution_environments", NAME, image="registry.example.net/other:1", organization=other["id"])
    owner = admin.user = admin.add_user("owner", "admin", admin.one("organizations", "Default"))
    assert "--tags credential_types" in admin.unchanged(inputs=INPUTS, code=2)
    admin.user = SUPERUSER
    admin.apply("--tags", "credential_types", image="", project_url="")
    assert not admin.listed("teams")
    admin.user = owner
    private = {"recovery": {"identity": SECRET}, "project": LOGIN, "registry": {"host": "example.net", **LOGIN}}
    admin.apply(inputs={**INPUTS, **private}, notify_url=HOOK)
    admin.check_content()
    assert "changed=0" in admin.unchanged(notify_url=HOOK)
    assert admin.attached("NATS restore", "notification_templates_success") == {NAME}
    assert admin.one("projects", NAME)["credential"] == admin.one("credentials", "NATS project")["id"]
    environment = admin.one("execution_environments", f"{NAME} (Default)")
    assert environment["credential"] == admin.one("credentials", "NATS registry")["id"]
    assert admin.one("job_templates", "NATS backup")["execution_environment"] == environment["id"]
    for name in ("backup", "safety backup", "archive", "restore plan", "restore", "drill", "verify", "node loss"):
        writes = name.endswith(("backup", "archive"))
        assert ("NATS recovery key" in admin.attached(f"NATS {name}", "credentials")) != writes
    for team, job in (("operators", "restore"), ("approvers", "restore plan"), ("recovery", "quorum loss plan")):
        user = admin.add_user(team, "member", admin.one("teams", f"NATS {team}"))
        template = admin.one("job_templates", f"NATS {job}")
        assert (admin.api.may(user, "read", template), admin.api.may(user, "execute", template)) == (True, False)
        approves = admin.api.may(user, "approval", admin.one("workflow_job_templates", "NATS lost quorum"))
        assert approves == (team == "recovery")


def customize(admin: Admin) -> None:
    """What users do in the web interface."""
    admin.edit("inventories", NAME, variables="# a month\nbackup_keep: {daily: 30}\n")
    admin.edit("hosts", "localhost", variables="ansible_connection: local\nmine: 1\n")
    rule = "DTSTART:20260101T050000Z RRULE:FREQ=DAILY;INTERVAL=2"
    admin.edit("schedules", "NATS archive", enabled=True, rrule=rule, extra_data={"archive_interval": 5})
    with pytest.raises(urllib.error.HTTPError, match="400"):
        admin.edit("schedules", "NATS nightly", extra_data={"backup_parallel": 5})
    admin.edit("projects", NAME, scm_branch="stable", scm_update_on_launch=True)
    admin.edit("execution_environments", NAME, pull="always")
    hook = admin.one("notification_templates", NAME)["notification_configuration"]
    admin.edit("notification_templates", NAME, notification_configuration={**hook, "headers": {"X-Team": "a"}})
    backup = admin.one("job_templates", "NATS backup")
    variables = json.dumps({**json.loads(backup["extra_vars"]), "mine": "{{ other }}"})
    environment = admin.create("execution_environments", "mine", image="registry.example.net/mine:1")
    admin.edit("job_templates", "NATS backup", timeout=7, execution_environment=environment, extra_vars=variables)
    ours, machine = admin.one("credentials", "NATS account"), admin.one("credential_types", "Machine")
    admin.send("POST", f"{backup['url']}credentials/", id=ours["id"], disassociate=True)
    pager = admin.create(
        "notification_templates", "pager", notification_type="webhook", notification_configuration=hook
    )
    for relation, number in (
        ("credentials", admin.create("credentials", "ssh", credential_type=machine["id"], inputs=LOGIN)),
        (
            "credentials",
            admin.create("credentials", "B", credential_type=ours["credential_type"], inputs=INPUTS["account"]),
        ),
        ("labels", admin.create("labels", "mine")),
        ("notification_templates_error", pager),
    ):
        admin.send("POST", f"{backup['url']}{relation}/", id=number)
    survey = admin.send("GET", f"{backup['url']}survey_spec/")
    survey["spec"].append({"variable": "ticket", "question_name": "Ticket", "type": "text", "required": False})
    admin.send("POST", f"{backup['url']}survey_spec/", **survey)
    nodes = admin.nodes("NATS state with approval")
    gate = admin.send("POST", f"{NODES}/", workflow_job_template=nodes["plan"]["workflow_job_template"], identifier="b")
    admin.send("POST", f"{gate['url']}create_approval_template/", name="A second approval")
    admin.send("POST", f"{nodes['approval']['url']}success_nodes/", id=nodes["state"]["id"], disassociate=True)
    admin.send("POST", f"{nodes['approval']['url']}success_nodes/", id=gate["id"])
    admin.send("POST", f"{gate['url']}success_nodes/", id=nodes["state"]["id"])


@pytest.mark.slow
def test_a_rerun_changes_only_what_the_role_owns_or_the_user_passes(admin: Admin) -> None:
    admin.apply(inputs=INPUTS, notify_url=HOOK)
    customize(admin)
    assert "changed=0" in admin.unchanged()
    assert "changed=0" in admin.unchanged("--check", notify_url=HOOK, inputs={"repository": INPUTS["repository"]})
    assert "changed=1" in admin.apply(inputs=INPUTS, notify_url=HOOK)
    assert {"ssh", "B"} < admin.attached("NATS backup", "credentials")

    backup, nodes = admin.one("job_templates", "NATS backup"), admin.nodes("NATS lost quorum")
    admin.edit("job_templates", "NATS restore plan", job_type="run")
    admin.edit("job_templates", "NATS backup", extra_vars="mine: '{{ other }}'")
    survey = admin.send("GET", f"{backup['url']}survey_spec/")
    admin.send("POST", f"{backup['url']}survey_spec/", **{**survey, "spec": survey["spec"][1:]})
    admin.send("POST", f"{nodes['plan']['url']}always_nodes/", id=nodes["quorum_loss"]["id"])
    admin.send("DELETE", nodes["approval"]["url"])
    passed: Item = {"image": "registry.example.net/jetstream-ee:2", "project_branch": "main", "notify_url": f"{HOOK}2"}
    passed |= {"credentials": {"account": "NATS account"}, "inputs": {"system": {"servers": "nats://n2:4222"}}}
    admin.apply(**passed)
    assert "changed=0" in admin.unchanged(**passed)
    assert admin.one("job_templates", "NATS restore plan")["job_type"] == "check"
    after, nodes = admin.one("job_templates", "NATS backup"), admin.nodes("NATS lost quorum")
    assert (json.loads(after["extra_vars"]), after["timeout"]) == (json.loads(backup["extra_vars"]), 7)
    assert admin.send("GET", f"{backup['url']}survey_spec/") == survey
    assert (nodes["plan"]["always_nodes"], nodes["plan"]["success_nodes"]) == ([], [nodes["approval"]["id"]])
    assert admin.attached("NATS backup", "credentials") & {"ssh", "B", "NATS account"} == {"ssh", "NATS account"}
    inputs = admin.one("credentials", "NATS system account")["inputs"]
    assert inputs == {**LOGIN, "servers": "nats://n2:4222", "password": ENCRYPTED}
    environment = admin.one("execution_environments", NAME)
    assert (environment["image"], environment["pull"]) == (passed["image"], "always")
    assert admin.one("projects", NAME)["scm_branch"] == "main"
    hook = admin.one("notification_templates", NAME)["notification_configuration"]
    assert (hook["url"], hook["headers"]) == (f"{HOOK}2", {"X-Team": "a"})


@pytest.mark.slow
@pytest.mark.parametrize("release", controller.RELEASES)
def test_an_upgrade_replaces_the_content_of_a_release(admin: Admin, release: str) -> None:
    role, playbooks = controller.role(release, admin.home), admin.api.playbooks
    admin.api.playbooks = [one["playbook"] for one in load.content(role)["controller_templates"]]
    admin.apply(play={"roles": [str(role)]}, inputs=INPUTS)
    admin.api.playbooks = playbooks
    admin.edit("inventories", NAME, variables="backup_consistent: true  # mine")
    if release in ("0.1.0", "1.0.0", "1.1.0"):  # later credential types have the field
        refused = admin.unchanged(inputs={"system": {"token": SECRET}}, code=2)
        assert re.search(r"system\.token .*credential type", refused)
    admin.apply("--tags", "credential_types")
    # This user cannot change the global execution environment of the release.
    admin.user = admin.add_user("owner", "admin", admin.one("organizations", "Default"))
    image = "registry.example.net/jetstream-ee:2"
    admin.apply(inputs=INPUTS, image=image)
    admin.check_content()
    assert "changed=0" in admin.unchanged(image=image)
    assert admin.one("inventories", NAME)["variables"] == "backup_consistent: true  # mine"
    assert not admin.attached("NATS backup", "notification_templates_error")
    (used,) = {one["execution_environment"] for one in admin.listed("job_templates")}
    assert admin.send("GET", f"execution_environments/{used}/")["image"] == image
