# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that name a declared account."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of a declared account; their specification is in module_utils/_ansible/account_diff.py."""

    DOCUMENTATION = r"""
options:
  path:
    description:
      - The declared account on the host that runs the module. It is a file in YAML or JSON, or a directory whose
        C(.yml), C(.yaml) and C(.json) files are read together. A warning names the other files there.
        M(natsops.jetstream.jetstream_account_export) writes such files.
      - Names and texts in such a file stay as they are typed. YAML needs the Python library PyYAML there.
    type: path
  declared:
    description:
      - The declared account as a value, instead of O(path). It needs no YAML library on the host.
      - It has the lists C(streams), C(kv_buckets) and C(object_buckets). Each entry has the options of the module for one
        such object. C(consumers) in an entry lists its consumers. With C(purge_unset), the declaration is complete, and
        what it leaves out has its default.
      - Ansible's YAML changes texts such as V(no), V(010) and V(1.10) before the module gets them. Put them in quotes.
    type: dict
  streams:
    description: Names of the streams that count, or globs. The stream of a key-value bucket is C(KV_) and its name.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams that do not count.
    type: list
    elements: str
    default: []
"""
