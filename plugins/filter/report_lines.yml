---
DOCUMENTATION:
  name: report_lines
  short_description: Format a report for the terminal
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Returns an excerpt of the report, with the most severe entries first and the summary last.
  positional: place
  options:
    _input:
      description: A report from P(natsops.jetstream.report#filter).
      type: dict
      required: true
    place:
      description: Path of the full report, to print with the excerpt.
      type: str
      default: ""

EXAMPLES: |
  - name: Print the report
    ansible.builtin.debug:
      msg: "{{ my_report | natsops.jetstream.report_lines('/var/log/natsops/backup.md') }}"

RETURN:
  _value:
    description: The lines.
    type: list
