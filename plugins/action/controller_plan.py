# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the content of the role controller_content with what a controller has."""

from __future__ import annotations

import importlib
import json
import os
import typing as t

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.controller import plan
from ansible_collections.natsops.jetstream.plugins.plugin_utils.controller.credentials import Credentials
from ansible_collections.natsops.jetstream.plugins.plugin_utils.controller.state import Json, State
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import VERSION
from ansible_collections.natsops.jetstream.plugins.plugin_utils.terminal import table_width


class ActionModule(ActionBase):  # type: ignore[misc]
    """See the documentation in plugins/modules/controller_plan.yml."""

    _supports_check_mode = True
    _VALID_ARGS = frozenset({"stage", "organization", "content", "credentials", "inputs"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return the `calls` that the role has to make."""
        result = dict(super().run(tmp, task_vars))
        try:
            client = self._client()
            try:
                calls, warnings = self._plan(client, task_vars)
            finally:
                client.logout()
        except InputError as exc:
            return {**result, "failed": True, "msg": str(exc)}
        if self._task.check_mode:
            # The modules would fail at whatever an earlier one has not really created.
            for line in plan.describe(calls, table_width()):
                Display().display(line)
            result["changed"], calls = any(calls.values()), {module: [] for module in calls}
        return {**result, "calls": calls, "warnings": warnings, "_ansible_verbose_override": True}

    def _plan(self, client: t.Any, task_vars: Json) -> tuple[dict[str, list[Json]], list[str]]:
        def get(endpoint: str, query: Json) -> t.Any:
            response = client.get_endpoint(endpoint, data=query)
            if response["status_code"] != 200:
                _fail(f"The controller returned HTTP {response['status_code']} for {endpoint}.")
            return response["json"]

        # Plain types; `str` decrypts a value from a vault.
        args = json.loads(json.dumps(self._task.args, default=str))
        state, content = State(get, str(args["organization"])), args["content"]
        names = args["credentials"] if self._is_passed("controller_content_credentials", task_vars) else {}
        credentials = Credentials(state, names, args["inputs"])
        if args["stage"] == "types":
            calls, warnings = credentials.plan_types(content["types"])
            return {"credential_type": calls}, warnings
        if args["stage"] == "resources":
            return plan.of_resources(state, content, credentials), []
        branch_passed = self._is_passed("controller_content_project_branch", task_vars)
        return plan.of_templates(state, content, credentials, branch_passed=branch_passed), []

    def _is_passed(self, name: str, task_vars: Json) -> bool:
        """Whether the user sets a variable, even to the value of its default."""
        return task_vars[name] is not self._task._role.get_default_vars()[name]  # noqa: SLF001 - no public access

    def _client(self) -> t.Any:
        """The client of awx.awx, with its modules' login. Its lookup ignores `environment` and `module_defaults`."""
        api = importlib.import_module("ansible_collections.awx.awx.plugins.module_utils.controller_api")
        environment: Json = {}
        self._compute_environment_string(environment)
        os.environ.update({name: str(value) for name, value in environment.items()})  # each task has its own process
        login: Json = {}
        for defaults in self._task.module_defaults or ():
            login = defaults.get("group/awx.awx.controller", login)
        login = dict(login if VERSION < (2, 19) else self._templar.template(login))
        params = ArgumentSpecValidator(api.ControllerModule.AUTH_ARGSPEC).validate(login).validated_parameters
        return api.ControllerAPIModule({}, direct_params=params, error_callback=_fail, warn_callback=Display().warning)


def _fail(msg: str = "", **_details: t.Any) -> t.NoReturn:
    raise InputError(msg)
