---
DOCUMENTATION:
  name: survey_list
  short_description: Return an answer to a controller's survey with one entry per line as a list
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Surveys have no field for lists of texts. They ask for one entry per line, and this filter makes the list.
  positional: _input, default
  options:
    _input:
      description: The answer.
      type: raw
      required: true
    default:
      description: The list to return if there was no answer.
      type: list
      elements: str
      default: []
EXAMPLES: |
  # extra_vars of a job template
  backup_streams: "{{ backup_streams_text | natsops.jetstream.survey_list(['*']) }}"
RETURN:
  _value:
    description: The entries, without empty ones.
    type: list
    elements: str
