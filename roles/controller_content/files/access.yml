---
# Made by `make generate` from the roles' argument_specs and tests/tools/awx/content.py.
controller_roles:
  - team: "{{ controller_content_operators_team }}"
    role: execute
    workflows:
      - NATS nightly
      - NATS restore with approval
      - NATS lost server
      - NATS lost quorum
      - NATS cluster loss with approval
      - NATS evacuation with approval
      - NATS new disks with approval
      - NATS scale-down with approval
      - NATS salvage with approval
      - NATS site failover with approval
      - NATS site switch with approval
      - NATS site failback with approval
      - NATS state with approval
      - NATS weekly drill
  - team: "{{ controller_content_operators_team }}"
    role: execute
    job_templates:
      - NATS assess
      - NATS backup
      - NATS archive
      - NATS safety backup
      - NATS verify
      - NATS restore plan
      - NATS node loss plan
      - NATS quorum loss plan
      - NATS cluster loss plan
      - NATS evacuate plan
      - NATS replace disks plan
      - NATS scale down plan
      - NATS salvage plan
      - NATS state plan
      - NATS drill
      - NATS drill clean-up
      - NATS site setup
      - NATS site sync
      - NATS site status
      - NATS site failover plan
      - NATS site switch plan
      - NATS site failback plan
      - NATS report
  - team: "{{ controller_content_operators_team }}"
    role: read
    job_templates:
      - NATS restore
      - NATS node loss
      - NATS quorum loss
      - NATS cluster loss
      - NATS evacuate
      - NATS replace disks
      - NATS scale down
      - NATS salvage
      - NATS state
      - NATS site failover
      - NATS site switch
      - NATS site failback
      - NATS workflow failed
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS restore with approval
      - NATS lost server
      - NATS cluster loss with approval
      - NATS evacuation with approval
      - NATS new disks with approval
      - NATS scale-down with approval
      - NATS salvage with approval
      - NATS site failover with approval
      - NATS site switch with approval
      - NATS site failback with approval
      - NATS state with approval
  - team: "{{ controller_content_approvers_team }}"
    role: read
    job_templates:
      - NATS assess
      - NATS cluster loss
      - NATS cluster loss plan
      - NATS evacuate
      - NATS evacuate plan
      - NATS node loss
      - NATS node loss plan
      - NATS replace disks
      - NATS replace disks plan
      - NATS restore
      - NATS restore plan
      - NATS safety backup
      - NATS salvage
      - NATS salvage plan
      - NATS scale down
      - NATS scale down plan
      - NATS site failback
      - NATS site failback plan
      - NATS site failover
      - NATS site failover plan
      - NATS site status
      - NATS site switch
      - NATS site switch plan
      - NATS state
      - NATS state plan
      - NATS workflow failed
  - team: "{{ controller_content_recovery_team }}"
    role: approval
    workflows:
      - NATS lost quorum
  - team: "{{ controller_content_recovery_team }}"
    role: read
    job_templates:
      - NATS assess
      - NATS quorum loss
      - NATS quorum loss plan
