---
- name: Send the notification
  natsops.jetstream.jetstream_notify:
    about: "{{ notify_finding or notify_report }}"
  module_defaults:
    natsops.jetstream.jetstream_notify: "{{ notify_to }}"
