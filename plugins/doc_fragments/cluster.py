# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of options that modules about clusters share."""

from __future__ import annotations


class ModuleDocFragment:
    """What a dead server held: `accounts`, `last_picture`, `backups`; see _ansible/shared/inventory.py."""

    ACCOUNTS = r"""
options:
  accounts:
    description:
      - Account credentials, one entry per account. Running servers list only streams that have a live replica. The
        module therefore queries each account for streams that existed only on a dead server. This works only before
        that server is removed.
      - Each entry accepts the connection options. An entry that does not specify how to reach the servers inherits
        those settings from the module. Entries ignore environment variables.
      - List every account that uses JetStream.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the account. In operator mode it is only a label, and the login identifies the account.
        type: str
        required: true
      servers:
        description:
          - NATS server URLs. The module tries them in order, for O(accounts[].connect_timeout) seconds each.
          - A C(tls://) URL requires TLS. The default scheme is C(nats://).
          - If neither this option nor O(accounts[].context) is set, the module uses C(nats://127.0.0.1:4222).
        type: list
        elements: str
      context:
        description:
          - Name of a C(nats) CLI context, or path to its JSON file.
          - Explicitly set options override the context.
        type: str
      user:
        description:
          - Username for authentication.
        type: str
      password:
        description:
          - Password for O(accounts[].user).
        type: str
      token:
        description:
          - Authentication token.
        type: str
      credentials:
        description:
          - Path to a credentials file (JWT and NKey seed) on the managed node.
        type: path
      nkey_seed:
        description:
          - Path to an NKey seed file on the managed node.
        type: path
      ca_cert:
        description:
          - Path to a PEM file of trusted CA certificates. Defaults to the system trust store.
        type: path
      client_cert:
        description:
          - Path to the TLS client certificate. Requires O(accounts[].client_key).
        type: path
      client_key:
        description:
          - Path to the private key for O(accounts[].client_cert).
        type: path
      validate_certs:
        description: Whether to validate the server's TLS certificate. Use V(false) only for testing.
        type: bool
      tls_first:
        description: Whether to perform the TLS handshake before the server sends its C(INFO) message.
        type: raw
      domain:
        description:
          - JetStream domain to use.
        type: str
      inbox_prefix:
        description:
          - Prefix for reply subjects, for users whose permissions require a specific inbox. Defaults to C(_INBOX).
        type: str
      connect_timeout:
        description: Connection timeout for each server in O(accounts[].servers), in seconds.
        type: float
      request_timeout:
        description: Timeout for each request, in seconds.
        type: float
"""

    DOCUMENTATION = r"""
options:
  last_picture:
    description:
      - Path to the saved cluster state, a JSON file on the managed node with an earlier result of
        M(natsops.jetstream.jetstream_cluster_info). It records what each server hosted when it was last online.
      - If this is the URL of a remote repository, the module reads the cluster state that the C(assess) runbook
        saved there.
    type: path
  backups:
    description:
      - Backup directories on the managed node. Each can be a stream backup, an account backup, or a repository
        (C(<repository>/<account>/<set>) with a C(latest) link). In a repository, the module uses each account's
        newest backup set.
      - A stream that has a backup but no live replica may have been on the dead server. Backups do not show which
        server hosted a stream, or which streams were created later. They supplement O(accounts) and
        O(last_picture), but cannot replace them.
    type: list
    elements: path
    default: []
"""
