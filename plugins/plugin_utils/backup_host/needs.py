# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The libraries, directories and files that a configuration needs on the backup host."""

from __future__ import annotations

import json
import os
import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import CONNECTION
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import read_text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.library import UNTESTED_FROM
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import parse_place
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import TESTED_CORES
from ansible_collections.natsops.jetstream.plugins.plugin_utils.relative_paths import CREDENTIALS
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

from .payload import COLLECTION, SOURCE

#: The options and environment variables that name a file with credentials.
_FILES = {
    *CREDENTIALS,
    *(CONNECTION.argument_spec[name]["fallback"][1][0] for name in CREDENTIALS),
    *("AWS_CA_BUNDLE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS"),
}
#: The name of the variables with the key of encrypted backups ends with this.
IDENTITY = "_identity_file"


def requirements(jobs: t.Mapping[str, Json], variables: Json) -> list[str]:
    """The lines for pip, which chooses the newest tested ansible-core for the host's Python.

    `jobs`: the options of each runbook. `variables`: all of the inventory and the environment.
    """
    copies = [one for job in jobs.values() for one in job.get("copies") or ()]
    addresses = [job["repository"] for job in jobs.values() if is_address(job["repository"])]
    schemes = {parse_place(one).scheme for one in (*addresses, *(one["dest"] for one in copies))}
    has_key = any(job["identity_file"] or job["identity_command"] for job in jobs.values())
    optional = {
        "obstore": schemes - {"nats-object"},
        "boto3": "s3" in schemes,
        "pyrage": has_key or any(one.get("recipients") for one in copies),
        "prometheus-client": variables.get("jetstream_metrics") or variables.get("archive_metrics"),
        "aiohttp": re.search(r"\bwss?://", json.dumps(variables), re.IGNORECASE),
    }
    known = [*read_text(COLLECTION / "meta/ee-requirements.txt", SOURCE).split(), "aiohttp"]
    oldest, newest = TESTED_CORES
    return [
        f"ansible-core>={oldest[0]}.{oldest[1]},<{newest[0]}.{newest[1] + 1}",
        f"nats-py<2.{UNTESTED_FROM}",
        *(line for line in known if optional.get(line.partition(">")[0], True)),
    ]


def directories(jobs: t.Mapping[str, Json], metrics: str) -> dict[str, str]:
    """The directories that the jobs write to: `private` ones, and `public` ones that other programs read."""
    private, published = [], [("jetstream_metrics.dest", metrics)]
    for runbook, job in jobs.items():
        names = ("repository", "reports", "temp_path", *(["fetch_path"] if is_address(job["repository"]) else []))
        private += [(f"{runbook}_{name}", job.get(name)) for name in names]
        private += [(f"{runbook}_copies", one["dest"]) for one in job.get("copies") or ()]
        published += [(f"{runbook}_{name}", job.get(name, "")) for name in ("metrics", "page")]
    places = [parse_place(path if is_address(path) else absolute(name, path)) for name, path in private if path]
    return {
        **{os.path.dirname(absolute(name, path)): "public" for name, path in published if path},
        **{one.prefix: "private" for one in places if one.scheme == "file"},
    }


def with_files(value: t.Any, locate: t.Callable[[str, str], str], name: str = "") -> t.Any:
    """A copy of variables in which `locate(name, path)` has replaced each path of credentials or of a key."""
    if isinstance(value, dict):
        return {key: with_files(inner, locate, f"{name}.{key}".lstrip(".")) for key, inner in value.items()}
    if isinstance(value, list):
        return [with_files(inner, locate, f"{name}[{index}]") for index, inner in enumerate(value)]
    option = name.rpartition(".")[2]
    is_context = option in ("context", "NATS_CONTEXT") and "/" in str(value)
    if value and (option in _FILES or option.endswith(IDENTITY) or is_context):
        return locate(name, absolute(name, str(value)))
    return value


def absolute(name: str, path: str) -> str:
    """The path of a variable. The InputError does not show it, because people paste secrets there."""
    if not path.startswith("/"):
        raise InputError(f"{name} must be an absolute path: the jobs run as another user, in another directory.")
    return os.path.normpath(path)
