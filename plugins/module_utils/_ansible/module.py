# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The one place that knows AnsibleModule: start, connect, run, and turn the outcome into exit_json or fail_json."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import os
import platform
import re
import signal
import sys
import sysconfig
import time
import traceback
import typing as t

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from .._base.accelerators import missed, recommended
from .._base.arguments import Arguments, read_options
from .._base.batch import BATCH, CALLS
from .._base.changes import tracker
from .._base.files import FileError, why
from .._base.fold import fold
from .._base.locks import release_held
from .._base.notes import Note, details, kinds
from .._base.paths import is_address
from .._base.progress import meter
from .._base.text import each_text, listing, shown, without_secrets
from .._base.times import ANSIBLES, ASYNC
from .._nats.errors import MissingLibraryError, NatsError, OptionsError
from .._nats.model import Json
from .._nats.options import Options, connected, context_overrides, make_options
from .._repository.errors import CriticalWarningError
from .argspec import CONNECTION, PROGRESS, ArgumentSpec, critical, variables_by_option, variables_used
from .masking import Secrets, no_log_values
from .result_file import RESULT, bounded, check_result_file
from .tuning import load_deferred

#: The verbosity of -vvv.
_SHOWS_CONNECTION = 3
_HIDDEN = ("password", "token", "user_jwt", "user_seed")
#: A shorter run gets no hint about its speed, and loads only the code that it uses. In seconds.
_LONG = 10.0
_FASTER = "google-crc32c"
_GAINS = {
    _FASTER: "faster checksums",
    "numba": "faster verification and restores",
    "cramjam": "smaller backups",
    "pyrage": "faster encryption",
    "google-re2": "faster payload filters",
}
#: Errors about files and object stores. Those with `other` can come from a connection to the wrong server.
_ABOUT_STORAGE = re.compile(r"(path|store|file|manifest)_(?!other)|no_space|wrong_key|set_not_found|backup_invalid")
_PLACE = "/opt/natsops"


@dataclasses.dataclass(frozen=True)
class Context:
    """What the work of a module gets: its parameters, the mode, and how to reach the servers."""

    params: dict[str, t.Any]
    check_mode: bool
    options: Options | None
    started: float = dataclasses.field(default_factory=time.monotonic)
    #: For each entry in `accounts` that has tried to log in: its account ID, and the error, if any.
    logins: dict[str, tuple[str, str]] = dataclasses.field(default_factory=dict)
    #: Whether this process goes on to other accounts.
    in_batch: bool = False

    @property
    def took(self) -> float:
        """Seconds since the module began."""
        return time.monotonic() - self.started

    @property
    def connection(self) -> Options:
        """Connection options; only for modules that declare them."""
        if self.options is None:
            raise NatsError("this module takes no connection options")
        return self.options


@dataclasses.dataclass(frozen=True)
class Outcome:
    """What a module returns. `failure` makes it fail, with `values` as the partial results.

    `sentence` says what was done. It becomes `msg`, and the action plugin prints it.
    """

    changed: bool
    values: dict[str, t.Any] = dataclasses.field(default_factory=dict)
    diff: t.Any = None
    warnings: tuple[str, ...] = ()
    failure: Exception | None = None
    sentence: str = ""
    #: The warnings that came with errors. They are not in `warning_kinds`, because their work was not finished.
    raised: tuple[Note, ...] = ()


Work = t.Callable[[Context], t.Awaitable[Outcome]]
Says = t.Callable[[Outcome, bool], str]


def _loggable(value: object) -> str:
    """Syslog rejects null characters and invalid UTF-8. The module would fail before it could name the option."""
    return str(value).replace("\0", "\\0").encode(errors="backslashreplace").decode()


@dataclasses.dataclass(frozen=True)
class _Call:
    """One run of a module, with its validated options. `module` has the settings of the task, such as check mode."""

    module: AnsibleModule
    arguments: Arguments
    secrets: Secrets


@dataclasses.dataclass(frozen=True)
class _Program:
    """The arguments of `run_module`. `directory`: where the process was before Ansible could move it."""

    spec: ArgumentSpec
    work: Work
    connects: bool
    says: Says | None
    directory: str


