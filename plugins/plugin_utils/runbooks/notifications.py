# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sends a report without a module: from the controller as a fallback, or from a backup host whose unit failed."""

from __future__ import annotations

import asyncio
import difflib
import re
import socket

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.notify import NOTIFY, check_recipients, notify
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError

from .report import Json


def check(options: Json) -> Json:
    """Return the validated options. Raises InputError, which shows no value, if they can never send anything."""
    known = NOTIFY.argument_spec
    for name in options.keys() - known.keys():
        hint = "".join(f" Did you mean {one}?" for one in difflib.get_close_matches(str(name), known, 1))
        raise InputError(f"jetstream_notifications has invalid options: {name} is unknown.{hint}")
    arguments = read_options(known, {"about": {}, **options})
    checked = ArgumentSpecValidator(**NOTIFY.to_kwargs()).validate(arguments.read)
    if errors := [*arguments.errors, *checked.error_messages]:
        names = ", ".join(name for name in known if re.search(rf"\b{name}\b", str(errors)))
        raise InputError(f"jetstream_notifications has invalid options: check {names}.")
    try:
        check_recipients(checked.validated_parameters)
    except OptionsError as exc:
        raise InputError(f"jetstream_notifications has invalid options. {exc}") from None
    return dict(checked.validated_parameters)


def send(options: Json) -> tuple[list[str], list[str]]:
    """Do the work of jetstream_notify in this process, without a disk. Returns who got the message, and warnings."""
    host = socket.gethostname()
    try:
        outcome = asyncio.run(notify(Context(check(options), check_mode=False, options=None)))
    except (InputError, OptionsError) as exc:
        return [], [f"Cannot send the report from {host}: {exc}"]
    return outcome.values["sent"], [f"Sending from {host}: {warning}" for warning in outcome.warnings]
