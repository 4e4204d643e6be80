# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Errors of object stores as one sentence: the cause, and the remedy."""

from __future__ import annotations

import dataclasses
import re

from .._nats.errors import NatsError
from .place import MissingObjectError, NotLockedError, Place, StoreError

_CODE = re.compile(r"<Code>([A-Za-z0-9]{1,60})</Code>")
# A request to delete many objects succeeds, and has an error for each.
_NOT_DELETED = re.compile(r"for key (\S+): .*\(code: AccessDenied\)")
_STATUS = re.compile(r"status code: (\d{3})")


@dataclasses.dataclass(frozen=True)
class _Cause:
    """What is wrong, as the sentence after the name of the place, and the stable word."""

    text: str
    word: str


# By the code of an S3 server, or of Azure.
_CODES = {
    "NoSuchBucket": _Cause(
        "this bucket does not exist. Correct the address, or create the bucket", word="store_not_found"
    ),
    "InvalidBucketName": _Cause("this is not the name of a bucket. Correct the address", word="store_not_found"),
    "InvalidAccessKeyId": _Cause("the store does not know this access key. Correct access_key", word="store_denied"),
    "SignatureDoesNotMatch": _Cause(
        "the secret key does not belong to the access key. Correct secret_key", word="store_denied"
    ),
    "AccessDenied": _Cause("this user may not do this. It must list, read and write there", word="store_denied"),
    "ExpiredToken": _Cause("the session token has expired. Get a new one", word="store_denied"),
    "InvalidTokenId": _Cause("the session token is not valid, or has expired. Get a new one", word="store_denied"),
    "RequestTimeTooSkewed": _Cause(
        "the clock of this host differs from the store's by more than 15 minutes. Correct the clock",
        word="store_denied",
    ),
    "AuthorizationHeaderMalformed": _Cause("the bucket is in another region. Correct region", word="store_denied"),
    "PermanentRedirect": _Cause("the bucket is in another region. Correct region or endpoint", word="store_denied"),
    "XMinioStorageFull": _Cause("the disk of the store is full. Free some room there", word="store_full"),
    "QuotaExceeded": _Cause("the quota of the store is used up. Raise it, or remove old sets", word="store_full"),
    "BadDigest": _Cause("the data arrived damaged. Run again", word="store_failed"),
    "ContainerNotFound": _Cause(
        "this container does not exist. Correct the address, or create the container", word="store_not_found"
    ),
    "AuthenticationFailed": _Cause(
        "the store refused the login. Correct secret_key, or the clock of this host", word="store_denied"
    ),
    "AuthorizationFailure": _Cause(
        "the store refused the login, or this host. Correct secret_key, or the store's firewall", word="store_denied"
    ),
    "AuthorizationPermissionMismatch": _Cause(
        "this user may not do this. It must list, read, write and delete there", word="store_denied"
    ),
    "InvalidObjectState": _Cause(
        "a lifecycle rule has moved data into an archive, such as Glacier. Restore the objects of the account there"
        " (aws s3api restore-object), wait until that is done, then run again",
        word="store_archived",
    ),
    "BlobArchived": _Cause(
        "a lifecycle rule has moved data into the archive tier. Rehydrate the blobs of the account, wait until that is"
        " done, then run again",
        word="store_archived",
    ),
    "BlobBeingRehydrated": _Cause(
        "data is being rehydrated from the archive tier. Run again when that is done", word="store_archived"
    ),
    **dict.fromkeys(
        ("BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold"),
        _Cause(
            "an immutability policy or a legal hold forbids changing a blob. Use version-level immutability, or"
            " another container",
            word="store_denied",
        ),
    ),
    "SlowDown": _Cause("the store asks to send less. Run again later", word="store_unreachable"),
}
# What to set, if no login was found.
_LOGINS = {
    "s3": "access_key and secret_key, or profile, or the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    "gs": "credentials to the key file of a service account, or the variable GOOGLE_APPLICATION_CREDENTIALS",
    "az": "access_key to the name of the storage account and secret_key to its key, or the variables"
    " AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY",
}
_NO_LOGIN = ("169.254.169.254", "Missing AccessKeyId", "No credentials", "Account must be specified")
_BAD_LOGIN = (
    ("service account file", "credentials is not the key file of a service account"),
    ("pem file", "credentials is not the key file of a service account"),
    ("Invalid Access Key", "secret_key is not the key of a storage account"),
)
_CLOSED = ("ConnectionReset", "Connection reset", "handshake eof", "IncompleteMessage", "BrokenPipe")
_TRANSPORT = (
    ("dns error", "its name cannot be resolved. Correct endpoint"),
    ("UnknownIssuer", "its certificate is from an authority that this host does not trust. Set ca_cert"),
    ("invalid peer certificate", "its certificate is not valid for this address. Correct endpoint, or set ca_cert"),
    ("InvalidContentType", "it answers without TLS. Begin endpoint with http://"),
    ("CorruptMessage", "it answers without TLS. Begin endpoint with http://"),
    ("Connection refused", "nothing listens there. Start the store, or correct endpoint"),
    *((sign, "it closed the connection. Check the store, and proxies on the way") for sign in _CLOSED),
    ("TimedOut", "it did not answer in time. Run again when it does"),
    ("timed out", "it did not answer in time. Run again when it does"),
)


