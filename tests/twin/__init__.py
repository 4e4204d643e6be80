# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The twin test: one random application on two systems, of which the second suffers a loss and one of our verbs.

Nothing here imports the collection. Its modules run as processes, and a plain client judges what they did.
"""
