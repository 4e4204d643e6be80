---
DOCUMENTATION:
  name: runbook_failure
  short_description: Return the message of a failed task
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal to this collection's roles, and may change with them.
    - Extracts the error message from the result of a failed task, with or without a loop.
  options:
    _input:
      description: Result of a task, as in C(ansible_failed_result).
      type: dict
      required: true

EXAMPLES: |
  - name: Show the error message
    ansible.builtin.debug:
      msg: "{{ ansible_failed_result | natsops.jetstream.runbook_failure }}"

RETURN:
  _value:
    description: The error message.
    type: str
