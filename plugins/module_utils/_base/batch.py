# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How a runbook asks one module process to run the module for many accounts."""

from __future__ import annotations

#: The environment variable that makes a module expect the option CALLS instead of its own.
BATCH = "NATSOPS_BATCH"
#: A list. Each entry has `account`, the `options` of the module, and `alone` as in `pool.Jobs`.
CALLS = "calls"
#: How many accounts are worked on at once. Modules that read all accounts in an object store keep to it too.
WORKERS = 4
