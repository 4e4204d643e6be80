---
# Monitors the cluster and plans repairs. It never changes the cluster. Guide: docs/automation.md#events
- name: Watch a JetStream cluster
  hosts: all,localhost
  sources:
    - name: Findings
      natsops.jetstream.watch:
        connection: "{{ jetstream_system }}"
        backups: "{{ jetstream_backups | default([]) }}"
        max_backup_age: "{{ jetstream_max_backup_age | default(none) }}"
  rules:
    # Without node_loss_confirm_dead the runbook only shows its plan. Empty here, so that no other variable confirms it.
    - name: Plan the recovery from a dead server
      condition: event.finding == "member_dead" and event.change == "appeared" and event.count == 1
      action:
        run_playbook:
          name: natsops.jetstream.node_loss
          extra_vars:
            node_loss_server: "{{ event.objects[0] }}"
            node_loss_confirm_dead: ""

    - name: Assess the cluster after a critical finding
      condition: event.severity == "critical" and event.change != "gone"
      throttle:
        once_within: 5 minutes
        group_by_attributes: [event.finding]
      action:
        run_playbook:
          name: natsops.jetstream.assess
