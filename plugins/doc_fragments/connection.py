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
      - Addresses of NATS servers. The module tries them in order, each for O(connect_timeout) seconds.
      - With a C(tls://) address, O(ca_cert), O(client_cert) or O(tls_first), the module sends nothing to a server
        without TLS.
      - An address without a scheme means C(nats://).
      - If neither this option nor O(context) is set, the module uses C(nats://127.0.0.1:4222).
      - An address may contain the user, as in C(nats://user:password@host) or C(nats://token@host). Percent-encode
        reserved characters. No output shows this part.
      - If not set, the value of the environment variable E(NATS_URL) is used.
    type: list
    elements: str
  context:
    description:
      - A context of the C(nats) command line, by its name or as the path of its JSON file.
      - Options set here override the context. A token is sent together with the context's credentials, and the
        context's token together with a login that is set here.
      - If not set, the value of the environment variable E(NATS_CONTEXT) is used.
    type: str
  user:
    description:
      - User name. Without O(password) it counts as a token, as in the C(nats) command line.
      - If not set, the value of the environment variable E(NATS_USER) is used.
    type: str
  password:
    description:
      - Password of O(user).
      - If not set, the value of the environment variable E(NATS_PASSWORD) is used.
    type: str
  token:
    description:
      - Authentication token.
      - If not set, the value of the environment variable E(NATS_TOKEN) is used.
    type: str
  credentials:
    description:
      - Path of a credentials file (JWT and nkey seed) on the host that runs the module.
      - For an auth callout, also give O(token), or O(user) and O(password).
      - It may be a link to a file, because Kubernetes mounts secrets that way. The module refuses a FIFO, such as one
        from a process substitution.
      - If the value is not the path of a file, no message shows it. It may be the secret itself.
      - If not set, the value of the environment variable E(NATS_CREDS) is used.
    type: path
  nkey_seed:
    description:
      - Path of a file with an nkey seed on the host that runs the module.
      - If not set, the value of the environment variable E(NATS_NKEY) is used.
    type: path
  ca_cert:
    description:
      - Path of a PEM file with the certificate authorities to trust. By default those of the system.
      - As for the C(nats) CLI, an intermediate authority or the server's own certificate is enough.
      - If not set, the value of the environment variable E(NATS_CA) is used.
    type: path
  client_cert:
    description:
      - Path of the client's certificate, with O(client_key).
      - If not set, the value of the environment variable E(NATS_CERT) is used.
    type: path
  client_key:
    description:
      - Path of the private key of O(client_cert).
      - If not set, the value of the environment variable E(NATS_KEY) is used.
    type: path
  validate_certs:
    description: Whether the server's certificate must be valid. Set V(false) only for tests.
    type: bool
    default: true
  tls_first:
    description:
      - Whether to make the TLS handshake before the server's greeting. It takes the values of the server's
        C(handshake_first).
      - With V(auto) or a duration, the module tries that first, and then TLS after the greeting.
    type: raw
  domain:
    description:
      - JetStream domain to use.
      - If not set, the value of the environment variable E(NATS_JS_DOMAIN) is used.
    type: str
  inbox_prefix:
    description:
      - Prefix of the subjects for answers, if the user's permissions allow only a certain one. By default C(_INBOX).
      - If not set, the value of the environment variable E(NATS_INBOX_PREFIX) is used.
    type: str
  connect_timeout:
    description:
      - Seconds to wait for each server in O(servers).
      - If the addresses refuse connections or close them at once, the module tries again for this long. It does so at
        its start, and each time that its connection is lost. Then it goes on with its work.
    type: float
    default: 5.0
  request_timeout:
    description: Seconds to wait for the answer to one request.
    type: float
    default: 10.0
"""
