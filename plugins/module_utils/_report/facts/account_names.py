# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Accounts by name or by id: the sets of a repository know both."""

from __future__ import annotations

import typing as t


def listed(accounts: t.Collection[str], sets: t.Iterable[t.Mapping[str, t.Any]], account: str) -> str:
    """The name of an account in the list of accounts. The list may have its id, and C(account) its name, or vice versa.

    C(sets): those of jetstream_backup_info. An unknown account is returned unchanged.
    """
    for one in sets:
        directory = one["path"].split("/")[-2]
        names = {one["account"], one.get("account_id"), one.get("account_name"), directory}
        found = sorted(names.intersection(accounts))
        if account not in accounts and account in names and len(found) == 1:
            return str(found[0])
    return account
