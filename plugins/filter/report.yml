---
DOCUMENTATION:
  name: report
  short_description: Make the report of a runbook
  version_added: 0.1.0
  deprecated:
    removed_in: 2.0.0
    why: The roles no longer use it.
    alternative: Each runbook writes its report as JSON.
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Fills what a role knows into the one shape that all reports have, see docs/automation.md#reports.
  positional: finished
  options:
    _input:
      description: Fields of the report. C(verb) and C(started) are needed; C(failure) is the sentence of a
        run that failed, C(acted) says whether it had begun to change anything.
      type: dict
      required: true
    finished:
      description: When the run ended, RFC 3339; by default now.
      type: str
      default: ""

EXAMPLES: |
  - name: Make a report
    ansible.builtin.set_fact:
      whole: "{{ {'verb': 'backup', 'started': '2026-11-22T10:15:00Z'} | natsops.jetstream.report }}"

RETURN:
  _value:
    description: The report.
    type: dict
