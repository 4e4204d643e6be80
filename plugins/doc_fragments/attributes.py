# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the attributes that modules share."""

from __future__ import annotations


class ModuleDocFragment:
    """Attributes: check mode, diff mode, idempotence, action group."""

    DOCUMENTATION = r"""
options: {}
attributes:
  check_mode:
    description: Can run in C(check_mode) and predict the C(changed) status without modifying the target.
  diff_mode:
    description: In diff mode, returns details of what changed, or of what would change in C(check_mode).
  idempotent:
    description: The module is idempotent. A second run with the same arguments makes no changes.
"""

    #: The same with full support. A module states its exceptions.
    FULL = r"""
options: {}
attributes:
  check_mode:
    support: full
    description: Can run in C(check_mode) and predict the C(changed) status without modifying the target.
  diff_mode:
    support: full
    description: In diff mode, returns details of what changed, or of what would change in C(check_mode).
  idempotent:
    support: full
    description: The module is idempotent. A second run with the same arguments makes no changes.
"""

    ACTIONGROUP = r"""
options: {}
attributes:
  action_group:
    description: Use C(group/natsops.jetstream.jetstream) in C(module_defaults) to set defaults for this module.
    support: full
    membership:
      - natsops.jetstream.jetstream
"""

    INFO_MODULE = r"""
options: {}
attributes:
  check_mode:
    support: full
    details:
      - This module does not modify state.
  diff_mode:
    support: N/A
    details:
      - This module does not modify state.
  idempotent:
    support: full
    details:
      - This module does not modify state.
"""