class _Module(AnsibleModule):  # type: ignore[misc]
    """Reads the options as people type them, and masks secrets in the result and in the log of the host.

    It overrides only public names, which Ansible keeps from one version to the next.
    """

    def __init__(self, spec: ArgumentSpec) -> None:
        self._spec, self._prepare = spec.argument_spec, spec.prepare or dict
        self.arguments = Arguments()
        super().__init__(supports_check_mode=True, **spec.to_kwargs())

    @property
    def params(self) -> dict[str, t.Any]:
        """The options. Ansible sets them before it converts them to their types."""
        return self.arguments.read

    @params.setter
    def params(self, given: dict[str, t.Any]) -> None:
        self.arguments = read_options(self._spec, self._prepare(given))

    @functools.cached_property
    def secrets(self) -> Secrets:
        """First used after the validation, which adds the values from the environment even if it fails."""
        return Secrets(self.params, self.no_log_values)

    def log(self, msg: str, log_args: dict[str, t.Any] | None = None) -> None:
        """Ansible logs the options with this. Its text has escapes, in which a secret could not be found."""
        if log_args:
            _log_options(_Call(self, self.arguments, self.secrets))
        else:
            super().log(self.secrets.masked_for_storage(msg), log_args)

    def exit_json(self, **values: t.Any) -> None:
        super().exit_json(**self._masked(values))

    def fail_json(self, msg: str, **values: t.Any) -> None:
        super().fail_json(**self._masked({**values, "msg": msg}))

    def _masked(self, values: dict[str, t.Any]) -> dict[str, t.Any]:
        invocation = {"module_args": self.secrets.masked_for_storage(self.params)}
        return {**self.secrets.masked(values), "invocation": invocation}

    def add_path_info(self, kwargs: dict[str, t.Any]) -> dict[str, t.Any]:
        """Ansible describes the directory of `path` in the result. That must not replace a `size` of ours."""
        own = dict(kwargs)
        super().add_path_info(kwargs)
        kwargs.update(own)
        return kwargs


def _log_options(call: _Call) -> None:
    options = {name: _loggable(one) for name, one in call.secrets.masked_for_storage(call.arguments.read).items()}
    AnsibleModule.log(
        call.module, "Invoked with " + " ".join(f"{name}={one}" for name, one in options.items()), options
    )


def run_module(spec: ArgumentSpec, work: Work, *, connects: bool = True, says: Says | None = None) -> None:
    """Run `work` as an Ansible module with the options of `spec` and, if it `connects`, those of a connection.

    Every module supports check mode: `work` looks at `Context.check_mode` itself. `says` makes the sentence of an
    outcome that has none; its second argument is true in check mode.
    """
    program = _Program(CONNECTION.merge(spec) if connects else spec, work, connects, says, _current_directory())
    _forget_earlier_call()
    try:
        module, result = _run_batch(program) if os.environ.pop(BATCH, "") else _run_once(program)
    finally:
        meter.close()
    for warning in result.pop("warnings", ()):
        module.warn(warning)
    if result.pop("failed", False):
        module.fail_json(**result)
    module.exit_json(**result)


def _forget_earlier_call() -> None:
    tracker.reset()
    variables_used.clear()
    connected.clear()
    missed.clear()


def _run_once(program: _Program) -> tuple[_Module, Json]:
    module = _Module(program.spec)

    def show_progress() -> None:
        if module.params.get("progress_file"):
            meter.create(module.params["progress_file"])
            meter.start()

    return module, _result(program, _Call(module, module.arguments, module.secrets), show_progress)


def _run_batch(program: _Program) -> tuple[_Module, Json]:
    """Run the module once for each account of a runbook. Each call has its own options, secrets and result."""
    from .._base import pool  # noqa: PLC0415  only runbooks send batches

    calls: list[Json] = []

    def without_calls(given: t.Mapping[str, t.Any]) -> Json:
        # Ansible would log them with all their secrets.
        calls.extend(given[CALLS])
        return {name: one for name, one in given.items() if name != CALLS}

    module, started = (
        _Module(ArgumentSpec({**PROGRESS, **RESULT.argument_spec}, prepare=without_calls)),
        time.monotonic(),
    )
    shared = {name: one for name, one in module.params.items() if name in program.spec.argument_spec and one}

    def run(index: int) -> Json:
        _forget_earlier_call()
        call, errors = _validated(module, program.spec, {**calls[index]["options"], **shared})
        if errors:
            return {"failed": True, "msg": call.secrets.masked(errors[0])}
        if not module.no_log:
            _log_options(call)
        try:
            show_progress = functools.partial(meter.start, calls[index]["account"])
            return t.cast("Json", call.secrets.masked(_result(program, call, show_progress, in_batch=True)))
        finally:
            meter.stop()
            release_held()

    def count(done: int) -> None:
        meter.say(f"{done:,} of {len(calls):,} accounts")
        meter.write()

    try:
        if module.params["progress_file"]:
            meter.create(module.params["progress_file"])
    except FileError as exc:
        return module, _failure(exc, {})
    if program.connects:
        _import_error()  # once, for all workers
    results = pool.run_all(pool.Jobs(run, [one["alone"] for one in calls], count))
    changed = any(one.get("changed") for one in results)
    return module, {"results": results, "changed": changed, "duration": round(time.monotonic() - started, 3)}


