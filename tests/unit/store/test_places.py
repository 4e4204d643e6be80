# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Addresses of places, profiles with their keys, and the errors of stores as sentences."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError
from ansible_collections.natsops.jetstream.plugins.module_utils._store import cloud
from ansible_collections.natsops.jetstream.plugins.module_utils._store.explain import (
    explained,
    explained_code,
    explained_nats,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import (
    Login,
    MissingStoreLibraryError,
    NotLockedError,
    StoreError,
    parse_place,
)

from unit.mentions import Mentions

BUCKET = parse_place("s3://b/p")


@pytest.mark.parametrize(
    ("address", "words"),
    [
        ("s3://user:secret@b/p", "credentials or a port"),
        ("file://backups/nats", "file:///directory"),
        ("s3:///p", "no bucket"),
        ("nats-object://a.b/p", r"'a\.b' .*bucket name"),
        ("s3://b/p/../q", "path segment"),
    ],
)
def test_a_wrong_address_is_refused_without_its_secret(address: str, words: str) -> None:
    with pytest.raises(StoreError, match=words) as refused:
        parse_place(address)
    assert (refused.value.error, "secret" in refused.value.message) == ("invalid_options", False)


@pytest.mark.parametrize(
    ("text", "word", "words"),
    [
        ("<Code>NoSuchBucket</Code>", "store_not_found", "create the bucket"),
        ("PUT http://169.254.169.254/latest: timed out", "store_denied", "access_key and secret_key"),
        ("Invalid Access Key", "invalid_options", "secret_key"),
        ("invalid peer certificate: UnknownIssuer", "store_unreachable", "ca_cert"),
        ("status code: 403 <Code>InvalidObjectState</Code>", "store_archived", "aws s3api restore-object"),
        ("status code: 409 <Code>BlobArchived</Code>", "store_archived", "Rehydrate"),
        ("No space left on device", "store_full", "the disk is full"),
        ("status code: 403", "store_denied", "HTTP 403"),
        ("status code: 500 <Code>Odd</Code>", "store_failed", "(Odd)"),
        ("It broke.\nhttps://b/?signature=x", "store_failed", "(It broke.)"),
    ],
)
def test_an_error_of_the_library_becomes_a_cause_and_a_remedy(text: str, word: str, words: str) -> None:
    error = explained(Exception(text), BUCKET)
    assert (error.error, error.message) == (word, Mentions("s3://b/p", words))


def test_a_missing_lock_is_told_from_a_refusal() -> None:
    codes = ("NoSuchObjectLockConfiguration", "ObjectLockConfigurationNotFoundError", "AccessDenied", "Odd")
    found = [explained_code(code, BUCKET) for code in codes]
    assert [isinstance(one, NotLockedError) for one in found] == [True, True, False, False]
    assert [one.error for one in found[1:]] == ["store_no_lock", "store_denied", "store_failed"]


def test_errors_of_a_nats_bucket_get_the_words_of_stores() -> None:
    errors = (NatsError("-", err_code=10077), NatsError("-", error="timeout"), NatsError("-"))
    assert [explained_nats(one, BUCKET).error for one in errors] == ["store_full", "store_unreachable", "store_failed"]


@pytest.mark.parametrize(
    ("address", "login", "words"),
    [
        ("gs://b/p", Login(nats={"credentials": __file__}), r"credentials .*service account"),
        ("az://b/p", Login(access_key="a", secret_key="?"), r"secret_key .*storage account"),
        ("s3://b/p", Login(ca_cert="/nowhere"), r"ca_cert .*/nowhere"),
    ],
)
def test_a_login_that_cannot_work_is_refused_before_any_request(address: str, login: Login, words: str) -> None:
    with pytest.raises(StoreError, match=words) as refused:
        cloud.CloudStore(parse_place(address), login)
    assert refused.value.error == "invalid_options"


def test_a_missing_library_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cloud, "obstore", None)
    with pytest.raises(MissingStoreLibraryError, match="obstore"):
        cloud.CloudStore(BUCKET, Login())
