---
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
DOCUMENTATION:
  module: controller_plan
  short_description: Compare the AWX content of the collection with a controller
  version_added: 1.2.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Reads the controller with the login of awx.awx, and returns the module calls that keep the user's changes.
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
      description: The objects of that stage, by their kind.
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
        - In check mode it prints the calls, reports them as a change, and returns none.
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
    description: The arguments of each call, by the name of the awx.awx module.
    returned: success
    type: dict
