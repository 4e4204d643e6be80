# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An AWS profile with static keys needs no boto3."""

from __future__ import annotations

import http.server
import sys
import threading
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place
from ansible_collections.natsops.jetstream.plugins.module_utils._store.s3 import S3

CONFIG = """
[default]
region = first
[profile split]
region = north
aws_access_key_id = overridden
[profile whole]
aws_access_key_id = WHOLE
aws_secret_access_key = 100%secret
region = south
s3 =
  addressing_style = path
[profile role]
role_arn = arn:aws:iam::000000000000:role/any
source_profile = whole
[profile sso]
sso_session = office
[profile program]
credential_process = true
[profile keyless]
region = north
"""
CREDENTIALS = """
[default]
aws_access_key_id = DEFAULT
aws_secret_access_key = secret
[split]
aws_access_key_id = SPLIT
aws_secret_access_key = secret
aws_session_token = token
"""
VARIABLES = {"AWS_ACCESS_KEY_ID": "VARIABLE", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "foreign"}


@pytest.fixture(autouse=True)
def _files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text(CONFIG)
    (tmp_path / "credentials").write_text(CREDENTIALS)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("AWS_CONFIG_FILE", raising=False)
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", "~/credentials")
    monkeypatch.setitem(sys.modules, "boto3", None)


@pytest.mark.parametrize(
    ("login", "variables", "key", "region", "token"),
    [
        ({"profile": "split"}, {}, "SPLIT", "north", "token"),
        ({"profile": "default"}, {}, "DEFAULT", "first", None),
        ({"profile": "whole"}, VARIABLES, "WHOLE", "south", None),
        ({"profile": "whole", "region": "west"}, {}, "WHOLE", "west", None),
        ({"profile": "role", "access_key": "OPTION", "secret_key": "secret"}, {}, "OPTION", "us-east-1", None),
        ({}, {"AWS_PROFILE": "split"}, "SPLIT", "north", "token"),
        ({}, {"AWS_PROFILE": "whole", **VARIABLES}, "VARIABLE", "south", "foreign"),
        ({}, {"AWS_PROFILE": "unknown", **VARIABLES}, "VARIABLE", "us-east-1", "foreign"),
    ],
)
def test_requests_are_signed_with_the_profile(
    monkeypatch: pytest.MonkeyPatch, login: dict[str, str], variables: dict[str, str], key: str, region: str, token: str
) -> None:
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            seen.append(self.headers)
            self.send_error(404)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        endpoint = f"http://127.0.0.1:{server.server_port}"
        for name, value in {**variables, "AWS_METADATA_ENDPOINT": endpoint}.items():
            monkeypatch.setenv(name, value)
        store = open_store("s3://bucket", Login(endpoint=endpoint, **login))
        threading.Thread(target=server.handle_request, daemon=True).start()
        with pytest.raises(StoreError, match="not exist") as caught:
            store.size("object")
        assert caught.value.error == "store_object_missing"
    signed = seen[0]["Authorization"].partition("Credential=")[2].split("/")
    assert (signed[0], signed[2], seen[0]["x-amz-security-token"]) == (key, region, token)


@pytest.mark.parametrize(
    ("profile", "error", "words"),
    [
        ("role", "missing_library", r"'role' .*role_arn.*boto3"),
        ("sso", "missing_library", "sso_session"),
        ("program", "missing_library", "credential_process"),
        ("keyless", "store_denied", "aws_access_key_id"),
        ("unknown", "invalid_options", "'unknown'"),
    ],
)
def test_no_other_login_is_tried(profile: str, error: str, words: str) -> None:
    with pytest.raises(StoreError, match=words) as refused:
        S3(parse_place("s3://bucket"), Login(profile=profile)).settings()
    assert refused.value.error == error
