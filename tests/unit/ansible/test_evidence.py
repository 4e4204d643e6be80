# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Only a result that proves it counts as a success, also after `failed_when: false`."""

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import is_fatal, with_evidence
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.modules import has_failed

OURS, COMMAND = "natsops.jetstream.jetstream_info", "ansible.builtin.command"
TRACEBACK = "Traceback (most recent call last):\r\n  File x\r\nKeyError: 'a'\r\n"


@pytest.mark.parametrize(
    ("module", "result", "cause"),
    [
        (OURS, {"failed": True, "msg": "argument 'tls_first' is of type str"}, "tls_first"),
        (OURS, {}, "empty result"),
        (OURS, {"changed": False}, "empty result"),
        (OURS, {"failed": True, "duration": 1}, "without a message"),
        (OURS, {"failed": True, "module_stdout": "", "module_stderr": TRACEBACK}, "KeyError: 'a'"),
        (OURS, {"module_stdout": TRACEBACK, "module_stderr": "Shared connection to h closed."}, "KeyError: 'a'"),
        (COMMAND, {"failed": True, "rc": 137, "module_stdout": "", "module_stderr": ""}, "no output"),
        ("ansible.builtin.stat", {"changed": False}, "empty result"),
    ],
)
def test_a_failure_outlasts_failed_when(module, result, cause):
    judged = with_evidence(module, result)
    assert (judged["failed"], judged["error"], is_fatal(judged)) == (True, "module_failed", True)
    assert cause in judged["msg"]
    assert has_failed({**judged, "failed": False})


@pytest.mark.parametrize(
    ("module", "result"),
    [
        (OURS, {"changed": False, "duration": 0.0}),
        (OURS, {"failed": True, "error": "locked", "msg": "Wait."}),
        (COMMAND, {"failed": True, "rc": 1}),
        (COMMAND, {"skipped": True}),
    ],
)
def test_a_module_that_has_run_keeps_its_result(module, result):
    assert with_evidence(module, result) == result
    assert not is_fatal(result)
