---
DOCUMENTATION:
  name: connection
  short_description: Validate a dictionary of connection options
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Fails for an unknown connection option, and lists the valid ones.
  positional: name
  options:
    _input:
      description: Connection options.
      type: dict
      required: true
    name:
      description: Variable name to use in error messages.
      type: str
      default: connection

EXAMPLES: |
  - name: Reject a misspelled option
    ansible.builtin.assert:
      that: my_system | natsops.jetstream.connection('my_system') is mapping

RETURN:
  _value:
    description: The same options.
    type: dict
