---
DOCUMENTATION:
  name: report_lines
  short_description: Return the lines of a report for the terminal
  version_added: 0.1.0
  deprecated:
    removed_in: 2.0.0
    why: The roles no longer use it.
    alternative: Each runbook prints these lines at its end.
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - At most 25 lines, the worst first, the sentence last.
  positional: place
  options:
    _input:
      description: A report, as natsops.jetstream.report makes it.
      type: dict
      required: true
    place:
      description: Where the whole report is written.
      type: str
      default: ""

EXAMPLES: |
  - name: Show what matters
    ansible.builtin.debug:
      msg: "{{ whole | natsops.jetstream.report_lines('/var/log/natsops/backup.md') }}"

RETURN:
  _value:
    description: The lines.
    type: list
