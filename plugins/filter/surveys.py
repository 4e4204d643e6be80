# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Filters for job templates: answers to surveys, as the values that roles take."""

from __future__ import annotations

import typing as t

from ansible.errors import AnsibleFilterError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import survey


def _choice(value: t.Any, choices: t.Any, name: str) -> str:
    known = [str(one) for one in choices]
    try:
        return one_of(value if str(value) in known else survey.text(value), known, name)
    except InputError as exc:
        raise AnsibleFilterError(str(exc)) from exc


class FilterModule:
    """Ansible asks for the filters here."""

    def filters(self) -> dict[str, t.Callable[..., t.Any]]:
        """Filters by name."""
        return {"survey_text": survey.text, "survey_list": survey.lines, "survey_choice": _choice}
