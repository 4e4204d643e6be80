# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Scenes that back up, prune and push account JWTs."""

from __future__ import annotations

import json
from functools import partial
from itertools import groupby

from chaos.scenes import Scene, run
from servers import Options, Server
from servers.tenants import Deployment

# A job that may write only to the directories of its accounts must still get its backups.
NOT_WRITTEN = "repository_not_written"


class Platform:
    """A server with two tenants, and a backup of their JWTs. Since then, the first one has revoked a user."""

    def __init__(self, stage):
        server = Server(Options(version=stage.version, auth="jwt"))
        stage.callback(server.close)
        self.site = Deployment(server, stage.root / "platform")
        self.tenants = [self.site.add(name) for name in ("shop", "billing")]
        self.repository = stage.account.parent
        self.repository.mkdir()
        self.options = {**server.connection("sys"), "repository": str(self.repository)}
        self.save = {**self.options, "operation": "save", "backed_up": {one.name: one.id for one in self.tenants}}
        run("runbook_accounts", **self.save)
        self.before, self.revoked = self.jwts(), self.site.user(self.tenants[0])
        self.site.revoke(self.tenants[0], self.revoked)

    def jwts(self):
        return {one.id: one.jwt for one in (*self.tenants, self.site.system)}

    def holds(self, *allowed):
        """Assert that the repository has one of these lists of changes. Overlapping runs can repeat a change."""
        files = sorted(self.repository.glob(".cluster/jwts/[!.]*"))
        changes = [one for one, _same in groupby(json.loads(one.read_text())["accounts"] for one in files)]
        assert changes in allowed, f"wrong versions: {files}"


def save(stage):
    platform = Platform(stage)
    both = [platform.before, platform.jwts()]

    def then():
        assert not run("runbook_accounts", **platform.save)["changed"], "each run writes the same JWTs again"
        run("runbook_accounts", **platform.options, operation="prune", keep={"last": 2})
        platform.holds(both)

    done, always = partial(platform.holds, both), partial(platform.holds, both, both[:1])
    return Scene("runbook_accounts", platform.save, done, always, then=then, denied=NOT_WRITTEN)


def prune(stage):
    platform = Platform(stage)
    run("runbook_accounts", **platform.save)
    both = [platform.before, platform.jwts()]
    options = {**platform.options, "operation": "prune", "keep": {"last": 1}}
    done, always = partial(platform.holds, both[1:]), partial(platform.holds, both, both[1:])
    return Scene("runbook_accounts", options, done, always, denied=NOT_WRITTEN)


def push(stage):
    platform = Platform(stage)
    run("runbook_accounts", **platform.save)
    platform.site.rebuild()

    def intact():
        assert not platform.site.admitted(platform.revoked), "a revoked user can log in"

    def done():
        intact()
        for one in platform.tenants:
            assert platform.site.stored(one) == [one.jwt], f"the resolver lacks the JWT of {one.name}"

    options = {**platform.options, "operation": "push", "push": [one.id for one in platform.tenants]}
    return Scene("runbook_accounts", options, done, intact)
