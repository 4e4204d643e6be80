#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Send the report of a runbook, or a finding, to people."""

DOCUMENTATION = r"""
module: jetstream_notify
short_description: Send a runbook report or finding by webhook or email
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Sends a notification that summarizes a runbook report or an event from the C(natsops.jetstream.watch) event source.
  - A delivery failure causes only a warning, so it never interrupts a recovery.
  - Notifications contain no secrets.
  - The notification of a report names the sending host, and the C(backup_host) instance of a scheduled job. The JSON
    payload has them in C(host) and C(instance).
options:
  about:
    description:
      - The report or event to send. Specify the path to a JSON runbook report on the managed node, or a dictionary with
        a report or C(natsops.jetstream.watch) event.
    type: raw
    required: true
  outcomes:
    description: Send only reports with one of these outcomes. Findings are always sent.
    type: list
    elements: str
    choices: [nothing_to_do, planned, done, refused, failed]
    default: [planned, refused, failed]
  webhook:
    description: >-
      URL that receives the notification by HTTP POST. The module never prints it, because it may contain a token.
    type: str
  webhook_format:
    description:
      - Payload format. V(json) sends C(title), C(text), and either C(report) or C(finding). V(chat) sends only C(text),
        for Slack and Mattermost.
    type: str
    choices: [json, chat]
    default: json
  webhook_token:
    description: Bearer token for the C(Authorization) header.
    type: str
  mail_to:
    description: Recipient email addresses.
    type: list
    elements: str
    default: []
  mail_from:
    description: Sender email address. Required with O(mail_to).
    type: str
  mail_server:
    description: SMTP server host name.
    type: str
    default: localhost
  mail_port:
    description: SMTP server port.
    type: int
    default: 25
  mail_security:
    description: Encryption mode for the SMTP connection.
    type: str
    choices: [none, starttls, tls]
    default: none
  mail_user:
    description: User name for SMTP authentication.
    type: str
  mail_password:
    description: Password for SMTP authentication.
    type: str
  ca_cert:
    description: Path to a CA certificate bundle to use instead of the system trust store.
    type: path
  timeout:
    description: Timeout for each webhook or SMTP server, in seconds.
    type: int
    default: 10
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
attributes:
  check_mode:
    details:
      - The module sends nothing.
  diff_mode:
    support: N/A
  idempotent:
    support: none
    details:
      - Each run sends a notification.
seealso:
  - module: natsops.jetstream.jetstream_cluster_info
"""

EXAMPLES = r"""
- name: Send a report to a chat channel
  natsops.jetstream.jetstream_notify:
    about: /var/log/natsops/backup-20261122T020000Z.json
    webhook: "{{ vault_chat_webhook }}"
    webhook_format: chat
"""

RETURN = r"""
sent:
  description: The recipients that were notified, or would be notified in check mode.
  type: list
  elements: str
  returned: success
title:
  description: First line of the notification.
  type: str
  returned: success
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: failure
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer), C(origin),
      C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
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
