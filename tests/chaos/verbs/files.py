# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes of the verbs that write small files for people and other programs. Each file is the old one or the new one."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from chaos.driver import Result
from chaos.scenes import Scene, Stage, run, same
from integration import faults
from servers import oracle


def texts(place: Path) -> dict[str, str]:
    """The visible files of a directory."""
    return {one.name: one.read_text() for one in place.glob("[!.]*")}


def rewrite(stage: Stage, module: str, options: Callable[[Path], Result], change: Callable[[], object]) -> Scene:
    """A module writes its files again after a `change`. A run without faults into another directory shows the end."""
    place, other = stage.root / "written", stage.root / "undisturbed"
    for one in (place, other):
        one.mkdir()
    run(module, **options(place))
    change()
    run(module, **options(other))
    old, new = texts(place), texts(other)
    assert new != old

    def whole() -> None:
        found = texts(place)
        for name in {*old, *new, *found}:
            assert found.get(name) in (old.get(name), new.get(name)), f"{name} is neither the old file nor the new one"

    return Scene(module, options(place), lambda: same(texts(place), new), whole)


def export(stage: Stage) -> Scene:
    """Since the last export, one stream has changed, one is new, and one is gone."""
    server = stage.filled()

    def change() -> None:
        oracle.ask(server, "CONSUMER.DELETE.A.two")
        oracle.ask(server, "STREAM.DELETE.B")
        faults.wait_until(lambda: not list(server.store.glob("jetstream/*/streams/*B")), "the files of B are gone")
        faults.fill(server, "NEW", 100, message=100)

    options = {**server.connection(), "layout": "streams"}
    scene = rewrite(stage, "account_export", lambda place: {**options, "path": str(place)}, change)
    scene.endpoint = server
    return scene


def describe(stage: Stage, module: str, name: str, **more: str) -> Scene:
    """The page, the metrics or an export of a repository that has got another set."""
    server, _content = stage.sets(1)

    def change() -> None:
        faults.publish(server, "A", 3, 100, "new")
        run("account_backup", **server.connection(), path=stage.account, sets=True)

    return rewrite(stage, module, lambda place: {"path": str(stage.account), "dest": str(place / name), **more}, change)


def runbook_files(stage: Stage) -> Scene:
    """A runbook leaves its report in two files."""
    files = {"report.json": "{}", "report.md": "old"}

    def options(place: Path) -> Result:
        return {"files": {str(place / name): text for name, text in files.items()}}

    return rewrite(stage, "runbook_write", options, lambda: files.update({"report.json": "[]", "report.md": "new"}))
