---
DOCUMENTATION:
  name: survey_text
  short_description: Convert an AWX survey answer back to a string
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - >-
      AWX passes survey answers as YAML tagged C(!unsafe). Since ansible-core 2.19, an empty answer arrives as null,
      digits as a number, and a timestamp as a datetime. This filter converts them back to strings.
  positional: _input
  options:
    _input:
      description: The survey answer.
      type: raw
      required: true
EXAMPLES: |
  # extra_vars of a job template
  restore_before: "{{ restore_before_text | natsops.jetstream.survey_text }}"
RETURN:
  _value:
    description: The answer as a string. Empty if the question was not answered.
    type: str
