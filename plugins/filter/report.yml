---
DOCUMENTATION:
  name: report
  short_description: Build a runbook report
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Completes the given fields to a report in the standard format. See docs/automation.md#reports.
  positional: finished
  options:
    _input:
      description: Fields of the report. C(verb) and C(started) are required. C(failure) is the error message
        of a failed run, and C(acted) is whether it had started to make changes.
      type: dict
      required: true
    finished:
      description: End time of the run in RFC 3339 format. The default is the current time.
      type: str
      default: ""

EXAMPLES: |
  - name: Build a report
    ansible.builtin.set_fact:
      my_report: "{{ {'verb': 'backup', 'started': '2026-11-22T10:15:00Z'} | natsops.jetstream.report }}"

RETURN:
  _value:
    description: The report.
    type: dict