def explained_code(code: str, place: Place) -> StoreError:
    """The code of an S3 server, as one of our errors."""
    if code == "NoSuchObjectLockConfiguration":
        return NotLockedError(f"{place}: the object has no lock.")
    if code == "ObjectLockConfigurationNotFoundError":
        return NotLockedError(
            f"{place}: this bucket cannot lock objects. Create a bucket with object lock, or leave lock_days out.",
            error="store_no_lock",
        )
    cause = _CODES.get(code)
    if cause:
        return StoreError(f"{place}: {cause.text}.", error=cause.word)
    return StoreError(f"{place}: the store refused the request ({code[:60]}). Look at its log.")


def no_login(place: Place) -> StoreError:
    """The error for a cloud store without any credentials."""
    return StoreError(
        f"{place}: there are no credentials for this store. Set {_LOGINS[place.scheme]}.", error="store_denied"
    )


def explained(exc: Exception, place: Place, key: str = "") -> StoreError:
    """What the client library raised, as one of ours. The library's own text has many lines, and addresses in it."""
    text = str(exc)
    code = _CODE.search(text)
    if code and code[1] in _CODES:
        return explained_code(code[1], place)
    if kept := _NOT_DELETED.search(text):
        return StoreError(f"{place}: this user may not delete {kept[1]}. Correct its policy.", error="store_denied")
    if isinstance(exc, FileNotFoundError):
        return MissingObjectError(f"{place} has no object {key}.")
    if place.scheme in _LOGINS and any(sign in text for sign in _NO_LOGIN):
        return no_login(place)
    for sign, sentence in _BAD_LOGIN:
        if sign in text:
            return StoreError(f"{place}: {sentence}. Correct it.", error="invalid_options")
    for sign, sentence in _TRANSPORT:
        if sign in text:
            return StoreError(f"{place} cannot be reached: {sentence}.", error="store_unreachable")
    if "No space left" in text:
        return StoreError(f"{place}: the disk is full. Free some room there.", error="store_full")
    status = _STATUS.search(text)
    if status and status[1] in ("401", "403"):
        return StoreError(
            f"{place}: the store refused this user ({status[1]}). Correct the login.", error="store_denied"
        )
    detail = code[1] if code else f"status {status[1]}" if status else text.partition("\n")[0][:200]
    return StoreError(f"{place}: the store failed ({detail}). Run again; if that fails too, look at its log.")


_NATS_WORDS = {
    "authentication_failed": "store_denied",
    "permission_denied": "store_denied",
    "system_account": "store_denied",
    "invalid_options": "invalid_options",
    "invalid_context": "invalid_options",
    "insufficient_resources": "store_full",
    "connection_failed": "store_unreachable",
    "connection_lost": "store_unreachable",
    "tls_failed": "store_unreachable",
    "timeout": "store_unreachable",
    "jetstream_not_enabled": "store_unreachable",
}
# Of an account, and of a bucket.
_NATS_FULL = (10047, 10077)


def explained_nats(exc: NatsError, place: Place) -> StoreError:
    """An error of a JetStream object store."""
    if exc.err_code in _NATS_FULL:
        return StoreError(f"{place}: there is no room left ({exc.message}). Raise the limit.", error="store_full")
    return StoreError(f"{place}: {exc.message}", error=_NATS_WORDS.get(exc.error, "store_failed"))
