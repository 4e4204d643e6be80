---
DOCUMENTATION:
  name: survey_list
  short_description: Convert a multiline AWX survey answer to a list
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - AWX surveys have no field type for lists of strings. This filter splits an answer with one entry per line into a list.
  positional: _input, default
  options:
    _input:
      description: The survey answer.
      type: raw
      required: true
    default:
      description: The list to return if the answer is empty.
      type: list
      elements: str
      default: []
EXAMPLES: |
  # extra_vars of a job template
  backup_streams: "{{ backup_streams_text | natsops.jetstream.survey_list(['*']) }}"
RETURN:
  _value:
    description: The non-empty entries.
    type: list
    elements: str
