---
# Backs up an account after its streams were created, changed or deleted. Guide: docs/automation.md#events
- name: Back up after stream changes
  hosts: all,localhost
  sources:
    - name: Advisories
      natsops.jetstream.advisories:
        connection: "{{ jetstream_accounts[0] }}"
        events: [stream_created, stream_updated, stream_deleted]
        repeat_after: 0
  rules:
    - name: Back up one minute after a stream change
      condition: event.source == "advisories"
      throttle:
        once_after: 1 minute
        group_by_attributes: [event.source]
      action:
        run_playbook:
          name: natsops.jetstream.backup
