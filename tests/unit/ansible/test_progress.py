# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Live progress: what the meter writes, and what the action plugin makes of it."""

from __future__ import annotations

import contextlib
import json
import subprocess
import threading
import time
import types
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.common.validation import check_type_path
from ansible_collections.natsops.jetstream.plugins.action import progress as reading
from ansible_collections.natsops.jetstream.plugins.module_utils._base import progress as writing

from tools import checkout

MIB = 1 << 20


@pytest.fixture(autouse=True)
def _own_run(monkeypatch, tmp_path_factory):
    monkeypatch.setattr(reading.constants, "DEFAULT_LOCAL_TMP", str(tmp_path_factory.mktemp("run")))


@pytest.fixture
def meter(monkeypatch: pytest.MonkeyPatch) -> writing.Meter:
    monkeypatch.setattr(writing, "EVERY", 0.001)
    return writing.Meter()


def lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def test_streams_and_bytes_are_counted(meter: writing.Meter, tmp_path: Path) -> None:
    path = tmp_path / "progress"
    path.write_text("of an earlier run", encoding="utf-8")
    seen = []

    def look() -> None:
        line = meter.line()
        seen.append((line["bytes"], line["streams"], line["now"]))

    meter.create(str(path))
    meter.start()
    meter.plan([300, 100])
    with meter.stream("BIG", 300):
        meter.moved("BIG", 200)
        look()
        # An archive can be larger than what the stream says.
        meter.moved("BIG", 200)
        look()
    with contextlib.suppress(OSError), meter.stream("SMALL", 100, passes=2):
        meter.moved("SMALL", 100)
        look()
        raise OSError("broken")
    # Nobody planned this one.
    with meter.stream("LATE", 50):
        look()
    meter.close()
    assert seen == [
        ([200, 400], [0, 2], ["BIG"]),
        ([300, 400], [0, 2], ["BIG"]),
        ([350, 400], [1, 2], ["SMALL"]),
        ([400, 450], [2, 3], ["LATE"]),
    ]
    last = lines(path)[-1]
    assert (last["bytes"], last["streams"], last["now"]) == ([450, 450], [3, 3], [])
    assert path.stat().st_mode & 0o777 == 0o600


def test_lines_are_written_while_a_module_waits(meter: writing.Meter, tmp_path: Path) -> None:
    path = tmp_path / "progress"
    meter.create(str(path))
    meter.start()
    with meter.waiting("for n3"):
        deadline = time.monotonic() + 20
        while sum(line["waiting"] == "for n3" for line in lines(path)[:-1]) < 3:
            assert time.monotonic() < deadline
    meter.close()
    assert lines(path)[-1]["waiting"] == ""


def test_a_temporary_file_is_deleted_and_never_stops_a_module(
    meter: writing.Meter, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(writing, "TEMPORARY", str(tmp_path))
    meter.create(str(tmp_path / "progress"))
    meter.start()
    assert [entry.name for entry in tmp_path.iterdir()] == ["progress"]
    meter.close()
    assert list(tmp_path.iterdir()) == []
    meter.create(str(tmp_path / "missing" / "progress"))
    meter.start()
    meter.close()
    monkeypatch.undo()
    with pytest.raises(FileNotFoundError):
        meter.create(str(tmp_path / "missing" / "progress"))


def test_without_a_file_nothing_is_written(meter: writing.Meter, tmp_path: Path) -> None:
    meter.plan([1])
    with meter.stream("ONE", 1):
        meter.moved("ONE", 1)
    meter.wait("for nothing")
    meter.close()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("line", "text"),
    [
        (
            {
                "rate": 10 * MIB,
                "left": 8.0,
                "bytes": [20 * MIB, 100 * MIB],
                "streams": [1, 3],
                "now": ["BIG"],
                "waiting": "",
            },
            "BIG: 20.0 MiB of 100 MiB (20 %), 10.0 MiB/s, 8.0 s left, 1 of 3 streams",
        ),
        (
            {"rate": 0, "bytes": [0, 0], "streams": [0, 1], "now": ["A\x1b[2J"], "waiting": ""},
            "",
        ),
        (
            {
                "waited": 75.0,
                "rate": 0,
                "bytes": [0, 0],
                "streams": [0, 0],
                "now": [],
                "waiting": "2 streams are not whole\n",
            },
            "2 streams are not whole\\n (75 s)",
        ),
    ],
)
def test_the_sentence_of_a_line(line: dict[str, Any], text: str) -> None:
    assert reading.sentence(line) == text


