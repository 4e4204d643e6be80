# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the action plugins of the runbooks share: modules that run inside one task, and the role's variables."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import json
import os
import typing as t

import yaml
from ansible import constants
from ansible.module_utils.common import validation
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import is_number, read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._base.batch import BATCH
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.connection_options import CONNECTION
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place
from ansible_collections.natsops.jetstream.plugins.plugin_utils.checked_action import CheckedAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import with_evidence
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import LOOKING, VERSION
from ansible_collections.natsops.jetstream.plugins.plugin_utils.result_warnings import keep_in_results

from . import batches, directories, shortcuts
from .command_line import HIDDEN, without_logins
from .report import Json, plain, texts
from .shared import restoring, variables
from .shared.modules import NO_MODULE, Ask, Call
from .shared.variables import ClusterVariables

_COLLECTION = "natsops.jetstream."
_GROUP = f"group/{_COLLECTION}jetstream"
# The names of modules that connect to no server of the user begin with these.
_OFFLINE = tuple(
    _COLLECTION + one for one in ("jetstream_backup_", "jetstream_salvage", "runbook_server_store", "runbook_write")
)
# Whether Ansible has templated module_defaults before an action starts.
_TEMPLATED_DEFAULTS = VERSION < (2, 19)
_ALWAYS_THERE = (_COLLECTION, "ansible.builtin.")
# Only accounts know what a dead server alone held.
_NEED_ACCOUNTS = ("cluster_loss", "node_loss", "quorum_loss", "replace_disks", "salvage", "scale_down")
_ABOUT_A_SERVER = ("evacuate", "node_loss", "salvage")
# The roles of these begin with this. They connect to two sites.
_SITES = "site_"
# Options of jetstream_backup_copy that each place can have.
_OF_COPIES = (
    "recipients",
    "metadata_recipients",
    "show_names",
    "store",
    "lock_days",
    "lock_mode",
    "take_over",
    "resend",
    "keep",
)
# Options that are logins, or commands of the user, which may have a password in them. `records` is long.
_PRIVATE = frozenset({*CONNECTION, "system", "origin", "store", "identity_command", "argv", "kubeconfig", "records"})
#: Secrets, which must reach the modules even with characters that a report would escape.
VERBATIM = frozenset({"user", "password", "token", "secret_key", "session_token"})

# Not path: it would expand ~ on the controller.
_FROM_TEXT: dict[str, t.Callable[[str], t.Any]] = {
    "bool": validation.check_type_bool,
    "int": validation.check_type_int,
    "float": validation.check_type_float,
    "list": validation.check_type_list,
    "dict": validation.check_type_dict,
}


