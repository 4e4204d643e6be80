# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Errors of connections and requests. All are subclasses of NatsError.

Each has `error`, a stable word from docs/errors.md. Errors of JetStream also have `err_code`.
"""

from __future__ import annotations

import typing as t

from .._base.notes import Note

T = t.TypeVar("T")


class NatsError(Exception):
    """Base of all errors in this file. `str(error)` is a sentence for people."""

    error = "nats_error"

    def __init__(self, message: str, *, err_code: int | None = None, error: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.err_code = err_code
        if error is not None:
            self.error = error


class WorkError(NatsError):
    """Base of the errors of work with several steps.

    `changed`: whether something was changed. `values`: results up to then, which modules return with the message.
    `warnings`: they return these too.
    """

    def __init__(
        self,
        message: str,
        *,
        error: str | None = None,
        err_code: int | None = None,
        changed: bool = False,
        values: dict[str, t.Any] | None = None,
        warnings: t.Iterable[Note] = (),
    ) -> None:
        super().__init__(message, err_code=err_code, error=error)
        self.changed = changed
        self.values = values or {}
        self.warnings = tuple(warnings)


class OptionsError(NatsError):
    """The connection options contradict each other, or name a file that cannot be used."""

    error = "invalid_options"


class MissingLibraryError(NatsError):
    """These options need a Python library that is not installed. `library` is its name in the package index."""

    error = "missing_library"

    def __init__(self, message: str, library: str) -> None:
        super().__init__(message)
        self.library = library


class ConnectError(NatsError):
    """No server could be reached."""

    error = "connection_failed"


class ConnectionLimitError(ConnectError):
    """A server is alive, but it or the account takes no more connections."""


class SubscriptionLimitError(NatsError):
    """A connection may have fewer subscriptions than the work needs."""

    error = "maximum_subscriptions_limit"


class AuthenticationError(NatsError):
    """A server was reached and refused the credentials."""

    error = "authentication_failed"


class TlsError(NatsError):
    """A server was reached and the TLS handshake failed."""

    error = "tls_failed"


class ConnectionLostError(NatsError):
    """The connection ended while work was under way."""

    error = "connection_lost"


class ProtocolError(NatsError):
    """An answer does not follow the protocol. `subject`: its subject. `detail`: what is wrong."""

    error = "protocol_error"

    def __init__(self, what: str, subject: str, detail: str) -> None:
        opening = f"{what}: the" if what and what != subject else "The"
        super().__init__(f"{opening} response on {subject} violates the protocol: {detail}.")


class RequestTimeoutError(NatsError):
    """A request got no answer in time."""

    error = "timeout"


class AnswerLostError(ConnectionLostError, RequestTimeoutError):
    """The connection is back, but the answer to a change was lost with the old one. It may have been carried out."""

    def __init__(self, what: str) -> None:
        super().__init__(
            f"{what}: the connection was lost before the response arrived, so the request may or may not have been "
            "applied. The client has reconnected. Run again."
        )


class TooLargeError(NatsError):
    """The answer could be larger than a link between servers carries, so the request was not sent.

    It says nothing about the thing that was asked for: that is neither absent nor equal, but unproven.
    """

    error = "answer_too_large"


class PermissionDeniedError(NatsError):
    """The server does not let this user publish or subscribe to a subject."""

    error = "permission_denied"
    #: In lower case, if a server named it.
    subject = ""


class JetStreamUnavailableError(NatsError):
    """The JetStream API does not answer. It is disabled for the server or the account, or belongs to another domain."""

    error = "jetstream_not_enabled"


class NoRespondersError(JetStreamUnavailableError):
    """Nobody listens on the subject."""

    error = "no_responders"


class ApiError(NatsError):
    """JetStream answered with an error. `err_code` is its code, `code` a class like those of HTTP."""

    error = "api_error"

    def __init__(self, message: str, *, err_code: int | None, code: int | None, description: str) -> None:
        super().__init__(message, err_code=err_code, error=API_ERROR_WORDS.get(err_code or 0))
        self.code = code
        self.description = description


class MisdirectedError(ApiError):
    """A cluster created an empty stream instead of a restore, because an unexpected server became its leader."""


class SystemAccountError(JetStreamUnavailableError):
    """The user belongs to the system account, which has no streams."""

    error = "system_account"


NO_ACCOUNT = 10035
NOT_ENABLED_FOR_ACCOUNT = 10039
CONSUMER_NOT_FOUND = 10014
#: The cluster has marked all servers of a stream offline.
STREAM_OFFLINE = 10118
#: The deliver policy of a consumer does not allow CONSUMER.RESET to this sequence.
INVALID_RESET = 10204
#: The account has tiers, and none for this number of replicas.
NO_TIER = 10120
#: The account's tiers or limits allow no further consumer of this kind.
NO_CONSUMER = (NO_TIER, 10026)
#: Why an account can refuse a new stream, each with the remedy.
STREAM_LIMITS = {
    NO_TIER: "Add an account tier for this replica count, or use a replica count that has a tier",
    10027: "Raise the account's max_streams limit, or delete a stream",
    10028: "Raise the account's memory quota, or lower a stream's max_bytes",
    10047: "Raise the account's storage quota, or lower a stream's max_bytes",
    10113: "The account has max_bytes_required enabled. Set max_bytes",
    10122: "Raise the account's per-stream size limit, or lower max_bytes",
}
API_ERROR_WORDS: dict[int, str] = {
    10005: "no_suitable_peers",
    10008: "no_quorum",
    10023: "insufficient_resources",
    10025: "unknown_field",
    10026: "maximum_consumers_limit",
    10027: "maximum_streams_limit",
    10028: "insufficient_resources",
    NO_ACCOUNT: "jetstream_not_enabled",
    NOT_ENABLED_FOR_ACCOUNT: "jetstream_not_enabled",
    10047: "insufficient_resources",
    10052: "invalid_config",
    10058: "stream_exists",
    10059: "stream_not_found",
    10064: "snapshot_failed",
    10065: "subject_overlap",
    10074: "replicas_unsupported",
    10076: "jetstream_not_enabled",
    10130: "stream_exists",
    10185: "unsupported_by_server",
}


#: Parts of a placement error.
PEER_OFFLINE = "peer offline"
#: The only traces of `max_ha_assets`: from the meta leader, and from a server that it has chosen by outdated counts.
HA_LIMITS = ("miscellaneous issue", "system limit reached")
_PLACEMENT = {
    PEER_OFFLINE: "Start the offline servers, or use fewer replicas",
    **dict.fromkeys(
        HA_LIMITS, "A server has probably reached max_ha_assets. Raise it, or delete replicated streams or consumers"
    ),
}
_OFFLINE = ". Its servers are down. Start one of them, or remove them with the node_loss runbook."


def placement_remedy(description: str) -> str:
    """What to do about a placement error, to append to a message. Empty if the error speaks for itself."""
    remedies = [remedy for text, remedy in _PLACEMENT.items() if text in description]
    return f". {'. '.join(remedies)}." if remedies else ""


def api_error(what: str, error: dict[str, t.Any]) -> ApiError:
    """Build the error for a JetStream `error` object: `{"code", "err_code", "description"}`."""
    description = str(error.get("description", "unknown error"))
    err_code = error.get("err_code")
    remedy = _OFFLINE if err_code == STREAM_OFFLINE else placement_remedy(description)
    return ApiError(
        f"{what}: {description} ({err_code}){remedy}",
        err_code=err_code,
        code=error.get("code"),
        description=description,
    )


def with_remedy(exc: ApiError, purpose: str = "") -> ApiError:
    """The refusal of a new stream, with the remedy if a limit of the account is the reason. `purpose`: a sentence."""
    remedy = STREAM_LIMITS.get(exc.err_code or 0)
    if remedy is None:
        return exc
    text = " ".join(filter(None, (f"{exc.message}.", purpose, f"{remedy}, then run again.")))
    return ApiError(text, err_code=exc.err_code, code=exc.code, description=exc.description)


async def or_none(request: t.Awaitable[T], expected: str | int) -> T | None:
    """The response to a request; `None` if the server returns the ApiError with this `error` or `err_code`."""
    try:
        return await request
    except ApiError as exc:
        if expected in (exc.error, exc.err_code):
            return None
        raise
