---
notify_to: "{{ jetstream_notifications | default({}) }}"
notify_report: ""
notify_finding: {}
