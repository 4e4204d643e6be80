# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A user who is not root, with the newest ansible-core and the collection from its tarball in their home."""

import contextlib
import os
import pwd
import shutil
import subprocess
import tempfile
from pathlib import Path

from tools import checkout, cores

from . import packages

ROOT = os.geteuid() == 0
#: Root hands the work to nobody. Another user does it themselves.
ACCOUNT = pwd.getpwnam("nobody") if ROOT else pwd.getpwuid(os.geteuid())


def _copy(source, target):
    def link(one, other):
        try:
            os.link(one, other)
        except OSError:
            shutil.copy2(one, other)

    shutil.copytree(source, target, symlinks=True, copy_function=link, dirs_exist_ok=True)


def _python(place):
    """A Python with the newest ansible-core. Root's own may be in a home that nobody else can enter."""
    python = cores.environment(cores.OLDEST_AND_NEWEST[1])
    if not ROOT:
        return python
    (libraries,) = python.parents[1].glob("lib/python*/site-packages")
    name = libraries.parent.name
    # This build finds its files wherever it is.
    _copy(packages.from_conda("python", name.removeprefix("python"), f"bin/{name}").parents[1], place)
    shutil.rmtree(place / "lib" / name / "site-packages")
    _copy(libraries, place / "lib" / name / "site-packages")
    return place / "bin" / name


class OrdinaryUser:
    """`home` belongs to the user. `collection` is where the collection is installed."""

    def __init__(self, place):
        self.python = _python(place / "python")
        self.home = self.directory(place / "home")
        self.collection = self.home / ".ansible/collections/ansible_collections/natsops/jetstream"
        source = checkout.copy_collection(place / "source")
        built = self.run("galaxy", "collection", "build", source, "--output-path", self.home)
        assert built.returncode == 0, built.stdout
        self.install()

    @staticmethod
    def directory(path):
        """Create a directory that belongs to the user."""
        path.mkdir()
        os.chown(path, ACCOUNT.pw_uid, ACCOUNT.pw_gid)
        return path

    def install(self):
        """Install the collection, as an upgrade does."""
        done = self.run("galaxy", "collection", "install", next(self.home.glob("*.tar.gz")), "--force", "--offline")
        assert done.returncode == 0, done.stdout

    def environment(self, **more):
        # The default would be in the home of the account, which nobody does not have.
        own = {"HOME": str(self.home), "ANSIBLE_REMOTE_TMP": str(self.home / "tmp"), "NATS_URL": "127.0.0.1:1"}
        return {"PATH": os.defpath, "LC_ALL": "C.UTF-8", **own, **more}

    def run(self, *words, cwd=None, **environment):
        """Run a command of Ansible, such as `playbook`, as the user."""
        return subprocess.run(
            [self.python, "-m", "ansible", *words],
            cwd=cwd or self.home,
            env=self.environment(**environment),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            **({"user": ACCOUNT.pw_uid, "group": ACCOUNT.pw_gid, "extra_groups": []} if ROOT else {}),
        )


@contextlib.contextmanager
def ordinary_user():
    """Only its owner can enter a directory of pytest, so the user gets another."""
    with tempfile.TemporaryDirectory(prefix="natsops-user-") as name:
        os.chmod(name, 0o755)
        yield OrdinaryUser(Path(name))
