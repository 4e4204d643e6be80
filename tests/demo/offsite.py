# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chapter `make demo VERB=offsite`: cluster and backup host are gone, and a bucket and a key are left."""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

import pyrage

from demo.app import CONSUMERS, AppError
from servers.object_store import ObjectStore

if TYPE_CHECKING:
    from demo.demo import Story

PLACE = "s3://backups/site-a"


def offsite(story: Story) -> None:
    """Back up with an encrypted copy in S3, lose everything else, and come back."""
    app = story.app
    app.rest()
    app.settle(3)
    with ObjectStore() as s3, tempfile.TemporaryDirectory(prefix="natsops-key-") as safe:
        key, file = pyrage.x25519.Identity.generate(), Path(safe) / "key.txt"
        file.write_text(f"{key}\n", encoding="utf-8")
        copy = {"dest": PLACE, "recipients": [str(key.to_public())], "store": s3.options}
        story.play("backup", "done", jetstream_copies=[copy])
        counted = app.count()
        stored = [one.read_bytes() for one in (s3.home / "data").rglob("*") if one.is_file()]
        if any(name.encode() in content for name in counted for content in stored):
            raise AppError("the off-site copy in S3 exposes a stream name")
        story.tell(f"The off-site copy {PLACE} is on a real S3 server. Stream names and messages are encrypted")
        story.playbooks.lose_disk()
        story.lose_cluster()
        story.tell("Wiped the backup host's disk as well. Only the S3 bucket and the private key remain")
        there = {"jetstream_repository": PLACE, "jetstream_store": s3.options, "jetstream_identity_file": str(file)}
        there["jetstream_fetch_path"] = str(Path(safe) / "fetched")
        story.play("cluster_loss", "planned", **there)
        story.play("cluster_loss", "done", cluster_loss_confirm=story.cluster.nodes[0].cluster_name, **there)
        app.settle(3)
        found = app.count()
        if found != counted:
            raise AppError(f"the client counted {found}, but {counted} before")
        for (stream, durable), taken in CONSUMERS.items():
            if app.next_of(stream, durable) != taken + 1:
                raise AppError(f"{durable} did not resume from its saved position in {stream}")
        listed = ", ".join(f"{name} {count}" for name, count in found.items())
        story.tell(f"Client check: all messages were restored ({listed}). Consumers resume from their saved positions")
