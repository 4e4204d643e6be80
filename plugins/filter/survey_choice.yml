---
DOCUMENTATION:
  name: survey_choice
  short_description: Validate a value against a list of choices
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Returns the value if it is one of the choices. Otherwise it fails, and the error lists all choices.
  positional: choices, name
  options:
    _input:
      description: The value.
      type: str
      required: true
    choices:
      description: The allowed values.
      type: list
      required: true
    name:
      description: Name of the variable, for error messages.
      type: str
      required: true

EXAMPLES: |
  - name: Reject an unknown server name
    ansible.builtin.set_fact:
      server: "{{ my_server | natsops.jetstream.survey_choice(['n1', 'n2', 'n3'], 'my_server') }}"

RETURN:
  _value:
    description: The value.
    type: str
