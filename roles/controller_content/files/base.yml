---
controller_labels:
  - name: NATS
    organization: "{{ controller_content_organization }}"
  # Job templates with this label change a cluster or its data. Workflows run them only after an approval.
  - name: NATS destructive
    organization: "{{ controller_content_organization }}"

controller_execution_environments:
  - name: NATS JetStream
    description: Built from execution-environment.yml in the natsops.jetstream collection
    organization: "{{ controller_content_organization }}"
    image: "{{ controller_content_image }}"
    pull: missing

controller_projects:
  - name: NATS JetStream
    description: Playbooks of the natsops.jetstream collection
    organization: "{{ controller_content_organization }}"
    scm_type: git
    scm_url: "{{ controller_content_project_url }}"
    scm_branch: "{{ controller_content_project_branch }}"
    scm_update_on_launch: false
    default_environment: NATS JetStream

controller_inventories:
  - name: NATS JetStream
    description: Jobs run on localhost, which is the execution node
    organization: "{{ controller_content_organization }}"
    variables:
      # In a container group, the job user cannot write under /var.
      jetstream_fetch_path: /tmp/natsops/fetched

controller_hosts:
  - name: localhost
    inventory: NATS JetStream
    # Set per host, because servers added to the inventory need their own connection settings.
    variables:
      ansible_connection: local
      ansible_python_interpreter: !unsafe "{{ ansible_playbook_python }}"
