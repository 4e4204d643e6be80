# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Job templates and workflows as the controller takes them, from two tables and the roles: `make generate`.

The other kinds of content are written by hand in roles/controller_content/files.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from tools import checkout
from tools.awx import surveys

FILES = checkout.ROOT / "roles" / "controller_content" / "files"
ORGANIZATION = "{{ controller_content_organization }}"
HEADING = "---\n# Made by `make generate` from the roles' argument_specs and tests/tools/awx/content.py.\n"
ACCOUNT, SYSTEM, REPOSITORY = "NATS JetStream account", "NATS system account", "NATS backup repository"
CREDENTIALS = {
    ACCOUNT: "{{ controller_content_credentials.account | default('NATS account') }}",
    SYSTEM: "{{ controller_content_credentials.system | default('NATS system account') }}",
    REPOSITORY: "{{ controller_content_credentials.repository | default('NATS backup repository') }}",
}
FAILED = "NATS workflow failed"
HOUR = 3600


@dataclasses.dataclass(frozen=True)
class Template:
    """A job template. `needs`: types of its credentials; `role`: whose options it asks for.

    The variables in `extra` override the inventory, and those in `defaults` do not.
    """

    name: str
    role: str
    description: str
    needs: tuple[str, ...]
    destructive: bool = False
    plan: bool = False
    timeout: int = 4 * HOUR
    extra: tuple[tuple[str, str], ...] = ()
    defaults: tuple[tuple[str, str], ...] = ()
    asks: bool = True


@dataclasses.dataclass(frozen=True)
class Node:
    """A node of a workflow: a template, or with `approval` the question to somebody, and what comes after it."""

    name: str
    template: str = ""
    approval: str = ""
    success: tuple[str, ...] = ()
    always: tuple[str, ...] = ()
    failure: tuple[str, ...] = ()
    answers: tuple[tuple[str, str], ...] = ()


@dataclasses.dataclass(frozen=True)
class Workflow:
    """A workflow. `role`: whose questions are asked when it is launched; `approvers`: the team that answers."""

    name: str
    description: str
    nodes: tuple[Node, ...]
    role: str = ""


