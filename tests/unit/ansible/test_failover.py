# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The error of a failover that could not promote every stream."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_failover import failure_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import api_error


@pytest.mark.parametrize(("code", "word", "rescue"), [(10008, "no_quorum", True), (10065, "subject_overlap", False)])
def test_an_update_without_quorum_names_the_rescue(code, word, rescue):
    error = api_error("update stream S", {"err_code": code, "description": "refused"})
    failed = SimpleNamespace(stream="S", action="failed", failure=error, reason=error.message, changed=False)
    found = failure_of([failed], None)
    assert (found.error, "jetstream_meta_rescue" in found.message) == (word, rescue)
