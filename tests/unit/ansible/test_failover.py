# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The error of a failover that could not promote every stream."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible.module_utils.common.parameters import set_fallbacks
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.demotion import DEMOTION
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_failover import FAILOVER, failure_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import api_error


@pytest.mark.parametrize(("code", "word", "rescue"), [(10008, "no_quorum", True), (10065, "subject_overlap", False)])
def test_an_update_without_quorum_names_the_rescue(code, word, rescue):
    error = api_error("update stream S", {"err_code": code, "description": "refused"})
    failed = SimpleNamespace(stream="S", action="failed", failure=error, reason=error.message, changed=False)
    found = failure_of([failed], None)
    assert (found.error, "jetstream_meta_rescue" in found.message) == (word, rescue)


@pytest.mark.parametrize("options", [FAILOVER.argument_spec, DEMOTION], ids=["failover", "switch and rejoin"])
def test_the_environment_names_the_safety_directory(options, monkeypatch):
    monkeypatch.setenv("NATSOPS_SAFETY_PATH", "/srv/safety")
    params = {}
    set_fallbacks(options, params)
    assert params["safety_path"] == "/srv/safety"
