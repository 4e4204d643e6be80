---
DOCUMENTATION:
  name: report_markdown
  short_description: Return a report as a page of Markdown
  version_added: 0.1.0
  deprecated:
    removed_in: 2.0.0
    why: The roles no longer use it.
    alternative: Each runbook writes its report as Markdown.
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - The sentence first, then what is lost, the warnings, what to do next, the plan, the results and the
      evidence.
  options:
    _input:
      description: A report, as natsops.jetstream.report makes it.
      type: dict
      required: true

EXAMPLES: |
  - name: Write the page
    ansible.builtin.copy:
      content: "{{ whole | natsops.jetstream.report_markdown }}"
      dest: /var/log/natsops/backup.md
      mode: "0600"

RETURN:
  _value:
    description: The page.
    type: str
