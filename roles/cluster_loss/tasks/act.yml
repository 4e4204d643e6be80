---
- name: Push the account JWTs
  natsops.jetstream.runbook_accounts:
    operation: push
    push: "{{ __common_plan.decision.push }}"
    repository: "{{ __common_plan.paths.repository }}"
    store: "{{ cluster_loss_store or omit }}"
    identity_file: "{{ cluster_loss_identity_file or omit }}"
    identity_command: "{{ cluster_loss_identity_command or omit }}"
    as_of: "{{ cluster_loss_as_of or omit }}"
  register: __cluster_loss_pushed
  when: __common_plan.decision.push | length > 0

- name: Restore
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: restore
    rolespec_validate: false
  vars:
    common_system: "{{ cluster_loss_system }}"
    common_place:
      store: "{{ cluster_loss_store }}"
      identity_file: "{{ cluster_loss_identity_file }}"
      identity_command: "{{ cluster_loss_identity_command }}"
