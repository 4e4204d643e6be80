# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Repositories of each kind."""

import pytest

from integration.reading.kit import Repository
from servers.object_store import ObjectStore


@pytest.fixture(scope="module")
def s3():
    with ObjectStore() as running:
        yield running


@pytest.fixture
def make_repository(request, make_server, tmp_path):
    def make(kind="directory", version=None):
        server = make_server(version=version) if version else make_server()
        return Repository(server, kind, tmp_path, request.getfixturevalue("s3") if kind == "s3" else None)

    return make