def _validated(module: _Module, spec: ArgumentSpec, given: Json) -> tuple[_Call, list[str]]:
    """A call of a batch, and why Ansible would reject its options."""
    arguments = read_options(spec.argument_spec, (spec.prepare or dict)(given))
    checked = ArgumentSpecValidator(**spec.to_kwargs()).validate(arguments.read)
    arguments.read.update(checked.validated_parameters)
    secrets = Secrets(arguments.read, no_log_values(spec.argument_spec, arguments.read))
    return _Call(module, arguments, secrets), checked.error_messages


def _result(program: _Program, call: _Call, show_progress: t.Callable[[], None], *, in_batch: bool = False) -> Json:
    """Do the work, and return what the module has to say, with `warnings` and, after a failure, `failed`."""
    module, params, overrides = call.module, call.arguments.read, list[Note]()
    started, shown = time.monotonic(), dict[str, t.Any]()
    if program.connects and _import_error():
        return _failure(MissingLibraryError("nats-py is not installed", "nats-py"), {})
    try:
        if call.arguments.errors:
            raise OptionsError(" ".join(call.arguments.errors))
        if program.directory != _current_directory():
            _refuse_relative_paths(program.spec, params, program.directory)
        options = make_options(params) if program.connects else None
        overrides = context_overrides(params, options, variables_by_option()) if options else []
        if options is not None and module._verbosity >= _SHOWS_CONNECTION:  # noqa: SLF001 - no public way to ask
            shown["connection"] = effective_connection(params, options)
        if params.get("result_file"):
            check_result_file(params["result_file"])
        show_progress()
        work = program.work(Context(params, module.check_mode, options, in_batch=in_batch))
        outcome = asyncio.run(_interruptible(work, once=in_batch))
        if program.says is not None and outcome.failure is None:
            outcome = dataclasses.replace(outcome, sentence=program.says(outcome, module.check_mode))
        if "critical_warnings" in params:
            outcome = judged(outcome, params)
    except Exception as exc:  # the boundary: whatever happened becomes one failed result
        outcome = Outcome(
            getattr(exc, "changed", False), getattr(exc, "values", {}), failure=exc, raised=getattr(exc, "warnings", ())
        )
    if outcome.failure is not None and tracker.made:
        outcome = dataclasses.replace(outcome, changed=True)
    # The copy takes the place of the original: Ansible makes more copies, and a result can have 50 MiB.
    outcome = dataclasses.replace(outcome, values=safe_values({**outcome.values, **shown}))
    outcome = dataclasses.replace(outcome, warnings=(*overrides, *call.arguments.warnings, *outcome.warnings))
    # Neither a temporary server nor one that has no part in the error is worth naming.
    if not program.connects or _ABOUT_STORAGE.match(str(getattr(outcome.failure, "error", "file_refused"))):
        connected.clear()
    return _result_of(call, outcome, time.monotonic() - started)


def _current_directory() -> str:
    try:
        return os.getcwd()
    except OSError:
        return "the current directory"


def _refuse_relative_paths(spec: ArgumentSpec, params: t.Mapping[str, t.Any], directory: str) -> None:
    """Ansible has left a directory that this user cannot read, for a temporary one. It deletes that after the task."""
    for name in ("path", "dest", "safety_path", "backup_path"):
        value = params.get(name) if spec.argument_spec.get(name, {}).get("type") == "path" else None
        if value and not os.path.isabs(value) and not is_address(value):
            raise OptionsError(
                f"{name} {value} is a relative path, but user {os.geteuid()} cannot read {directory}. Use an absolute "
                "path."
            )


def _import_error() -> str | None:
    """Why nats-py cannot be imported. Modules that only look at files start without it."""
    from .._nats.library import NATS_IMPORT_ERROR  # noqa: PLC0415  it takes a fifth of a second

    return NATS_IMPORT_ERROR


