# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options accept the spellings of nats-server, the `nats` CLI and S3."""

from __future__ import annotations

import importlib
import json
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import CONNECTION
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options

from unit.mentions import Mentions


def options_of(module: str, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    code = importlib.import_module(f"ansible_collections.natsops.jetstream.plugins.modules.jetstream_{module}")
    found: dict[str, Any] = {}
    monkeypatch.setattr(code, "run_module", lambda spec, *_work, **_more: found.update(spec.argument_spec))
    code.main()
    return found


@pytest.mark.parametrize(
    ("module", "name", "given", "meant"),
    [
        *(("stream", "retention", one, "workqueue") for one in ("work", "workq", "WorkQueue", "Work Queue")),
        ("stream", "retention", "Limits", "limits"),
        ("stream", "storage", "Memory", "memory"),
        ("stream_restore", "storage", "f", "file"),
        ("stream", "discard", "DiscardNew", "new"),
        ("stream", "compression", "S2", "s2"),
        ("stream", "compression", True, "s2"),
        ("stream", "compression", False, "none"),
        ("kv_bucket", "compression", "s2", True),
        ("object_bucket", "compression", "None", False),
        ("kv_bucket", "compression", "on", True),
        ("consumer", "ack_policy", "flowcontrol", "flow_control"),
        ("consumer", "deliver_policy", "next", "new"),
        ("consumer", "deliver_policy", "subject", "last_per_subject"),
        ("consumer", "deliver_policy", "By Start Time", "by_start_time"),
        ("consumer", "priority_policy", "pinned", "pinned_client"),
        ("salvage", "cipher", "chacha", "chachapoly"),
        ("salvage", "cipher", "AES-GCM", "aes"),
        ("backup_copy", "lock_mode", "COMPLIANCE", "compliance"),
        ("backup_merge", "format", "v1", "V1"),
        ("notify", "mail_security", "STARTTLS", "starttls"),
        ("account_diff", "fail_on", "Missing, EXTRA", ["missing", "extra"]),
        ("stream", "retention", "works", None),
        ("stream", "storage", False, None),
    ],
)
def test_a_spelling(module: str, name: str, given: Any, meant: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    spec = {name: options_of(module, monkeypatch)[name]}
    checked = ArgumentSpecValidator(spec).validate(read_options(spec, {name: given}).read)
    assert (None if checked.error_messages else checked.validated_parameters[name]) == meant


def test_nested_options_and_variables_of_roles_are_read_alike(monkeypatch: pytest.MonkeyPatch) -> None:
    store = {"path_style": "virtual", "tls_first": "50ms"}
    read = read_options(options_of("backup_copy", monkeypatch), {"store": store}).read
    assert read == {"store": {"path_style": False, "tls_first": "auto"}}
    role = {"salvage_cipher": {"type": "str", "choices": ["chachapoly", "aes"]}}
    assert read_options(role, {"salvage_cipher": "ChaCha"}, "salvage_").read == {"salvage_cipher": "chachapoly"}


@pytest.mark.parametrize(
    ("given", "meant"),
    [
        *((one, True) for one in (True, "on", "Yes", 1, "0s")),
        *((one, False) for one in (False, "off", "False", 0)),
        *((one, "auto") for one in ("auto", "AUTO", "auto_fallback", "300ms", "1m30s")),
    ],
)
def test_tls_first_takes_the_values_of_handshake_first(given: Any, meant: Any, tmp_path: Path) -> None:
    assert make_options(read_options(CONNECTION.argument_spec, {"tls_first": given}).read).tls_first == meant
    (tmp_path / "own.json").write_text(json.dumps({"tls_first": given}))
    assert make_options({"context": str(tmp_path / "own.json")}).tls_first == meant


@pytest.mark.parametrize("given", ["maybe", "", 300, ["auto"]])
def test_another_tls_first_is_refused_with_its_place(given: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    (error,) = read_options(options_of("peer_remove", monkeypatch), {"accounts": [{"tls_first": given}]}).errors
    assert error == Mentions("accounts[0].tls_first", "true", "false", "auto", "duration")
