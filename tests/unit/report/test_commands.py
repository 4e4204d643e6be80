# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's commands cannot ask a question, and end after their timeout."""

import os
import pty
import subprocess

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import commands

from unit.mentions import Mentions


def on_terminal(argv):
    """Run a command as a module without pipelining does. An answer is waiting on its terminal."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"yes\n")
    try:
        done = subprocess.run(
            ["setsid", "-c", "sh", "-c", '"$@"; exit', "sh", *argv], stdin=terminal, capture_output=True, check=False
        )
    finally:
        os.close(keyboard)
        os.close(terminal)
    return done.stdout


@pytest.mark.parametrize("question", ["read answer", "read answer </dev/tty"])
def test_a_command_cannot_read_an_answer(question):
    argv = ["sh", "-c", f'({question} && echo "$answer") || echo none']
    assert on_terminal(argv) == b"yes\n"
    assert on_terminal(commands.unattended(argv, 60)) == b"none\n"


def test_a_command_ends_with_its_children():
    # The pipe stays open for as long as the child lives.
    done = subprocess.run(commands.unattended(["sh", "-c", "sleep 9999 & wait"], 1), capture_output=True, check=False)
    assert commands.failure_of("stop", "n1", {"rc": done.returncode}, 600) == Mentions(
        "stop", "n1", "600 s", "wait_timeout"
    )


def test_a_short_wait_does_not_interrupt_a_command():
    assert [commands.timeout_of(verb, 0) for verb in ("stop", "copy", "fetch")] == [60, 21600, 21600]
    assert commands.timeout_of("stop", 900) == 900
