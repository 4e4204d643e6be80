---
DOCUMENTATION:
  name: report_markdown
  short_description: Format a report as Markdown
  version_added: 0.1.0
  author:
    - The natsops.jetstream authors (@natsops)
  description:
    - Returns the summary, followed by the losses, warnings, next steps, plan, results and evidence.
  options:
    _input:
      description: A report from P(natsops.jetstream.report#filter).
      type: dict
      required: true

EXAMPLES: |
  - name: Write the page
    ansible.builtin.copy:
      content: "{{ my_report | natsops.jetstream.report_markdown }}"
      dest: /var/log/natsops/backup.md
      mode: "0600"

RETURN:
  _value:
    description: The page.
    type: str
