---
DOCUMENTATION:
  name: account
  short_description: Return the connection options of one account
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Finds an account by its name in a list of accounts. Returns its connection options, for module_defaults.
  positional: name, system, ids
  options:
    _input:
      description: Accounts, each a dict with C(name) and the connection options of the modules.
      type: list
      required: true
    name:
      description: Name of the account.
      type: str
      required: true
    system:
      description:
        - Connection options of the system account. Options that do not log in, such as C(servers) and C(ca_cert),
          also apply to this account, unless its entry sets them.
      type: dict
      default: {}
    ids:
      description:
        - C(account_ids) of M(natsops.jetstream.jetstream_cluster_info). With it, an entry may contain the account's
          id instead of its name.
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
