# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The entry point. Under any other name, multiprocessing would run it again in the process of each module."""

import sys

from .run import main

sys.exit(main())
