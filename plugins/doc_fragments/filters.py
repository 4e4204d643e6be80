# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that select messages by subject, header and payload."""

from __future__ import annotations


class ModuleDocFragment:
    """For restores and exports."""

    DOCUMENTATION = r"""
requirements:
  - google-re2 (optional), for faster payload filters and for Unicode classes in them
options:
  subjects:
    description: Select only messages on these subjects. Supports the C(*) and C(>) wildcards. An empty list
      selects all subjects.
    type: list
    elements: str
    default: []
  exclude_subjects:
    description: Omit messages on these subjects. Supports the C(*) and C(>) wildcards.
    type: list
    elements: str
    default: []
  headers:
    description:
      - Select only messages with one of these headers, each given as C(NAME) or C(NAME:VALUE).
      - Names are case-insensitive. A value must match exactly, apart from surrounding spaces.
      - A message must pass the subject, header and payload filters together, and an exclusion always wins.
    type: list
    elements: str
    default: []
    version_added: 1.3.0
  exclude_headers:
    description: Omit messages with one of these headers, in the form of O(headers).
    type: list
    elements: str
    default: []
    version_added: 1.3.0
  payload_match:
    description:
      - Select only messages whose payload contains a match for one of these regular expressions. A string is one
        expression, even with commas. Payloads are read as UTF-8.
      - The syntax is that of C(nats backup edit) (RE2), which has no lookarounds or backreferences.
      - Unicode classes such as C(\pL), and expressions with hundreds of repetitions, require the Python library
        C(google-re2). It also evaluates the others faster.
    type: list
    elements: str
    default: []
    version_added: 1.3.0
  exclude_payload_match:
    description: Omit messages whose payload contains a match for one of these regular expressions, in the form of
      O(payload_match).
    type: list
    elements: str
    default: []
    version_added: 1.3.0
"""
