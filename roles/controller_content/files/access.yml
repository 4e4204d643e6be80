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
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS restore with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS lost server
  - team: "{{ controller_content_recovery_team }}"
    role: approval
    workflows:
      - NATS lost quorum
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS cluster loss with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS evacuation with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS new disks with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS scale-down with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS salvage with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS site failover with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS site switch with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS site failback with approval
  - team: "{{ controller_content_approvers_team }}"
    role: approval
    workflows:
      - NATS state with approval
