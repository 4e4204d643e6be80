---
DOCUMENTATION:
  name: accounts
  short_description: Check a list of accounts and return their names
  version_added: 0.1.0
  deprecated:
    removed_in: 2.0.0
    why: The roles no longer use it.
    alternative: Use map(attribute='name'). The runbooks check their accounts themselves.
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Checks that every entry has a name of its own and only connection options, and returns the names.
  positional: name, needed
  options:
    _input:
      description: Accounts, each a dict with C(name) and the connection options of the modules.
      type: list
      required: true
    name:
      description: Name of the variable, for the message of an error.
      type: str
      default: accounts
    needed:
      description: Whether an empty list is an error.
      type: bool
      default: true

EXAMPLES: |
  - name: Refuse a list that is wrong
    ansible.builtin.set_fact:
      names: "{{ my_accounts | natsops.jetstream.accounts('my_accounts') }}"

RETURN:
  _value:
    description: Names of the accounts, in their order.
    type: list