class RunbookAction(CheckedAction):
    """An action that runs modules of its own."""

    _supports_check_mode = True

    def __init__(self, *arguments: t.Any, **named: t.Any) -> None:
        super().__init__(*arguments, **named)
        keep_in_results(self)
        #: The `context_overridden` warnings of all modules. They matter even where a runbook drops the others.
        self.overrides: list[Detail] = []

    def given(self, task_vars: Json) -> Json:
        """The variables of the role. `<role>_peer` stands for `<role>_server`: the modules call a server a peer."""
        verb, given = str(self._task.args["verb"]), dict(self._task.args.get("given") or {})
        server, peer = f"{verb}_server", f"{verb}_peer"
        if given and verb in _ABOUT_A_SERVER and not given.get(server) and peer in task_vars:
            given[server] = self._templar.template(task_vars[peer])
        return given

    def own(self, task_vars: Json, paths: t.Mapping[str, str] | None = None) -> ClusterVariables:
        """The variables of the role as in `own_variables`, with `verb`, `kubernetes` and the `paths` of the plan."""
        args = self._task.args
        found = own_variables(str(args["verb"]), self.given(task_vars), args.get("options") or {})
        found.update(plain(paths or {}), verb=str(args["verb"]), kubernetes=plain(args.get("kubernetes") or {}))
        return t.cast("ClusterVariables", found)

    def has_default(self, name: str, task_vars: Json) -> bool:
        """Whether the role has this variable, and the user has not set it."""
        options = self._task.args["options"]
        return name in options and str(task_vars.get(name)) == str(options[name].get("default"))

    def resolve_paths(self, own: t.Mapping[str, t.Any], task_vars: Json) -> tuple[dict[str, str], list[str], str]:
        """The path variables that get another value, warnings about them, and why the host could not be asked."""
        verb = str(self._task.args["verb"])
        paths, warnings = directories.from_user_directory(verb, own) if self.from_user_directory else ({}, [])
        unset = [
            name.removeprefix(f"{verb}_")
            for name in self._task.args["options"]
            if self.has_default(name, task_vars)
            and directories.shared_name(verb, name.removeprefix(f"{verb}_")) not in task_vars
        ]
        instance = str(self._templar.template(task_vars.get("backup_host_instance", "")) or "")
        try:
            paths.update(directories.usable_defaults(verb, {**own, **paths}, unset, self.asking(task_vars), instance))
        except InputError as exc:
            return paths, warnings, str(exc)
        return paths, warnings, ""

    def asking(self, task_vars: Json) -> Ask:
        """The function with which a runbook runs modules."""

        def ask(
            module: str,
            options: Json | list[Call],
            login: Json | None = None,
            *,
            check: bool = False,
            real: bool = False,
        ) -> Json:
            name = str(module) if "." in module else f"{_COLLECTION}{module}"
            if not name.startswith(_ALWAYS_THERE) and not self._shared_loader_obj.module_loader.has_plugin(name):
                return {"failed": True, "error": NO_MODULE}
            task = self._task.copy()
            task.action, task.check_mode, task.diff = name, (check or self._task.check_mode) and not real, False
            task.failed_when = [False]
            calls = options if isinstance(options, list) else [Call("", options, login)]
            arguments = self._arguments(task, calls)
            task.args = batches.arguments(calls, arguments) if calls is options else arguments[0]
            task.environment = [*(task.environment or ()), {BATCH: "1"}] if calls is options else task.environment

            def call() -> Json:
                if module in shortcuts.MODULES and self.is_like_its_modules(task_vars):
                    usual = shortcuts.usual_result(module, task.args, check_mode=bool(task.check_mode))
                    if usual:
                        return usual
                if name in LOOKING and self.is_like_its_modules(task_vars):
                    return self.execute(name, task.args, task_vars)
                return with_evidence(name, dict(self.other(name, task).run(task_vars=task_vars)))

            result = self.attempt(call, task_vars)
            found = list(map(_readable, batches.results(name, result, len(calls)) if calls is options else [result]))
            notes = (note for one in found for note in one.get("warning_details") or ())
            self.overrides = details((*self.overrides, *(one for one in notes if one["code"] == "context_overridden")))
            return {"results": found} if calls is options else found[0]

        return t.cast("Ask", ask)

    def _arguments(self, task: t.Any, calls: t.Iterable[Call]) -> list[Json]:
        """The options of each call, over the `module_defaults` of the play. A login replaces those of the group."""
        name, found = str(task.action), []
        defaults = {key: value for one in self._task.module_defaults or () for key, value in one.items()}

        @functools.cache
        def of(key: str) -> Json:
            given = defaults.get(key, {})
            return dict(given if _TEMPLATED_DEFAULTS else self._templar.template(given))

        connects = name.startswith(_COLLECTION) and not name.startswith(_OFFLINE)
        for call in calls:
            given = {key: value for key, value in call.options.items() if value is not None}
            if not self._task.no_log and Display().verbosity:
                Display().v(describe_call(name, given, check_mode=bool(task.check_mode)))
            # A login comes from the task's arguments. A second pass would read a password with `{#` as a template.
            login = (of(_GROUP) if call.login is None else call.login) if connects else {}
            found.append({**login, **of(name), **given})
        return found

    def other(self, name: str, task: t.Any) -> t.Any:
        """The action plugin of a module."""
        loader = self._shared_loader_obj.action_loader
        name = self._shared_loader_obj.module_loader.find_plugin_with_context(name).action_plugin or name
        action = loader.get(
            name if loader.has_plugin(name) else "ansible.builtin.normal",
            task=task,
            connection=self._connection,
            play_context=self._play_context,
            loader=self._loader,
            templar=self._templar,
            shared_loader_obj=self._shared_loader_obj,
        )
        keep_in_results(action)
        return action


