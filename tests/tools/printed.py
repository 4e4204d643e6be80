# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads a printed command as a shell, Ansible and the runbook's role do."""

from __future__ import annotations

import functools
import json
import shlex
from typing import Any

from ansible.parsing.splitter import parse_kv
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import own_variables

from tools.awx import surveys

options = functools.cache(surveys.options)


def parse(command: str) -> tuple[str, dict[str, Any]]:
    """The runbook and its variables, each with the type of its option. Files and other options are dropped."""
    _program, playbook, *words = shlex.split(command, comments=True)
    verb, given = playbook.rpartition(".")[2], dict[str, Any]()
    for flag, value in zip(words, words[1:]):
        if flag == "-e" and not value.startswith("@"):
            given.update(json.loads(value) if value.startswith("{") else parse_kv(value))
    own = own_variables(verb, given, options(verb))
    return verb, {name: own[name.removeprefix(f"{verb}_")] for name in given}


def variables(line: str) -> dict[str, Any]:
    """The variables of the command that ends a line."""
    return parse(line[line.index("ansible-playbook ") :])[1]
