# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures of all tests; `tests/` is put on the import path so that `servers` is found in every import mode."""

from __future__ import annotations

import atexit
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

# What playbooks and modules share, see servers/kept. The processes of one run have the same place.
if "NATSOPS_KEPT" not in os.environ:
    os.environ["NATSOPS_KEPT"] = tempfile.mkdtemp(prefix="natsops-kept-")
    atexit.register(shutil.rmtree, os.environ["NATSOPS_KEPT"], ignore_errors=True)

# Compiled loops stay out of the user's own cache.
os.environ["NATSOPS_CACHE_PATH"] = os.path.join(os.environ["NATSOPS_KEPT"], "loops")

# Many images set this. Then each of thousands of processes compiles the collection again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# No library may ask the metadata address of a cloud for keys, or use the logins of the machine.
for _name in [one for one in os.environ if one.startswith(("AWS_", "AZURE_", "GOOGLE_", "NATS_"))]:
    del os.environ[_name]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)

# Places in memory are refused, and some systems have /tmp there.
if subprocess.run(["stat", "-f", "-c%T", tempfile.gettempdir()], capture_output=True, check=False).stdout == b"tmpfs\n":
    os.environ["TMPDIR"] = tempfile.tempdir = "/var/tmp"

_TESTS = str(Path(__file__).resolve().parent)
if _TESTS not in sys.path:
    sys.path.insert(0, _TESTS)

from servers import Options
from servers.fixtures import (
    cluster,
    make_cluster,
    make_server,
    make_supervised,
    nats_cli,
    server,
    server_version,
)
from servers.kept import isolation
from tiers import plugin
from tools import checkout

sys.path.append(str(checkout.link_collection()))
_VIOLATIONS = Path(os.environ["NATSOPS_KEPT"], f"violations-{os.getpid()}")
os.environ["NATSOPS_VIOLATIONS"] = str(_VIOLATIONS)
sys.addaudithook(isolation.guard)
# Tests start the programs of this environment, also if it is not activated, and scripts that import from tests/.
os.environ["PATH"] = f"{checkout.BIN}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [os.environ.get("PYTHONPATH"), _TESTS]))
os.environ["ANSIBLE_HOME"] = os.path.join(os.environ["NATSOPS_KEPT"], "ansible")
os.environ.setdefault("LC_ALL", "C.UTF-8")

__all__ = ["cluster", "make_cluster", "make_server", "make_supervised", "nats_cli", "server", "server_version"]

#: The full tier sets a fresh one. Without it, every run draws the same examples.
SEED = os.environ.get("NATSOPS_SEED")
MARKERS = (
    "lines: also run by `make test-lines`, once on every supported server version",
    "min_server(series): needs a feature that older servers lack, and is skipped on them",
    "mounts: mounts a file system; for a user who is not root it runs in a namespace of its own",
    "slow: belongs to the full tier, unless tiers/required.yml has its exact name",
)


def pytest_addoption(pluginmanager):
    pluginmanager.register(plugin)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config):
    """These settings are not in pyproject.toml, because ansible-test ignores that file."""
    config.option.asyncio_mode = "auto"
    for marker in MARKERS:
        config.addinivalue_line("markers", marker)
    # xdist stops if two workers name one test differently, so all need the same order of sets.
    os.environ.setdefault("PYTHONHASHSEED", SEED or "0")
    # The mutation tests run without the plugin that defines this option.
    config.option.hypothesis_seed = config.getoption("hypothesis_seed", None) or SEED
    # How long an example takes says more of the machine than of the code.
    untimed = {"deadline": None, "suppress_health_check": [HealthCheck.too_slow]}
    settings.register_profile("natsops", derandomize=not config.option.hypothesis_seed, database=None, **untimed)
    settings.load_profile("natsops")


def pytest_runtest_setup(item):
    for marker in item.iter_markers("min_server"):
        if Options().line < Options(version=marker.args[0]).line:
            pytest.skip(f"needs nats-server {marker.args[0]} or newer")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Fail a test whose processes tried to use a default of the machine, even if they handled the refusal."""
    try:
        return (yield)
    finally:
        if _VIOLATIONS.exists():
            found = _VIOLATIONS.read_text(encoding="utf-8")
            _VIOLATIONS.unlink()
            pytest.fail(found)
