---
DOCUMENTATION:
  name: survey_text
  short_description: Return an answer to a controller's survey as the text that the user typed
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - A controller passes answers on as YAML with the tag C(!unsafe). From ansible-core 2.19 on, an empty answer
      arrives as nothing, digits as a number, and a moment as a datetime. This filter turns them back into text.
  positional: _input
  options:
    _input:
      description: The answer.
      type: raw
      required: true
EXAMPLES: |
  # extra_vars of a job template
  restore_before: "{{ restore_before_text | natsops.jetstream.survey_text }}"
RETURN:
  _value:
    description: The text; empty if there was no answer.
    type: str
