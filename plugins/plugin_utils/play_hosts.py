# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Notices a natsops_hosts that the playbooks of this collection cannot honour."""

from __future__ import annotations

import contextlib
import typing as t

from ansible.errors import AnsibleError


def misplaced_hosts(variables: t.Mapping[str, t.Any]) -> str:
    """A refusal if one of our playbooks runs on localhost, although a host or group has natsops_hosts. Else empty."""
    if "found_natsops_hosts" not in variables or "natsops_hosts" in variables:
        return ""
    for host in variables["groups"]["all"]:
        with contextlib.suppress(AnsibleError):  # The variables of other hosts may be in a vault that is closed.
            if "natsops_hosts" in variables["hostvars"][host]:
                return (
                    f"The inventory sets natsops_hosts only for {host} or its group, where a playbook cannot read "
                    "it. Move it to the vars of the all group, or pass it with -e. Nothing was changed."
                )
    return ""