ALL = (ACCOUNT, SYSTEM, REPOSITORY)
# The credential of the account also has the addresses of both sites.
SITES = (ACCOUNT, REPOSITORY)
# A directory that outlives the job, and is outside of the repository. An object store takes them itself.
OLD_STREAMS = "{{ '' if '://' in jetstream_repository else jetstream_repository ~ '-old-streams' }}"
# The cluster state that assess has saved earlier in the workflow.
PICTURE = (
    "{{ natsops_assess.picture if (natsops_assess | default({})).outcome | default('') in ['done', 'nothing_to_do']"
    " else '' }}"
)
# If the repository is a place, the one beside it is encrypted in the same way.
SAFETY_PLACE = (
    "{{ jetstream_copies | selectattr('dest', 'eq', jetstream_repository)"
    " | map('combine', {'dest': jetstream_repository ~ '-safety', 'take_over': '2999-01-01T00:00:00Z'}) | list }}"
)
# A restore follows a loss, so that must not stop the backup before it.
SAFETY = (
    ("backup_repository", "{{ jetstream_repository }}-safety"),
    ("backup_copies", SAFETY_PLACE),
    ("backup_emptied", "{{ jetstream_accounts | map(attribute='name') | list }}"),
)
# As a default of the role, the credential would lose against a variable of the inventory.
ACCOUNTS = {"jetstream_accounts": "{{ common_credential_accounts }}"}
LOCK = (("backup_lock", "kv"),)
TEMPLATES = (
    Template("NATS assess", "assess", "Quorum, risks, and the age of the backups", ALL),
    Template("NATS backup", "backup", "Back up what changed", ALL, timeout=8 * HOUR, defaults=LOCK),
    Template(
        "NATS archive",
        "archive",
        "Archive the new messages of an account every few seconds, for an hour",
        (ACCOUNT, REPOSITORY),
        timeout=HOUR + HOUR // 4,
        defaults=(("archive_lock", "kv"),),
    ),
    Template(
        "NATS safety backup",
        "backup",
        "Back up what a restore is about to replace, beside the repository",
        (ACCOUNT, REPOSITORY),
        timeout=8 * HOUR,
        # Its sets must not mix with the copies of the repository.
        extra=SAFETY,
        defaults=LOCK,
        asks=False,
    ),
    Template("NATS verify", "verify", "Read the newest backups in full", (ACCOUNT, REPOSITORY), timeout=8 * HOUR),
    Template("NATS restore", "restore", "Restore streams", ALL, destructive=True, timeout=8 * HOUR),
    Template(
        "NATS node loss",
        "node_loss",
        "Heal a cluster that has lost a server",
        ALL,
        destructive=True,
        defaults=(("jetstream_last_picture", PICTURE),),
    ),
    Template("NATS quorum loss", "quorum_loss", "Rescue a meta group that has lost its quorum", ALL, destructive=True),
    Template("NATS cluster loss", "cluster_loss", "Restore accounts into an empty cluster", ALL, destructive=True),
    Template("NATS evacuate", "evacuate", "Empty a live server before its maintenance", ALL, destructive=True),
    Template(
        "NATS replace disks",
        "replace_disks",
        "Give servers new disks, one after the other",
        ALL,
        destructive=True,
        timeout=8 * HOUR,
    ),
    Template("NATS scale down", "scale_down", "Take servers out of a cluster for good", ALL, destructive=True),
    Template("NATS salvage", "salvage", "Restore what only the disk of a dead server holds", ALL, destructive=True),
    Template("NATS state", "state", "Make accounts as declared", (ACCOUNT, REPOSITORY), destructive=True, timeout=HOUR),
    Template(
        "NATS drill",
        "drill",
        "Restore the newest backups into a private server and compare them",
        (REPOSITORY,),
        timeout=8 * HOUR,
    ),
    Template(
        "NATS drill clean-up",
        "drill",
        "Remove the leftovers of a killed drill, with a drill of one backup",
        (REPOSITORY,),
        timeout=HOUR,
        extra=(("drill_sample", "1"),),
        asks=False,
    ),
    Template("NATS site setup", "site_setup", "Mirror the streams of an account on a second site", SITES),
    Template(
        "NATS site sync", "site_sync", "Carry the positions of consumers to the standby site", SITES, timeout=HOUR
    ),
    Template("NATS site status", "site_status", "Prove how far the standby site is behind", SITES, timeout=HOUR),
    Template(
        "NATS site failover",
        "site_failover",
        "Let the standby site take over from a lost site",
        SITES,
        destructive=True,
    ),
    Template(
        "NATS site switch",
        "site_switch",
        "Switch streams to the standby site without loss",
        SITES,
        destructive=True,
        defaults=(("jetstream_safety_path", OLD_STREAMS),),
    ),
    Template(
        "NATS site failback",
        "site_failback",
        "Bring streams back to their own site",
        SITES,
        destructive=True,
        timeout=8 * HOUR,
        defaults=(("jetstream_safety_path", OLD_STREAMS),),
    ),
    Template("NATS report", "report", "Write the page about the repository", (REPOSITORY,), timeout=HOUR),
    Template(FAILED, "workflow_failed", "Fail a workflow that has continued after a failed job", (), timeout=HOUR),
)


def _guarded(
    verb: str, question: str, *before: Node, after: tuple[Node, ...] = (), look: str = "NATS assess"
) -> tuple[Node, ...]:
    """Plan, ask, act, look: the shape of every workflow that changes a cluster."""
    name = verb.replace("_", " ")
    first = after[0].name if after else verb
    return (
        *before,
        Node("plan", f"NATS {name} plan", success=("approval",)),
        Node("approval", approval=question, success=(first,)),
        *after,
        Node(verb, f"NATS {name}", success=("verify",)),
        Node("verify", look),
    )


