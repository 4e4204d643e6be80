# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that the modules about a second site share."""

from __future__ import annotations


class ModuleDocFragment:
    """The other site and the streams; the specification is in module_utils/_ansible/shared/site.py.

    `site.link`: the mirrors' way to their origins, which existing mirrors know. `site.demotion`: how old streams become
    mirrors.
    """

    DOCUMENTATION = r"""
options:
  origin:
    description:
      - How to connect to the other site, the one with the origins. It takes the usual connection options.
        O(origin.servers) or O(origin.context) is required.
      - Without this option, the module asks the origin over the link between the sites. Then it cannot distinguish a
        dead site from an interrupted link.
    type: dict
    suboptions:
      servers:
        description: Addresses of the NATS servers of the other site.
        type: list
        elements: str
      context:
        description: A context of the C(nats) command line, by its name or as the path of its JSON file.
        type: str
      user:
        description: User name.
        type: str
      password:
        description: Password of O(origin.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description: Path of a credentials file (JWT and nkey seed) on the host that runs the module.
        type: path
      nkey_seed:
        description: Path of a file with an nkey seed on the host that runs the module.
        type: path
      ca_cert:
        description: Path of a PEM file with the certificate authorities to trust.
        type: path
      client_cert:
        description: Path of the client's certificate, with O(origin.client_key).
        type: path
      client_key:
        description: Path of the private key of O(origin.client_cert).
        type: path
      validate_certs:
        description: Whether the server's certificate must be valid. Set V(false) only for tests.
        type: bool
      tls_first:
        description: Whether to make the TLS handshake before the server's greeting.
        type: raw
      domain:
        description: JetStream domain to use over this connection. Servers of the origin itself need none.
        type: str
      inbox_prefix:
        description: Prefix of the subjects for answers. By default C(_INBOX).
        type: str
      connect_timeout:
        description: Seconds to wait for each server in O(origin.servers).
        type: float
      request_timeout:
        description: Seconds to wait for the answer to one request.
        type: float
  streams:
    description: Names of the streams at the origin, or globs. A name without a glob must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
  bucket:
    description: Key-value bucket on the standby site that holds what is known about the origins.
    type: str
    default: natsops-site
"""

    LINK = r"""
options:
  origin_domain:
    description:
      - JetStream domain of the other site, if leafnodes join the sites. This is the recommended way.
    type: str
  origin_api_prefix:
    description:
      - Prefix of the other site's JetStream API, if this account imports it from another account.
    type: str
  origin_deliver_prefix:
    description: Prefix of the subjects on which the origin delivers messages, with O(origin_api_prefix).
    type: str
  name_format:
    description:
      - Name of a mirror. C({stream}) stands for the name of its origin. For buckets, it is the name of the bucket.
      - If both sites are clusters of one super-cluster, a mirror needs another name than its origin.
    type: str
    default: "{stream}"
"""

    DEMOTION = r"""
options:
  copy_over_link:
    description:
      - Whether a new mirror copies all messages over the link between the sites. By default it is restored from a backup of
        the old stream, and copies only what is newer.
      - Streams with the retention C(workqueue) or C(interest) are always copied.
    type: bool
    default: false
  safety_path:
    description:
      - Directory for the backups of the old streams, on the host that runs the module. The module makes a backup of each
        old stream before it replaces it, and never removes one.
      - The default is that of M(natsops.jetstream.jetstream_stream_restore).
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  this_api_prefix:
    description:
      - Prefix of this site's JetStream API, as the account of the other site imports it. By default the new mirrors use the
        JetStream domain of this site.
    type: str
  this_deliver_prefix:
    description: Prefix of the subjects on which this site delivers messages, with O(this_api_prefix).
    type: str
"""
