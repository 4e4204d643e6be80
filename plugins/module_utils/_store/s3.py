# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Logs in at S3. What the options say wins over the environment.

Static keys need only obstore, in the options or in a profile. If boto3 is installed, it finds every login but keys in
the options, as the AWS CLI does: profiles, roles, single sign-on, and programs that print keys.
"""

from __future__ import annotations

import base64
import datetime
import functools
import hashlib
import importlib.util
import os
import re
import ssl
import typing as t

from .._base.programs import run
from .._base.proxies import proxy_address, python_proxy
from .explain import explained, explained_code, no_login
from .place import Login, MissingStoreLibraryError, Place, StoreError, certificate
from .profiles import damaged_file, needs_boto3, no_profile, read_profile, static_keys
from .renewal import Renewing
from .watchdog import watched

#: Requests at once.
PARALLEL = 16
#: In this order. Only obstore knows the last one.
ENDPOINT_VARIABLES = ("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT")
# obstore asks for new keys five minutes before this time ends, and boto3 hands out none with less than ten.
_KEYS_LAST = datetime.timedelta(minutes=10)
# For a credential_process.
_SECONDS, _MOST_PRINTED = 60.0, 1 << 20
# Objects of these classes cannot be read until somebody has asked for them, and waited for hours.
_ARCHIVES = ("GLACIER", "DEEP_ARCHIVE")
# The domains of the AWS partitions that obstore does not know, by the start of their regions' names.
_DOMAINS = {"cn": "amazonaws.com.cn", "eusc": "amazonaws.eu"}
# Statuses that a proxy sends. botocore gives them as the code of a response that has none.
_GATEWAY = ("407", "502", "503", "504")
_HOST_LABEL = re.compile(r"[a-z0-9][a-z0-9-]{1,61}[a-z0-9]")


def addressing(bucket: str, region: str | None, endpoint: str, *, path_style: bool) -> dict[str, t.Any]:
    """The settings with which obstore addresses a bucket as the AWS SDKs do.

    The wildcard certificate of S3 covers one label, so a name with dots has to be in the path.
    """
    in_host = not (path_style or endpoint) and bool(_HOST_LABEL.fullmatch(bucket))
    found: dict[str, t.Any] = {"virtual_hosted_style_request": in_host}
    region = region or _region_variable()
    if not endpoint and (domain := _DOMAINS.get(region.partition("-")[0])):
        found["endpoint"] = f"https://{bucket + '.' if in_host else ''}s3.{region}.{domain}"
    return found


class S3:
    """The login for one place, and the requests that obstore cannot send. Every method raises StoreError."""

    def __init__(self, place: Place, login: Login) -> None:
        if place.scheme != "s3":
            raise StoreError(
                f"{place}: Object Lock and versioning are supported only for S3 buckets. Use an s3:// URL.",
                error="invalid_options",
            )
        self._place = place
        self._login = login
        #: The session of botocore, once `_session` exists.
        self._core: t.Any = None
        self._profile = login.profile or ("" if login.access_key else os.environ.get("AWS_PROFILE", ""))
        self._client = Renewing(self._connect)

    @property
    def needs_session(self) -> bool:
        """Whether boto3 finds the login. Without boto3, obstore finds variables and the roles of cloud machines."""
        return bool(self._profile or not self._login.access_key) and self._can_ask

    @property
    def _has_variables(self) -> bool:
        """Whether keys in variables count. They win over AWS_PROFILE, but not over the option."""
        return not self._login.profile and bool(os.environ.get("AWS_ACCESS_KEY_ID"))

    @property
    def _can_ask(self) -> bool:
        """Whether boto3 is installed, and has somebody to log in as. This does not load it."""
        named = bool(self._profile or self._login.access_key)
        anonymous = not named and os.environ.get("AWS_SKIP_SIGNATURE", "").lower() == "true"
        return not anonymous and importlib.util.find_spec("boto3") is not None

    def settings(self) -> dict[str, t.Any]:
        """For obstore: `endpoint` and `region`, and the keys or a `credential_provider`. Some can be empty."""
        login = self._login
        found: dict[str, t.Any] = {"endpoint": login.endpoint or endpoint_variable(), "region": login.region}
        if self.needs_session:
            # A profile can have an endpoint too. Only a client knows it.
            endpoint = self._client.get().meta.endpoint_url
            own = not endpoint.endswith((".amazonaws.com", *(f".{one}" for one in _DOMAINS.values())))
            found["endpoint"] = endpoint if own else found["endpoint"]
            found["region"] = self._session.region_name
        if self.needs_session and not login.access_key:
            return {**found, "credential_provider": self._provider()}
        keys = {"access_key_id": login.access_key, "secret_access_key": login.secret_key}
        found = {**found, **keys, "session_token": login.session_token}
        return self._with_profile(found) if self._profile and not self.needs_session else found

    def _with_profile(self, found: dict[str, t.Any]) -> dict[str, t.Any]:
        """Add what the profile says, without boto3. As with it, options and variables win."""
        login, name = self._login, self._profile
        has_keys = login.access_key or self._has_variables
        settings = read_profile(name)
        if settings is None:
            if has_keys and not login.profile:
                return found
            raise no_profile(name)
        if not found["endpoint"] and not _ignores_endpoints():
            if "services" in settings:
                raise needs_boto3(name, "services")
            found["endpoint"] = settings.get("endpoint_url", "")
        found["region"] = login.region or _region_variable() or settings.get("region", "")
        if has_keys:
            return found
        keys = static_keys(name, settings)
        return {**found, **keys, "session_token": login.session_token or keys["session_token"]}

    @functools.cached_property
    def _session(self) -> t.Any:
        try:
            import boto3  # noqa: PLC0415  it loads slowly, and many runs do not need it
            from botocore import credentials, exceptions, session  # noqa: PLC0415
        except ImportError:
            raise MissingStoreLibraryError("boto3") from None
        login = self._login
        if self._profile:
            read_profile(self._profile)  # boto3 takes a file that it cannot read for an empty one
        # Also the profile that a role comes from can have a program, so there is no single instance to change.
        credentials.ProcessProvider = functools.partial(credentials.ProcessProvider, popen=_CredentialProcess)
        # With keys in the options, a profile that only the environment names does not count.
        ignored = {"profile": (None, None, None, None)} if login.access_key and not login.profile else None
        self._core = session.Session(ignored)
        try:
            return boto3.Session(
                aws_access_key_id=login.access_key or None,
                aws_secret_access_key=login.secret_key or None,
                aws_session_token=(login.access_key and login.session_token) or None,
                region_name=login.region or os.environ.get("AWS_REGION") or None,
                botocore_session=self._core,
                profile_name=login.profile or None,
            )
        except exceptions.ProfileNotFound:
            raise no_profile(self._profile) from None
        except exceptions.ConfigParseError as exc:
            raise damaged_file(exc.kwargs["path"]) from None

    def _provider(self) -> t.Any:
        from obstore.auth.boto3 import Boto3CredentialProvider  # noqa: PLC0415  it loads boto3

        return Boto3CredentialProvider(self._session, ttl=_KEYS_LAST)

    def _log_in(self) -> None:
        """Get the keys now. Later, the reason of a failure would be lost in an error of obstore."""
        session = self._session
        if not (self._login.access_key or self._has_variables):
            _refuse_mfa(session.profile_name, self._core.full_config["profiles"])
        try:
            found = session.get_credentials()
            keys = found and found.get_frozen_credentials()
        except TimeoutError:
            raise StoreError(
                f"{self._place}: the credential_process of AWS profile {session.profile_name} timed out after "
                f"{_SECONDS:.0f} s. It must not prompt for input.",
                error="store_denied",
            ) from None
        except Exception as exc:  # a program that prints keys can cause any kind
            # Its text can have what that program printed.
            answer = getattr(exc, "response", None) or {}
            reason = answer.get("Error", {}).get("Code") or type(exc).__name__
            if reason == "ProxyConnectionError":  # on the way to a token service
                raise explained(exc, self._place, proxy=proxy_address(vars(exc)["kwargs"]["proxy_url"])) from None
            profile = session.profile_name
            raise StoreError(
                f"{self._place}: authentication with AWS profile {profile} failed ({reason}). For details, run this "
                f"on the same host as the same user: aws sts get-caller-identity --profile {profile}",
                error="store_denied",
            ) from None
        if not (keys and keys.access_key):
            raise no_login(self._place)

    def _connect(self) -> t.Any:
        vars(self).pop("_session", None)  # a session keeps the files that it has read
        self._log_in()
        from botocore.config import Config  # noqa: PLC0415

        login = self._login
        endpoint = login.endpoint or endpoint_variable()
        authority = login.ca_cert and certificate(login, as_path=True)
        try:
            client = self._session.client(
                "s3",
                endpoint_url=endpoint or None,
                # obstore trusts the authorities of the system, and boto3 would trust only its own.
                verify=authority or os.environ.get("AWS_CA_BUNDLE") or ssl.get_default_verify_paths().cafile,
                region_name=self._session.region_name or "us-east-1",
                config=Config(
                    connect_timeout=10,
                    read_timeout=60,
                    retries={"max_attempts": 6, "mode": "standard"},
                    max_pool_connections=PARALLEL,
                    s3={"addressing_style": "path" if login.path_style or endpoint else "auto"},
                    # With keys in the options, obstore does not read a profile. Both must ask the same server.
                    ignore_configured_endpoint_urls=None if self.needs_session else True,
                ),
            )
        except ValueError:
            raise StoreError(
                f"{self._place}: endpoint or region is invalid. Specify endpoint as https://host:port.",
                error="invalid_options",
            ) from None
        client.meta.events.register("before-call.s3.PutObjectRetention", _add_md5)
        return client

    def full(self, key: str) -> str:
        """The key in the bucket."""
        return f"{self._place.prefix}/{key}" if self._place.prefix else key

    def do(self, work: str, **more: t.Any) -> t.Any:
        """Call a method of the client of boto3."""
        return watched(self._place, lambda: self._client.call(lambda client: self._request(client, work, more)))

    def _request(self, client: t.Any, work: str, more: dict[str, t.Any]) -> t.Any:
        from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415

        try:
            return getattr(client, work)(Bucket=self._place.bucket, **more)
        except ClientError as exc:
            code, proxy = exc.response["Error"].get("Code", ""), python_proxy(client.meta.endpoint_url)
            if proxy and code in _GATEWAY:
                raise explained(exc, self._place, proxy=proxy) from None
            if work == "put_object_retention" and code in ("MissingContentMD5", "InvalidRequest") and not _md5(b""):
                raise StoreError(
                    f"{self._place}: the store rejected an object lock without an MD5 checksum ({code}), and this "
                    "Python refuses MD5, as in FIPS mode. Upgrade the store and boto3, so that both use newer "
                    "checksums, and check that the bucket has Object Lock.",
                    error="store_no_lock",
                ) from None
            raise explained_code(code, self._place, exc.operation_name) from None
        except BotoCoreError as exc:
            raise explained(exc, self._place, proxy=python_proxy(client.meta.endpoint_url)) from None

    def archived(self, prefix: str) -> t.Iterator[str]:
        """The objects below `prefix` that a lifecycle rule has moved into an archive. Only boto3 sees that."""
        more: dict[str, str] = {}
        while self._can_ask:
            page = self.do("list_objects_v2", Prefix=self.full(f"{prefix}/"), **more)
            for one in page.get("Contents", ()):
                if one.get("StorageClass") in _ARCHIVES:
                    yield one["Key"].removeprefix(self.full(""))
            if not page.get("IsTruncated"):
                return
            more = {"ContinuationToken": page["NextContinuationToken"]}


class _CredentialProcess:
    """In place of `subprocess.Popen` in botocore, which would wait for ever and let the program use the terminal."""

    def __init__(self, command: t.Sequence[str], **_pipes: int) -> None:
        self.returncode, self._printed = run(command, _SECONDS, _MOST_PRINTED)

    def communicate(self) -> tuple[bytes, bytes]:
        return self._printed, b""


def _refuse_mfa(name: str, profiles: t.Mapping[str, t.Mapping[str, str]]) -> None:
    """botocore would ask for the code on the terminal."""
    seen = set()
    while name and name not in seen:
        seen.add(name)
        settings = profiles.get(name, {})
        if "role_arn" in settings and "mfa_serial" in settings:
            raise StoreError(
                f"AWS profile {name!r} uses mfa_serial, but a module cannot prompt for an MFA code. Get temporary "
                "keys with aws configure export-credentials, and set access_key, secret_key and session_token.",
                error="store_denied",
            )
        name = settings.get("source_profile", "")


def _region_variable() -> str:
    return os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION", "")


def _ignores_endpoints() -> bool:
    return os.environ.get("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "").lower() == "true"


def endpoint_variable() -> str:
    if _ignores_endpoints():
        return ""
    return next(filter(None, map(os.environ.get, ENDPOINT_VARIABLES)), "")


def _add_md5(params: dict[str, t.Any], **_more: t.Any) -> None:
    """Add the checksum that S3 servers such as MinIO before 2025 want. The library sends newer ones only."""
    if digest := _md5(params["body"]):
        params["headers"]["Content-MD5"] = digest


def _md5(content: bytes) -> str:
    """Empty in a strict FIPS mode, which refuses MD5 even as a checksum."""
    try:
        return base64.b64encode(hashlib.md5(content, usedforsecurity=False).digest()).decode()
    except (AttributeError, ValueError):
        return ""
