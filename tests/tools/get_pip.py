# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put pip into an empty virtual environment from the wheel beside this file.

ansible-test bootstraps its environments with a script that it downloads from a host of its own. A copy of this one, in
the place where ansible-test keeps that download, does the same with nothing but a package index, which tools/sanity.py
has fetched the wheel from. Called as that script is: ``get_pip.py [pip options] pip==VERSION``. Runs on every Python
that ansible-test supports.
"""

from __future__ import annotations

import os
import sys
import sysconfig
import zipfile


def main() -> None:
    """Unpack the wheel. To install itself, pip would compile all its code twice in each environment."""
    (name,) = (word.replace("==", "-") for word in sys.argv[1:] if word.startswith("pip=="))
    here = os.path.dirname(os.path.abspath(__file__))
    with zipfile.ZipFile(os.path.join(here, f"{name}-py3-none-any.whl")) as wheel:
        wheel.extractall(sysconfig.get_path("purelib"))


if __name__ == "__main__":
    main()
