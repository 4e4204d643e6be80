# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A process that a test starts cannot reach the default server address or the default directories."""

from __future__ import annotations

import subprocess
import sys

import pytest

from servers.ansible import playbook_environment


@pytest.mark.parametrize(
    ("event", "violation"),
    [
        (("socket.connect", None, ("127.0.0.1", 4222)), "A test must not connect to the default server address.\n"),
        (("os.mkdir", "/var/lib/natsops"), "A test must not create /var/lib/natsops.\n"),
        (("socket.connect", None, ("127.0.0.1", 14222)), ""),
        (("socket.connect", None, "a-unix-socket"), ""),
        (("os.mkdir", "own/var/lib/natsops"), ""),
    ],
)
def test_an_attempt_is_refused_and_noted(event, violation, tmp_path):
    """Only the audit event is raised, so a broken guard does no harm."""
    noted = tmp_path / "violations"
    noted.touch()
    env = playbook_environment(tmp_path, NATSOPS_VIOLATIONS=str(noted))
    done = subprocess.run([sys.executable, "-c", f"import sys; sys.audit{event}"], env=env, check=False)
    assert (done.returncode, noted.read_text()) == (bool(violation), violation)