def judged(outcome: Outcome, params: t.Mapping[str, t.Any]) -> Outcome:
    """The outcome with the kinds of its warnings. It fails if one of them counts as an error."""
    outcome = dataclasses.replace(outcome, values={**outcome.values, "warning_kinds": kinds(outcome.warnings)})
    reason = critical(params).reason(outcome.warnings)
    if outcome.failure is not None or not reason:
        return outcome
    done = outcome.sentence.partition(". ")[0].rstrip(".")
    return dataclasses.replace(outcome, failure=CriticalWarningError(f"{done}. Critical warning: {reason}"))


async def _interruptible(work: t.Awaitable[Outcome], *, once: bool) -> Outcome:
    """Let SIGTERM and SIGINT cancel the work, so that it cleans up behind itself before the process ends.

    `once`: a further signal does not cancel the cleanup. A worker gets Ctrl-C from the terminal and from its parent.
    """
    loop = asyncio.get_running_loop()
    task = asyncio.ensure_future(work)
    received: list[int] = []

    def interrupt(number: int) -> None:
        if not (once and received):
            task.cancel()
        received.append(number)

    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        with contextlib.suppress(NotImplementedError, RuntimeError, ValueError):
            loop.add_signal_handler(number, interrupt, number)
    loop.call_later(_LONG, loop.run_in_executor, None, load_deferred)
    try:
        return await task
    except asyncio.CancelledError:
        name = signal.Signals(received[0]).name if received else "cancellation"
        raise NatsError(f"Interrupted by {name}. Run again to resume.", error="interrupted") from None


def _result_of(call: _Call, outcome: Outcome, duration: float) -> Json:
    """Turn an outcome into a result. Its values have passed `safe_values`."""
    module, params = call.module, call.arguments.read
    values = dict(outcome.values, changed=outcome.changed, duration=round(duration, 3))
    warnings = safe_values(details((*outcome.warnings, *outcome.raised, slow_checksum_warning(duration))))
    values["warning_details"] = warnings
    file = params.get("result_file")
    # With no_log, the result is a secret: it goes into no file that the user did not name.
    if outcome.values and "result_file" in params and (file or not module.no_log):
        values, unsaved = bounded(values, file, call.secrets)
        # If there is such a warning, `values` is whole and still has this list.
        warnings += safe_values(details([unsaved]))
    if _ansible_has_times(module):
        values = {name: value for name, value in values.items() if name not in ANSIBLES}
    if outcome.diff is not None and module._diff:  # noqa: SLF001 - the public way to ask for diff mode
        values["diff"] = safe_values(outcome.diff)
    values["warnings"] = [call.secrets.masked(safe_line(warning)) for warning in fold(warnings)]
    if outcome.failure is not None:
        return _failure(outcome.failure, values)
    return {**values, "msg": safe_line(outcome.sentence)} if outcome.sentence else values


def _ansible_has_times(module: AnsibleModule) -> bool:
    """Whether Ansible reads `started` and `finished` as truth values: of every task from 2.21 on, and with async."""
    version = tuple(int(part) for part in str(module.ansible_version).split(".")[:2] if part.isdecimal())
    return version >= (2, 21) or ASYNC in os.environ


def _failure(failure: Exception, values: Json) -> Json:
    """Turn an error into a result: `msg`, `error`, `err_code` and what is known of the values."""
    values = {**values, "failed": True}
    library = getattr(failure, "library", None)
    if library:
        exception = _import_error() if isinstance(failure, MissingLibraryError) else None
        message = f"{safe_line(getattr(failure, 'needed_for', ''))} {missing_library(library)}".lstrip()
        return {**values, "msg": message, "error": "missing_library", "exception": exception}
    if isinstance(failure, OSError) and failure.errno and not hasattr(failure, "error"):
        failure = refusal_of_the_system(failure)
    word = getattr(failure, "error", None)
    if word is None:
        # Nothing of ours: a defect or the system's refusal; the traceback goes with it.
        exception = safe_values("".join(traceback.format_exception(type(failure), failure, failure.__traceback__)))
        message = safe_line(f"{type(failure).__name__}: {failure}")
        return dict(values, msg=message, error="unexpected", exception=exception)
    err_code = getattr(failure, "err_code", None)
    if err_code is not None:
        values["err_code"] = err_code
    streams = values.get("streams")
    for one in streams if isinstance(streams, list) else ():
        if isinstance(one, dict) and one.get("status") == "failed" and one.get("reason"):
            one["reason"] = _with_servers(one["reason"])
    return {**values, "msg": safe_line(_with_servers(str(failure))), "error": word}


