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
      - Path to the account declaration (desired state) on the managed node.
        M(natsops.jetstream.jetstream_account_export) generates such files.
      - This is a YAML or JSON file, or a directory whose C(.yml), C(.yaml) and C(.json) files are combined. A
        warning lists any other files in the directory.
      - Names and strings in these files are read literally, without type conversion. YAML files require PyYAML on
        the managed node.
    type: path
  declared:
    description:
      - Inline account declaration, as an alternative to O(path). It requires no YAML library on the managed node.
      - It contains the lists C(streams), C(kv_buckets) and C(object_buckets). Each entry accepts the options of the
        corresponding module, and lists its consumers in C(consumers). With C(purge_unset), the declaration is
        treated as complete, and omitted fields take their default values.
      - Quote strings such as V(no), V(010) and V(1.10). Otherwise Ansible's YAML parser converts them before the
        module receives them.
    type: dict
  streams:
    description: Names or glob patterns of the streams to include. A key-value bucket's stream is named
      C(KV_<bucket>).
"""
