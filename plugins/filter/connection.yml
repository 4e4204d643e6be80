---
DOCUMENTATION:
  name: connection
  short_description: Check a dict of connection options
  version_added: 0.1.0
  deprecated:
    removed_in: 2.0.0
    why: The roles no longer use it.
    alternative: The modules and runbooks check their connection options themselves.
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Refuses an option that the modules do not have, naming those that they have.
  positional: name
  options:
    _input:
      description: Connection options.
      type: dict
      required: true
    name:
      description: Name of the variable, for the message of an error.
      type: str
      default: connection

EXAMPLES: |
  - name: Refuse a misspelt option
    ansible.builtin.assert:
      that: my_system | natsops.jetstream.connection('my_system') is mapping

RETURN:
  _value:
    description: The same options.
    type: dict