def _with_servers(message: str) -> str:
    """The message with the servers that the module has used, unless it names one."""
    servers = sorted(set(connected.values()))
    if not servers or any(one in message for one in servers):
        return message
    where = f"Connected to {listing(servers, 3)}."
    # A message without a period can end with a command, which people copy.
    return f"{message} {where}" if message.endswith(".") else f"{where} {message}"


# ------------------------------------------------------------
# The connection that a module really uses, and where each value came from. It is shown with `-vvv`.


def effective_connection(params: t.Mapping[str, t.Any], options: Options) -> dict[str, str]:
    """Every value that is not the default, such as `{"servers": "nats://n1 (environment variable NATS_URL)"}`."""
    found = {}
    for field in dataclasses.fields(options):
        value = getattr(options, field.name)
        if field.name == "servers":
            value = ", ".join(options.safe_servers())
        elif value == field.default or callable(value):
            continue
        shown = "(hidden)" if field.name in _HIDDEN else str(value)
        found[field.name] = f"{shown} ({_origin(field.name, params)})"
    return found


def _origin(name: str, params: t.Mapping[str, t.Any]) -> str:
    # A user without a password is a token.
    option = "user" if name == "token" and params.get("user") and not params.get("token") else name
    if params.get(option) is not None:
        variable = variables_by_option().get(option)
        return f"environment variable {variable}" if variable else f"option {option}"
    if name in ("user", "password", "token") and _in_address(params):
        return "server URL"
    return f"context {params['context']}" if params.get("context") else "default"


def _in_address(params: t.Mapping[str, t.Any]) -> bool:
    return any("@" in server for server in params.get("servers") or ())


# ------------------------------------------------------------
# Libraries that are missing in the interpreter that runs the module: which one, where, and the command for it.


def _install(*packages: str) -> str:
    it, optional = "them" if len(packages) > 1 else "it", [one for one in _GAINS if one in (_FASTER, *packages)]
    managed = os.path.exists(os.path.join(sysconfig.get_path("stdlib"), "EXTERNALLY-MANAGED"))
    if managed and sys.prefix == sys.base_prefix:
        # pip refuses to change the Python of such a system.
        return (
            f"Install {it} in a virtual environment: {sys.executable} -m venv {_PLACE} && {_PLACE}/bin/pip install "
            f"'nats-py[nkeys]' {' '.join(optional)}. Then set ansible_python_interpreter to {_PLACE}/bin/python."
        )
    command = f"{sys.executable} -m pip install {' '.join(map(repr, packages))}"
    return f"Install {it}: {command}. Alternatively, set ansible_python_interpreter to a Python that has {it}."


def missing_library(library: str) -> str:
    """The sentence for a library that the module needs."""
    package = "nats-py[nkeys]" if library in ("nats-py", "nkeys") else library
    return (
        f"The Python library {library} is not installed for {sys.executable}, which Ansible uses on "
        f"{platform.node()}. {_install(package)}"
    )


def slow_checksum_warning(seconds: float) -> str:
    """A hint if an optional library would have helped a long run; else empty."""
    checksums = sys.modules.get(f"{__package__.rpartition('.')[0]}._snapshot.codec.crc32c")
    names = [_FASTER] * (getattr(checksums, "ENGINE", _FASTER) != _FASTER) + recommended()
    if seconds < _LONG or not names:
        return ""
    gains = " and ".join(f"{name} ({_GAINS[name]})" for name in names)
    text = f"This run would be more efficient with {gains}, which {sys.executable} cannot load."
    return Note("slow_checksums", f"{text} {_install(*names)}")


# ------------------------------------------------------------
# The last step for everything that a module returns: it removes secrets and control characters.


def safe_line(text: object) -> str:
    """One line for people: a message, a warning."""
    return shown(without_secrets(str(text)))


def safe_values(content: t.Any) -> t.Any:
    """Results: every text in them, keys too."""
    # In a large result, the same keys and words come thousands of times.
    return each_text(content, functools.lru_cache(1024)(lambda text: shown(without_secrets(text), lines=True)))


def refusal_of_the_system(failure: OSError) -> FileError:
    """The sentence for a file, a directory or a disk that the system refused."""
    error = FileError(failure.errno or 0, why(failure), str(failure.filename or "Operating system error"))
    error.__cause__ = failure
    return error
