# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of options that modules about clusters share."""

from __future__ import annotations


class ModuleDocFragment:
    """What a dead server held: `accounts`, `last_picture`, `backups`; see _ansible/shared/inventory.py."""

    DOCUMENTATION = r"""
options:
  accounts:
    description:
      - Credentials of accounts, one entry each. Live servers list only streams with a live copy. So the module asks
        the accounts what a dead server alone held. It must ask before the server is removed.
      - An entry takes the connection options. If an entry does not say how to reach the servers, the module's own
        options apply. Entries take nothing from the environment.
      - Give every account that uses JetStream.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the account.
        type: str
        required: true
      servers:
        description:
          - Addresses of NATS servers. The module tries them in order, each for O(accounts[].connect_timeout) seconds.
          - A C(tls://) address requires TLS. An address without a scheme means C(nats://).
          - If neither this option nor O(accounts[].context) is set, the module uses C(nats://127.0.0.1:4222).
        type: list
        elements: str
      context:
        description:
          - A context of the C(nats) command line, by its name or as the path of its JSON file.
          - Options set here override the context.
        type: str
      user:
        description:
          - User name.
        type: str
      password:
        description:
          - Password of O(accounts[].user).
        type: str
      token:
        description:
          - Authentication token.
        type: str
      credentials:
        description:
          - Path of a credentials file (JWT and nkey seed) on the host that runs the module.
        type: path
      nkey_seed:
        description:
          - Path of a file with an nkey seed on the host that runs the module.
        type: path
      ca_cert:
        description:
          - Path of a PEM file with the certificate authorities to trust. By default those of the system.
        type: path
      client_cert:
        description:
          - Path of the client's certificate, with O(accounts[].client_key).
        type: path
      client_key:
        description:
          - Path of the private key of O(accounts[].client_cert).
        type: path
      validate_certs:
        description: Whether the server's certificate must be valid. Set V(false) only for tests.
        type: bool
      tls_first:
        description: Whether to make the TLS handshake before the server's greeting.
        type: raw
      domain:
        description:
          - JetStream domain to use.
        type: str
      inbox_prefix:
        description:
          - Prefix of the subjects for answers, if the user's permissions allow only a certain one. By default
            C(_INBOX).
        type: str
      connect_timeout:
        description: Seconds to wait for each server in O(accounts[].servers).
        type: float
      request_timeout:
        description: Seconds to wait for the answer to one request.
        type: float
  last_picture:
    description:
      - Path of a JSON file, on the host that runs the module, with an earlier result of
        M(natsops.jetstream.jetstream_cluster_info). It shows what a server held when it was last seen alive.
      - With the address of a repository in an object store, it is the state that the runbook C(assess) saved there.
    type: path
  backups:
    description:
      - Directories of backups on the host that runs the module. Each can be the backup of a stream or an account, or
        a repository (C(<repository>/<account>/<set>) with C(latest)). In a repository, the newest set of each account
        counts.
      - If a stream is in a backup but has no live copy, the dead server may have held it. Backups do not show which
        server had a stream, or what was created after the backup. So they add to O(accounts) and O(last_picture), and
        do not replace them.
    type: list
    elements: path
    default: []
"""
