---
DOCUMENTATION:
  name: account
  short_description: Return the connection options of one account
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Looks up an account by name and returns its connection options, for use in C(module_defaults).
  positional: name, system, ids
  options:
    _input:
      description: List of accounts, each a dictionary with C(name) and module connection options.
      type: list
      required: true
    name:
      description: Name of the account.
      type: str
      required: true
    system:
      description:
        - >-
          Connection options for the system account. The account inherits options other than credentials, such as
          C(servers) and C(ca_cert), unless its entry sets them.
      type: dict
      default: {}
    ids:
      description:
        - >-
          The C(account_ids) result of M(natsops.jetstream.jetstream_cluster_info). Allows an entry to specify the
          account ID instead of the name.
      type: dict
      default: {}

EXAMPLES: |
  - name: Back up one of the accounts
    natsops.jetstream.jetstream_account_backup:
      path: /var/backups/nats/APP
    module_defaults:
      group/natsops.jetstream.jetstream: "{{ my_accounts | natsops.jetstream.account('APP') }}"

RETURN:
  _value:
    description: The connection options, without the name.
    type: dict
