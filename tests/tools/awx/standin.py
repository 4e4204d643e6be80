# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stand-in for the API of AWX 24.6.1, with those of its validation and access rules that the content depends on."""

from __future__ import annotations

import json
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import TracebackType
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import yaml

from tools import checkout
from tools.awx import answers, graph, rules

Item = dict[str, Any]
ROOT = "/api/v2/"
#: The token of a user is its name.
SUPERUSER = "admin"
ENCRYPTED = "$encrypted$"
_KINDS = ("job_templates", "workflow_job_templates", "projects")
_ROLES = ("admin", "member", "execute", "approval", "read")
_LOGIN = [{"id": "username"}, {"id": "password", "secret": True}]
_MANAGED = {
    "Machine": _LOGIN,
    "Source Control": [*_LOGIN, {"id": "ssh_key_data", "secret": True, "format": "ssh_private_key"}],
    "Container Registry": [{"id": "host"}, *_LOGIN],
}


class RefusedError(Exception):
    """Its arguments are an HTTP status and the reason."""


class StandIn:
    """Listens on loopback while it is entered. `items`: what there is, by endpoint; `writes`: how many changed it."""

    def __init__(self) -> None:
        self.items: dict[str, dict[int, Item]] = {}
        self.links: dict[str, list[int]] = {}
        self.surveys: dict[str, Item] = {}
        self.writes = 0
        #: What the next update of a project finds.
        self.playbooks = [f"playbooks/{path.name}" for path in (checkout.ROOT / "playbooks").glob("*.yml")]
        self._next = 0
        self._lock = threading.Lock()
        self.add("organizations", {"name": "Default"})
        self.add("users", {"username": SUPERUSER, "is_superuser": True})
        for name, fields in _MANAGED.items():
            self.add("credential_types", {"name": name, "inputs": {"fields": fields}, "injectors": {}})
        handler = type("Handler", (_Handler,), {"api": self})
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
        self._thread = threading.Thread(target=self._server.serve_forever, daemon=True)

    def __enter__(self) -> StandIn:
        self._thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._server.shutdown()
        self._server.server_close()
        self._thread.join(10)

    @property
    def url(self) -> str:
        """The address that the modules are given."""
        return f"http://127.0.0.1:{self._server.server_address[1]}"

    def add(self, endpoint: str, body: Item) -> Item:
        """Keep something new."""
        self._next += 1
        url = f"{ROOT}{endpoint}/{self._next}/"
        item = {"id": self._next, "url": url, "type": re.sub(r"ies$", "y", endpoint).removesuffix("s"), **body}
        item["related"] = {"survey_spec": f"{url}survey_spec/", "update": f"{url}update/"}
        if endpoint == "projects":
            item |= {"scm_revision": "0" * 40, "playbooks": list(self.playbooks)}  # as after its first update
        self._next += len(_ROLES)
        roles = {f"{role}_role": {"id": self._next - index} for index, role in enumerate(_ROLES)}
        item["summary_fields"] = {"object_roles": roles}
        self.items.setdefault(endpoint, {})[item["id"]] = item
        return item

    def listed(self, endpoint: str) -> list[Item]:
        """Everything at an endpoint; templates of all kinds are under one name as well."""
        if endpoint == "unified_job_templates":
            return [item for kind in _KINDS for item in self.items.get(kind, {}).values()]
        return list(self.items.get(endpoint, {}).values())

    def by_name(self, endpoint: str) -> dict[str, Item]:
        """The same by their names."""
        return {item["name"]: item for item in self.listed(endpoint)}

    def linked(self, item: Item, relation: str) -> list[Item]:
        """What is attached to an object."""
        ids = self.links.get(f"{item['url'].removeprefix(ROOT)}{relation}", [])
        return [each[one] for one in ids for each in self.items.values() if one in each]

    def with_survey(self, template: Item) -> Item:
        """A job template or workflow in the form of the content's files."""
        survey = self.surveys.get(f"{template['url'].removeprefix(ROOT)}survey_spec", {})
        return {**template, "survey_spec": survey, "extra_vars": yaml.safe_load(template.get("extra_vars") or "{}")}

    def may(self, username: str, role: str, item: Item) -> bool:
        """Whether a user has a role on an object. Every role includes `read`, which on a template covers its jobs."""
        user = self._user(username)
        owner = self.items["organizations"].get(item.get("organization", 0))
        if user.get("is_superuser") or (owner and self.may(username, "admin", owner)):
            return True
        for name in _ROLES if role == "read" else (role, "admin"):
            granted = {"url": f"roles/{item['summary_fields']['object_roles'][f'{name}_role']['id']}/"}
            teams = self.linked(granted, "teams")
            if user in self.linked(granted, "users") or any(self.may(username, "member", one) for one in teams):
                return True
        return False

    def _user(self, username: str) -> Item:
        return next(one for one in self.listed("users") if one["username"] == username)

    def answer(self, user: str, method: str, path: str, query: list[tuple[str, str]], body: Item) -> tuple[int, Any]:
        """What the API says."""
        endpoint, *below = path.removeprefix(ROOT).strip("/").split("/")
        with self._lock:
            self.writes += method != "GET"
            try:
                if not below:
                    return self._list(user, method, endpoint, dict(query), body)
                if len(below) == 1:
                    return self._detail(user, method, endpoint, int(below[0]), body)
                return self._below(method, endpoint, int(below[0]), below[1], body)
            except RefusedError as exc:
                return exc.args[0], {"detail": exc.args[1]}

    def _list(self, user: str, method: str, endpoint: str, query: dict[str, str], body: Item) -> tuple[int, Any]:
        if method == "POST":
            self._validate(user, endpoint, {}, body)
            return 201, self._shown(self.add(endpoint, body))
        if endpoint == "me":
            return self._page([{"is_superuser": False, **self._user(user)}])
        found = [item for item in self.listed(endpoint) if _fits(item, query)]
        return self._page([item for item in found if not item.get("organization") or self.may(user, "read", item)])

    def _detail(self, user: str, method: str, endpoint: str, number: int, body: Item) -> tuple[int, Any]:
        item = self.items[endpoint][number]
        if method == "DELETE":
            del self.items[endpoint][number]
            return 204, None
        if method == "PATCH":
            if endpoint == "credentials" and "inputs" in body:
                body["inputs"] |= {key: item["inputs"][key] for key, one in body["inputs"].items() if one == ENCRYPTED}
            self._validate(user, endpoint, item, {**item, **body})
            item.update(body)
        return 200, self._shown(item)

    def _validate(self, user: str, endpoint: str, old: Item, new: Item) -> None:
        environment = endpoint == "execution_environments"
        shared = endpoint == "credential_types" or (environment and not (old or new).get("organization"))
        if shared and not self._user(user).get("is_superuser"):
            raise RefusedError(403, "Only for a superuser.")
        if endpoint == "credential_types" and old and old["inputs"] != new["inputs"] and self._of_type(old):
            raise RefusedError(403, "The inputs of a type in use cannot change.")
        if problems := self._problems(endpoint, old, new):
            raise RefusedError(400, problems)

    def _problems(self, endpoint: str, old: Item, new: Item) -> list[str]:
        if endpoint == "execution_environments":
            if old:
                return [] if new.get("organization") == old.get("organization") else ["Its organization is fixed."]
            return ["This name already exists."] if new["name"] in self.by_name(endpoint) else []
        if endpoint == "credentials":
            kind, inputs = self.items["credential_types"][new["credential_type"]], new.get("inputs", {})
            keys = [inputs.get(one["id"]) for one in kind["inputs"]["fields"] if one.get("format") == "ssh_private_key"]
            invalid = [f"Invalid certificate or key: {one[:100]}..." for one in keys if one and "-----END" not in one]
            return rules.credential(kind, inputs) + invalid
        if endpoint == "job_templates" and new["playbook"] not in self.items["projects"][new["project"]]["playbooks"]:
            return ["The project has no such playbook."]
        if new.get("extra_data"):
            (template,) = [
                one for one in self.listed("unified_job_templates") if one["id"] == new["unified_job_template"]
            ]
            return answers.unasked(self.with_survey(template), new["extra_data"])
        return []

    def _of_type(self, kind: Item) -> list[Item]:
        return [one for one in self.listed("credentials") if one["credential_type"] == kind["id"]]

    def _shown(self, item: Item) -> Item:
        if item.get("type") == "credential":
            fields = self.items["credential_types"][item["credential_type"]]["inputs"]["fields"]
            inputs = item.get("inputs", {})
            secrets = {one["id"]: ENCRYPTED for one in fields if one.get("secret") and inputs.get(one["id"])}
            return {**item, "inputs": inputs | secrets}
        if item.get("type") == "workflow_job_template_node":
            return {**item, **{kind: [one["id"] for one in self.linked(item, kind)] for kind in graph.EDGES}}
        return item

    def _page(self, found: list[Item]) -> tuple[int, Any]:
        return 200, {"count": len(found), "results": [self._shown(one) for one in found], "next": None}

    def _below(self, method: str, endpoint: str, number: int, name: str, body: Item) -> tuple[int, Any]:
        place = f"{endpoint}/{number}/{name}"
        item = self.items.get(endpoint, {}).get(number, {"url": f"{endpoint}/{number}/"})
        if method == "GET":
            if name in ("survey_spec", "playbooks"):
                return 200, item["playbooks"] if name == "playbooks" else self.surveys.get(place, {})
            return self._page(self._related(item, name))
        if name == "survey_spec":
            self.surveys[place] = body
            return 200, {}
        if name == "update":
            item["playbooks"] = list(self.playbooks)
            ended = {"status": "successful", "failed": False, "started": "then", "finished": "now", "elapsed": 0}
            return 202, self.add("project_updates", {**ended, "scm_revision": "1", "event_processing_finished": True})
        if name == "create_approval_template":
            made = self.add("workflow_approval_templates", body)
            item["unified_job_template"], item["related"]["unified_job_template"] = made["id"], made["url"]
            return 201, made
        if body.get("disassociate"):
            self.links[place].remove(body["id"])
        else:
            self._validate_link(item, name, body["id"])
            self.links.setdefault(place, []).append(body["id"])
        return 204, None

    def _related(self, item: Item, name: str) -> list[Item]:
        if name == "roles":
            places = [one.split("/") for one, ids in self.links.items() if item["id"] in ids]
            return [{"id": int(number)} for endpoint, number, _relation in places if endpoint == "roles"]
        return self._of_type(item) if item.get("type") == "credential_type" else self.linked(item, name)

    def _validate_link(self, item: Item, name: str, other: int) -> None:
        if name == "credentials":
            kinds = [one["credential_type"] for one in self.linked(item, name)]
            if self.items[name][other]["credential_type"] in kinds:
                raise RefusedError(400, "Only one credential of each type.")
        if name in graph.EDGES and any(one["id"] == other for kind in graph.EDGES for one in self.linked(item, kind)):
            raise RefusedError(400, "Only one edge between two nodes.")


def _fits(item: Item, query: dict[str, str]) -> bool:
    equal = {key: str(item.get(key.removeprefix("or__"))) == value for key, value in query.items()}
    either = [equal.pop(key) for key in query if key.startswith("or__")]
    return any(either or [True]) and all(one or key in ("page", "page_size", "order_by") for key, one in equal.items())


class _Handler(BaseHTTPRequestHandler):
    api: StandIn

    def _answer(self) -> None:
        length = int(self.headers.get("Content-Length") or 0)
        text = self.rfile.read(length)
        address = urlsplit(self.path)
        body = json.loads(text) if text.strip() else {}
        user = self.headers["Authorization"].removeprefix("Bearer ")
        code, content = self.api.answer(user, self.command, address.path, parse_qsl(address.query), body or {})
        payload = b"" if content is None else json.dumps(content).encode()
        self.send_response(code)
        self.send_header("X-API-Product-Name", "AWX")
        self.send_header("X-API-Product-Version", "24.6.1")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(payload)))
        self.end_headers()
        self.wfile.write(payload)

    do_GET = do_POST = do_PATCH = do_DELETE = _answer  # noqa: N815

    def log_message(self, format: str, *args: Any) -> None:
        """Quiet."""
