# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads profiles from the files of the AWS CLI, so that static keys need no boto3."""

from __future__ import annotations

import configparser
import os
import sys

from .._base.files import CONTEXT, read_text, unreadable
from .place import StoreError

# With these settings, the AWS CLI does not use the keys of a profile as they are.
_DYNAMIC = ("role_arn", "sso_session", "sso_start_url", "login_session")
_KEYS = ("access_key_id", "secret_access_key", "session_token")


def read_profile(name: str) -> dict[str, str] | None:
    """The settings of a profile; `None` if there is none. The credentials file wins. Raises StoreError."""
    found = None
    for variable, default in (("AWS_CONFIG_FILE", "config"), ("AWS_SHARED_CREDENTIALS_FILE", "credentials")):
        parser = _parsed(os.path.expanduser(os.path.expandvars(os.environ.get(variable) or f"~/.aws/{default}")))
        for section in filter(parser.has_section, (name, f"profile {name}", f'profile "{name}"')):
            found = {**(found or {}), **parser[section]}
    return found


def _parsed(path: str) -> configparser.RawConfigParser:
    parser = configparser.RawConfigParser()
    try:
        parser.read_string(read_text(path, CONTEXT, strict=False))
    except FileNotFoundError:
        pass
    except OSError as exc:
        if os.path.realpath(path) != os.devnull:  # the usual way to turn a file off
            raise StoreError(f"AWS profile file {unreadable(exc, named=True)}", error="invalid_options") from None
    except configparser.Error:  # its text can quote a secret
        raise damaged_file(path) from None
    return parser


def static_keys(name: str, settings: dict[str, str]) -> dict[str, str]:
    """The keys of a profile, as obstore names them. Raises StoreError if only boto3 can log in with it."""
    keys = {key: settings.get(f"aws_{key}", "") for key in _KEYS}
    if keys["access_key_id"] and keys["secret_access_key"]:
        needs = settings.keys() & _DYNAMIC
    else:
        needs = settings.keys() & {*_DYNAMIC, "credential_process"}
        if not needs:
            raise StoreError(
                f"AWS profile {name!r} is missing aws_access_key_id or aws_secret_access_key. Add them, or set "
                "access_key and secret_key.",
                error="store_denied",
            )
    if needs:
        raise needs_boto3(name, min(needs))
    return keys


def needs_boto3(name: str, setting: str) -> StoreError:
    """The error for a setting of a profile that only boto3 understands."""
    return StoreError(
        f"AWS profile {name!r} uses {setting}, which requires the Python library boto3. Install it with "
        f"{sys.executable} -m pip install boto3, or use a profile with static keys.",
        error="missing_library",
    )


def no_profile(name: str) -> StoreError:
    """The error for a profile that neither file has."""
    return StoreError(
        f"Profile {name!r} does not exist in the AWS CLI configuration. Check the profile option, or set access_key "
        "and secret_key.",
        error="invalid_options",
    )


def damaged_file(path: str) -> StoreError:
    """The error for a file that is not in the INI format."""
    return StoreError(f"Cannot parse {path} as an AWS profile file. Check its syntax.", error="invalid_options")
