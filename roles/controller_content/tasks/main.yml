---
- name: Check that the image and project URL are set
  ansible.builtin.assert:
    that: controller_content_item.given | default('', true) | trim | length > 0
    fail_msg: >-
      {{ controller_content_item.name }} is not set and has no default. Set it to {{ controller_content_item.what }}.
      Nothing was changed.
    quiet: true
  loop:
    - name: controller_content_image
      given: "{{ controller_content_image }}"
      what: the image that you built from execution-environment.yml
    - name: controller_content_project_url
      given: "{{ controller_content_project_url }}"
      what: the URL of your Git repository for this collection
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"

- name: Load the object definitions
  ansible.builtin.include_vars:
    dir: "{{ role_path }}/files"
    extensions: [yml]
  tags: [credential_types]

# Each comparison returns the arguments for the tasks after it: only what has to change, merged with what the user has set.
- name: Plan credential type changes and validate the inputs
  natsops.jetstream.controller_plan:
    stage: types
    organization: "{{ controller_content_organization }}"
    credentials: "{{ controller_content_credentials }}"
    inputs: "{{ controller_content_inputs }}"
    content:
      types: "{{ controller_credential_types }}"
  register: __controller_content_plan
  tags: [credential_types]

- name: Configure the credential types
  awx.awx.credential_type:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.credential_type: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.credential_type }}"
  loop_control: &names
    loop_var: controller_content_item
    label: "{{ controller_content_item.name }}"
  tags: [credential_types]

- name: Plan changes to the resources that templates depend on
  natsops.jetstream.controller_plan:
    stage: resources
    organization: "{{ controller_content_organization }}"
    credentials: "{{ controller_content_credentials }}"
    inputs: "{{ controller_content_inputs }}"
    content:
      teams: "{{ [controller_content_operators_team, controller_content_approvers_team, controller_content_recovery_team] }}"
      labels: "{{ controller_labels }}"
      inventories: "{{ controller_inventories }}"
      notifications: "{{ controller_notifications }}"
      environments: "{{ controller_execution_environments }}"
  register: __controller_content_plan

- name: Create the teams
  awx.awx.team:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.team: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.team }}"
  loop_control: *names

- name: Create the labels
  awx.awx.label:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.label: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.label }}"
  loop_control: *names

- name: Configure the credentials and report any error
  block:
    - name: Configure the credentials in controller_content_inputs
      awx.awx.credential:
        name: "{{ controller_content_item.name }}"
        organization: "{{ controller_content_organization }}"
        credential_type: "{{ controller_content_item.type }}"
        inputs: "{{ controller_content_item.kept | combine(controller_content_inputs[controller_content_item.key]) }}"
      register: __controller_content_written
      loop: "{{ __controller_content_plan.calls.credential }}"
      loop_control: *names
      no_log: true

  rescue:
    # The module masks whole inputs in its message, but AWX also quotes the beginning of a key.
    - name: Show why the controller rejected a credential
      ansible.builtin.fail:
        msg: >-
          {{ __controller_content_written.results | select('failed') | map(attribute='msg')
          | map('regex_replace', '(?s)(?<=certificate or key):.*', '.') | join(' ') }}

- name: Configure the inventories
  awx.awx.inventory:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.inventory: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.inventory }}"
  loop_control: *names

- name: Configure the notification templates
  awx.awx.notification_template:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.notification_template: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.notification_template }}"
  loop_control: *names

- name: Configure the execution environments
  awx.awx.execution_environment:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.execution_environment: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.execution_environment }}"
  loop_control: *names
  register: __controller_content_environments
  failed_when: __controller_content_environments.failed and 'already exists' not in __controller_content_environments.msg

# Their names are unique in a controller, and an administrator does not see those of other organizations.
- name: Append the organization to execution environment names already in use
  awx.awx.execution_environment:
    name: "{{ controller_content_item.name }} ({{ controller_content_organization }})"
  module_defaults:
    awx.awx.execution_environment: "{{ controller_content_item }}"
  loop: "{{ __controller_content_environments.results | rejectattr('id', 'defined') | map(attribute='controller_content_item') | list }}"
  loop_control: *names

- name: Plan the template changes
  natsops.jetstream.controller_plan:
    stage: templates
    organization: "{{ controller_content_organization }}"
    credentials: "{{ controller_content_credentials }}"
    inputs: "{{ controller_content_inputs }}"
    content:
      environments: "{{ controller_execution_environments }}"
      projects: "{{ controller_projects }}"
      hosts: "{{ controller_hosts }}"
      templates: "{{ controller_templates }}"
      workflows: "{{ controller_workflows }}"
      schedules: "{{ controller_schedules }}"
      roles: "{{ controller_roles }}"
  register: __controller_content_plan

- name: Configure the projects
  awx.awx.project:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.project: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.project }}"
  loop_control: *names

- name: Configure the hosts
  awx.awx.host:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.host: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.host }}"
  loop_control: *names

- name: Configure the job templates
  awx.awx.job_template:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.job_template: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.job_template }}"
  loop_control: *names

- name: Configure the workflows
  awx.awx.workflow_job_template:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.workflow_job_template: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.workflow_job_template }}"
  loop_control: *names

- name: Update the nodes of existing workflows
  awx.awx.workflow_job_template_node:
    identifier: "{{ controller_content_item.identifier }}"
  module_defaults:
    awx.awx.workflow_job_template_node: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.workflow_job_template_node }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.workflow }}: {{ controller_content_item.identifier }}"

- name: Configure the schedules
  awx.awx.schedule:
    name: "{{ controller_content_item.name }}"
  module_defaults:
    awx.awx.schedule: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.schedule }}"
  loop_control: *names

- name: Grant the team permissions
  awx.awx.role:
    role: "{{ controller_content_item.role }}"
  module_defaults:
    awx.awx.role: "{{ controller_content_item }}"
  loop: "{{ __controller_content_plan.calls.role }}"
  loop_control:
    loop_var: controller_content_item
    label: "{{ controller_content_item.team }}: {{ controller_content_item.role }}"