def describe_call(module: str, options: Json, *, check_mode: bool) -> str:
    """A call of a module in one line, without secrets. Of accounts it has only the names."""
    safe: Json = {name: HIDDEN if value and name in _PRIVATE else value for name, value in options.items()}
    if safe.get("accounts"):
        safe["accounts"] = [one.get("name") if isinstance(one, dict) else one for one in safe["accounts"]]
    text = json.dumps(without_logins("options", safe), ensure_ascii=False, default=str)
    return shown(f"call {module}{' in check mode' if check_mode else ''}: {text}")


def _readable(result: t.Any) -> Json:
    """A module's result in plain types. ansible-core 2.19 has objects for errors and warnings."""
    found = {key: value for key, value in result.items() if key not in ("invocation", "exception", "deprecations")}
    found["warnings"] = texts(result.get("warnings"))
    return dict(plain(found))


def shared_run(task_vars: Json) -> str:
    """A text that is the same on all hosts of this run, also in the slices of a job of AWX and under timers."""
    shared = task_vars.get("awx_workflow_job_id") or os.environ.get("NATSOPS_SHARD_RUN")
    # Ansible makes this directory once for each run.
    return str(shared or os.path.basename(constants.DEFAULT_LOCAL_TMP))


def unread_variables(task_vars: Json) -> str:
    """A warning if there are `group_vars` in the current directory that Ansible does not read; empty if not."""
    here = os.path.realpath(".")
    sources = [str(one) for one in task_vars.get("ansible_inventory_sources") or ()]
    read = [one if os.path.isdir(one) else os.path.dirname(one) or "." for one in sources]
    places = {os.path.realpath(one) for one in [*read, str(task_vars.get("playbook_dir") or here)]}
    if here in places or not os.path.isdir("group_vars"):
        return ""
    return (
        "Ansible ignores group_vars in the current directory, because this run uses no inventory from there. Pass "
        "your inventory file with -i."
    )


def own_variables(verb: str, given: t.Any, options: t.Any) -> Json:
    """The variables of a role without its name before them, each with the type of its option.

    `-e name=false` gives a text, and every text but the empty one would count as true.
    """
    spec, found = plain(options), _with_config(verb, plain(given, VERBATIM))
    found.update(read_options(spec, found, f"{verb}_").read)
    types = {name: one.get("type") for name, one in spec.items()}
    accounts = found.get(f"{verb}_accounts")
    for account in accounts if isinstance(accounts, list) else ():
        if isinstance(account, dict) and is_number(account.get("name")):
            account["name"] = str(account["name"])
    for name, value in found.items():
        if value and isinstance(value, str) and types.get(name) in _FROM_TEXT:
            with contextlib.suppress(TypeError):  # the refusal names it
                found[name] = _FROM_TEXT[types[name]](value)
    return {name.removeprefix(f"{verb}_"): value for name, value in found.items()}


def _with_config(verb: str, given: Json) -> Json:
    """The variables with the fields of `-e restore_config=max_age=0`, whose values Ansible would leave as texts."""
    name = f"{verb}_config"
    if verb in restoring.WITH_DEFAULT and isinstance(text := given.get(name), str) and text:
        with contextlib.suppress(TypeError, yaml.YAMLError):  # the refusal names it
            if text.startswith("{"):
                return {**given, name: yaml.safe_load(text)}
            fields = validation.check_type_dict(text)
            return {**given, name: {key: _field(key, value) for key, value in fields.items()}}
    return given


