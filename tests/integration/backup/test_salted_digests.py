# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No checksum that the metadata key or a listing shows confirms a guessed message."""

from __future__ import annotations

import hashlib
import io
from pathlib import Path

import google_crc32c
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.reader import read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.writer import TailWriter

from integration import rounds
from integration.backup.test_store_format import Job
from servers.ansible import run_module
from servers.binaries import LINES

PIN = b"4711"


def publish(job):
    rounds.publish(job.server, "PINS.x", PIN)


def scheduled(job):
    for _run in range(2):
        publish(job)
        job.backup()


def continuous(job):
    for _run in range(2):
        publish(job)
        job.archive()


def copied(job, **more):
    for _run in range(3 if more else 2):
        publish(job)
        rounds.backup_account(job.server, job.home / "APP", sets=True, mode="incremental", **more)
    done = run_module(
        "jetstream_backup_copy", {"path": str(job.home / "APP"), "dest": f"file://{job.home}/store", **job.lists}
    )
    assert done["current"], done


def consolidated(job):
    copied(job, chain_max="1")


def backed_up(server, home, how):
    """All that is visible without the recovery key, and the directory with the decrypted backup."""
    job = Job(server, home)
    rounds.create_stream(server, "PINS")
    how(job)
    visible = job.opened("job") + b"".join(bytes(name) + content for name, content in job.objects().items())
    fetched = job.run("backup_fetch", source=job.where["path"], path=str(home / "fetched"))
    job.restores()
    return visible, Path(fetched["set_path"], "PINS")


def confirms(visible, content):
    return (
        hashlib.sha256(content).hexdigest().encode() in visible
        or b'"crc32c": %d}' % google_crc32c.value(content) in visible
    )


def chunks(content):
    while content:
        end = 4 + int.from_bytes(content[1:4], "little")
        yield content[:end]
        content = content[end:]


@pytest.mark.parametrize("how", [scheduled, continuous, copied])
def test_four_digits_cannot_be_guessed(make_server, tmp_path, how):
    visible, backup = backed_up(make_server(), tmp_path, how)
    (file,) = (one for one in backup.glob("*.s2") if not one.name.startswith(("base", "stream")))
    # The manifest has the time, the sequence and the state. Only the value is unknown.
    batch, recovery_point = read_tail(file)
    (message,) = batch.messages()

    def increment(value):
        writer = TailWriter(written := io.BytesIO())
        writer.messages([message._replace(payload=value)])
        writer.finish(recovery_point)
        return written.getvalue()

    assert confirms(visible, file.read_bytes())
    assert [number for number in range(10_000) if confirms(visible, increment(b"%04d" % number))] == []


@pytest.mark.parametrize("version", LINES[-2:])
@pytest.mark.parametrize("how", [scheduled, continuous, consolidated])
def test_knowing_all_data_of_a_file_does_not_give_its_checksums(make_server, tmp_path, version, how):
    visible, backup = backed_up(make_server(version=version), tmp_path, how)
    files, salts = [one.read_bytes() for one in backup.glob("*.s2")], set()
    for content in files:
        unknown = [one for one in chunks(content) if one[0] == 0xFE and any(one[4:])]
        assert confirms(visible, content)
        assert not confirms(visible, b"".join(one for one in chunks(content) if one not in unknown))
        salts.update(unknown)
    assert len(salts) == len(files) > 0
