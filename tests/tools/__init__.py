# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What `make` runs: environments, checks, the build. Started as `python -m tools.<name>` with `tests` on the path."""

import servers  # noqa: F401  it clears the environment  # pylint: disable=unused-import
