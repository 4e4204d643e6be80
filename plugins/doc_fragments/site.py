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
      - Connection options for the other site, which hosts the origin streams. Either O(origin.servers) or
        O(origin.context) is required.
      - If this option is unset, the module queries the origin site over the inter-site link. It then cannot
        distinguish a site outage from a link failure.
    type: dict
    suboptions:
      servers:
        description: NATS server URLs for the origin site.
        type: list
        elements: str
      context:
        description: Name of a C(nats) CLI context, or path to its JSON file.
        type: str
      user:
        description: Username for authentication.
        type: str
      password:
        description: Password for O(origin.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description: Path to a credentials file (JWT and NKey seed) on the managed node.
        type: path
      nkey_seed:
        description: Path to an NKey seed file on the managed node.
        type: path
      ca_cert:
        description: Path to a PEM file of trusted CA certificates.
        type: path
      client_cert:
        description: Path to the TLS client certificate. Requires O(origin.client_key).
        type: path
      client_key:
        description: Path to the private key for O(origin.client_cert).
        type: path
      validate_certs:
        description: Whether to validate the server's TLS certificate. Use V(false) only for testing.
        type: bool
      tls_first:
        description: Whether to perform the TLS handshake before the server sends its C(INFO) message.
        type: raw
      domain:
        description: JetStream domain for this connection. Not required when connecting directly to the origin
          site's servers.
        type: str
      inbox_prefix:
        description: Prefix for reply subjects. Defaults to C(_INBOX).
        type: str
      connect_timeout:
        description: Connection timeout for each server in O(origin.servers), in seconds.
        type: float
      request_timeout:
        description: Timeout for each request, in seconds.
        type: float
  streams:
    description: Names or glob patterns of the origin streams. A stream listed by its exact name must exist.
  bucket:
    description: Key-value bucket on the standby site that stores the last known state of the origin streams.
    type: str
    default: natsops-site
"""

    LINK = r"""
options:
  origin_domain:
    description:
      - JetStream domain of the origin site, for sites connected by leafnodes. This is the recommended topology.
    type: str
  origin_api_prefix:
    description:
      - JetStream API prefix of the origin site, if this account imports that API from another account.
    type: str
  origin_deliver_prefix:
    description: Subject prefix on which the origin site delivers messages. Used with O(origin_api_prefix).
    type: str
  name_format:
    description:
      - Template for mirror names. C({stream}) is replaced with the origin stream's name or, for a bucket, the
        bucket name.
      - If both sites belong to one supercluster, a mirror's name must differ from that of its origin stream.
    type: str
    default: "{stream}"
"""

    DEMOTION = r"""
options:
  copy_over_link:
    description:
      - Whether a new mirror replicates all messages over the inter-site link. By default, it is seeded from a
        backup of the old stream and replicates only newer messages.
      - Streams with C(workqueue) or C(interest) retention are always replicated over the link.
    type: bool
    default: false
  safety_path:
    description:
      - Directory for safety backups on the managed node. The module backs up each old stream before replacing it,
        and never deletes these backups.
      - The default is the same as in M(natsops.jetstream.jetstream_stream_restore).
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  this_api_prefix:
    description:
      - Prefix under which the other site's account imports this site's JetStream API. By default, the new mirrors
        use this site's JetStream domain.
    type: str
  this_deliver_prefix:
    description: Subject prefix on which this site delivers messages. Used with O(this_api_prefix).
    type: str
"""