WORKFLOWS = (
    Workflow(
        "NATS nightly",
        "Assess, back up, verify and report; every step runs, even if the one before failed",
        (
            Node("assess", "NATS assess", always=("backup",)),
            Node("backup", "NATS backup", always=("verify",)),
            Node("verify", "NATS verify", always=("report",)),
            Node("report", "NATS report"),
        ),
    ),
    Workflow(
        "NATS restore with approval",
        "Plan a restore, ask, back up what it replaces, restore, and look at the result",
        _guarded(
            "restore",
            "NATS restore: carry out the plan?",
            after=(Node("safety_backup", "NATS safety backup", success=("restore",)),),
        ),
        "restore",
    ),
    Workflow(
        "NATS lost server",
        "Assess, check the quorum, ask, heal the cluster, and look at the result",
        _guarded(
            "node_loss",
            "NATS lost server: is it off, and may it be removed?",
            # Findings are expected here, so they must not fail the workflow.
            Node("assess", "NATS assess", always=("plan",), answers=(("assess_fail_on", "none"),)),
        ),
        "node_loss",
    ),
    Workflow(
        "NATS lost quorum",
        "Collect the evidence, ask another team, rescue the meta group, and look at the result",
        _guarded("quorum_loss", "NATS lost quorum: are these servers dead for good?"),
        "quorum_loss",
    ),
    Workflow(
        "NATS cluster loss with approval",
        "Plan, ask, restore whole accounts into an empty cluster, and look at the result",
        _guarded("cluster_loss", "NATS cluster loss: restore into this cluster?"),
        "cluster_loss",
    ),
    Workflow(
        "NATS evacuation with approval",
        "Plan, ask, empty a live server, and look at the result",
        _guarded("evacuate", "NATS evacuation: may this server be emptied?"),
        "evacuate",
    ),
    Workflow(
        "NATS new disks with approval",
        "Plan, ask, give servers new disks, and look at the result",
        _guarded("replace_disks", "NATS new disks: may the disks of these servers be deleted?"),
        "replace_disks",
    ),
    Workflow(
        "NATS scale-down with approval",
        "Plan, ask, take servers out of the cluster, and look at the result",
        _guarded("scale_down", "NATS scale-down: may these servers leave for good?"),
        "scale_down",
    ),
    Workflow(
        "NATS salvage with approval",
        "Plan, ask, restore what only the disk of a dead server holds, and look at the result",
        _guarded("salvage", "NATS salvage: is the server off, and its disk to be read?"),
        "salvage",
    ),
    Workflow(
        "NATS site failover with approval",
        "Plan, ask, let the standby site take over from a lost site, and look at the result",
        _guarded(
            "site_failover",
            "NATS site failover: are all servers of the lost site off, and do they stay off?",
            look="NATS site status",
        ),
        "site_failover",
    ),
    Workflow(
        "NATS site switch with approval",
        "Plan, ask, switch to the standby site, and look at the result",
        _guarded("site_switch", "NATS site switch: may publishers wait for some seconds?", look="NATS site status"),
        "site_switch",
    ),
    Workflow(
        "NATS site failback with approval",
        "List what only the returned site has, ask, switch back, and look at the result",
        _guarded("site_failback", "NATS site failback: carry out the plan?", look="NATS site status"),
        "site_failback",
    ),
    Workflow(
        "NATS state with approval",
        "Plan, ask, make accounts as declared, and look at the result",
        _guarded("state", "NATS state: make the accounts as declared?"),
        "state",
    ),
    Workflow(
        "NATS weekly drill",
        "Restore the newest backups into a private server, remove the leftovers if it was killed, and report",
        (
            Node("drill", "NATS drill", success=("report",), failure=("clean_up",)),
            Node("clean_up", "NATS drill clean-up", always=("report",)),
            Node("report", "NATS report"),
        ),
    ),
)
APPROVERS = {"NATS lost quorum": "{{ controller_content_recovery_team }}"}
APPROVAL_TIMEOUT = HOUR


def templates() -> Iterator[Template]:
    """All templates, with the plan of each that changes something."""
    for template in TEMPLATES:
        yield template
        if template.destructive:
            yield dataclasses.replace(
                template,
                name=f"{template.name} plan",
                description=f"{template.description}: only the plan, nothing is changed",
                destructive=False,
                plan=True,
                timeout=HOUR,
            )


def job_template(template: Template) -> dict[str, Any]:
    """Return a template as an item of controller_templates."""
    questions = [one for one in surveys.survey(template.role) if one.option not in dict(template.defaults)]
    # A launch by hand asks; a template that only a workflow uses has what its tables say.
    questions = questions if template.asks else []
    item: dict[str, Any] = {
        "name": template.name,
        "description": template.description,
        "organization": ORGANIZATION,
        "job_type": "check" if template.plan else "run",
        "inventory": "NATS JetStream",
        "project": "NATS JetStream",
        "playbook": f"playbooks/{template.role}.yml",
        "execution_environment": "NATS JetStream",
        "credentials": [CREDENTIALS[need] for need in template.needs],
        "ask_credential_on_launch": True,
        "ask_variables_on_launch": False,
        "allow_simultaneous": False,
        "timeout": template.timeout,
        "labels": ["NATS", "NATS destructive"] if template.destructive else ["NATS"],
        "notification_templates_error": [] if template.name == FAILED else ["NATS JetStream"],
    }
    if template.destructive:
        item["notification_templates_success"] = ["NATS JetStream"]
    extra = _for_the_job(dict(template.extra) | (ACCOUNTS if ACCOUNT in template.needs else {}))
    item["extra_vars"] = {"common_job": "approved" if template.destructive else "routine", **extra}
    if template.defaults:
        item["extra_vars"]["common_job_defaults"] = _for_the_job(dict(template.defaults))
    if questions:
        item["survey_enabled"] = True
        item["survey_spec"] = surveys.spec(template.name, template.description, questions)
    return item


