# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files or objects of a repository, without the collection's code."""

from __future__ import annotations

import collections
import json
import re
import shutil
import time
from pathlib import Path
from typing import Any

from servers.object_store import ObjectStore
from tools.checkout import ROOT

from .clock import DAY, Clock

ACCOUNT = "APP"


class Directory:
    """A local repository, or with `scheme` an object store in a directory."""

    #: For how long deleted data still takes space.
    noncurrent_days = 0

    def __init__(self, root: Path, scheme: str = "") -> None:
        self.address, self.root = f"{scheme}{root}", root / ACCOUNT
        self.options: dict[str, Any] = {}

    def _files(self) -> list[Path]:
        return [one for one in self.root.rglob("*") if one.is_file()]

    def written(self) -> dict[str, float]:
        """When each object was written, in real time."""
        return {str(one.relative_to(self.root)): one.stat().st_mtime for one in self._files()}

    def read(self, key: str) -> bytes:
        return (self.root / key).read_bytes()

    def write(self, key: str, content: bytes) -> None:
        (self.root / key).parent.mkdir(parents=True, exist_ok=True)
        (self.root / key).write_bytes(content)

    def delete(self, key: str) -> None:
        (self.root / key).unlink()

    def usage(self, clock: Clock) -> dict[str, int]:
        sizes = {one.st_ino: one.st_size for one in map(Path.stat, self._files())}
        return {"stored bytes": sum(sizes.values()), "stored objects": len(sizes)}


class PlainObjectStore(ObjectStore):
    """MinIO without TLS, whose setup would take a third of each module's time."""

    def start(self) -> None:
        shutil.rmtree(self.home / "certs")
        super().start()

    @property
    def options(self) -> dict[str, Any]:
        return {**super().options, "endpoint": f"http://127.0.0.1:{self.port}"}


class Bucket:
    """A versioned S3 bucket with the lifecycle rules of the manual."""

    address = "s3://backups/site-a"
    _PREFIX = f"site-a/{ACCOUNT}/"

    def __init__(self, server: ObjectStore) -> None:
        self.options, self._client, self._rules = server.options, server.client(), lifecycle_rules()
        self._client.put_bucket_versioning(Bucket="backups", VersioningConfiguration={"Status": "Enabled"})
        self.noncurrent_days = max(one["NoncurrentVersionExpiration"]["NoncurrentDays"] for one in self._rules)

    def _list(self, request: str, *parts: str) -> list[dict[str, Any]]:
        pages = self._client.get_paginator(request).paginate(Bucket="backups", Prefix=self._PREFIX)
        return [one for page in pages for part in parts for one in page.get(part, ())]

    def written(self) -> dict[str, float]:
        found = self._list("list_objects_v2", "Contents")
        return {one["Key"].removeprefix(self._PREFIX): one["LastModified"].timestamp() for one in found}

    def read(self, key: str) -> bytes:
        return self._client.get_object(Bucket="backups", Key=self._PREFIX + key)["Body"].read()

    def write(self, key: str, content: bytes) -> None:
        self._client.put_object(Bucket="backups", Key=self._PREFIX + key, Body=content)

    def delete(self, key: str) -> None:
        self._client.delete_object(Bucket="backups", Key=self._PREFIX + key)

    def usage(self, clock: Clock) -> dict[str, int]:
        """Apply the lifecycle rules, which the server would do only after real days, and measure what remains."""
        versions = self._list("list_object_versions", "Versions", "DeleteMarkers")
        for one in versions:
            one["Days"] = (clock.store_time(time.time()) - clock.store_time(one["LastModified"].timestamp())) / DAY
        gone = expired(versions, self._rules)
        for start in range(0, len(gone), 1000):
            batch = [{"Key": one["Key"], "VersionId": one["VersionId"]} for one in gone[start : start + 1000]]
            assert "Errors" not in self._client.delete_objects(Bucket="backups", Delete={"Objects": batch})
        current = [one["Size"] for one in versions if one["IsLatest"] and "Size" in one]
        return {
            "stored bytes": sum(current),
            "stored objects": len(current),
            "versioned bytes": sum(one.get("Size", 0) for one in versions) - sum(one.get("Size", 0) for one in gone),
            "versioned objects": len(versions) - len(gone),
        }


def lifecycle_rules() -> list[dict[str, Any]]:
    (text,) = re.findall(
        r'```json\n(\{"Rules".*?)```', (ROOT / "docs/copies.md").read_text(encoding="utf-8"), re.DOTALL
    )
    return json.loads(text)["Rules"]


def expired(versions: list[dict[str, Any]], rules: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """The versions that S3 would delete. Each has its age in `Days`; a delete marker has no `Size`."""
    by_key, gone = collections.defaultdict(list), []
    for one in sorted(versions, key=lambda one: (not one["IsLatest"], one["Days"])):
        by_key[one["Key"]].append(one)
    for key, (latest, *older) in by_key.items():
        own = [one for one in rules if one["Status"] == "Enabled" and key.startswith(one["Filter"]["Prefix"])]
        days = min((one["NoncurrentVersionExpiration"]["NoncurrentDays"] for one in own), default=float("inf"))
        # A version is noncurrent from the time of its successor.
        old = [one for one, successor in zip(older, [latest, *older]) if successor["Days"] >= days]
        cleans = any(one.get("Expiration", {}).get("ExpiredObjectDeleteMarker") for one in own)
        gone += [*old, latest] if cleans and old == older and "Size" not in latest else old
    return gone
