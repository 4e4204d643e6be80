---
- name: Check that the image and the repository are given
  ansible.builtin.assert:
    that: controller_content_item.given | default('', true) | trim | length > 0
    fail_msg: >-
      {{ controller_content_item.name }} is not set, and the collection has no public one. Set it to
      {{ controller_content_item.what }}. Nothing was changed.
    quiet: true
  loop:
    - name: controller_content_image
      given: "{{ controller_content_image }}"
      what: the image that you built from execution-environment.yml
    - name: controller_content_project_url
      given: "{{ controller_content_project_url }}"
      what: the address of your git repository of this collection
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Load the content
  ansible.builtin.include_vars:
    dir: "{{ role_path }}/files"
    extensions: [yml]

- name: Make the teams
  awx.awx.team:
    name: "{{ controller_content_item }}"
    organization: "{{ controller_content_organization }}"
  loop: "{{ [controller_content_operators_team, controller_content_approvers_team, controller_content_recovery_team] }}"
  loop_control:
    loop_var: controller_content_item

- name: Make the labels
  awx.awx.label:
    name: "{{ controller_content_item.name }}"
    organization: "{{ controller_content_item.organization }}"
  loop: "{{ controller_labels }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the credential types
  awx.awx.credential_type:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    kind: "{{ controller_content_item.kind }}"
    inputs: "{{ controller_content_item.inputs }}"
    injectors: "{{ controller_content_item.injectors }}"
  loop: "{{ controller_credential_types }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the credentials that are given
  awx.awx.credential:
    name: "{{ controller_content_credentials[controller_content_item] }}"
    organization: "{{ controller_content_organization }}"
    credential_type: "{{ controller_content_types[controller_content_item] }}"
    inputs: "{{ controller_content_inputs[controller_content_item] }}"
  loop: "{{ controller_content_inputs.keys() | sort }}"
  loop_control:
    loop_var: controller_content_item
  no_log: true
  vars:
    controller_content_types:
      account: NATS JetStream account
      system: NATS system account
      repository: NATS backup repository

- name: Make the execution environments
  awx.awx.execution_environment:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    image: "{{ controller_content_item.image }}"
    pull: "{{ controller_content_item.pull }}"
  loop: "{{ controller_execution_environments }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the projects
  awx.awx.project:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    organization: "{{ controller_content_item.organization }}"
    scm_type: "{{ controller_content_item.scm_type }}"
    scm_url: "{{ controller_content_item.scm_url }}"
    scm_branch: "{{ controller_content_item.scm_branch }}"
    scm_update_on_launch: "{{ controller_content_item.scm_update_on_launch }}"
    default_environment: "{{ controller_content_item.default_environment }}"
  loop: "{{ controller_projects }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the inventories
  awx.awx.inventory:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    organization: "{{ controller_content_item.organization }}"
    variables: "{{ controller_content_item.variables }}"
  loop: "{{ controller_inventories }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the hosts
  awx.awx.host:
    name: "{{ controller_content_item.name }}"
    inventory: "{{ controller_content_item.inventory }}"
    variables: "{{ controller_content_item.variables }}"
  loop: "{{ controller_hosts }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the notification templates
  awx.awx.notification_template:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    organization: "{{ controller_content_item.organization }}"
    notification_type: "{{ controller_content_item.notification_type }}"
    notification_configuration: "{{ controller_content_item.notification_configuration }}"
    messages: "{{ controller_content_item.messages }}"
  loop: "{{ controller_notifications if controller_content_notify_url else [] }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the job templates
  awx.awx.job_template:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    organization: "{{ controller_content_item.organization }}"
    job_type: "{{ controller_content_item.job_type }}"
    inventory: "{{ controller_content_item.inventory }}"
    project: "{{ controller_content_item.project }}"
    playbook: "{{ controller_content_item.playbook }}"
    execution_environment: "{{ controller_content_item.execution_environment }}"
    credentials: "{{ controller_content_item.credentials }}"
    ask_credential_on_launch: "{{ controller_content_item.ask_credential_on_launch }}"
    ask_variables_on_launch: "{{ controller_content_item.ask_variables_on_launch }}"
    allow_simultaneous: "{{ controller_content_item.allow_simultaneous }}"
    timeout: "{{ controller_content_item.timeout }}"
    labels: "{{ controller_content_item.labels }}"
    notification_templates_error: "{{ controller_content_item.notification_templates_error | default([]) if controller_content_notify_url else [] }}"
    extra_vars: "{{ controller_content_item.extra_vars | default(omit) }}"
    survey_enabled: "{{ controller_content_item.survey_enabled | default(omit) }}"
    survey_spec: "{{ controller_content_item.survey_spec | default(omit) }}"
    notification_templates_success: "{{ controller_content_item.notification_templates_success | default([]) if controller_content_notify_url else [] }}"
  loop: "{{ controller_templates }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the workflows
  awx.awx.workflow_job_template:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    organization: "{{ controller_content_item.organization }}"
    ask_variables_on_launch: "{{ controller_content_item.ask_variables_on_launch }}"
    allow_simultaneous: "{{ controller_content_item.allow_simultaneous }}"
    labels: "{{ controller_content_item.labels }}"
    notification_templates_approvals: "{{ controller_content_item.notification_templates_approvals | default([]) if controller_content_notify_url else [] }}"
    destroy_current_nodes: "{{ controller_content_item.destroy_current_nodes }}"
    workflow_nodes: "{{ controller_content_item.workflow_nodes }}"
    survey_enabled: "{{ controller_content_item.survey_enabled | default(omit) }}"
    survey_spec: "{{ controller_content_item.survey_spec | default(omit) }}"
  loop: "{{ controller_workflows }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Make the schedules
  awx.awx.schedule:
    name: "{{ controller_content_item.name }}"
    description: "{{ controller_content_item.description }}"
    unified_job_template: "{{ controller_content_item.unified_job_template }}"
    organization: "{{ controller_content_item.organization }}"
    rrule: "{{ controller_content_item.rrule }}"
    enabled: "{{ controller_content_item.enabled }}"
  loop: "{{ controller_schedules }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Give access
  awx.awx.role:
    team: "{{ controller_content_item.team }}"
    role: "{{ controller_content_item.role }}"
    workflows: "{{ controller_content_item.workflows | default(omit) }}"
    job_templates: "{{ controller_content_item.job_templates | default(omit) }}"
  loop: "{{ controller_roles }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.team }}: {{ controller_content_item.role }}"
