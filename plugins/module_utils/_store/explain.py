# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Errors of object stores as one sentence: the cause, and the remedy."""

from __future__ import annotations

import dataclasses
import re

from .._base.proxies import obstore_proxy, proxy_fault, through, tunnel_error
from .._nats.errors import NatsError
from .place import MissingObjectError, NotLockedError, Place, StoreError, TransientError, UnsupportedError

_CODE = re.compile(r"<Code>([A-Za-z0-9]{1,60})</Code>")
# A request to delete many objects succeeds, and has an error for each.
_NOT_DELETED = re.compile(r"for key (\S+): .*\(code: AccessDenied\)")
_STATUS = re.compile(r"(?:status code: |^An error occurred \()(\d{3})")
_URL = re.compile(r"performing [A-Z]+ (https?://\S+)")
# The text after the name of the exception can have what a credential_process printed.
_NOT_REFRESHED = re.compile(r"External AWS credential provider: (\w+)")
_NOT_IMPLEMENTED = ("NotImplemented", "NotSupported", "501")
# S3 documents "409 ConditionalRequestConflict" for a write that races with another one, and asks for a retry.
_TRANSIENT = ("5", "408", "409", "429")


@dataclasses.dataclass(frozen=True)
class _Cause:
    """What is wrong, as the sentence after the name of the place, and the stable word."""

    text: str
    word: str


