---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: controller_plan
  short_description: Compare the collection's AWX content with a controller
  version_added: 1.2.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Used only by this collection's roles, and may change in any release.
    - Queries the controller with the C(awx.awx) credentials, and returns the module calls that update the content while
      preserving user changes.
  options:
    stage:
      description: The part of the content to compare.
      type: str
      choices: [types, resources, templates]
      required: true
    organization:
      description: The organization that owns the content.
      type: str
      required: true
    content:
      description: The objects in O(stage), keyed by object type.
      type: dict
      required: true
    credentials:
      description: The variable C(controller_content_credentials).
      type: dict
      required: true
    inputs:
      description: The variable C(controller_content_inputs).
      type: dict
      required: true
  extends_documentation_fragment:
    - natsops.jetstream.attributes
  attributes:
    check_mode:
      support: full
      details:
        - In check mode, the action prints the calls and reports a change, but returns no calls.
    diff_mode:
      support: N/A
    idempotent:
      support: N/A

EXAMPLES: |
  - name: Compare the credential types
    natsops.jetstream.controller_plan:
      stage: types
      organization: Default
      content:
        types: "{{ controller_credential_types }}"
      credentials: {}
      inputs: {}

RETURN:
  calls:
    description: The arguments for each call, keyed by C(awx.awx) module name.
    returned: success
    type: dict
