# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Have Galaxy's own importer read the tarball that `tools.build` made. Whatever it complains of fails the check."""

from __future__ import annotations

import re
import subprocess
import sys
import tempfile

from tools import build, checkout

COMPLAINT = re.compile(r"^(?:WARNING|ERROR|CRITICAL|Traceback).*$", re.MULTILINE)
DONE = "Importer processing completed successfully"


def main() -> int:
    """Import the tarball, without ansible-lint: `make lint` runs it on the same files with the same settings."""
    tarballs = list(build.DIST.glob("*.tar.gz"))
    if len(tarballs) != 1:
        print(f"{build.DIST} has {len(tarballs)} tarballs. Run `make build`.")
        return 1
    with tempfile.TemporaryDirectory(prefix="natsops-galaxy-") as scratch:
        done = subprocess.run(
            [sys.executable, "-m", "galaxy_importer.main", tarballs[0]],
            cwd=scratch,
            env=checkout.environment(GALAXY_IMPORTER_RUN_ANSIBLE_LINT="false"),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
    complaints = COMPLAINT.findall(done.stdout)
    if complaints or DONE not in done.stdout:
        print(done.stdout)
        print(f"result: FAILED: {complaints[0] if complaints else 'the importer did not finish'}")
        return 1
    loaded = len(re.findall(r"^(?:INFO: )?Loading ", done.stdout, re.MULTILINE))
    print(f"result: Galaxy's importer took {tarballs[0].name}, with {loaded} plugins and roles")
    return 0


if __name__ == "__main__":
    sys.exit(main())
