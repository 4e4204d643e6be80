---
DOCUMENTATION:
  name: accounts
  short_description: Validate a list of accounts and return their names
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Verifies that every entry has a unique name and only valid connection options, and returns the names.
  positional: name, needed
  options:
    _input:
      description: Accounts, each a dict with C(name) and the connection options of the modules.
      type: list
      required: true
    name:
      description: Variable name to use in error messages.
      type: str
      default: accounts
    needed:
      description: Whether an empty list is an error.
      type: bool
      default: true

EXAMPLES: |
  - name: Validate the accounts
    ansible.builtin.set_fact:
      names: "{{ my_accounts | natsops.jetstream.accounts('my_accounts') }}"

RETURN:
  _value:
    description: The account names, in input order.
    type: list
