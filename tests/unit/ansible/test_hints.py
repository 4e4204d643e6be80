# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hints: where a connection's values came from, and which interpreter has no google-crc32c."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import argspec, module
from ansible_collections.natsops.jetstream.plugins.module_utils._base import accelerators
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import crc32c

from unit.mentions import Mentions


def test_each_value_of_a_connection_has_its_origin(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("NATS_JS_DOMAIN", "hub")
    monkeypatch.setattr(argspec, "variables_used", set())
    monkeypatch.setattr(module, "variables_used", argspec.variables_used)
    context = tmp_path / "production.json"
    context.write_text('{"url": "nats://ann:s3cret@n1:4222"}', encoding="utf-8")
    fallback, variables = argspec.CONNECTION.argument_spec["domain"]["fallback"]
    params: dict[str, Any] = {"context": str(context), "request_timeout": 3.0, "domain": fallback(*variables)}
    shown = module.effective_connection(params, make_options(params))
    assert shown == {
        "servers": f"nats://n1:4222 (context {context})",
        "user": f"ann (context {context})",
        "password": f"(hidden) (context {context})",
        "domain": "hub (environment variable NATS_JS_DOMAIN)",
        "request_timeout": "3.0 (option request_timeout)",
    }


def test_only_a_long_run_without_the_library_gets_a_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(accelerators, "missed", {"cramjam": 1000})
    monkeypatch.setattr(crc32c, "ENGINE", "google-crc32c")
    assert module.slow_checksum_warning(60.0) == ""
    monkeypatch.setattr(crc32c, "ENGINE", "python")
    assert module.slow_checksum_warning(1.0) == ""
    assert module.slow_checksum_warning(60.0) == Mentions("google-crc32c", sys.executable, "pip install")
    accelerators.missed.update(cramjam=1 << 30, numba=1 << 30, pyrage=1 << 30)
    assert module.slow_checksum_warning(60.0) == Mentions("cramjam", "numba", "pyrage", "pip install")
