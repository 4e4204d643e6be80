---
controller_labels:
  - name: NATS
    organization: "{{ controller_content_organization }}"
  # Job templates with this label change a cluster or what is stored in it: a workflow reaches them through an approval only.
  - name: NATS destructive
    organization: "{{ controller_content_organization }}"

controller_execution_environments:
  - name: NATS JetStream
    description: Made from execution-environment.yml of the collection natsops.jetstream
    organization: "{{ controller_content_organization }}"
    image: "{{ controller_content_image }}"
    pull: missing

controller_projects:
  - name: NATS JetStream
    description: The playbooks of the collection natsops.jetstream
    organization: "{{ controller_content_organization }}"
    scm_type: git
    scm_url: "{{ controller_content_project_url }}"
    scm_branch: "{{ controller_content_project_branch }}"
    scm_update_on_launch: false
    default_environment: NATS JetStream

controller_inventories:
  - name: NATS JetStream
    description: The jobs run on localhost, which is the execution node itself
    organization: "{{ controller_content_organization }}"
    variables:
      # In a container group, the user of a job may not write below /var.
      jetstream_fetch_path: /tmp/natsops/fetched

controller_hosts:
  - name: localhost
    inventory: NATS JetStream
    # Not in the inventory's variables: servers that are added to it need their own connection.
    variables:
      ansible_connection: local
      ansible_python_interpreter: !unsafe "{{ ansible_playbook_python }}"
