#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Send the report of a runbook, or a finding, to people."""

DOCUMENTATION = r"""
module: jetstream_notify
short_description: Send a report or a finding to a webhook or by mail
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Sends the most important lines of a runbook's report, or an event of the source C(natsops.jetstream.watch).
  - If a message cannot be sent, the module warns and does not fail. So it never stops a recovery.
  - Messages contain no secrets.
options:
  about:
    description:
      - What to send. This is the path of a runbook's report, a JSON file on the host. It can also be a report, or an
        event of the source C(natsops.jetstream.watch), as a dictionary.
    type: raw
    required: true
  outcomes:
    description: Send only reports with one of these outcomes. Findings are always sent.
    type: list
    elements: str
    choices: [nothing_to_do, planned, done, refused, failed]
    default: [planned, refused, failed]
  webhook:
    description: Address that gets the message by HTTP POST. The module never shows it, because it can contain a token.
    type: str
  webhook_format:
    description:
      - V(json) sends C(title), C(text), and the C(report) or the C(finding). V(chat) sends C(text), as Slack and
        Mattermost expect it.
    type: str
    choices: [json, chat]
    default: json
  webhook_token:
    description: Token for the header C(Authorization), as C(Bearer).
    type: str
  mail_to:
    description: Addresses that get the message by mail.
    type: list
    elements: str
    default: []
  mail_from:
    description: Address of the sender. Required with O(mail_to).
    type: str
  mail_server:
    description: Host name of the mail server.
    type: str
    default: localhost
  mail_port:
    description: Port of the mail server.
    type: int
    default: 25
  mail_security:
    description: How to encrypt the connection to the mail server.
    type: str
    choices: [none, starttls, tls]
    default: none
  mail_user:
    description: User name for the mail server.
    type: str
  mail_password:
    description: Password for the mail server.
    type: str
  ca_cert:
    description: File with certificates of the authorities to trust, instead of those of the system.
    type: path
  timeout:
    description: Seconds to wait for each server.
    type: int
    default: 10
extends_documentation_fragment:
  - natsops.jetstream.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module sends nothing.
  diff_mode:
    support: N/A
  idempotent:
    support: none
    details:
      - Each run sends a message.
seealso:
  - module: natsops.jetstream.jetstream_cluster_info
"""

EXAMPLES = r"""
- name: Send a report to a chat
  natsops.jetstream.jetstream_notify:
    about: /var/log/natsops/backup-20261122T020000Z.json
    webhook: "{{ vault_chat_webhook }}"
    webhook_format: chat
"""

RETURN = r"""
sent:
  description: Who got the message. In check mode, who would get it.
  type: list
  elements: str
  returned: success
title:
  description: First line of the message.
  type: str
  returned: success
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.notify import NOTIFY, notify


def main():
    """Entry point."""
    run_module(NOTIFY, notify, connects=False)


if __name__ == "__main__":
    main()
