---
DOCUMENTATION:
  name: runbook_failure
  short_description: Return the message of a failed task
  version_added: 1.0.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Internal. Only the roles of this collection use it, and it may change with them.
    - Takes the result of a failed task, with or without a loop, and returns its message.
  options:
    _input:
      description: Result of a task, as in C(ansible_failed_result).
      type: dict
      required: true

EXAMPLES: |
  - name: Say it in one line
    ansible.builtin.debug:
      msg: "{{ ansible_failed_result | natsops.jetstream.runbook_failure }}"

RETURN:
  _value:
    description: The message.
    type: str