# By the code of an S3 server, or of Azure.
_CODES = {
    "NoSuchBucket": _Cause("the bucket does not exist. Check the URL, or create the bucket", word="store_not_found"),
    "InvalidBucketName": _Cause("the bucket name is invalid. Check the URL", word="store_not_found"),
    "InvalidAccessKeyId": _Cause(
        "the object store does not recognize the access key. Check access_key", word="store_denied"
    ),
    "SignatureDoesNotMatch": _Cause(
        "the secret key does not match the access key. Check secret_key", word="store_denied"
    ),
    "AccessDenied": _Cause("access denied. Grant the user list, read and write permissions", word="store_denied"),
    "ExpiredToken": _Cause("the session token has expired. Request a new one", word="store_denied"),
    **dict.fromkeys(
        ("InvalidTokenId", "InvalidToken", "TokenRefreshRequired"),
        _Cause("the session token is invalid or has expired. Request a new one", word="store_denied"),
    ),
    "InvalidRange": _Cause("an object is truncated. Use another backup set", word="backup_invalid"),
    "RequestTimeTooSkewed": _Cause(
        "the clock skew between this host and the object store exceeds 15 minutes. Synchronize the clock",
        word="store_denied",
    ),
    "AuthorizationHeaderMalformed": _Cause(
        "the bucket is in another region. Check the region option", word="store_denied"
    ),
    "PermanentRedirect": _Cause(
        "the bucket is in another region. Check the region and endpoint options", word="store_denied"
    ),
    "XMinioStorageFull": _Cause("the object store is full. Free up space", word="store_full"),
    "QuotaExceeded": _Cause("the storage quota is exceeded. Raise it, or prune old backup sets", word="store_full"),
    "BadDigest": _Cause("the data was corrupted in transit. Run again", word="store_failed"),
    "ContainerNotFound": _Cause(
        "the container does not exist. Check the URL, or create the container", word="store_not_found"
    ),
    "AuthenticationFailed": _Cause(
        "authentication failed. Check secret_key and this host's clock", word="store_denied"
    ),
    "AuthorizationFailure": _Cause(
        "the object store rejected the credentials or this host. Check secret_key and the store's firewall rules",
        word="store_denied",
    ),
    "AuthorizationPermissionMismatch": _Cause(
        "access denied. Grant the user list, read, write and delete permissions", word="store_denied"
    ),
    "InvalidObjectState": _Cause(
        "a lifecycle rule moved data to an archive storage class, such as Glacier. Restore the account's objects "
        "(aws s3api restore-object), and run again when they are available",
        word="store_archived",
    ),
    "BlobArchived": _Cause(
        "a lifecycle rule moved data to the archive tier. Rehydrate the account's blobs, and run again when they are "
        "available",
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
    "SlowDown": _Cause("the object store is throttling requests. Run again later", word="store_unreachable"),
}
# What to set, if no login was found.
_LOGINS = {
    "s3": "access_key and secret_key, or profile, or the environment variables AWS_ACCESS_KEY_ID and "
    "AWS_SECRET_ACCESS_KEY",
    "gs": "credentials or the environment variable GOOGLE_APPLICATION_CREDENTIALS to a service account key file",
    "az": "access_key to the storage account name and secret_key to its key, or use the environment variables "
    "AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY",
}
_METADATA = "169.254.169.254"
_NO_LOGIN = (_METADATA, "Missing AccessKeyId", "No credentials", "Account must be specified")
_BAD_LOGIN = (
    ("service account file", "credentials is not a service account key file"),
    ("pem file", "credentials is not a service account key file"),
    ("Invalid Access Key", "secret_key is not a storage account key"),
)
# What a store lacks, by the request that it does not implement.
_REQUESTS = (
    ("?delete", "DeleteObjects"),
    ("?upload", "multipart uploads"),
    ("list-type=2", "ListObjectsV2"),
    ("performing PUT", "uploads with SHA-256 checksums"),
)
_CLOSED = ("ConnectionReset", "Connection reset", "handshake eof", "IncompleteMessage", "BrokenPipe")
_TRANSPORT = (
    ("dns error", "the host name cannot be resolved. Check the endpoint option"),
    ("UnknownIssuer", "its TLS certificate is signed by an untrusted authority. Set ca_cert"),
    (
        "invalid peer certificate",
        "its TLS certificate is not valid for this address. Check the endpoint option, or set ca_cert",
    ),
    ("InvalidContentType", "it does not use TLS. Set endpoint to an http:// URL"),
    ("CorruptMessage", "it does not use TLS. Set endpoint to an http:// URL"),
    ("Connection refused", "connection refused. Start the object store, or check the endpoint option"),
    *((sign, "the connection was closed. Check the object store and any proxies") for sign in _CLOSED),
    ("TimedOut", "the request timed out. Run again when the object store responds"),
    ("timed out", "the request timed out. Run again when the object store responds"),
)


def _error(text: str, word: str) -> StoreError:
    return (TransientError if word == "store_unreachable" else StoreError)(text, error=word)


def explained_code(code: str, place: Place, request: str = "a required request") -> StoreError:
    """The code of an S3 server, as one of our errors."""
    if code == "NoSuchObjectLockConfiguration":
        return NotLockedError(f"{place}: the object has no lock.")
    if code == "ObjectLockConfigurationNotFoundError":
        return NotLockedError(
            f"{place}: Object Lock is not enabled on the bucket. Create a bucket with Object Lock, or omit lock_days.",
            error="store_no_lock",
        )
    if code in _NOT_IMPLEMENTED:
        return UnsupportedError(place, request)
    cause = _CODES.get(code)
    if cause:
        return _error(f"{place}: {cause.text}.", cause.word)
    return StoreError(f"{place}: the object store rejected the request ({code[:60]}). Check its log.")


def no_login(place: Place) -> StoreError:
    """The error for a cloud store without any credentials."""
    return StoreError(
        f"{place}: no object store credentials were found. Set {_LOGINS[place.scheme]}.", error="store_denied"
    )


def explained(exc: Exception, place: Place, key: str = "", proxy: str | None = None) -> StoreError:
    """What the client library raised, as one of ours. The library's own text has many lines, and addresses in it.

    `proxy`: that of a request by botocore. obstore names the URL, which can also be that of a token service.
    """
    text = str(exc)
    if proxy is None:
        proxy = obstore_proxy(url[1]) if (url := _URL.search(text)) else ""
        text += f" {tunnel_error(url[1])}" if url and proxy and "TunnelUnsuccessful" in text else ""
    error = _explained(exc, place, key)
    if proxy and _METADATA in text:
        more = f" To use the role of this machine, add {_METADATA} to no_proxy: the request went to the proxy {proxy}."
        return StoreError(error.message + more, error=error.error)
    # Only the store sends its own codes.
    if not proxy or _CODE.search(text):
        return error
    if fault := proxy_fault(proxy, f"{text} {exc.__context__ or ''}"):
        return TransientError(f"Cannot reach {place}: {fault}.", error="store_unreachable")
    if isinstance(error, TransientError) or error.error == "store_denied":
        return type(error)(error.message + through(proxy), error=error.error)
    return error


def _explained(exc: Exception, place: Place, key: str) -> StoreError:
    text = str(exc)
    code = _CODE.search(text)
    if code and code[1] in _CODES:
        return explained_code(code[1], place)
    if kept := _NOT_DELETED.search(text):
        return StoreError(
            f"{place}: permission to delete {kept[1]} was denied. Check the user's access policy.", error="store_denied"
        )
    if isinstance(exc, FileNotFoundError):
        return MissingObjectError(f"{place}: object {key} does not exist.")
    if place.scheme in _LOGINS and any(sign in text for sign in _NO_LOGIN):
        return no_login(place)
    for sign, sentence in _BAD_LOGIN:
        if sign in text:
            return StoreError(f"{place}: {sentence}. Check that option.", error="invalid_options")
    for sign, sentence in _TRANSPORT:
        if sign in text:
            return TransientError(f"Cannot reach {place}: {sentence}.", error="store_unreachable")
    if "No space left" in text:
        return StoreError(f"{place}: the disk is full. Free up space.", error="store_full")
    if "non-partial response" in text:
        return UnsupportedError(place, "range requests")
    if (reason := _NOT_REFRESHED.search(text)) and not re.search("Connect|Timeout", reason[1]):
        text = f"{place}: cannot refresh the AWS credentials ({reason[1]}). Renew the login of the profile or role."
        return StoreError(text, error="store_denied")
    return _by_status(text, code[1] if code else "", place)


def _by_status(text: str, code: str, place: Place) -> StoreError:
    status = found[1] if (found := _STATUS.search(text)) else ""
    # S3 and token services reject an expired token with 400, and the response to a HEAD has no code.
    if status in ("401", "403") or (status == "400" and re.search("performing (HEAD|token request)", text)):
        return StoreError(f"{place}: access denied (HTTP {status}). Check the credentials.", error="store_denied")
    if {code, status}.intersection(_NOT_IMPLEMENTED) or (status == "400" and "if-none-match" in text.lower()):
        capability = next((name for sign, name in _REQUESTS if sign in text), "a required request")
        return UnsupportedError(place, f"{capability} (HTTP {status})")
    detail = code or (f"HTTP {status}" if status else text.partition("\n")[0][:200])
    return (TransientError if not status or status.startswith(_TRANSIENT) else StoreError)(
        f"{place}: the request failed ({detail}). Run again. If the error persists, check the object store's log."
    )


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
        return StoreError(
            f"{place}: the storage limit was reached ({exc.message}). Raise the limit.", error="store_full"
        )
    return _error(f"{place}: {exc.message}", _NATS_WORDS.get(exc.error, "store_failed"))
