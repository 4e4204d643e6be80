---
- name: Initialize the step results
  ansible.builtin.set_fact:
    __quorum_loss_saved: {}
    __common_steps: {}
    __quorum_loss_rescued: {}
    __quorum_loss_held: {}
    __quorum_loss_removed: {}
    __quorum_loss_recovered: {}

# For the imports in these files, older versions of ansible-core evaluate the path again without the plan.
# They use only its directory, so the default can be any of the files.
- name: Recover quorum
  ansible.builtin.include_tasks: "{{ __common_plan.decision.action | default('restore') }}.yml"
