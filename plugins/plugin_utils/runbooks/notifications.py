# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sends a report without a module: from the controller as a fallback, or from a backup host whose unit failed."""

from __future__ import annotations

import asyncio
import socket

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.notify import NOTIFY, notify
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError

from .report import Json


def send(options: Json) -> tuple[list[str], list[str]]:
    """Do the work of jetstream_notify in this process, without a disk. Returns who got the message, and warnings."""
    host = socket.gethostname()
    arguments = read_options(NOTIFY.argument_spec, options)
    checked = ArgumentSpecValidator(**NOTIFY.to_kwargs()).validate(arguments.read)
    if arguments.errors or checked.error_messages:
        return [], [f"Cannot send the report from {host}: jetstream_notifications has invalid options."]
    try:
        outcome = asyncio.run(notify(Context(checked.validated_parameters, check_mode=False, options=None)))
    except OptionsError as exc:
        return [], [f"Cannot send the report from {host}: {exc}"]
    return outcome.values["sent"], [f"Sending from {host}: {warning}" for warning in outcome.warnings]