def test_an_estimate_waits_for_a_settled_rate(meter: writing.Meter, monkeypatch, tmp_path: Path) -> None:
    now = [0.0]
    monkeypatch.setattr(writing, "EVERY", 3600)
    monkeypatch.setattr(writing, "time", types.SimpleNamespace(monotonic=lambda: now[0]))
    meter.create(str(tmp_path / "progress"))
    meter.start()
    shown = []
    with meter.stream("BIG", 600 * MIB):
        # The server prepares its snapshot, sends a header, and gets up to speed. In the end, it is verified.
        for size in [0] * 8 + [1024, 0, 0] + [10 * MIB] * 60 + [0] * 5:
            now[0] += 1
            meter.moved("BIG", size)
            line = meter.line()
            shown.append(" left" in reading.sentence(line))
            if shown[-1]:
                assert 0.9 < line["left"] / ((600 * MIB - line["bytes"][0]) / (10 * MIB)) < 1.5
    meter.close()
    assert (any(shown[:13]), all(shown[25:69]), any(shown[70:])) == (False, True, False)


class Screen:
    """What would be on a terminal."""

    columns = 79

    def __init__(self, wanted: int) -> None:
        self.shown: list[tuple[str, bool]] = []
        self._wanted = wanted
        self.full = threading.Event()

    def display(self, text: str, *, screen_only: bool = False, newline: bool = True) -> None:
        self.shown.append((text, newline))
        if len(self.shown) >= self._wanted:
            self.full.set()


@pytest.mark.parametrize("redraw", [True, False])
def test_a_line_is_drawn_until_the_module_ends(redraw: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    screen = Screen(2)
    for name in ("PATIENCE", "LOOK", "LOG", "STILL"):
        monkeypatch.setattr(reading, name, 0.001)
    monkeypatch.setattr(reading, "Display", lambda: screen)
    answers = iter(["", "half a li", json.dumps({"waiting": "for n3", "waited": 1.0})])
    follower = reading.Follower(
        lambda: next(answers, json.dumps({"waiting": "for n3", "waited": 2.0})), "h1", redraw=redraw
    )
    follower.start()
    assert screen.full.wait(20)
    follower.stop()
    assert not follower.is_alive()
    first = screen.shown[0]
    assert first == (("\r\x1b[Kh1: for n3 (1.0 s)\r", False) if redraw else ("h1: for n3 (1.0 s)", True))
    assert redraw or screen.shown[1] == ("h1: Still waiting (2.0 s)", True)
    # The last thing on a terminal is an empty line for Ansible to write on.
    assert (screen.shown[-1] == ("\r\x1b[K", False)) is redraw


def test_a_log_names_a_wait_once_in_a_run(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("PATIENCE", "LOOK", "LOG"):
        monkeypatch.setattr(reading, name, 0.001)
    shown = []
    for last in ("for n4", "for n5"):
        screen = Screen(1 if shown else 2)
        monkeypatch.setattr(reading, "Display", lambda screen=screen: screen)
        lines = iter([json.dumps({"waiting": "for n3", "waited": waited}) for waited in (1, 11)])
        other = json.dumps({"waiting": last, "waited": 1})
        follower = reading.Follower(lambda lines=lines, other=other: next(lines, other), "", redraw=False)
        follower.start()
        assert screen.full.wait(20)
        follower.stop()
        shown += [text for text, _newline in screen.shown]
    assert shown == ["for n3 (1.0 s)", "for n4 (1.0 s)", "for n5 (1.0 s)"]


def test_every_module_with_the_options_has_the_plugin() -> None:
    modules = checkout.ROOT / "plugins" / "modules"
    documented = {path.stem for path in modules.glob("*.py") if "natsops.jetstream.progress" in path.read_text("utf-8")}
    routes = yaml.safe_load((checkout.ROOT / "meta" / "runtime.yml").read_text("utf-8"))["plugin_routing"]["modules"]
    plugins = {name: route["action_plugin"] for name, route in routes.items()}
    assert documented == {name for name, action in plugins.items() if action == "natsops.jetstream.progress"}
    assert {plugins[name] for name in plugins.keys() - documented} == {"natsops.jetstream.sentence"}
    assert set(plugins) == {path.stem for path in modules.glob("*.py")}
    assert len(documented) >= 8
    fragment = (checkout.ROOT / "plugins" / "doc_fragments" / "progress.py").read_text(encoding="utf-8")
    options = yaml.safe_load(fragment.split('"""')[-2])["options"]
    assert options["progress"]["choices"] == ["auto", "line", "log", "none"]


@pytest.mark.parametrize("path", ["~/p", "~/it's $(id) `id` *", "$HOME/p", "${HOME}/~/p"])
def test_the_plugin_reads_the_file_that_the_module_writes(
    path: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(tmp_path / "my home"))
    written = Path(check_type_path(path))
    written.parent.mkdir(parents=True)
    written.write_text("first\nlast\n", encoding="utf-8")

    def shell(command: str) -> dict[str, str]:
        return {"stdout": subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True).stdout}

    action = object.__new__(reading.ActionModule)
    monkeypatch.setattr(action, "_low_level_execute_command", shell)
    assert action.last_line(path) == "last\n"
