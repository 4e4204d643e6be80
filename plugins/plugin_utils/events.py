# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the sources of Event-Driven Ansible share: their arguments, and text that is safe in a playbook."""

from __future__ import annotations

import asyncio
import logging
import re
import typing as t

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import (
    CONNECTION,
    ArgumentSpec,
    variables_by_option,
    variables_used,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import each_text, shown
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import (
    AuthenticationError,
    MissingLibraryError,
    NatsError,
    OptionsError,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import (
    Options,
    context_overrides,
    make_options,
)

#: Nothing gets better by waiting: the source ends with the sentence.
HOPELESS = (AuthenticationError, MissingLibraryError, OptionsError)
#: Seconds before the first new try to connect, and the most between two.
_FIRST_PAUSE, _LONGEST_PAUSE = 1.0, 30.0
_TEMPLATE = re.compile(r"\{(?=[{%#])")

Json = dict[str, t.Any]
_LOGGER = logging.getLogger(__name__)


class Queue(t.Protocol):
    """What ansible-rulebook gives to a source. It waits while the rules are busy."""

    async def put(self, event: Json) -> None: ...


def read_arguments(
    name: str, args: t.Mapping[str, t.Any], spec: ArgumentSpec, warn: t.Callable[[str], None] = _LOGGER.warning
) -> tuple[Json, Options]:
    """The checked arguments of a source with their defaults, and its connection. Raises OptionsError."""
    connection = args.get("connection") or {}
    if not isinstance(connection, t.Mapping):
        raise OptionsError(f"{name}: connection must be a dictionary of connection options, such as jetstream_system.")
    # An entry of jetstream_accounts has a name, too.
    given = {**{key: value for key, value in connection.items() if key != "name"}, **args}
    for key in ("connection", "eda_feedback_queue"):
        given.pop(key, None)
    full = CONNECTION.merge(spec)
    unknown = sorted(map(str, given.keys() - full.argument_spec.keys()))
    if unknown:
        known = ", ".join(sorted(("connection", *full.argument_spec)))
        raise OptionsError(f"{name}: unsupported arguments: {', '.join(unknown)}. Valid arguments are {known}.")
    arguments = read_options(full.argument_spec, given)
    if arguments.errors:
        raise OptionsError(f"{name}: {' '.join(arguments.errors)}")
    variables_used.clear()
    checked = ArgumentSpecValidator(**full.to_kwargs()).validate(arguments.read)
    if checked.error_messages:
        raise OptionsError(f"{name}: {' '.join(one.rstrip('.') + '.' for one in checked.error_messages)}")
    params = t.cast("Json", checked.validated_parameters)
    options = make_options(params)
    for warning in context_overrides(params, options, variables_by_option()):
        warn(warning)
    return params, options


def harmless(value: t.Any) -> t.Any:
    """The same JSON, fit for a playbook: an event becomes variables, and Ansible would run a template in them.

    Whoever may create a stream chooses its name, so `{{` becomes `{ {`.
    """
    return each_text(value, lambda text: _TEMPLATE.sub("{ ", shown(text)))


class Pauses:
    """Seconds to wait between tries: longer each time, until `reset`."""

    def __init__(self) -> None:
        self._next = _FIRST_PAUSE

    def reset(self) -> None:
        self._next = _FIRST_PAUSE

    async def wait(self, log: t.Callable[..., None], error: NatsError) -> None:
        """Say what is wrong and when the next try is, and wait."""
        log("%s Retrying in %g s.", shown(error), self._next)
        await asyncio.sleep(self._next)
        self._next = min(self._next * 2, _LONGEST_PAUSE)