def _field(key: str, text: str) -> t.Any:
    with contextlib.suppress(ValueError):
        return [text] if key == "subjects" else json.loads(text)
    return text


def refusal(verb: str, given: t.Any, options: t.Any, *, discovers: bool = False, typed: t.Container[str] = ()) -> str:
    """What is wrong with the variables of a role; empty if nothing is.

    `discovers`: a directory adds accounts. `typed`: the variables on the command line.
    """
    arguments = read_options(plain(options), _with_config(verb, plain(given)), f"{verb}_")
    known = {name: value for name, value in arguments.read.items() if value is not None}
    errors = arguments.errors or ArgumentSpecValidator(plain(options)).validate(known).error_messages
    if errors:
        return " ".join(f"{error.rstrip('.')}." for error in errors)
    if verb in restoring.WITH_DEFAULT and (contradiction := _contradiction(verb, given, options, typed)):
        return contradiction
    accounts, system = f"{verb}_accounts", f"{verb}_system"
    if verb in _NEED_ACCOUNTS and not (known.get(accounts) or discovers):
        return (
            f"{accounts} is empty. List each account with its name and connection options, or set "
            "jetstream_accounts or jetstream_credentials_dir for all runbooks."
        )
    if verb.startswith(_SITES) and not known.get(f"{verb}_site"):
        return f"{verb}_site is empty. Set it to the standby site's connection options, or set jetstream_site."
    try:
        for name in (f"{verb}_site", f"{verb}_origin"):
            variables.check_connection(known.get(name) or {}, name)
        if accounts in known:
            variables.check_accounts(known[accounts], accounts)
        if system in known:
            variables.check_connection(known[system], system)
        store = "salvage_repository_store" if verb == "salvage" else f"{verb}_store"
        _check_store(known.get(store) or {}, store)
        _check_copies(known.get(f"{verb}_copies") or [], f"{verb}_copies")
    except (InputError, StoreError) as exc:
        return str(exc)
    return ""


def _contradiction(verb: str, given: t.Any, options: t.Any, typed: t.Container[str]) -> str:
    """A refusal if `<verb>_options` and the variable of one of its keys have different values; else empty."""
    own = own_variables(verb, given, options)
    keys = own_variables(verb, {f"{verb}_{key}": one for key, one in (own.get("options") or {}).items()}, options)
    # The dictionary has always overridden these, which may come from a default or a shared variable.
    overridden = {name: own[name] for name in restoring.WITH_DEFAULT[verb] if f"{verb}_{name}" in typed}
    for name, value in {**overridden, **restoring.plain_options({**own, "verb": verb})}.items():
        if keys.get(name) not in (None, value):
            return (
                f"{verb}_{name} is {json.dumps(value)}, but {verb}_options sets {name} to {json.dumps(keys[name])}. "
                "Remove one of them. Nothing was changed."
            )
    return ""


def _check_store(store: t.Any, name: str) -> None:
    """Raise InputError for options that no store has. Ansible would show their values, which may be secrets."""
    known = sorted({one.name for one in dataclasses.fields(Login)} - {"nats"} | set(CONNECTION))
    if not isinstance(store, dict) or set(store) - set(known):
        raise InputError(f"{name} must be a dictionary. Valid keys are {', '.join(known)}.")


def _check_copies(copies: t.Any, name: str) -> None:
    """Raise InputError or StoreError for places that cannot be meant."""
    if not isinstance(copies, list):
        raise InputError(f"{name} must be a list of destinations, each with dest.")
    for index, one in enumerate(copies):
        if not isinstance(one, dict) or not one.get("dest") or set(one) - {"dest", *_OF_COPIES}:
            raise InputError(f"{name}[{index}] must have dest. The only other valid keys are {', '.join(_OF_COPIES)}.")
        parse_place(str(one["dest"]))
        _check_store(one.get("store") or {}, f"{name}[{index}].store")
    if len({str(one["dest"]) for one in copies}) < len(copies):
        raise InputError(f"{name} lists the same dest twice. Remove the duplicate.")
