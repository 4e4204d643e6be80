# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server forgets in a crash that a message was deleted. The backup lacks that message."""

from __future__ import annotations

import shutil
from pathlib import Path

from integration.expect import api, make_stream, publish
from integration.histories.test_broken_off import back_up, content
from servers import oracle
from servers.fixtures import MakeServer


def test_a_deleted_message_comes_back(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_stream(server, "S", messages=10)
    server.stop()
    shutil.copytree(server.store, tmp_path / "store")
    server.start()
    api(server, "STREAM.MSG.DELETE.S", {"seq": 5})
    back_up(server, "S", tmp_path / "backup")
    server.kill()
    shutil.rmtree(server.store)
    shutil.copytree(tmp_path / "store", server.store)
    server.start()
    # Up to its backup, the stream has as many messages as there, but others.
    api(server, "STREAM.MSG.DELETE.S", {"seq": 6})
    publish(server, "s.more")
    assert "message 5 was deleted" in back_up(server, "S", tmp_path / "backup").reason
    api(server, "STREAM.MSG.DELETE.S", {"seq": 7})
    assert back_up(server, "S", tmp_path / "backup").new_messages == 0
    assert content(tmp_path / "backup") == oracle.dump(server, "S")