def _for_the_job(variables: dict[str, str]) -> dict[str, str]:
    return {name: Unsafe(text) if "{{" in text else text for name, text in variables.items()}


def nodes_of(workflow: Workflow) -> list[Node]:
    """The nodes, with a last one that fails after every failure that AWX would count as handled."""
    nodes = [
        dataclasses.replace(node, failure=(*node.failure, "failed")) if node.always or node.failure else node
        for node in workflow.nodes
    ]
    return [*nodes, Node("failed", FAILED)] if any(node.failure for node in nodes) else nodes


def workflow_template(workflow: Workflow) -> dict[str, Any]:
    """Return a workflow as an item of controller_workflows."""
    item: dict[str, Any] = {
        "name": workflow.name,
        "description": workflow.description,
        "organization": ORGANIZATION,
        "ask_variables_on_launch": False,
        "allow_simultaneous": False,
        "labels": ["NATS"],
        "notification_templates_approvals": ["NATS JetStream"],
        "workflow_nodes": [workflow_node(node) for node in nodes_of(workflow)],
    }
    questions = surveys.survey(workflow.role) if workflow.role else []
    if questions:
        item["survey_enabled"] = True
        item["survey_spec"] = surveys.spec(workflow.name, workflow.description, questions)
    return item


def workflow_node(node: Node) -> dict[str, Any]:
    """Return a node as awx.awx.workflow_job_template takes it."""
    if node.approval:
        job: dict[str, Any] = {
            "name": node.approval,
            "description": "No answer within the time means no.",
            "timeout": APPROVAL_TIMEOUT,
            "type": "workflow_approval",
        }
    else:
        job = {"name": node.template, "type": "job_template", "organization": {"name": ORGANIZATION}}
    edges = {"success_nodes": node.success, "always_nodes": node.always, "failure_nodes": node.failure}
    related = {edge: [{"identifier": name} for name in names] for edge, names in edges.items() if names}
    item = {"identifier": node.name, "unified_job_template": job, "extra_data": dict(node.answers), "related": related}
    return {key: value for key, value in item.items() if value}


def access() -> list[dict[str, Any]]:
    """Who launches workflows, and who approves. Both read the jobs; nobody launches one that changes something."""
    operators = "{{ controller_content_operators_team }}"
    quiet = [one.name for one in templates() if not one.destructive and one.name != FAILED]
    found = [
        {"team": operators, "role": "execute", "workflows": [one.name for one in WORKFLOWS]},
        {"team": operators, "role": "execute", "job_templates": quiet},
        {
            "team": operators,
            "role": "read",
            "job_templates": [one.name for one in templates() if one.name not in quiet],
        },
    ]
    approving: dict[str, list[Workflow]] = {}
    for one in WORKFLOWS:
        if any(node.approval for node in one.nodes):
            approving.setdefault(APPROVERS.get(one.name, "{{ controller_content_approvers_team }}"), []).append(one)
    for team, workflows in approving.items():
        jobs = sorted({node.template for one in workflows for node in nodes_of(one) if node.template})
        found.append({"team": team, "role": "approval", "workflows": [one.name for one in workflows]})
        found.append({"team": team, "role": "read", "job_templates": jobs})
    return found


class Unsafe(str):
    """Text that Ansible must not template when the file is loaded: it is for the job."""


class _Dumper(yaml.SafeDumper):  # type: ignore[misc]
    """YAML as the other files have it."""

    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:
        super().increase_indent(flow, False)

    def ignore_aliases(self, data: Any) -> bool:
        return True


def _string(dumper: yaml.SafeDumper, data: str) -> yaml.ScalarNode:
    style = "|" if "\n" in data else '"' if "{{" in data or not data else None
    return dumper.represent_scalar("tag:yaml.org,2002:str", data, style=style)


_Dumper.add_representer(str, _string)
_Dumper.add_representer(Unsafe, lambda dumper, data: dumper.represent_scalar("!unsafe", str(data), style='"'))


def generated() -> dict[str, str]:
    """Return the text of every generated file by its name."""
    bodies: dict[str, dict[str, Any]] = {
        "templates.yml": {"controller_templates": [job_template(template) for template in templates()]},
        "workflows.yml": {"controller_workflows": [workflow_template(workflow) for workflow in WORKFLOWS]},
        "access.yml": {"controller_roles": access()},
    }
    return {
        name: HEADING + yaml.dump(body, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=130)
        for name, body in bodies.items()
    }


def main() -> int:
    """Write the generated files."""
    for name, text in generated().items():
        Path(FILES / name).write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
