# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options of every module that talks to a server."""

from __future__ import annotations


class ModuleDocFragment:
    """Connection options; their specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
requirements:
  - Python >= 3.9
  - nats-py >= 2.8, with its C(nkeys) extra for O(credentials) and O(nkey_seed)
options:
  servers:
    description:
      - NATS server URLs. The module tries them in order, for O(connect_timeout) seconds each.
      - A C(tls://) URL, O(ca_cert), O(client_cert) or O(tls_first) makes TLS mandatory. The module then sends
        nothing over an unencrypted connection.
      - The default scheme is C(nats://).
      - If neither this option nor O(context) is set, the module uses C(nats://127.0.0.1:4222).
      - A URL can include credentials, as in C(nats://user:password@host) or C(nats://token@host). Percent-encode
        reserved characters. The credentials never appear in the output.
      - If not set, the value of the environment variable E(NATS_URL) is used.
    type: list
    elements: str
  context:
    description:
      - Name of a C(nats) CLI context, or path to its JSON file.
      - Explicitly set options override the context. An explicit token is sent together with the context's
        credentials, and the context's token together with explicit credentials.
      - As in the C(nats) CLI, environment variables such as E(NATS_URL) and E(NATS_CREDS) also override the context.
        The module then warns with V(context_overridden). To ignore them, set them to empty strings in the play's
        C(environment).
      - If not set, the value of the environment variable E(NATS_CONTEXT) is used.
    type: str
  user:
    description:
      - Username for authentication. Without O(password), it is treated as a token, as in the C(nats) CLI.
      - If not set, the value of the environment variable E(NATS_USER) is used.
    type: str
  password:
    description:
      - Password for O(user).
      - If not set, the value of the environment variable E(NATS_PASSWORD) is used.
    type: str
  token:
    description:
      - Authentication token.
      - If not set, the value of the environment variable E(NATS_TOKEN) is used.
    type: str
  credentials:
    description:
      - Path to a credentials file (JWT and NKey seed) on the managed node.
      - For auth callout, also set O(token), or O(user) and O(password).
      - Symbolic links are accepted, because Kubernetes uses them to mount secrets. A FIFO, for example from process
        substitution, is rejected.
      - A value that is not a file path never appears in messages, because it might be the secret itself.
      - If not set, the value of the environment variable E(NATS_CREDS) is used.
    type: path
  nkey_seed:
    description:
      - Path to an NKey seed file on the managed node.
      - If not set, the value of the environment variable E(NATS_NKEY) is used.
    type: path
  ca_cert:
    description:
      - Path to a PEM file of trusted CA certificates. Defaults to the system trust store.
      - As with the C(nats) CLI, an intermediate CA certificate or the server's own certificate is sufficient.
      - If not set, the value of the environment variable E(NATS_CA) is used.
    type: path
  client_cert:
    description:
      - Path to the TLS client certificate. Requires O(client_key).
      - If not set, the value of the environment variable E(NATS_CERT) is used.
    type: path
  client_key:
    description:
      - Path to the private key for O(client_cert).
      - If not set, the value of the environment variable E(NATS_KEY) is used.
    type: path
  validate_certs:
    description: Whether to validate the server's TLS certificate. Use V(false) only for testing.
    type: bool
    default: true
  tls_first:
    description:
      - Whether to perform the TLS handshake before the server sends its C(INFO) message. Accepts the same values as
        the server's C(handshake_first) setting.
      - With V(auto) or a duration, the module tries a TLS-first handshake, then falls back to TLS after C(INFO).
    type: raw
  domain:
    description:
      - JetStream domain to use.
      - If not set, the value of the environment variable E(NATS_JS_DOMAIN) is used.
    type: str
  inbox_prefix:
    description:
      - Prefix for reply subjects, for users whose permissions require a specific inbox. Defaults to C(_INBOX).
      - If not set, the value of the environment variable E(NATS_INBOX_PREFIX) is used.
    type: str
  connect_timeout:
    description:
      - Connection timeout for each server in O(servers), in seconds.
      - If the servers refuse or immediately close connections, the module retries for this long. This applies at
        startup and after every lost connection. The module resumes its work once it has reconnected.
      - After a lost connection, the module also tries the advertised servers, resends idempotent requests, and restarts
        a transfer at most twice. Before it repeats a deletion, move or removal, it checks whether that took effect.
    type: float
    default: 5.0
  request_timeout:
    description: Timeout for each request, in seconds.
    type: float
    default: 10.0
"""
