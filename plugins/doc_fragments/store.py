# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options of object stores."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of object stores; their specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
requirements:
  - obstore >= 0.11, for C(s3://), C(gs://), C(az://) and C(file://)
  - nats-py >= 2.8, for C(nats-object://)
  - pyrage >= 1.2, for encryption
  - boto3 >= 1.35, for AWS profiles without static keys, and for Object Lock, archive storage classes and object
    versions in C(s3://)
options:
  store:
    description:
      - Connection settings and credentials for the object store.
      - For C(nats-object://bucket), a JetStream object store in another cluster, use the NATS connection
        suboptions. Either O(store.servers) or O(store.context) is required. The NATS environment variables are
        ignored here, because they refer to the cluster being backed up.
      - For other stores, unset suboptions fall back to the provider's standard environment variables, such as
        E(AWS_ACCESS_KEY_ID), E(GOOGLE_APPLICATION_CREDENTIALS) and E(AZURE_STORAGE_ACCOUNT_NAME). Cloud instance
        roles and container roles are also supported. Suboptions take precedence over the environment.
    type: dict
    suboptions:
      endpoint:
        description:
          - Endpoint URL of an S3-compatible service, such as V(https://s3.example.net:9000).
          - For C(gs://) and C(az://), a custom service endpoint.
        type: str
      region:
        description: Region of the bucket.
        type: str
      path_style:
        description:
          - Whether to use path-style addressing, with the bucket name in the URL path instead of the hostname.
          - Path-style addressing is always used with O(store.endpoint), and for bucket names that contain dots.
        type: bool
      ca_cert:
        description: Path to the CA certificate used to validate the object store's TLS certificate.
        type: path
      access_key:
        description: S3 access key ID. For C(az://), the storage account name.
        type: str
      secret_key:
        description: Secret access key for O(store.access_key). For C(az://), a storage account key.
        type: str
      session_token:
        description: Session token for temporary credentials.
        type: str
      profile:
        description:
          - Name of an AWS CLI profile. It can use static keys, a role, single sign-on or C(credential_process). All
            except static keys require C(boto3). Interactive prompts are not supported, so a role must not set
            C(mfa_serial).
        type: str
      environment_fallback:
        description:
          - If these settings cannot read the backups, use the credentials of the environment instead.
          - Runbooks set this when they take the settings from C(jetstream_copies), whose keys can be write-only.
        type: bool
        version_added: 1.3.0
      servers:
        description: URLs of the NATS servers that host the object store.
        type: list
        elements: str
      context:
        description: Name of a C(nats) CLI context, or path to its JSON file.
        type: str
      user:
        description: Username for authentication.
        type: str
      password:
        description: Password for O(store.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description:
          - Path to a credentials file (JWT and NKey seed) on the managed node.
          - For C(gs://), the path to a service account key file.
        type: path
      nkey_seed:
        description: Path to an NKey seed file on the managed node.
        type: path
      client_cert:
        description: Path to the TLS client certificate. Requires O(store.client_key).
        type: path
      client_key:
        description: Path to the private key for O(store.client_cert).
        type: path
      validate_certs:
        description: Whether to validate the NATS server's TLS certificate. Use V(false) only for testing.
        type: bool
      tls_first:
        description: Whether to perform the TLS handshake before the server sends its C(INFO) message.
        type: raw
      domain:
        description: JetStream domain of the object store.
        type: str
      inbox_prefix:
        description: Prefix for reply subjects. Defaults to C(_INBOX).
        type: str
      connect_timeout:
        description: Connection timeout for each server in O(store.servers), in seconds.
        type: float
      request_timeout:
        description: Timeout for each request, in seconds.
        type: float
"""

    SAFETY = r"""
options:
  repository:
    description:
      - URL of the account's backups in an object store, such as V(s3://bucket/prefix/APP).
      - Safety backups of replaced streams are stored there unless you set a directory for them. Any host can then
        resume an interrupted run. With read-only credentials, the module warns and uses the default directory.
    type: str
    version_added: 1.2.0
"""
