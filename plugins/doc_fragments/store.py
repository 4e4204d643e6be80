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
  - boto3 >= 1.35, for profiles without static keys, locks, archives and earlier versions of objects in C(s3://)
options:
  store:
    description:
      - How to reach the object store.
      - For C(nats-object://bucket), a JetStream object store in another cluster, it takes the usual connection options.
        O(store.servers) or O(store.context) is required. Nothing comes from the environment, because that is about the
        cluster that is backed up.
      - For other stores, what is left out comes from the environment, as for the store's own tools, such as E(AWS_ACCESS_KEY_ID),
        E(GOOGLE_APPLICATION_CREDENTIALS) and E(AZURE_STORAGE_ACCOUNT_NAME). Roles of cloud machines and containers work too.
        An option wins over the environment.
    type: dict
    suboptions:
      endpoint:
        description:
          - Address of an S3 server that is not Amazon's, such as C(https://s3.example.net:9000).
          - For C(gs://) and C(az://), an address of the service that is not the usual one.
        type: str
      region:
        description: Region of the bucket.
        type: str
      path_style:
        description:
          - Put the bucket's name into the path, not into the host name.
          - This is always so with O(store.endpoint), and for a name with dots.
        type: bool
      ca_cert:
        description: File with the certificate of the authority that signed the store's certificate.
        type: path
      access_key:
        description: Access key of an S3 store. For C(az://), the name of the storage account.
        type: str
      secret_key:
        description: Secret key that belongs to O(store.access_key). For C(az://), a key of the storage account.
        type: str
      session_token:
        description: Token of a temporary login.
        type: str
      profile:
        description:
          - Profile in the configuration files of the AWS command line. It can have keys, a role, a single sign-on, or a
            C(credential_process). All but keys need boto3. Nothing may ask for input, so a role must not have C(mfa_serial).
        type: str
      servers:
        description: Addresses of the NATS servers with the object store.
        type: list
        elements: str
      context:
        description: A context of the C(nats) command line, by its name or as the path of its JSON file.
        type: str
      user:
        description: User name.
        type: str
      password:
        description: Password of O(store.user).
        type: str
      token:
        description: Authentication token.
        type: str
      credentials:
        description:
          - Path of a credentials file (JWT and nkey seed) on the host that runs the module.
          - For C(gs://), the key file of a service account.
        type: path
      nkey_seed:
        description: Path of a file with an nkey seed on the host that runs the module.
        type: path
      client_cert:
        description: Path of the client's certificate, with O(store.client_key).
        type: path
      client_key:
        description: Path of the private key of O(store.client_cert).
        type: path
      validate_certs:
        description: Whether the certificate of a NATS server must be valid. Set V(false) only for tests.
        type: bool
      tls_first:
        description: Whether to make the TLS handshake before the server's greeting.
        type: raw
      domain:
        description: JetStream domain of the object store.
        type: str
      inbox_prefix:
        description: Prefix of the subjects for answers. By default C(_INBOX).
        type: str
      connect_timeout:
        description: Seconds to wait for each server in O(store.servers).
        type: float
      request_timeout:
        description: Seconds to wait for the answer to one request.
        type: float
"""

    SAFETY = r"""
options:
  repository:
    description:
      - Address of the account's backups in an object store, such as V(s3://bucket/prefix/APP).
      - It takes the backups of replaced streams unless a directory is set for them, so any host can finish a killed run.
        With read-only credentials, they go to the default directory, with a warning.
    type: str
    version_added: 1.2.0
"""
